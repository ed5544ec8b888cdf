/* nf_tables in transactions: queue tables, chains, sets, elements and rules, commit them all or nothing. A whole table is
 * replaced by nft_table_replace and what follows: packets see the old or the new one.
 *
 *     auto_nft n = NFT_INIT;
 *     if (nft_open(&n, netns, e)) return -1;
 *     nft_table_replace(&n, NFT_IPV4, "triton");
 *     nft_chain(&n, "forward", NFT_FILTER, NFT_FORWARD, 0, NFT_DROP);
 *     nft_rule(&n, "forward");
 *             nft_iif(&n, NFT_IS, "br0");
 *             nft_verdict(&n, NFT_ACCEPT);
 *     return nft_commit(&n, e);                       -> "rule in forward: No such file or directory"
 *
 * Not thread safe. Blocks for the kernel's work only. */
#ifndef OS_NET_NFT_H
#define OS_NET_NFT_H

#include "base/map.h"
#include "base/ranges.h"
#include "os/net/netlink.h"

enum nft_family { NFT_IPV4 = 2, NFT_ARP = 3, NFT_BRIDGE = 7, NFT_IPV6 = 10 };
enum nft_type { NFT_FILTER, NFT_NAT };
enum nft_hook { NFT_PREROUTING, NFT_INPUT, NFT_FORWARD, NFT_OUTPUT, NFT_POSTROUTING, NFT_ARP_OUTPUT = 1 };
enum nft_end { NFT_DROP, NFT_ACCEPT };
enum nft_cmp { NFT_IS, NFT_NOT };

/* Types of set keys and data, joined in this order; each takes whole 4-byte words (nft_key_* below pack them). */
enum nft_key { NFT_KEY_END, NFT_KEY_IFNAME, NFT_KEY_MAC, NFT_KEY_IP, NFT_KEY_IP6, NFT_KEY_PROTO, NFT_KEY_PORT, NFT_KEY_NUMBER };
struct nft_tuple { uint8_t b[64]; size_t n; };
void nft_add_ifname(struct nft_tuple *t, const char *name);
void nft_add_mac(struct nft_tuple *t, struct mac m);
void nft_add_ip(struct nft_tuple *t, struct ip a);               /* of its family */
void nft_add_proto(struct nft_tuple *t, uint8_t proto);
void nft_add_port(struct nft_tuple *t, uint16_t port);
void nft_add_number(struct nft_tuple *t, uint32_t number);
bool nft_tuple_eq(const struct nft_tuple *a, const struct nft_tuple *b); /* NULL equals nothing */

struct nft {
	struct netlink nl;
	uint8_t     family;
	char        table[32];
	uint32_t    set_id, generation;
	bool        in_batch;                         /* under construction, from here on */
	struct nlattr *rule, *expr, *data;
};

#define NFT_INIT ((struct nft){ .nl = NETLINK_INIT })
#define auto_nft __attribute__((cleanup(nft_close))) struct nft

int  nft_open(struct nft *n, int netns, struct err *e);          /* netns -1: the caller's */
/* Waits for RCU, 5 to 20 ms, when anybody has just deleted something in the namespace; on older kernels, in any. So who has other things to do keeps
 * his socket, and begins each use with nft_again(), which opens it if need be. */
void nft_close(struct nft *n);
int  nft_again(struct nft *n, int netns, struct err *e);
int  nft_commit(struct nft *n, struct err *e);

/* The next transaction fails with ERESTART if anybody changes the namespace's rules between now and then: for read, change,
 * write. Nothing may be queued. */
int nft_watch(struct nft *n, struct err *e);

/* What follows goes into this table. `use`: it exists; `replace`: emptied or made; `delete`: absent is success. */
void nft_table_use(struct nft *n, enum nft_family f, const char *name);
void nft_table_replace(struct nft *n, enum nft_family f, const char *name);
/* As `replace`, but asks first, so that a new table deletes nothing and nft_close() need not wait. Nothing may be queued. */
int  nft_table_renew(struct nft *n, enum nft_family f, const char *name, struct err *e);
void nft_table_delete(struct nft *n, enum nft_family f, const char *name);

void nft_chain(struct nft *n, const char *name, enum nft_type t, enum nft_hook h, int priority, enum nft_end policy);

/* A set, or with data types a map. Type lists end with NFT_KEY_END. */
void nft_set(struct nft *n, const char *name, const enum nft_key *key, const enum nft_key *data);
void nft_set_counted(struct nft *n);                             /* right after nft_set(): each element counts the packets that find it */
void nft_elem(struct nft *n, const char *set, const struct nft_tuple *key, const struct nft_tuple *data); /* data NULL: a set */
void nft_elem_del(struct nft *n, const char *set, const struct nft_tuple *key);
void nft_set_flush(struct nft *n, const char *set);

