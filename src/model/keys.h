/* The keys of the state. Text, '/' separates, so that one cursor scan answers one list. key_kinds is the whole
 * schema: `triton state dump`, the removal of an account and a restore go by it. A subsystem's own header describes its keys;
 * the others are below. Nothing blocks. */
#ifndef MODEL_KEYS_H
#define MODEL_KEYS_H

#include "codec/field.h"

#define KEY_ACCOUNT         "a" /* /<login>: struct account */
#define KEY_ACCOUNT_KEY     "k" /* /<login>/<md5 fingerprint>: struct account_key */
#define KEY_FINGERPRINT     "K" /* /<md5 fingerprint>/<login>: (empty) finds the account of a key */
#define KEY_CONTAINER       "c" /* /<account>/<id>: struct container */
#define KEY_CONTAINER_OWNER "C" /* /<id>: account (raw bytes): finds a container without its account */
#define KEY_CONTAINER_NAME  "n" /* /<account>/<name>: container id (raw bytes) */
#define KEY_WORK            "w" /* /<node>/<id>: account (raw bytes), perhaps with "/<revision of its last change>": this container waits for work by its node */
#define KEY_HEALTH          "h" /* /<account>/<id>: struct health: results of a container's health check when its status changed last */
#define KEY_INITIAL_FILES   "f" /* /<account>/<id>/...: files that were copied in before its first start (model/container/initial_files.h) */
#define KEY_INSTANCE        "l" /* /<account>/<id>: struct instance: what CloudAPI keeps about a container */
#define KEY_TOMBSTONE       "L" /* /<account>/<id>: struct container, a few fields: the tombstone of one that had an l/ */
#define KEY_EXEC            "x" /* /<account>/<exec id>: struct exec */
#define KEY_IMAGE           "i" /* /<account>/<image id>: struct image */
#define KEY_IMAGE_COPY      "H" /* /<node>/<account>/<image id>: (empty) that node holds a copy of the image */
#define KEY_IMAGE_TAG       "t" /* /<account>/<reference>: struct image_tag */
#define KEY_VOLUME          "v" /* /<account>/<name>: struct volume */
#define KEY_NETWORK         "N" /* /<account>/<network id>: struct network */
#define KEY_BYTES_USED      "b" /* /<account>: bytes that c, f, l, x, i, t, v and N have of the account (decimal), weighed as store/txn.h says: what clients
                                 * make has an end. b/ alone: bytes of all events */
#define KEY_ADDRESS         "A" /* /<network id>/<ip>: container id (raw bytes): address in use */
#define KEY_ADDRESS_REST    "q" /* /<network id>/<ip>: when it was given back (decimal ns): for a minute others are given first */
#define KEY_STALE_INSTANCE  "O" /* /<node>/<container id>: struct stale_instance: addresses that stay allocated while it may still run on that lost node */
#define KEY_POOL            "I" /* /<name>: struct pool. Its IPv4 addresses in use are A/<pool id>/<ip>; q/<pool id>/next is the index to try next; q/<pool
                                 * id>/last/<ip> says which copy of a Compose service released it (store/service/service.h) */
#define KEY_POOL_LINK       "J" /* /<pool id>/<node id>: struct pool_link */
#define KEY_FOREIGN_ADDRESS "j" /* /<pool id>/<ip>: MAC (text) of another machine on the LAN that has this address */
#define KEY_MAC             "M" /* /<network id>/<mac>: container id (raw bytes): MAC in use */
#define KEY_PORT            "P" /* /<proto>/<port>/<host ip>: container id (raw bytes): published port in use ("0.0.0.0" for every address, "::" for every IPv6
                                 * one) */
