/* POST /session turns a connection around: the client serves gRPC on it, and builds of the same
 * account call it for files, credentials, secrets and SSH agents. Thread safe; everything blocks.
 */
#ifndef DOCKER_BUILDKIT_SESSION_H
#define DOCKER_BUILDKIT_SESSION_H

#include "api/api.h"
#include "http/grpc.h"
#include "model/image/build.h"

#include <pthread.h>

#define SECRET_MAX (500 << 10)

struct session {
	struct grpc *grpc;
	struct str shared_key; /* the same for builds of one directory of one client */
	size_t users;
};

/* Waits a while for it to connect. It stays valid until session_put(). */
struct session *session_get(struct req *r, struct str id, struct err *e);
struct session *session_get_within(struct req *r, struct str id, int64_t wait_ms, struct err *e);
void session_put(struct session **s); /* NULL is fine */
#define auto_session __attribute__((cleanup(session_put))) struct session *

/* These return 1, 0 if the client has none or `s` is NULL, or -1. */
int session_credentials(struct session *s, struct arena *a, struct str host, struct pull_call *call,
                        struct err *e);
int session_secret(struct session *s, struct arena *a, struct str id, struct str *data,
                   struct err *e);
int session_has_agent(struct session *s, struct str id, struct err *e);

/* Unpacks the archive that the client offers under `path` into a scratch root. */
int session_download(struct session *s, struct req *r, struct str path, struct str root,
                     struct err *e);

/* Passes connections to listening sockets on to the client's SSH agents (agents.c). */
struct agents {
	struct session *session;
	struct strs ids;
	int listeners[STEP_SOCKETS_MAX]; /* one for each id; owned */
	size_t n;
	pthread_t thread;
	bool started;
	struct far_listener {
		struct req *r;
		struct step_socket socket;
		int to;
		pthread_t thread;
	} far[STEP_SOCKETS_MAX]; /* if the step is on another node */
	size_t nfar;
};
int agents_start(struct agents *a, struct req *r, struct str container, struct err *e);
void agents_stop(struct agents *a);  /* also if they were not started */
void agents_await(struct agents *a); /* after that, and once the node knows that the step is over */

#endif