/* A set's elements as its only writer knows them, so that a change costs the kernel what differs and no more. All zeros: none. */
struct nft_elems { struct map by_key; struct arena a; };
void nft_elems_add(struct nft_elems *s, const struct nft_tuple *key, const struct nft_tuple *data); /* data NULL: a set */
const struct nft_tuple *nft_elems_get(const struct nft_elems *s, const struct nft_tuple *key);      /* NULL: not there */
void nft_elems_release(struct nft_elems *s);
/* Queue what makes `want` of `has`, which it then replaces. Not `known`: the set may hold anything, as after a transaction that failed. */
void nft_set_become(struct nft *n, const char *set, struct nft_elems *has, bool known, struct nft_elems *want);
void nft_set_change(struct nft *n, const char *set, struct nft_elems *has, const struct nft_tuple *key, bool add); /* the same for one key of a set */

/* --- a rule: matches from left to right, then what happens. Addresses and ICMP are of the table's family ---- */

void nft_rule(struct nft *n, const char *chain);

void nft_iif(struct nft *n, enum nft_cmp c, const char *name);   /* a trailing '*' matches every rest */
void nft_oif(struct nft *n, enum nft_cmp c, const char *name);
void nft_iif_in(struct nft *n, const char *set);                 /* a set of NFT_KEY_IFNAME */
void nft_oif_in(struct nft *n, const char *set);
void nft_between(struct nft *n, const char *set);                /* from and to interfaces that are in this set (NFT_KEY_IFNAME) */
void nft_saddr(struct nft *n, enum nft_cmp c, struct cidr net);
void nft_daddr(struct nft *n, enum nft_cmp c, struct cidr net);
void nft_l4proto(struct nft *n, uint8_t proto);
void nft_dport(struct nft *n, uint16_t port);                    /* after nft_l4proto */
void nft_icmp_type(struct nft *n, uint8_t type);                 /* in a bridge's table: ICMPv6 */
void nft_daddr_local(struct nft *n);                             /* an address of this namespace */
void nft_ct_established(struct nft *n);                          /* established or related */
void nft_ct_new(struct nft *n);
void nft_ct_invalid(struct nft *n);
void nft_ct_dnat(struct nft *n);                                 /* the connection was redirected by a published port */
void nft_ct_not_dnat(struct nft *n);
void nft_ct_daddr_in(struct nft *n, const char *set);            /* the IPv4 destination before any NAT */
void nft_ether_type(struct nft *n, uint16_t type);
void nft_ether_multicast(struct nft *n, enum nft_cmp c);         /* the destination; broadcast too */
void nft_over_rate(struct nft *n, uint64_t per_second, bool bytes); /* packets or bytes; a second's worth may come at once */
/* The same in packets, for each sender: in a bridge's table that is a port, elsewhere a MAC. A meter is a set, and is made outside of a rule. */
void nft_meter(struct nft *n, const char *name);
void nft_sender_over_rate(struct nft *n, const char *meter, uint32_t per_second);
void nft_iif_index_from(struct nft *n, uint32_t least);          /* a power of two */
void nft_arp_ethernet_ipv4(struct nft *n);                       /* well-formed: hardware 1/6 bytes, protocol 0x0800/4 bytes */
void nft_arp_sender(struct nft *n, struct ip ip);                /* in a bridge's table, after nft_ether_type */
void nft_arp_request_for(struct nft *n, struct cidr net);        /* these two in a table of NFT_ARP */
void nft_arp_clear_sender(struct nft *n);                        /* its IP address */
void nft_port_in_map(struct nft *n, const char *map, bool by_ip); /* that nft_dnat_map() would find */
void nft_service_in(struct nft *n, const char *set);             /* protocol, destination address and port */
/* A packet of VXLAN whose source the map `senders` gives a number, if `set` lacks that number with
 * the packet's VNI, which is the upper 24 bits of a big-endian word. */
void nft_vni_not_of_sender(struct nft *n, const char *senders, const char *set);

void nft_saddr_in(struct nft *n, enum nft_cmp c, const char *set); /* a set of NFT_KEY_IP or NFT_KEY_IP6 */
void nft_daddr_in(struct nft *n, enum nft_cmp c, const char *set);
void nft_addresses_in(struct nft *n, const char *set);           /* source and destination: (IP, IP) */
/* The port (interface name), MAC and address of the sender are in this set (NFT_KEY_IFNAME, _MAC, _IP). */
void nft_in_set_ip(struct nft *n, const char *set);              /* of the frame and its IPv4 header */
void nft_in_set_arp(struct nft *n, const char *set, bool frame); /* of the ARP body; `frame`: the frame's MAC instead */

/* A neighbour solicitation or advertisement (ICMPv6 135, 136; RFC 4861) without extension headers and with no option, or with the
 * link-layer address alone. */
void nft_neighbour(struct nft *n, uint8_t type, bool option);
/* As nft_in_set_ip, with NFT_KEY_IP6: of the frame and its IPv6 header; of a neighbour's message: the MAC in its option, its target. */
void nft_in_set_ip6(struct nft *n, const char *set, bool option_mac, bool target);

