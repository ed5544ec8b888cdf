#include "docker/buildkit/session.h"

#include "base/budget.h"
#include "base/cond.h"
#include "base/map.h"
#include "codec/tar.h"
#include "docker/builder/scratch.h"
#include "docker/buildkit/buildkit.h"

#include <errno.h>

#define CONNECT_MS 30000
#define SESSION_ID "x-docker-expose-session-uuid"
#define SHARED_KEY "x-docker-expose-session-sharedkey"

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t changed = PTHREAD_COND_INITIALIZER;
static struct map sessions; /* by buildkit_key() */

struct str buildkit_key(struct req *r, struct str id)
{
	return arena_printf(&r->arena, "%.*s/%.*s/%.*s", STR_ARG(who(r)->login),
	                    STR_ARG(who(r)->user), STR_ARG(id));
}

struct conn *buildkit_upgrade(struct req *r, struct str *ahead, struct err *e)
{
	if (!http_header_has(&r->head, "Upgrade", "h2c"))
		return err_set_null(e, EINVAL, "this endpoint needs the header Upgrade: h2c");
	return reply_switch(r, "h2c", ahead, e);
}

static int session_open(struct req *r, struct session *s, struct str id, struct err *e)
{
	struct str key = buildkit_key(r, id);

	if (!str_is_name(id, 1, 128))
		return err_set(e, EINVAL, "a session needs the header " SESSION_ID);
	LOCK_GUARD(&lock);
	if (map_get(&sessions, key))
		return err_set(e, EEXIST, "a session with this id exists");
	s->grpc = grpc_new(NULL, NULL, e);
	if (!s->grpc)
		return -1;
	map_put(&sessions, key, s);
	pthread_cond_broadcast(&changed);
	return 0;
}

static void session_close(struct req *r, struct session *s, struct str id)
{
	pthread_mutex_lock(&lock);
	map_del(&sessions, buildkit_key(r, id));
	while (s->users)
		pthread_cond_wait(&changed, &lock);
	pthread_mutex_unlock(&lock);
	grpc_free(s->grpc);
}

int buildkit_session(struct req *r, struct err *e)
{
	struct session s = { .shared_key = req_header(r, SHARED_KEY) };
	struct str id = req_header(r, SESSION_ID), ahead;
	struct conn *conn = buildkit_upgrade(r, &ahead, e);

	if (!conn)
		return -1;
	if (session_open(r, &s, id, e) == 0) {
		grpc_run(s.grpc, conn, ahead);
		session_close(r, &s, id);
	}
	conn_free(conn);
	return 0;
}

int session_tunnel(struct req *r, struct grpc_call *c, struct err *e)
{
	struct session s = { .shared_key = grpc_header(c, SHARED_KEY) };
	struct str id = grpc_header(c, SESSION_ID);

	if (session_open(r, &s, id, e))
		return -1;
	grpc_run_tunnel(s.grpc, c);
	session_close(r, &s, id);
	return 0;
}

struct session *session_get(struct req *r, struct str id, struct err *e)
{
	return session_get_within(r, id, CONNECT_MS, e);
}

struct session *session_get_within(struct req *r, struct str id, int64_t wait_ms, struct err *e)
{
	const int64_t until = clock_mono_ms() + wait_ms;
	struct str key = buildkit_key(r, id);
	struct session *s;

	if (!id.n)
		return err_set_null(e, EINVAL, "a BuildKit build needs a session");
	budget_rest();
	LOCK_GUARD(&lock);
	while (!(s = map_get(&sessions, key)) && clock_mono_ms() < until && !reply_client_gone(r))
		cond_wait_ms(&changed, &lock, 200);
	if (s)
		s->users++;
	else
		err_set(e, ENOENT,
		        "session %.*s did not connect to this node; all connections of a build "
		        "must reach the same node",
		        STR_ARG(str_head(id, 64)));
	return s;
}

void session_put(struct session **s)
{
	if (!*s)
		return;
	LOCK_GUARD(&lock);
	if (--(*s)->users == 0)
		pthread_cond_broadcast(&changed);
	*s = NULL;
}

/* A call whose request is one string. */
static int ask(struct session *s, const char *method, struct str request, struct arena *a,
               const struct field *f, void *out, struct err *e)
{
	auto_call c = s ? grpc_begin(s->grpc, method, NULL) : NULL;

	if (!c)
		return 0;
	if (grpc_send(c, proto_string_fields, &request, e) == 0) {
		grpc_close_send(c);
		if (grpc_recv_one(c, a, f, out, e) == 0)
			return 1;
	}
	return e->code == ENOENT || e->code == ENOSYS ? 0 : -1;
}

int session_credentials(struct session *s, struct arena *a, struct str host, struct pull_call *call,
                        struct err *e)
{
	static const struct field fields[] = {
		PROTO(1, pull_call, username),
		PROTO(2, pull_call, password),
		FIELD_END,
	};
	struct str asked = str_is(host, "docker.io") ? STR("registry-1.docker.io") : host;
	int rc = ask(s, "/moby.filesync.v1.Auth/Credentials", asked, a, fields, call, e);

	if (rc > 0 && !call->username.n) {
		call->identity_token = call->password;
		call->password = STR_NONE;
	}
	return rc < 0 ? err_wrap(e, "credentials for %.*s", STR_ARG(host)) : rc;
}

int session_secret(struct session *s, struct arena *a, struct str id, struct str *data,
                   struct err *e)
{
	int rc = ask(s, "/moby.buildkit.secrets.v1.Secrets/GetSecret", id, a, proto_string_fields,
	             data, e);

	if (rc > 0 && data->n > SECRET_MAX)
		rc = err_set(e, EFBIG, "it is larger than %d bytes", SECRET_MAX);
	return rc < 0 ? err_wrap(e, "secret %.*s", STR_ARG(str_head(id, 100))) : rc;
}

int session_has_agent(struct session *s, struct str id, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct str none = STR_NONE;
	int rc =
		ask(s, "/moby.sshforward.v1.SSH/CheckAgent", id, &a, proto_string_fields, &none, e);

	return rc < 0 && e->code == EIO ? 0 : rc; /* an unknown id has no status of its own */
}

static int write_upload(void *call, int tar, struct err *e)
{
	struct str message;
	int rc;

	while ((rc = grpc_recv(call, &message, GRPC_WAIT_MS, e)) > 0) {
		struct str data = STR_NONE;

		if (proto_decode(NULL, message, proto_string_fields, &data, e) ||
		    tar_writer_to_fd(&tar, data.p, data.n, e))
			return -1;
	}
	return rc;
}

int session_download(struct session *s, struct req *r, struct str path, struct str root,
                     struct err *e)
{
	struct pair url[] = { { STR("urlhost"), STR("buildkit-session") },
		              { STR("urlpath"), path } };
	auto_call c = grpc_begin(s->grpc, "/moby.upload.v1.Upload/Pull", &(struct pairs){ url, 2 });

	return scratch_fill(r, root, write_upload, c, e);
}
