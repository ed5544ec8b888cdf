/* The one list of problems, which `triton status`, the portal, the metrics and the alerts all read.
 * It is computed for its readers and never stored. To add a type of problem, write a finder,
 * declare it below, and give it a row in list.c and one in docs/operating/alerts.md. */
#ifndef API_PROBLEM_LIST_H
#define API_PROBLEM_LIST_H

#include "api/api.h"
#include "base/clock.h"
#include "model/admin.h"

#define PROBLEMS_MAX     200  /* of one type; further ones are only counted */
#define PROBLEMS_SHARE   50   /* of those for one account, when all are searched */
#define PROBLEM_TEXT_MAX 2000 /* bytes */

/* What may pass by itself is a problem once it has lasted this long. */
#define PROBLEM_PATIENCE_NS NS_PER_MINUTE

struct problem_search {
	struct view_txn *t;
	struct arena *a;         /* for temporary values */
	struct str account;      /* empty: all accounts */
	int64_t now_ns;          /* the agreed time */
	const struct status *dc; /* from status_survey(); NULL unless all accounts are searched */
	const struct api *api;
	struct listener *listener; /* the reader's, to ask in the name of an object's owner */
	int64_t work; /* a finder whose cost grows with the data center adds the records it reads */
	bool stale;   /* there is no quorum, so no node is declared lost */
	/* private */
	bool restoring; /* the data of a backup is not back yet */
	struct arena *lasting;
	struct problems found;
	size_t kept, left_out; /* of the current type */
};

/* Calls problem_report() for what it finds, at most once for an object. Must not block. */
typedef int problem_finder(struct problem_search *s, struct err *e);

/* What the keys of that kind begin with, for the accounts that are searched. */
struct str problem_prefix(const struct problem_search *s, const char *kind);

/* Copies `p`, and fills in its type and severity. Drops it if it is another account's. */
void problem_report(struct problem_search *s, struct problem p);

/* The same, with a text made from the format. */
void problem_reportf(struct problem_search *s, struct problem p, const char *fmt, ...)
	__attribute__((format(printf, 3, 4)));

/* A simpler kind of finder, which fills in the text of `p` if the node has that problem. */
typedef void node_check(struct arena *a, const struct node_status *n, struct problem *p);

/* Another, for each record of one kind that the searched accounts have. The record, and whatever is
 * allocated from s->a, lasts only for that call. */
typedef int record_check(struct problem_search *s, const void *record, struct err *e);

/* api/problem/problems.c */
record_check check_service_tasks;
/* jobs.c */
record_check check_job_run;
/* containers.c */
problem_finder find_container_problems;
/* forecasts.c */
problem_finder find_restart_problems, find_failover_problems;
/* api/service/log_collect.c */
record_check check_kept_logs;
/* nodes.c */
node_check check_node_disk, check_node_raid, check_node_filesystem, check_node_host,
	check_node_clock;
problem_finder find_down_nodes, find_encryption_problems, find_exposed_links, find_missing_voters;
problem_finder find_unfinished_removals, find_no_active_node;
/* groups.c */
problem_finder find_group_problems;
/* connectivity.c */
problem_finder find_unreachable_nodes, find_taken_ports;
/* full_quotas.c */
problem_finder find_full_quotas, find_reached_disk_limits;
record_check check_disk_holding;
/* data.c */
record_check check_copies, check_snapshots, check_old_copy;
problem_finder find_lost_writes, find_backup_problems, find_object_problems, find_image_problems;
/* Whatever is wrong with the job of a paused schedule, the pause is the cause to report. */
bool problem_is_of_paused_backups(struct problem_search *s, const struct problem *p);
/* default_snapshots.c */
problem_finder find_default_snapshot_problems;
/* projects.c */
record_check check_intent, check_operation, check_project_restore, check_open_ports;
/* divided.c */
problem_finder find_divided_projects;
/* pauses.c */
record_check check_pause;
/* unprotected.c */
problem_finder find_unprotected_volumes;
/* alerts.c */
record_check check_receiver;
/* api/service/shared_writes.c */
record_check check_shared_writes;
/* labels.c */
problem_finder find_label_problems;
/* tenants.c */
node_check check_node_quotas, check_node_io_shares;
problem_finder find_unlimited_accounts, find_unpriced_packages, find_reserved_memory,
	find_missing_pool, find_clear_text, find_newly_closed_ranges;
/* door.c */
problem_finder find_certificate_problems, find_failing_sites, find_closed_doors,
	find_silent_name_servers, find_old_door_image, find_expiring_ca;

#define SURVEY_WAIT_MS 2000 /* for a node's answer */
enum survey_extent { ASK_THIS_NODE, ASK_LIVE_NODES, ASK_ALL_NODES };

/* Fills in the nodes, without their containers, and the state of encryption, images, objects and
 * backups. Blocks. */
int status_survey(struct req *r, enum survey_extent extent, struct status *s, struct err *e);

/* For view_txn.silent: if there is no quorum, the nodes that do not answer. `dc` is the result of
 * status_survey(), or NULL to have one made, which blocks. */
struct strs survey_silent_nodes(struct req *r, const struct status *dc);

/* The problems that the caller may see, the worst first. For an operator, `dc` is the result of
 * status_survey(), or NULL to have one made, which blocks. Call it without an open view. */
int problems_read(struct req *r, const struct status *dc, struct problems *out, struct err *e);
/* Those of the caller's own account, also for an operator. */
int problems_read_own(struct req *r, struct problems *out, struct err *e);

/* A user sees a problem of its account if it may look at the object. */
bool problem_is_visible(struct req *r, const struct problem *p);

#endif
