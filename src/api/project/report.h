/* What `triton project` and the portal show of the caller's projects. Nothing blocks. */
#ifndef API_PROJECT_REPORT_H
#define API_PROJECT_REPORT_H

#include "api/api.h"
#include "store/project/data.h"

struct project_service_report {
	struct str name, service, id, image; /* `name`: in the Compose file */
	struct str state, message;
	int64_t running, desired;
	int64_t alive; /* tasks that have a process, or are about to, on nodes that are up */
	bool tty;
};

struct project_volume_report {
	struct str name, key, node; /* `key`: in the Compose file */
	struct str state;           /* ready, empty, busy or unreachable */
	struct str at_risk, shared_with;
	struct strs mounts;
	bool own;
	bool bound; /* it has the writable binds of the folder */

	bool can_fail_over, fails_over; /* the project's switch would cover it; does */
	struct str failover_obstacle;   /* why it would hold up a failover */
	int64_t quota;
	struct str standby, standby_error;
	struct str standby_behind;      /* the age of its data, once it has any */
	struct field_time standby_time; /* of that data */
};

/* What a failover has left on the old home. */
struct lost_writes_report {
	struct str label, node;
	struct strs volumes;
	bool reachable;
};

struct project_report {
	struct str name;
	struct str health, message;
	struct strs hosts, ports;
	int64_t release;
	struct str commit, author;
	struct field_time deployed;
	struct str at_risk; /* the most that the loss of one node would cost */
	struct str copy_of;
	struct str folder; /* another path of its bound data, if that came from Compose */
	bool online;
	bool failover;
	struct str standby; /* where that is and how far behind, in words */

	LIST_OF(struct project_service_report) services;
	LIST_OF(struct project_volume_report) volumes;
	struct strs shared_paths; /* of the account's tree, to which it writes */
	struct project_snapshots snapshots;
	LIST_OF(struct release_entry) releases;
	struct raw operation; /* that runs, or has run last */
	LIST_OF(struct lost_writes_report) lost_writes;
	struct str removal_refusal, failover_refusal, keep_removed;
};
extern const struct field project_summary_fields[], project_report_fields[];
DEFINE_LIST(project_reports, struct project_report);

/* Those that have services or data, and that the caller may touch, sorted by their names. */
int project_reports_read(struct req *r, struct project_reports *out, struct err *e);
int project_report_read(struct req *r, struct str name, struct project_report *out,
                        struct err *e); /* ENOENT */

/* report_failover.c: adds what concerns its failover. `all` are the volumes that `out` has. */
int failover_report(struct req *r, struct view_txn *t, struct project_volumes all,
                    struct project_report *out, struct err *e);

#endif
