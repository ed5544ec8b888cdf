/* Which mount each client of a served volume is for. All clients have one uid and one socket to the
 * node role, which they outlive. So before it is confined, each leaves its share_call in the run
 * directory, in a file named after its pid. */
#include "node/volume/shares.h"

#include "codec/rec.h"
#include "os/errand.h"
#include "os/path.h"

#include <errno.h>
#include <signal.h>

#define CLIENTS_DIR "shares/clients"
#define RECORD_MAX  4096

static void forget_ended(struct arena *a, int dir)
{
	struct strs names = { 0 };
	int64_t pid;

	path_list(a, dir, ".", &names, NULL);
	for (size_t i = 0; i < names.n; i++)
		if (str_to_i64(names.v[i], &pid) && pid > 0 && kill((pid_t)pid, 0) &&
		    errno == ESRCH)
			unlinkat(dir, names.v[i].p, 0);
}

int share_client_record(struct runtime *rt, struct str call, struct err *e)
{
	auto_fd dir = path_mkdirs(rt->run, CLIENTS_DIR, 0700, e);
	auto_arena a = ARENA_INIT;

	if (dir < 0)
		return -1;
	forget_ended(&a, dir);
	return path_write(dir, arena_printf(&a, "%d", getpid()).p, call, 0600, false, e);
}

static bool is_same_mount(const struct share_call *a, const struct share_call *b)
{
	return a->mount == b->mount && str_eq(a->account, b->account) &&
	       str_eq(a->container, b->container) && str_eq(a->volume, b->volume);
}

/* A client of an earlier release has no record; its cgroup still tells its account. */
int share_client_check(struct runtime *rt, pid_t pid, const struct share_call *q, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct share_call own = { 0 };
	struct str record;
	bool allowed;

	if (path_read(&a, rt->run, arena_printf(&a, CLIENTS_DIR "/%d", pid).p, RECORD_MAX, &record,
	              e))
		allowed = e->code == ENOENT && errand_is_of(pid, q->account);
	else
		allowed = rec_decode(&a, record, share_call_fields, &own, e) == 0 &&
		          is_same_mount(&own, q);
	return allowed ? 0 : err_set(e, EPERM, "process %d is not the client of that mount", pid);
}
