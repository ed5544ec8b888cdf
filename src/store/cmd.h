/* What the command files share: their functions (for the table in commands.c), and loading and saving of objects.
 * Private to store/. "No such ..." sentences are Docker's. */
#ifndef STORE_CMD_H
#define STORE_CMD_H

#include "model/keys.h"
#include "model/volume/volume_snapshot.h"
#include "store/commands.h"
#include "store/event.h"
#include "store/record.h"

#define COMMAND(name) \
	int name(struct command_env *c, void *in __attribute__((unused)), struct str *result __attribute__((unused)), struct err *e)

#define DECLARE(constant, number, name, type, function, flags) COMMAND(function);
#include "model/command_list.h"
#undef DECLARE

/* --- containers (cmd/container.c) --- */

/* ENOENT "No such container: X" when the caller's account has none with this id. */
int container_load(struct command_env *c, struct str id, struct container *ct, struct err *e);
/* Writes the record and its pending-work key. May give back the room of one that has stopped (store/container/booking.h). */
int container_save(struct command_env *c, struct container *ct, struct err *e);
/* The package that these wishes get, and what it means in figures. */
int container_resources(struct command_env *c, const struct container *ct, struct resources *out, struct err *e);

/* At a start: --network container:NAME of one that was created first. ENOSPC: that is on another node. */
int  container_join_awaited(struct command_env *c, struct container *ct, struct err *e);
void container_show_package(struct command_env *c, struct container *ct); /* as a label, after container_resources */

/* Before a start: writes the variables and hosts lines of its legacy links into `ct`, so that execs and automatic restarts see the same ones on any
 * node (cmd/link.c). EINVAL: a target does not run, or not on that network. */
int links_ready(struct command_env *c, struct container *ct, struct err *e);
int firewall_guard_new(struct command_env *c, const struct container *ct, struct err *e); /* by its label, or as the others of its Compose service */
int firewall_guard(struct command_env *c, const struct container *ct, bool on, struct err *e);
int instance_check_removable(struct command_env *c, const struct container *ct, struct err *e); /* EBUSY under deletion protection */
/* Replaces the instance record of a removed container, if it has one, by a tombstone. */
int instance_forget(struct command_env *c, const struct container *ct, struct err *e);

/* --- accounts and their users --- */

/* Before an account loses a key or its access. If it is an operator, the portal sessions that root has made end: they belong to no key, so
 * any of them may be that operator's. */
int root_sessions_end(struct command_env *c, const struct account *leaving, struct err *e);
/* EPERM if the container relies on a grant that its account has lost. */
int grant_check(struct command_env *c, const struct container *ct, struct err *e);
/* Kills the account's containers that nest and no longer may, and names the first of them. */
int nesting_withdraw(struct command_env *c, struct str account, struct strs *names, struct err *e);

/* Role tags begin and end with their object, which each command announces by an event. */
int role_tags_follow(struct command_env *c, const struct event *ev, struct err *e);
int accesskeys_forget_user(struct command_env *c, struct str user, struct err *e);
int jobs_forget_account(struct command_env *c, struct str login, struct err *e); /* 1: there is more */

/* --- networks, volumes, images --- */

#define ENDPOINTS_MAX 64                              /* networks of one container */

/* Labels, options and the like of a volume or a network, of which one command may read a few hundred. EINVAL, naming `what`. */
#define ATTRIBUTES_MAX   1000
#define ATTRIBUTES_BYTES (64 << 10)
int attributes_check(const char *what, const struct pairs *l, struct err *e);

/* By name, id, or a prefix of the id. ENOENT "network X not found". */
int network_find(struct command_env *c, struct str account, struct str name, struct network *out, struct err *e);
int network_drop(struct command_env *c, const struct network *n, struct err *e); /* with all addresses there; nobody uses it any more */
int network_forget_node(struct command_env *c, struct str node, struct err *e); /* the addresses that it had for itself */
int port_blocks_end_all(struct command_env *c, struct str node, struct err *e);
/* The account's default network, with a fresh id and vni. */
int network_make_bridge(struct command_env *c, struct str account, struct err *e);
/* Checks the VLAN and the provision range of a new network. */
int fabric_network_check(struct command_env *c, const struct network *n, struct err *e);

/* For a new volume: gives one with affinities its home. ENOSPC if no node meets them. */
int volume_terms_apply(struct command_env *c, struct volume *v, struct err *e);
/* EINVAL unless the new container is on one of the volume's networks, or none of those is left. */
int volume_terms_admit(struct command_env *c, const struct volume *v, const struct container *ct, struct err *e);
/* Adds the nodes of the other containers that mount a `local` volume of `ct`: first where one is to run, then the rest. Looks at every container of
 * the account. */
int volume_user_nodes(struct command_env *c, const struct container *ct, struct strs *nodes, struct err *e);

/* Deletes each of these images with its references, if nothing needs it and `agrees` returns true. Its parent is then offered in the same way. */
typedef bool image_agree_fn(void *ctx, struct str id, const struct strs *refs);
int images_delete_unneeded(struct command_env *c, const struct strs *ids, image_agree_fn *agrees, void *ctx, struct err *e);

