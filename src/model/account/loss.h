/* A loss is something of an account that was deleted, stopped or taken back without a command of
 * that account. The transaction that does it also writes the record (store/gate/losses.h). The
 * status and the portal list it for a week, and each receiver gets it once. Plain data.
 *
 *     loss/<account>/<id>     struct loss; the ids sort by age
 *     loss/<account>/count    the one of the kind LOSS_LEFT_OUT, which counts those beyond the
 * limit
 */
#ifndef MODEL_LOSS_H
#define MODEL_LOSS_H

#include "base/clock.h"
#include "model/problem.h"

#define KEY_LOSS "loss"

/* The owner of a loss that concerns every account. No account can have this login. */
#define LOSS_OF_ALL "_all"

#define LOSSES_MAX   100 /* records of one account */
#define LOSS_KEEP_NS (7 * NS_PER_DAY)

#define LOSS_LEFT_OUT    "list" /* a kind */
#define LOSS_LEFT_OUT_ID "count"

/* Values of loss.effect. */
#define EFFECT_DELETED     "deleted"
#define EFFECT_STOPPED     "stopped"
#define EFFECT_EMPTIED     "emptied" /* it goes on without its files */
#define EFFECT_ROLLED_BACK "rolled-back"
#define EFFECT_DAMAGED     "damaged"

/* Values of loss.cause. */
#define CAUSE_NODE_LOST    "node-lost"
#define CAUSE_NODE_REBOOT  "node-reboot"
#define CAUSE_NODE_REMOVED "node-removed"
#define CAUSE_OPERATOR     "operator"
#define CAUSE_DATACENTER \
	"datacenter" /* it needed room, moved files, or was restored or recovered */

struct loss {
	struct str id, account;
	struct str kind, name; /* of the object, as in struct problem */
	struct str effect, cause;
	struct field_time time;
	int64_t revision;
	struct field_time since; /* of a rollback: the writes from then on are lost; 0: unknown */
	int64_t count, bytes;    /* 0: unknown */
	struct str text;         /* for people */
	struct str recovery;     /* the command that gets it back; may be empty */
	struct str kept;         /* the key of the removed volume that has its files, if any */
	struct str unknown;
};
extern const struct field loss_fields[];
DEFINE_LIST(losses, struct loss);

struct str loss_id(struct arena *a, int64_t revision, size_t number);
struct str loss_key(struct arena *a, const struct loss *l);
void losses_sort_by_gravity(struct losses *all); /* and then the newest first */
bool loss_is_expired(const struct loss *l, int64_t now_ns);

/* The loss of a whole data center that goes on from the backup made at `made_ns`, or from the state
 * of a survivor. The caller sets its id, time and revision. */
struct loss loss_of_restore(struct arena *a, int64_t made_ns, bool with_data);
struct loss loss_of_recovery(void);

/* "2027-01-05 09:30 UTC" */
struct str loss_time_text(struct arena *a, int64_t ns);
struct str loss_instant_text(struct arena *a, int64_t ns); /* with the seconds */
/* As an alert has it. */
struct problem loss_as_problem(const struct loss *l);

/* The answer of GET /triton/v1/problems. */
struct problem_list {
	struct str datacenter, account;
	bool operator_;
	struct problems problems;
	struct losses losses;
};
extern const struct field problem_list_fields[];

#endif
