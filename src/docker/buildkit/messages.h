/* The parts of BuildKit's Control and LLBBridge messages that we use. Pure. */
#ifndef DOCKER_BUILDKIT_MESSAGES_H
#define DOCKER_BUILDKIT_MESSAGES_H

#include "codec/proto.h"

struct exporter {
	struct str type;
	struct pairs attrs;
};
DEFINE_LIST(exporters, struct exporter);
extern const struct field exporter_fields[]; /* also of a cache's options, and as JSON */

/* Clients replace host-gateway by an address that the worker tells them. The gateway depends on the
 * step's network, so they get the dummy address of RFC 7600, which is turned back. */
#define GATEWAY_STAND_IN "192.0.0.8"

struct cache_options {
	struct exporters exports;
};

struct solve_request {
	struct str ref, session, frontend;
	struct str definition;             /* only that of a source */
	struct str policy, policy_session; /* refused */
	struct cache_options cache;
	struct pairs options, inputs; /* inputs: encoded definitions by name */
	struct exporter exporter;     /* of clients that know only one */
	struct exporters exporters;
};
extern const struct field control_solve_fields[], bridge_solve_fields[];
extern const struct field solve_response_fields[]; /* of a struct pairs */

/* A result is an image of the account. Its id is the reference; "scratch" is the empty one. */
struct result_ref {
	struct str id, definition;
};
struct result {
	struct result_ref ref;
};
struct rpc_status {
	int64_t code;
	struct str message;
};
struct solved {
	struct result result;
	struct rpc_status error;
};
extern const struct field bridge_response_fields[], bridge_return_fields[];

/* LLB that only names a source, such as "docker-image://ID". That is how bake hands the result of
 * one target to the next, and how clients ask for remote files. Any other LLB is ENOTSUP. */
struct str llb_of_source(struct arena *a, struct str source);
struct llb_source {
	struct str address;  /* as --build-context would give it */
	struct str filename; /* of a download; may be "" */
};
#define LLB_UNPACKED "/" /* in place of a filename */
int llb_source(struct arena *a, struct str definition, struct llb_source *out, struct err *e);
int llb_refuse(struct err *e);

/* Replies that describe this builder. */
void message_info(struct buf *b);
void message_workers(struct buf *b, struct str node);
void message_pong(struct buf *b, struct str node);

#endif
