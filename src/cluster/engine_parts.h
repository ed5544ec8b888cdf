/* What the files of the driver share; see engine.h. Private to cluster/. */
#ifndef CLUSTER_ENGINE_PARTS_H
#define CLUSTER_ENGINE_PARTS_H

#include "cluster/engine.h"
#include "cluster/engine_conf.h"

#ifndef INFLIGHT_MAX                                  /* the simulation has few */
#define INFLIGHT_MAX 32                               /* entries that a server is sent before it acknowledges the first */
#endif
#define TOLD_MAX 16                                   /* servers of a configuration, and some that were in one */

/* The entries that went to a server last. */
struct sent_entries {
	uint64_t id, term, after;
	int64_t  repeat_ms;                           /* not again before */
};

/* What the leader has told a member, and what it may hold back; see engine_pace.c. */
struct pace {
	uint64_t id;
	uint64_t told;                                /* the commit index that it was told apart from entries */
	uint64_t released;                            /* the newest commit index in any message to it */
	uint64_t wanted;                              /* commits up to this one do not wait for a beat */
	int64_t  eager_ms;                            /* until then none does */
	int64_t  spent_ms;                            /* until when its commits have used up the beats' time */
	struct { uint64_t term, after; } held;        /* entries that the library takes for sent; term 0: none */
};

struct engine {
	struct raft                raft;
	struct logfile            *log;
	const struct engine_hooks *hooks;
	struct engine_config       cfg;
	struct arena               mem;               /* of one step */
	uint64_t                   applied, commit;
	uint64_t                   heard_commit;      /* the leader's, as it said last */
	struct pace                paces[TOLD_MAX];
	bool                       paced;
	int64_t                    late_ms;           /* when the entry in flight goes to the voters that it was held back from; 0: never */
	struct sent_entries        sent[TOLD_MAX];
	uint64_t                   snap_index, snap_term;
	struct buf                 conf;              /* the configuration applied last, encoded */
	uint64_t                   conf_index;
	bool                       was_leader, applying;
	int64_t                    now, ticked;       /* ticked: when engine_tick was called last */
	struct { uint64_t term; int64_t term_ms, changed_ms; unsigned steps; } backoff; /* of the election timeout */
};

int     engine_failed(struct engine *g, int rv, const char *what, struct err *e);
int64_t engine_now(struct engine *g);
uint64_t engine_term_at(const struct engine *g, uint64_t index); /* also of the snapshot's last entry; 0: not known */
int     engine_handle(struct engine *g, struct raft_update *u, struct err *e); /* what a step asks for */
void    engine_take_turn(struct engine *g);                                    /* after each step: how long a follower waits for its leader */
void    engine_message(struct engine *g, const struct raft_message *m);        /* out it goes */
bool    engine_pace_append(struct engine *g, uint64_t id, struct raft_append_entries *m); /* may change it; false: it is held back */
int     engine_settle(struct engine *g, int rc, struct err *e);                /* after each event from outside */
int     engine_append(struct engine *g, enum raft_entry_type type, struct str data, uint64_t *index, struct err *e);

#endif