/* --- cmd/volume_snapshot.c --- */

/* For a new volume: acts on its options about snapshots. */
int snapshot_plan_create(struct command_env *c, const struct volume *v, struct err *e);
/* Docker ignores the options for a volume that exists. With these, that would cost data: EEXIST. */
int snapshot_plan_check_existing(const struct volume *old, const struct volume *wanted,
                                 struct err *e);
/* `options` differ from the volume's only in the schedule. 1: that has changed, and `v` is saved.
 */
int snapshot_schedule_set(struct command_env *c, struct volume *v, struct pairs options,
                          struct err *e);
/* Fails the snapshot that the owner is waiting for, if any. */
int snapshot_plan_cancel(struct command_env *c, const struct volume *v, struct err *e);
/* For files that are in no snapshot: a volume that fails over takes its next one at once. */
int snapshot_plan_hasten(struct command_env *c, const struct volume *v, struct err *e);
int snapshot_plan_drop(struct command_env *c, const struct volume *v, struct err *e);

/* --- containers on networks (cmd/endpoint.c) --- */

/* Find ep->network (name, id, prefix; the account's), check what is asked for, allocate. ENOENT, EPERM, EINVAL in Docker's words. */
int endpoint_join(struct command_env *c, struct container *ct, struct endpoint_settings *ep, struct err *e);
/* Does somebody hold this key of an address or a MAC (1)? A container that does not run lets go of what it has on this network
 * when another asks for it, and gets an address anew when it starts. */
int endpoint_held(struct command_env *c, const struct network *n, struct str key, struct err *e);
/* Before a start: networks that were not there at create, addresses for endpoints that have let go of theirs. ENOENT: a network is not there. */
int endpoints_ready(struct command_env *c, struct container *ct, struct err *e);
int endpoints_joined(struct command_env *c, struct container *ct, struct err *e);        /* the container runs, with all of them and no others */
int endpoints_down(struct command_env *c, struct container *ct, struct err *e);          /* its links are gone with it */
int endpoints_report(struct command_env *c, struct container *ct, const struct node_report *r, struct err *e);
int network_events(struct command_env *c, const struct container *ct, const struct endpoint_settings *ep, const char *action,
                   struct err *e);

int operators_only(struct command_env *c, struct err *e); /* EPERM for others */
/* ENOENT when the caller's account was removed while the request was under way: what it makes would be the next one's of that name. */
int account_there(struct command_env *c, struct err *e);

/* Make the volume unless it is there. One that was on no node yet is on v->node from now on; its `disk` grows to that of `v`. */
int volume_ensure(struct command_env *c, struct volume *v, struct err *e);
/* Event mount or unmount of each volume of a container that starts or ended. */
int volumes_event(struct command_env *c, const struct container *ct, const char *action, struct err *e);
/* Both remove the volume. The first keeps its files for an undelete; the second only if its node is lost. */
int volume_drop(struct command_env *c, struct str account, struct str name, struct err *e);
int volume_discard(struct command_env *c, struct str account, struct str name, struct err *e);

/* For the rare commands that must look at each container of an account: a scan_all() of what container_held_fields has of them. */
struct record_scan scan_containers(struct command_env *c, struct str account, struct err *e);
struct containers { struct container *v; size_t n; };
/* Those of all accounts on a node. Looks at every container of the data center. */
int containers_on(struct command_env *c, struct str node, struct containers *out, struct err *e);
int kill_event(struct command_env *c, const struct container *ct, int signal, struct err *e);
int execs_drop(struct command_env *c, const struct container *ct, struct err *e);
/* The end of one: the record and all its keys go (cmd/node.c). */
int container_forget(struct command_env *c, struct container *ct, struct err *e);
/* Its process has ended, and this was told by nobody or by its node: exit code, times, events (cmd/node.c). */
int container_died(struct command_env *c, struct container *ct, int64_t exit_code, int64_t finished_ns, struct err *e);
/* It is to start on another node now (cmd/node_admin.c). ENOSPC: no node has room; nothing has changed then. */
int container_relocate(struct command_env *c, struct container *ct, struct err *e);

/* --- what nodes are called (cmd/join.c) --- */

/* The name of a machine that comes in: what it says; when another node has that, EEXIST for one that was given (`named`), else a number is added. */
int nodes_list(struct command_env *c, struct nodes *out, struct err *e); /* `out` is zeroed */
int node_name_new(struct command_env *c, struct node *n, bool named, struct err *e);
/* Of one that registers: n->name when it was given and is free, else what it had (`old`), else its host name, with a number where that is taken. */
int node_name_again(struct command_env *c, struct node *n, struct str old, struct err *e);
/* EBUSY: `n` took its name from a backup's node that is still listed. Whoever removes it by that name probably means the other, and would delete the
 * restored data. */
struct str node_successor(struct command_env *c, struct str id); /* of a node that is only known from a backup: the machine that has taken its name, or "" */
int node_check_no_namesake(struct command_env *c, const struct node *n, struct err *e);

