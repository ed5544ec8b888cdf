/* Sessions with external buckets. They run here because the api and blob roles cannot connect. */
#include "role/peer/peer.h"

#include "codec/rec.h"
#include "object/bucket.h"
#include "os/fd.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/socket.h>

/* Above all that the api role admits, which shares out the memory (api/object/transfer.h). */
#define SESSIONS_MAX 1280

struct task {
	struct arena a;
	struct peer *peer;
	struct bucket bucket;
	int socket;
};

static atomic_int sessions;

static void task_free(struct task *t)
{
	close(t->socket);
	arena_release(&t->a);
	free(t);
	sessions--;
}

static void *task_run(void *arg)
{
	struct task *t = arg;

	bucket_serve(&t->bucket, &t->peer->names, t->socket);
	task_free(t);
	return NULL;
}

static int session_open(struct peer *p, struct str request, int *theirs, struct err *e)
{
	struct task *t;
	int ours;

	if (sessions >= SESSIONS_MAX)
		return err_set(e, EAGAIN, "this node has %d transfers with buckets open",
		               SESSIONS_MAX);
	if (fd_socket_pair(SOCK_STREAM, &ours, theirs, e))
		return -1;
	t = or_die(malloc(sizeof(*t)));
	*t = (struct task){ .peer = p, .socket = ours };
	sessions++;
	if (rec_decode(&t->a, arena_str(&t->a, request), bucket_fields, &t->bucket, e) ||
	    peer_thread(task_run, t, e)) {
		task_free(t);
		return -1;
	}
	return 0;
}

void peer_bucket(struct peer *p, struct ipc_msg *m)
{
	auto_fd theirs = -1;
	struct err e, ignored;
	bool failed = session_open(p, m->body, &theirs, &e);

	ipc_client_reply(p->api, m->op, m->id, failed ? &e : NULL, NULL, NULL, &theirs, !failed,
	                 &ignored);
}
