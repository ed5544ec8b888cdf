/* The servers of volumes outlive the node role, so each has a file in the run directory, named
 * after its mount. The file says what it serves, and is locked for as long as it lives. One that
 * can pause takes that order on a socket of the same name. */
#include "node/volume/shares.h"

#include "base/clock.h"
#include "base/log.h"
#include "codec/rec.h"
#include "os/path.h"
#include "os/proc.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/un.h>

#define SERVERS_DIR "shares/servers"
#define CONTROL_DIR "shares/control"
#define RECORD_MAX  4096
#define SAVING_MS   120000 /* from the order to pause to the end of the checkpoint */

struct server {
	int64_t pid;
	struct share_call call;
	int64_t asked_ms; /* to pause; monotonic */
};

static const struct field server_fields[] = {
	FIELD(1, server, pid, "pid", 0),
	FIELD_OBJ(2, server, call, "call", 0, share_call_fields),
	FIELD(3, server, asked_ms, "asked_ms", 0),
	FIELD_END,
};

static const char *path_of(struct arena *a, const char *dir, const struct share_call *q)
{
	return arena_printf(a, "%s/%016llx", dir, (unsigned long long)q->mount).p;
}

/* In place, because of the lock. */
static int record_write(int run, const struct server *s, struct err *e)
{
	auto_arena a = ARENA_INIT;
	auto_fd file = path_open(run, path_of(&a, SERVERS_DIR, &s->call), O_WRONLY, 0, e);
	struct str record = rec_encode_arena(&a, server_fields, s);

	if (file < 0)
		return -1;
	if (fd_write_all(file, record.p, record.n) || ftruncate(file, (off_t)record.n))
		return err_sys(e, "record a volume's server");
	return 0;
}

static int control_open(int run, const struct share_call *q, enum share_side side, struct err *e)
{
	auto_fd dir = path_mkdirs(run, CONTROL_DIR, 0700, e);
	auto_fd fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	struct sockaddr_un address = { .sun_family = AF_UNIX };

	if (dir < 0)
		return -1;
	snprintf(address.sun_path, sizeof address.sun_path, "/proc/self/fd/%d/%016llx", dir,
	         (unsigned long long)q->mount);
	if (side == SHARE_SERVER)
		unlink(address.sun_path);
	if ((side == SHARE_SERVER ? bind : connect)(fd, (struct sockaddr *)&address,
	                                            sizeof address))
		return err_sys(e, "open the control socket of a volume's server");
	return fd_take(&fd);
}

/* --- those that run --- */

typedef void visit_fn(struct runtime *rt, struct server *s, int process, void *arg);

struct walk {
	share_match_fn *match; /* NULL: all */
	const void *ctx;
	visit_fn *visit;
	void *arg;
};

/* False: it has ended, or is not meant. */
static bool visit_one(struct runtime *rt, const char *name, const struct walk *w)
{
	auto_arena a = ARENA_INIT;
	const char *path = arena_printf(&a, SERVERS_DIR "/%s", name).p;
	auto_fd lock = path_open(rt->run, path, O_RDONLY, 0, NULL), process = -1;
	struct server s = { 0 };
	struct str record;

	if (lock < 0 || path_read(&a, rt->run, path, RECORD_MAX, &record, NULL))
		return true;
	if (rec_decode(&a, record, server_fields, &s, NULL) == 0 && s.pid)
		process = proc_pidfd((pid_t)s.pid, NULL); /* first: the lock then vouches for it */
	if (flock(lock, LOCK_EX | LOCK_NB) == 0) {
		unlinkat(rt->run, arena_printf(&a, CONTROL_DIR "/%s", name).p, 0);
		unlinkat(rt->run, path, 0);
		return false;
	}
	if (!s.pid || (w->match && !w->match(&s.call, w->ctx)))
		return false;
	w->visit(rt, &s, process, w->arg);
	return true;
}

static bool visit_all(struct runtime *rt, struct walk w, size_t *seen)
{
	auto_arena a = ARENA_INIT;
	struct strs names;
	struct err e;
	bool gone = path_list(&a, rt->run, SERVERS_DIR, &names, &e) == 0 || e.code == ENOENT;

	*seen = gone ? names.n : 1;
	for (size_t i = 0; i < names.n; i++)
		gone &= !visit_one(rt, names.v[i].p, &w);
	return gone;
}

static void kill_one(struct runtime *rt, struct server *s, int process, void *arg)
{
	(void)rt;
	(void)s;
	(void)arg;
	proc_pidfd_signal(process, SIGKILL, NULL);
}

bool share_servers_kill(struct runtime *rt, share_match_fn *match, const void *ctx, size_t *seen)
{
	return visit_all(rt, (struct walk){ match, ctx, kill_one, NULL }, seen);
}