#define KEY_UID_RANGE       "u" /* /<node id>/<slot, 10 digits>: container id (raw bytes): uid range in use on that node */
#define KEY_PACKAGE         "p" /* /<name>: struct package */
#define KEY_NODE            "d" /* /<node id>: struct node */
#define KEY_LEAVING_NODE    "D" /* /<node id>: struct node: it was removed, but still takes part in the log; linked until it does not */
#define KEY_ROOM            "R" /* /<node id>: struct node_room: what it has and what of it is promised */
#define KEY_ROOM_ORDER      "F" /* /<room, 20 digits>/<node id>: (empty) nodes that take containers, ordered by room (sched/place.h) */
#define KEY_SPREAD          "S" /* /<account>/<node id>: how many containers of the account are there (decimal) */
#define KEY_NODE_ADDRESS    "Z" /* /<network id>/<node>: address (raw bytes) that this node itself has in the network; with IPv6: both, with a blank between */
#define KEY_JOIN_TOKEN      "T" /* /<hash>: struct join_token */
#define KEY_USAGE_HOUR      "Y" /* /<hour>/<account>: struct usage_total: what its containers used in that hour ("2026-11-28T01", UTC) */
#define KEY_USAGE_DAY       "y" /* /<day>/<account>: struct usage_total: in that day; hours become days after a while (model/billing/usage.h) */
#define KEY_USAGE_SEEN      "U" /* /<node id>: struct usage_seen: the last roll-up of usage by this node that was counted */
#define KEY_EVENT           "e" /* /<revision, 20 digits>/<n, 6>: struct event */
#define KEY_EVENT_GAP       "m/event-gap" /* the key of the newest event that went before older ones (raw bytes) */
#define KEY_CLUSTER         "m/cluster" /* struct cluster. The store's own m/applied (store/lmdb.h) is not part of write sets */

/* Which workers get a kind once there are groups (store/node/sight.h). The first part of a key is the one after its prefix. */
enum kind_sight {
	SEEN_BY_MANAGERS = 1,                         /* none: the right choice unless a worker reads it */
	SEEN_BY_ALL,
	SEEN_BY_NODE,                                 /* the node that the first part names */
	SEEN_BY_GROUP,                                /* the group of the account that the first part names */
	SEEN_BY_GROUP_2,                              /* ... that the second part names */
	/* Every worker learns the keys of these, so they must have nothing but ids and addresses. */
	SEEN_BY_OWNER,                                /* the group of the account that the value names */
	SEEN_BY_CONTAINER,                            /* ... of the container that the value names */
	SEEN_BY_NETWORK,                              /* ... of the network that the first part names */
	SEEN_BY_EVENT,                                /* ... of the event's account; all, for events of nodes and of the system's images */
	SEEN_BY_HOLDERS,                              /* those with a copy of the blob */
};

struct key_kind {
	const char         *prefix;                   /* "c/" */
	const char         *name;                     /* "container" */
	const struct field *fields;                   /* NULL: raw bytes */
	size_t              size;                     /* of the struct */
	unsigned            flags;
	enum kind_sight     sight;
};
enum {
	KIND_OF_ACCOUNT   = 1,                        /* keys are <prefix><login>/...; the last step of the account's removal deletes them all */
	KIND_NOT_RESTORED = 2,                        /* a restore leaves them out */
	KIND_SYSTEM_IMAGES   = 4,                     /* every worker gets those of OPERATOR_ACCOUNT, which has the image of qemu */
	KIND_OPERATORS_LOGIN = 8,                     /* every worker gets those of operators, for SSH on bare machines */
	KIND_CHANGES_HANDS   = 16,                    /* a new value may be for other workers than the one before, which must delete theirs */
	KIND_CAN_WAIT        = 32,                    /* it changes with everybody's work, and is no reason to hurry an entry to a worker */
};
extern const struct key_kind key_kinds[];             /* ends with prefix NULL */
const struct key_kind *key_kind_of(struct str key);   /* NULL when unknown */

/* key_make(a, KEY_CONTAINER, account, id) = "c/<account>/<id>"; up to three parts, STR_NONE ends. */
struct str key_make(struct arena *a, const char *prefix, struct str p1, struct str p2, struct str p3);
/* "c/<account>/": what a scan over one account starts with. */
struct str key_prefix(struct arena *a, const char *prefix, struct str p1, struct str p2);

/* Parts at the end may be left out. */
#define key_make(...)   KEY_MAKE(__VA_ARGS__, STR_NONE, STR_NONE, 0)
#define key_prefix(...) KEY_PREFIX(__VA_ARGS__, STR_NONE, 0)
#define KEY_MAKE(a, prefix, p1, p2, p3, ...) (key_make)(a, prefix, p1, p2, p3)
#define KEY_PREFIX(a, prefix, p1, p2, ...)   (key_prefix)(a, prefix, p1, p2)

#endif
