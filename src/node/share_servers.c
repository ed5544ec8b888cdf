/* The servers of volumes outlive the node role, so each has a file in the run directory, named
 * after its mount. The file says what it serves, and is locked for as long as it lives. */
#include "node/shares.h"

#include "codec/rec.h"
#include "os/path.h"
#include "os/proc.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>

#define SERVERS_DIR "shares/servers"
#define RECORD_MAX  4096

struct server {
	int64_t pid;
	struct share_call call;
};

static const struct field server_fields[] = {
	FIELD(1, server, pid, "pid", 0),
	FIELD_OBJ(2, server, call, "call", 0, share_call_fields),
	FIELD_END,
};

/* If this fails after the fork, the client never gets the connection, and the server ends. */
int share_server_start(struct runtime *rt, const struct share_call *q, bool writable, int files,
                       int stream, struct err *e)
{
	auto_arena a = ARENA_INIT;
	const char *name = arena_printf(&a, "%016llx", (unsigned long long)q->mount).p;
	auto_fd dir = path_mkdirs(rt->run, SERVERS_DIR, 0700, e), lock = -1, file = -1;
	struct server s = { .call = *q };
	struct str record;

	if (dir < 0 || (lock = path_open(dir, name, O_RDONLY | O_CREAT, 0600, e)) < 0)
		return -1;
	/* With two, a write that the client has given up could land after a newer one. */
	if (flock(lock, LOCK_EX | LOCK_NB))
		return err_set(e, EAGAIN, "the mount's last server has not ended yet");
	file = path_open(dir, name, O_WRONLY | O_TRUNC, 0, e);
	if (file < 0)
		return -1;
	s.pid = fork();
	if (s.pid < 0)
		return err_sys(e, "start a volume's server");
	if (s.pid == 0) {
		share_server_main(rt, q, writable, files, stream, lock);
		_exit(0);
	}
	s.call.keys = STR_NONE;
	record = rec_encode_arena(&a, server_fields, &s);
	return fd_write_all(file, record.p, record.n) ? err_sys(e, "record a volume's server") : 0;
}

/* False: it has ended, or is not meant. */
static bool kill_one(int run, struct str name, share_match_fn *match, const void *ctx)
{
	auto_arena a = ARENA_INIT;
	const char *path = arena_printf(&a, SERVERS_DIR "/%.*s", STR_ARG(name)).p;
	auto_fd lock = path_open(run, path, O_RDONLY, 0, NULL), process = -1;
	struct server s = { 0 };
	struct str record;

	if (lock < 0 || path_read(&a, run, path, RECORD_MAX, &record, NULL))
		return true;
	if (rec_decode(&a, record, server_fields, &s, NULL) == 0 && s.pid)
		process = proc_pidfd((pid_t)s.pid, NULL); /* first: the lock then vouches for it */
	if (flock(lock, LOCK_EX | LOCK_NB) == 0) {
		unlinkat(run, path, 0);
		return false;
	}
	if (!s.pid || !match(&s.call, ctx))
		return false;
	proc_pidfd_signal(process, SIGKILL, NULL);
	return true;
}

bool share_servers_kill(struct runtime *rt, share_match_fn *match, const void *ctx, size_t *seen)
{
	auto_arena a = ARENA_INIT;
	struct strs names;
	struct err e;
	bool gone = path_list(&a, rt->run, SERVERS_DIR, &names, &e) == 0 || e.code == ENOENT;

	*seen = gone ? names.n : 1;
	for (size_t i = 0; i < names.n; i++)
		gone &= !kill_one(rt->run, names.v[i], match, ctx);
	return gone;
}