struct listing {
	struct arena *a;
	struct served_mounts *out;
};

static void list_one(struct runtime *rt, struct server *s, int process, void *arg)
{
	const struct listing *l = arg;

	(void)rt;
	(void)process;
	strs_add(l->a, s->call.pausable ? &l->out->pausable : &l->out->older,
	         served_mount_name(l->a, s->call.container, s->call.volume));
}

void share_servers_list(struct runtime *rt, share_match_fn *match, const void *ctx, struct arena *a,
                        struct served_mounts *out)
{
	visit_all(rt, (struct walk){ match, ctx, list_one, &(struct listing){ a, out } },
	          &(size_t){ 0 });
}

/* --- pausing --- */

struct order {
	int fds[SHARE_PAUSE_FDS];
	bool durable;
};

static int order_send(struct runtime *rt, struct server *s, struct order *o, struct err *e)
{
	auto_fd control = control_open(rt->run, &s->call, SHARE_CLIENT, e);
	auto_fd file = control < 0 ? -1 : share_checkpoint_create(rt, &s->call, e);

	o->fds[SHARE_PAUSE_FILE] = file;
	s->asked_ms = clock_mono_ms();
	if (file < 0 || fd_send(control, &o->durable, 1, o->fds, SHARE_PAUSE_FDS, e))
		return -1;
	return record_write(rt->run, s, e);
}

static int check_progress(struct runtime *rt, const struct server *s, struct err *e)
{
	auto_fd file = share_checkpoint_open(rt, &s->call);
	bool saves = lseek(file, 0, SEEK_END) > SHARE_FILE_ASKED;

	if (clock_mono_ms() < s->asked_ms + (saves ? SAVING_MS : SHARE_SILENCE_MS))
		return 0;
	(void)!ftruncate(file, SHARE_FILE_DONE);
	return err_set(e, ETIMEDOUT, "its server took too long");
}

static void pause_one(struct runtime *rt, struct server *s, int process, void *order)
{
	struct err e;

	if (s->call.pausable) {
		if ((s->asked_ms ? check_progress(rt, s, &e) : order_send(rt, s, order, &e)) == 0)
			return;
		log_failed("a mount could not be paused; its open files are lost", &e,
		           L("id", s->call.container), L("volume", s->call.volume));
		s->call.pausable = false;
		record_write(rt->run, s, &e);
	}
	proc_pidfd_signal(process, SIGKILL, NULL);
}

bool share_servers_pause(struct runtime *rt, share_match_fn *match, const void *ctx, bool durable)
{
	struct order o = { .durable = durable };
	bool gone;

	if (pipe2(&o.fds[SHARE_PAUSE_ALL], O_CLOEXEC))
		return false;
	gone = visit_all(rt, (struct walk){ match, ctx, pause_one, &o }, &(size_t){ 0 });
	close(o.fds[SHARE_PAUSE_ALL]);
	close(o.fds[SHARE_PAUSE_BUSY]);
	return gone;
}

/* --- starting --- */

static bool is_same_user(const struct share_call *q, const void *other)
{
	return str_eq(q->container, ((const struct share_call *)other)->container);
}

/* If this fails after the fork, the client never gets the connection, and the server ends. */
int share_server_start(struct runtime *rt, const struct share_call *q, bool writable,
                       struct share_fds fds, struct err *e)
{
	auto_arena a = ARENA_INIT;
	const char *name = path_of(&a, ".", q);
	auto_fd dir = path_mkdirs(rt->run, SERVERS_DIR, 0700, e), lock = -1, control = -1;
	struct server s = { .call = *q };

	if (dir < 0 || (lock = path_open(dir, name, O_RDONLY | O_CREAT, 0600, e)) < 0)
		return -1;
	/* With two, a write that the client has given up could land after a newer one. The last one
	 * may not have heard of that, unless it is saving its checkpoint. */
	if (flock(lock, LOCK_EX | LOCK_NB)) {
		if (fds.checkpoint < 0)
			visit_one(rt, name, &(struct walk){ is_same_user, q, kill_one, NULL });
		return err_set(e, EAGAIN, "the mount's last server has not ended yet");
	}
	s.call.keys = STR_NONE;
	if (record_write(rt->run, &s, e) ||
	    (control = control_open(rt->run, q, SHARE_SERVER, e)) < 0)
		return -1;
	fds.control = control;
	s.pid = fork();
	if (s.pid < 0)
		return err_sys(e, "start a volume's server");
	if (s.pid == 0) {
		share_server_main(rt, q, writable, fds, lock);
		_exit(0);
	}
	return record_write(rt->run, &s, e);
}
