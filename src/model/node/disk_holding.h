/* What an account stores, as the nodes have measured it. Its disk limit counts the `bytes` of all
 * these records. Plain data.
 *
 *     held/<account>/<node>    on that node
 *     held/<account>/books     what the leader adds up from records (sched/limits.h), such as its
 *                              images; only for an account with a disk limit
 */
#ifndef MODEL_DISK_HOLDING_H
#define MODEL_DISK_HOLDING_H

#include "codec/field.h"

#define KEY_DISK_HOLDING "held"
#define HOLDING_OF_BOOKS "books" /* in place of a node */

/* In ns, if the data center has had an earlier release. That enforced no disk limit without quotas,
 * so no older container is paused for one. */
#define KEY_BYTES_COUNT_SINCE "m/bytes-count-since"

#define DISK_HOLDINGS_MAX  256         /* in one report */
#define HOLDING_BYTES_MAX  (1ll << 48) /* so that no sum overflows */
#define HOLDING_PAUSED_MAX 256

struct disk_holding {
	struct str account, node;
	int64_t bytes; /* of containers, volumes and logs */
	int64_t other; /* removed volumes and its part of the objects, which only a shortage counts
	                */
	bool pays;     /* the disk is short, and it gives up its history (sched/disk_shares.h) */
	bool is_stopped;    /* the disk is nearly full, and its files cannot grow */
	struct strs paused; /* ids of the containers that were paused for lack of room */
	struct str unknown;
};
extern const struct field disk_holding_fields[];
DEFINE_LIST(disk_holdings, struct disk_holding);

/* CMD_DISK_HOLDINGS: those of the sender that have changed. The leader pauses the containers that
 * are new in `paused`, and lets those go on that are no longer there. */
struct disk_holdings_report {
	struct disk_holdings all;
};
extern const struct field disk_holdings_report_fields[];

#endif