/* --- encryption between nodes (cmd/encryption.c) --- */

/* `value`: "on" or "off". ENOTSUP, naming the node, if one cannot encrypt. */
int encryption_set(struct command_env *c, struct str value, struct err *e);
/* Takes the next stage if it can be taken. Call it when a node need not be waited for any more. */
int encryption_advance(struct command_env *c, struct err *e);
/* EPERM if the data center encrypts and this new machine cannot. */
int encryption_check_join(struct command_env *c, const struct node *n, struct err *e);

/* --- where containers are (placement.c) --- */

/* Choose a node for `ct`, whose resources, mounts and modes are decided, and write it down in ct->node. ENOSPC: no node has
 * room, with the count of nodes for each reason; EINVAL: its volumes are on different nodes. Books nothing. It may get
 * another image for that node (store/image/image_choice.h). */
int place_choose(struct command_env *c, struct container *ct, struct err *e);
/* Take (1) or give back (-1) the room of `ct` on ct->node. */
int place_book(struct command_env *c, const struct container *ct, int sign, struct err *e);
/* The same container with other resources: ENOSPC when it grows and its node has too little left. */
int place_resize(struct command_env *c, const struct container *before, const struct container *after, struct err *e);
/* Nothing of it runs with `former` resources any more: their room is given back. The caller saves the record. */
int place_former_gone(struct command_env *c, struct container *ct, struct err *e);
int node_event(struct command_env *c, const struct node *n, const char *action, struct err *e);
/* The node's record says something new: size, availability, state. Makes its books when there are none. */
int place_node_changed(struct command_env *c, const struct node *n, struct err *e);
/* ENOSPC when the container's node is lost: what must be done there cannot be. */
int place_reachable(struct command_env *c, const struct container *ct, struct err *e);
bool place_lost(struct command_env *c, struct str node);
int place_node_removed(struct command_env *c, struct str node, struct err *e);

/* --- deciding (alloc.c, address.c) --- */

struct str alloc_id(struct command_env *c);           /* 64 hex digits */
struct str alloc_uuid(struct command_env *c);
/* adjective_noun that no container of the account has. */
int alloc_name(struct command_env *c, struct str account, struct str *out, struct err *e);
/* A free address and MAC of the network, those asked for if any; marks them as `id`'s. Also gateway and prefix length. */
int alloc_address(struct command_env *c, const struct network *n, struct str id, struct endpoint_settings *ep, struct err *e);
/* The same for IPv6 (address6.c), called by it; nothing when the network has none. `number`: of the IPv4 address in its subnet. */
int alloc_address6(struct command_env *c, const struct network *n, struct str id, uint32_t number, struct endpoint_settings *ep, struct err *e);
/* A new network's IPv6 subnet and gateway: what is given is checked, the rest chosen. `v`: the account's other networks. */
int network_plan6(struct command_env *c, struct network *net, const struct network *v, size_t n, struct err *e);
int free_address(struct command_env *c, const struct endpoint_settings *ep, struct str id, struct err *e);
/* A free uid range of the node; marks it. */
int alloc_slot(struct command_env *c, struct str node, struct str id, int64_t *slot, struct err *e);
int free_slot(struct command_env *c, const struct container *ct, struct err *e);
/* Take all published ports of a container that is to start; ephemeral ones are chosen. Nothing is taken on failure
 * beyond what the command's undo gives back. */
/* Gives the ports that name no address that of their network's NETWORK_HOST_BINDING. None of them may be allocated. */
int ports_bind(struct command_env *c, struct container *ct, struct err *e);
int alloc_ports(struct command_env *c, struct container *ct, struct err *e);
int free_ports(struct command_env *c, struct container *ct, struct err *e);
/* Random ports with this number, which a program on its node has, are chosen anew; they stay when there is no other. */
int replace_port(struct command_env *c, struct container *ct, int64_t busy, struct err *e);
bool has_ports(struct command_env *c, const struct container *ct); /* all that it publishes are its own now */
/* Addresses, ports, slot. */
int free_all(struct command_env *c, struct container *ct, struct err *e);

bool cidr4_parse(struct str s, uint32_t *base, int *prefix_len); /* /8 to /30, without host bits */
bool cidr4_split(struct str s, uint32_t *ip, int *prefix_len);   /* /8 to /32, any */
bool ip4_parse(struct str s, uint32_t *ip);
struct str ip_text(struct arena *a, uint32_t ip);

/* Somebody came, went or has another build: what every node knows now may be written from now on. Never less than before. */
int records_raise(struct command_env *c, struct err *e);
bool records_known(struct command_env *c, int64_t records); /* to every node's build */
/* EPERM when a build that knows `records` cannot read what this data center writes. */
int records_check(struct command_env *c, int64_t records, struct err *e);

int cluster_load(struct command_env *c, struct cluster *out, struct err *e);
int cluster_save(struct command_env *c, const struct cluster *in, struct err *e);

#endif
