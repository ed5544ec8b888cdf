/* Containers as CloudAPI's machines (instances), and the objects that they refer to. */
#ifndef CLOUD_MACHINE_H
#define CLOUD_MACHINE_H

#include "api/handler.h"
#include "cloud/cloud.h"
#include "cloud/params.h"
#include "codec/uuid.h"
#include "model/container/instance.h"
#include "model/container/listing.h"

struct machine {
	struct container c;
	struct instance i;
	struct str root_keys; /* model/account/root_keys.h */
	struct str zone;      /* of DNS; empty in lists, which have no dns_names */
	struct str node_name;
	struct str pool_id; /* of its own address */
	bool deleted;       /* `c` is a tombstone */
	bool firewall;
	bool offline; /* its node is lost */
};

/* The machine with this key (c/... or L/...), into `a`. */
int machine_load(struct view_txn *t, struct arena *a, struct str key, struct machine *m,
                 struct err *e);
/* Whether a list may show it: its tags may have a project's variables in them. */
bool machine_is_visible(struct req *r, struct view_txn *t, const struct machine *m);
/* By UUID, name or Docker id. For a deleted one it answers 410 itself and fails. */
int machine_find(struct req *r, struct str ref, struct machine *m, struct err *e);
int machine_of(struct req *r, struct machine *m, struct err *e); /* the {id} of the path */

const char *machine_state(const struct machine *m);
struct pairs machine_tags(struct arena *a, const struct machine *m);
struct pairs machine_metadata(struct arena *a, const struct machine *m, bool credentials);
void machine_encode(struct buf *b, struct arena *a, const struct machine *m, bool credentials);
int machine_reply(struct req *r, int status, const struct machine *m, struct err *e);
struct str scalars_encode(struct arena *a, const struct pairs *map); /* a JSON object */

/* EINVAL for reserved keys, and for those that this kind of instance would not act on. */
int metadata_check(const struct pairs *metadata, bool is_system, bool is_vm, struct err *e);

struct audit_entry audit_entry_of(struct req *r, const char *action);
/* Records an action that has ended with `rc`, and returns that. */
int machine_audit(struct req *r, const struct machine *m, const char *action, int rc);
/* api_command, once every node knows CloudAPI's records. */
int cloud_command(struct req *r, int cmd, const struct field *f, const void *in, struct err *e);
/* For an object that a parameter names: turns ENOENT into EINVAL. Returns -1. */
int cloud_bad_reference(struct err *e);

/* By UUID or name. ENOENT. */
int cloud_package_find(struct req *r, struct str ref, struct package *out, struct err *e);
int cloud_image_find(struct req *r, struct str ref, struct image *image, struct listing *listing,
                     struct err *e);
int cloud_image_reply(struct req *r, int status, struct str ref, struct err *e);
int cloud_image_encode(struct req *r, struct str ref, struct buf *out, struct err *e);
int cloud_image_export(struct req *r, struct params *p, struct str id, struct err *e);
struct str cloud_service_url(struct req *r, int port); /* empty for port 0 */
int cloud_network_find(struct req *r, struct str ref, struct network *out, struct err *e);
/* A network's UUID or {ipv4_uuid, ipv4_ips}, in JSON. */
struct endpoint_config;
int cloud_nic_parse(struct req *r, struct str json, struct endpoint_config *out, struct err *e);
struct str nics_encode(struct arena *a, const struct container *c); /* a JSON array */

/* Replaces a volume's UUID by its name, which policies and role tags use. */
int cloud_volume_resolve(struct req *r, struct str *ref, struct err *e);
/* The `volumes` of a new instance. */
int cloud_volumes_read(struct params *p, struct host_config *host, struct err *e);
/* The parameter "affinity", as entries "affinity:RULE" of an environment. */
int cloud_affinity_read(struct params *p, struct strs *env, struct err *e);
/* For CreateMachine: sets the runtime and the disks, by the image and the parameters. */
int cloud_vm_request(struct params *p, const struct image *image, struct create_request *q,
                     struct err *e);

endpoint_fn cloud_accesskey_list, cloud_accesskey_get, cloud_accesskey_add, cloud_accesskey_delete;
endpoint_fn cloud_statement_list, cloud_statement_get, cloud_usage;
endpoint_fn cloud_account_update, cloud_limits, cloud_config_get, cloud_config_set, cloud_key_add,
	cloud_key_delete;
endpoint_fn cloud_machine_list, cloud_machine_get, cloud_machine_create, cloud_machine_action,
	cloud_machine_delete, cloud_audit;
endpoint_fn cloud_tags, cloud_metadata, cloud_changefeed;
endpoint_fn cloud_image_list, cloud_image_get, cloud_image_create, cloud_image_action,
	cloud_image_delete;
endpoint_fn cloud_snapshot_list, cloud_snapshot_get, cloud_snapshot_create, cloud_snapshot_start,
	cloud_snapshot_delete;
endpoint_fn cloud_network_list, cloud_network_get, cloud_network_ips;
endpoint_fn cloud_fwrule_list, cloud_fwrule_get, cloud_fwrule_put, cloud_fwrule_switch,
	cloud_fwrule_delete, cloud_fwrule_machines;
endpoint_fn cloud_nic_list, cloud_nic_get, cloud_nic_add, cloud_nic_remove;
endpoint_fn cloud_disk_list, cloud_disk_get, cloud_disk_add, cloud_disk_resize, cloud_disk_delete;
endpoint_fn cloud_migration_list, cloud_migration_get, cloud_migrate, cloud_vnc;
endpoint_fn cloud_volume_list, cloud_volume_get, cloud_volume_create, cloud_volume_delete,
	cloud_volume_sizes;

#endif
