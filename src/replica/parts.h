/* What the files of a replica share; see replica.h. Private to store/. */
#ifndef STORE_REPLICA_PARTS_H
#define STORE_REPLICA_PARTS_H

#include "cluster/members.h"
#include "replica/message.h"
#include "replica/replica.h"
#include "store/node/sight.h"
#include "store/snapshot.h"

#define LEADERLESS_MS 3000                            /* a command waits so long for a leader */
#define SENDERS_MAX   MEMBERS_MAX
#define HEARD_MAX     2048
#define EAGER_MS      2000                            /* after a client's command: it may wait for what other nodes report */

struct pending {                                      /* one command, queued or on its way */
	struct pending     *next;
	struct arena        a;                        /* the call and its result */
	struct replica_call call;
	struct err          err;
	bool                failed, refused;          /* refused: not run, and may be sent again */
	bool                own;                      /* of this replica itself: nobody waits */
	struct str          result;
	int64_t             until, end;               /* mono_ms: this step is given up then; no further try after `end` */
	uint64_t            term;                     /* forwarded: it is run in this term or never */
	int64_t             number;                   /* away: of the question */
	int64_t             revision;                 /* landed: answered when that is applied */
	uint64_t            from;                     /* another server asks; 0: our own node */
	int64_t             from_epoch, from_number;
};

struct queue {
	struct pending *head, **tail;
	size_t          n;
};

struct shares {                                       /* of accounts in the leader's time */
	struct map   of;                              /* struct share, in `a`; only who was worked for lately */
	struct arena a;
	int64_t      due_ms;                          /* the last of them */
	int64_t      wake_ms;                         /* when the first command that rests may go on */
	int64_t      round_ms;                        /* when they were last looked at. Whose turn comes later waits, or he would pass his own that rest */
};

struct fresh_wait {
	struct fresh_wait *next;
	uint64_t ticket, from;                        /* from: another server asks */
	int64_t  from_epoch, from_number;
	int64_t  round, number, until;                /* leader: the round that confirms it. Follower: the first question that covers it */
	int64_t  index;                               /* answered when that is applied; 0: not known yet */
};

struct chunks_out {                                   /* a snapshot on its way to a server */
	uint64_t to, term, index;                     /* to 0: none */
	int      h;
	int64_t  offset, again_ms;                    /* of the piece that is not acknowledged; when it is sent again */
	struct excerpt *excerpt;                      /* unless NULL, that has the file */
};

#define FOLLOWERS_MAX 256                             /* of one source; others ask elsewhere */
struct follower {                                     /* a node outside of the log's members that we feed */
	uint64_t server, have, sent;                  /* server 0: none. What it has applied; what is on its way */
	uint64_t wanted;                              /* entries up to this one do not wait for a beat */
	bool     eager;                               /* no entry waits for a beat */
	char     node[65];                            /* its id */
	int64_t  sight;                               /* the version that it has */
	uint64_t looked;                              /* entries up to this one have no news for it */
	int64_t  until_ms, beat_ms;
	int64_t  progress_ms;                         /* when it last confirmed entries, or had none to confirm */
	int64_t  unconfirmed;                         /* bytes, roughly */
	int64_t  spent_ms;                            /* until when its messages have used up the beats' time */
};

struct heard {
	uint64_t server;
	int64_t  at;                                  /* mono_ms of its last message */
	uint64_t source;                              /* the member that it follows, as it told the leader; 0: not known */
};