/* Ranges of a header field. The last three follow nft_l4proto. */
enum nft_field { NFT_SADDR, NFT_DADDR, NFT_SPORT, NFT_DPORT, NFT_ICMP_TYPE_CODE };
void nft_interval_set(struct nft *n, const char *name, enum nft_field f, struct range_set merged); /* not inside a rule */
void nft_field_in(struct nft *n, enum nft_field f, enum nft_cmp c, const char *set);
void nft_field_range(struct nft *n, enum nft_field f, enum nft_cmp c, const struct wide_range *r);

/* Lowers the MSS that a TCP SYN announces; ends the rule. */
void nft_mss_limit(struct nft *n, uint16_t mss);

void nft_ct_marked(struct nft *n, uint32_t bits);
void nft_ct_mark_set(struct nft *n, uint32_t mark);

void nft_ether_daddr(struct nft *n, struct mac m);
void nft_ether_saddr(struct nft *n, struct mac m);
void nft_ether_saddr_in(struct nft *n, const char *set);         /* a set of NFT_KEY_MAC */
void nft_frame_saddr(struct nft *n, enum nft_cmp c, struct cidr net); /* nft_saddr in a bridge's table, after nft_ether_type */
void nft_deliver_to(struct nft *n, struct mac bridge);           /* in a bridge's prerouting: up to IP, whoever it was for */
void nft_marked(struct nft *n, enum nft_cmp c);                  /* the packet has any mark */
void nft_mark_clear(struct nft *n);
void nft_mark_from_sender(struct nft *n);                        /* the last four bytes of its MAC */
void nft_mark_from_ct(struct nft *n);
void nft_ct_mark_from_packet(struct nft *n);
void nft_ct_zone_from_sender(struct nft *n);                     /* the last two, for the original direction; before conntrack */
void nft_ether_daddr_from_mark(struct nft *n);                   /* its last four bytes */
void nft_ether_daddr_flip(struct nft *n);                        /* its highest bit */

void nft_verdict(struct nft *n, enum nft_end v);
void nft_reject(struct nft *n);                                  /* ICMP port unreachable: the kernel sends few of them */
void nft_reject_tcp(struct nft *n);                              /* a reset; after nft_l4proto(TCP) */
void nft_masquerade(struct nft *n);
void nft_masquerade_ports(struct nft *n, uint16_t first, uint16_t last); /* to one of these; after nft_l4proto */
/* By a map to a first and a last port. Its key is the source address and, unless `draws` is 0, a random NUMBER below that. Not in the map: go on. */
void nft_masquerade_by_source(struct nft *n, const char *map, uint32_t draws);
void nft_snat(struct nft *n, struct ip to);
void nft_snat_to_ports(struct nft *n, struct ip to, uint16_t first, uint16_t last);
/* `map` gives the input link a number, and `set` has that with the output link. The number becomes the packet's mark, without which nft(8) could not list the rule. */
void nft_links_alike(struct nft *n, const char *map, const char *set);
void nft_snat_ports(struct nft *n, uint16_t first, uint16_t last); /* to one of these, and keeps the address; after nft_l4proto */
void nft_snat_map(struct nft *n, const char *map);               /* IPv4: from the source's (PROTO, IP, PORT) to (IP, PORT). Not in the map: go on */
void nft_dnat(struct nft *n, struct ip to);                      /* keeps the port */
void nft_counter(struct nft *n);
void nft_notrack(struct nft *n);                      /* in a chain before conntrack's priority, -200 */
/* Redirect by a map to (IP, port) with the key (PROTO, PORT) or, with `by_ip`, (PROTO, IP, PORT). Not in the map: go on. */
void nft_dnat_map(struct nft *n, const char *map, bool by_ip);
void nft_dnat_map_by_source(struct nft *n, const char *map);     /* IPv4; the key's IP is the sender's */
/* Draws one of `count` numbers from `first` on, and redirects by a map from (IP, NUMBER) to IP or,
 * with `by_port`, from (PROTO, IP, PORT, NUMBER) to (IP, PORT). Not in the map: go on. */
void nft_dnat_drawn(struct nft *n, const char *map, bool by_port, uint32_t first, uint32_t count);

/* --- asked at once ------------------------------------------------------------------------------------ */

struct nft_pair { struct nft_tuple key, data; uint64_t packets; }; /* packets: with nft_set_counted() */
struct nft_pairs { struct nft_pair *v; size_t n; };
/* All elements of a set of the table in use (data empty) or a map. Nothing may be queued. A set that is not there is empty. */
int nft_list(struct nft *n, struct arena *a, const char *set, struct nft_pairs *out, struct err *e);
/* Is there such a table? 1, 0, -1. */
int nft_table_exists(struct nft *n, enum nft_family f, const char *name, struct err *e);

#endif
