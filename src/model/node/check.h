/* What `triton check` finds, and the messages of POST /probe, with which a machine that wants to
 * join has a node dial back. */
#ifndef MODEL_CHECK_H
#define MODEL_CHECK_H

#include "codec/field.h"

/* A failure keeps a machine from becoming a node. */
#define CHECK_PASSED  "ok"
#define CHECK_WARNING "warning"
#define CHECK_FAILURE "failure"

struct finding {
	struct str name, result, detail, remedy;
};
DEFINE_LIST(findings, struct finding);
struct check_report {
	bool ok; /* no failure */
	struct findings checks;
};
extern const struct field check_report_fields[];

#define CLOCK_APART_S 30 /* certificates, leases and logs want one time */

struct probe_request {
	struct str address; /* HOST:PORT that the machine will advertise */
	struct str dialled; /* HOST:PORT that it connected to */
};
struct probe_answer {
	struct str seen;    /* the request's source address; no other one is dialled */
	bool direct;        /* `dialled` is the node's own address, not that of a proxy */
	struct str problem; /* why the connection back failed */
	bool encrypted;     /* the only datagram went to the port of the tunnel */
	struct field_time now;
};
extern const struct field probe_request_fields[], probe_answer_fields[];

#endif