struct replica_net {
	int64_t            epoch, number;
	int64_t            hold_ms;                   /* the office changes hands: nothing is forwarded until then */
	struct fresh_wait *fresh;
	int64_t            round, confirmed, round_ms; /* newest one begun, newest one confirmed by a majority; when it was begun */
	uint64_t           echoed[MEMBERS_MAX];       /* who answered the newest round */
	size_t             nechoed;
	int64_t            asked, asked_ms;           /* follower: the newest question to the leader, 0: none is open */
	uint64_t           asked_of;                  /* that leader */
	struct chunks_out  out[SENDERS_MAX];
	struct snap_copy   copy;                      /* coming in */
	uint64_t           copy_from;
	int64_t            copy_term, copy_ms;        /* ms: when it sent something last */
	struct heard       heard[HEARD_MAX];
	struct members_node *nodes;                   /* the nodes' records as read last; in nodes_arena */
	size_t             nnodes;
	struct arena       nodes_arena;
	uint64_t           nodes_at;                  /* applied index of that reading */
	int64_t            manage_ms;                 /* when members are looked at again */
	struct follower    followers[FOLLOWERS_MAX];
	size_t             nfollowers;                /* none beyond these is in use */
	size_t             feed_next;                 /* the first that the last step put off */
	bool               feed_behind;               /* it put one off */
	uint64_t           source, greeter, followed; /* whom we follow, being no member; who said hello; what we said to have */
	int64_t            sight;                     /* the version of which our state is a part; 0: it is whole */
	int64_t            awaited;                   /* what we said to wait for */
	int64_t            eager_ms;                  /* until then we ask for each entry at once */
	unsigned           feed_tries;
	bool               provisional;               /* the source was chosen before any member was known */
	int64_t            silent_ms, follow_ms;      /* when another source is chosen; when it is asked again */
	int64_t            receiving_ms;              /* until then a message of the source counts as on its way */
	int64_t            out_ms;                    /* until then we are no member, whatever our log says: the leader said so */
	bool               fed;                       /* the engine was spoken to in the leader's name: nobody wants its answers */
};

struct replica_time {                                 /* replica/time.c explains the values */
	int64_t booted, told;                         /* as agreed, 0: not known; as of the last poll */
	int64_t own, own_since_ms;                    /* by this machine's clock, which has been steady and alone since then */
	int64_t polled_ms;
	bool    has_peers;
	struct clock_reading { uint64_t server; int64_t at_ms, earliest, latest; } readings[MEMBERS_MAX];
};

struct replica {
	struct replica_config cfg;
	struct replica_hooks  hooks;
	struct engine_hooks   engine_hooks;
	struct arena          mem;
	struct arena          work;                   /* of the command that runs now */
	struct logfile       *log;
	struct engine        *engine;
	struct db             db;
	struct queue          queue;
	struct queue          resting;                /* taken from it, and to be its first again */
	struct shares         shares;
	struct queue          batch;                  /* in flight */
	struct queue          away;                   /* forwarded to the leader */
	struct queue          landed;                 /* done there, not applied here yet */
	struct queue          limbo;                  /* of our last batch, from when we lost the office until its fate is known */
	uint64_t              limbo_index, limbo_term;
	int64_t               records;                /* what may be written, as read last; it only grows */
	struct txn            txn;                    /* of the batch in flight */
	size_t                merged_bytes;           /* or of entries that are applied together; 0: none are */
	uint64_t              batch_index, batch_term; /* its entry; 0: none */
	struct snapshot       snapshot;
	uint64_t              snap_index, log_floor;  /* newest snapshot; bytes of log that stayed behind it */
	bool                  snap_taken;             /* by this process */
	uint64_t              snap_extra;             /* a large state is written again only after so much more log */
	unsigned              batches;
	int64_t               event_leeway;           /* for event_trim() */
	int64_t               office_ms;              /* mono_ms; when it became the leader */
	uint64_t              fence;                  /* an entry that takes something from a silent server: nobody is fresh who has not applied it */
	struct replica_net    net;
	struct replica_time   time;
};

int64_t replica_records(struct replica *r, struct txn *t); /* t: one that is open; NULL: none is */
void replica_snapshot_has(struct replica *r, uint64_t bytes); /* the newest one; a large one puts off the next */
void queue_init(struct queue *q);
void queue_add(struct queue *q, struct pending *p);
struct pending *queue_take(struct queue *q);
struct pending *pending_take(struct queue *q, int64_t number); /* NULL: not there */
void pending_free(struct pending *p);
struct pending *pending_new(struct replica *r, const struct replica_call *c);
void replica_answer(struct replica *r, struct pending *p, const struct err *e);
void replica_answer_all(struct replica *r, struct queue *q, const struct err *e);

/* --- replica/net.c: what goes between replicas --- */

void    net_init(struct replica *r);
void    net_release(struct replica *r);
void    net_send(struct replica *r, uint64_t to, const struct message *m);
void    net_answer(struct replica *r, struct pending *p, const struct err *e); /* to the server that asked */
int     net_run(struct replica *r, struct err *e);    /* after each round of input */
int64_t net_deadline(struct replica *r);              /* mono_ms; when net_run is due */
int64_t net_now(struct replica *r);
bool    net_is_paced(const struct replica *r);        /* see engine_pace() */
bool    net_is_awaited(const struct replica_call *call); /* false: its sender may learn of the result with a beat */
struct heard *net_heard(struct replica *r, uint64_t server); /* NULL: never */
void    net_hurry(struct replica *r, uint64_t server, uint64_t index, int64_t until_ms); /* engine_hurry(), also for one that follows a member */
void    net_hurry_node(struct replica *r, struct str node, uint64_t index); /* that entry gives the node work; "": all */

/* --- replica/share.c --- */

bool    shares_rest(struct replica *r, struct pending *p);  /* true: it is not its account's turn, and it rests */
void    shares_later(struct replica *r, struct pending *p); /* it rests until the next round of input at least */
void    shares_take(struct replica *r, const struct pending *p, int64_t worked_ms);
void    shares_wake(struct replica *r, bool all);           /* back to the queue, if the turn of one has come */
int64_t shares_deadline(const struct replica *r);
void    shares_release(struct replica *r);

/* --- replica/time.c --- */

void    time_run(struct replica *r);
void    time_message(struct replica *r, uint64_t from, const struct message *m);
int64_t time_agreed(const struct replica *r);               /* 0: not known */
void    time_adopt(struct replica *r, int64_t agreed_ns);
bool    time_is_awaited(struct replica *r);                 /* commands wait for it */

/* --- replica/fate.c --- */

void fate_office_lost(struct replica *r);
void fate_applied(struct replica *r, const struct log_entry *en);       /* after it is */
void fate_hidden(struct replica *r, uint64_t index, uint64_t term);     /* a snapshot of there was taken: entries were not seen */
void fate_run(struct replica *r);                                       /* what will never be done goes back to the queue */

/* --- replica/fresh.c, replica/chunks.c, replica/feed.c, replica/members.c --- */

void fresh_message(struct replica *r, uint64_t from, const struct message *m);
void fresh_run(struct replica *r);
int64_t fresh_deadline(struct replica *r);
void fresh_release(struct replica *r);

/* replica/excerpt.c: a snapshot of the present state, as one follower may have it. */
struct excerpt *excerpt_begin(struct replica *r, struct str node, size_t slot, struct err *e);
int  excerpt_step(struct excerpt *x, struct err *e);   /* 1: it is complete, 0, -1 */
int  excerpt_file(const struct excerpt *x);            /* the disk's handle, or -1 until it is complete */
void excerpt_end(struct excerpt *x);

void net_send_excerpt(struct replica *r, uint64_t to, struct str node);
void net_send_snapshot(void *ctx, uint64_t to, uint64_t term, uint64_t index);
int  chunks_message(struct replica *r, uint64_t from, const struct message *m, struct err *e);
void chunks_run(struct replica *r);
int64_t chunks_deadline(struct replica *r);
void chunks_release(struct replica *r);

int  feed_message(struct replica *r, uint64_t from, const struct message *m, struct err *e);
void feed_run(struct replica *r);
void feed_greet(struct replica *r);
void feed_correct(struct replica *r, uint64_t from);   /* `from` speaks as a member of the log: say so if it is none */
bool feed_outside(struct replica *r);                  /* we are none */
bool feed_receiving(struct replica *r, uint64_t from);               /* see replica_receiving(); false: that is not our source */
void feed_heard(struct replica *r, uint64_t from, int64_t silent_ms); /* a snapshot comes from there: follow it, until it is silent so long */
bool feed_serves(struct replica *r, uint64_t server);
void feed_hurry(struct replica *r, struct str node, uint64_t index); /* for net_hurry_node() */
void feed_client_waits(struct replica *r);
int64_t feed_deadline(struct replica *r);

int  members_run(struct replica *r, struct err *e);
int64_t members_deadline(struct replica *r);
bool members_alone(struct replica *r);
size_t members_voters(struct replica *r, struct arena *a, uint64_t **v);
const struct members_node *members_node(struct replica *r, uint64_t server); /* its record, borrowed; NULL when unknown */

#endif
