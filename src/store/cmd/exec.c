/* docker exec: a record for each, so that every node can tell its exit code. */
#include "codec/rec.h"
#include "model/container/vm.h"
#include "store/cmd.h"

#include <errno.h>
#include <stdlib.h>

#define EXECS_KEPT  1000                              /* of an account, that have ended or were never started */
#define EXECS_SLACK 100                               /* so many more may wait for their deletion */
#define ENDED_BYTES (1 << 20)                         /* of those that end with their container: they are written again, in one change */

static struct str exec_key(struct command_env *c, struct str account, struct str id)
{
	return key_make(c->a, "x", account, id, STR_NONE);
}

/* "exec_create: sh -c true" */
static const char *action(struct command_env *c, const char *what, const struct exec *x)
{
	struct buf b = BUF_INIT(4096);
	struct str s;

	buf_printf(&b, "%s:", what);
	for (size_t i = 0; i < x->config.cmd.n; i++) {
		buf_char(&b, ' ');
		buf_str(&b, str_head(x->config.cmd.v[i], 512));
	}
	s = arena_str(c->a, buf_as_str(&b));
	buf_release(&b);
	return s.p;
}

static struct pairs exec_attributes(struct command_env *c, const struct exec *x)
{
	struct pairs at = { 0 };

	pairs_set(c->a, &at, STR("execID"), x->id);
	if (x->exited)
		pairs_set(c->a, &at, STR("exitCode"), arena_printf(c->a, "%lld", (long long)x->exit_code));
	return at;
}

static int exec_event(struct command_env *c, const struct container *ct, const struct exec *x, const char *act,
                      struct err *e)
{
	struct pairs at = exec_attributes(c, x);

	return event_container(c, ct, act, &at, e);
}

static const struct field look_fields[] = {
	FIELD(5,  exec, started, "started", 0),
	FIELD(7,  exec, exited,  "exited",  0),
	FIELD(10, exec, created, "created", 0),
	FIELD_END
};

struct idle { struct str key; int64_t created; };
DEFINE_LIST(idles, struct idle);

static int newest_first(const void *x, const void *y)
{
	const struct idle *a = x, *b = y;

	return (a->created < b->created) - (a->created > b->created);
}

/* Returns 1, 0 or -1. */
static int are_many(struct command_env *c, struct str prefix, struct err *e)
{
	auto_scan s = scan_keys(c->t, prefix, e);

	for (size_t count = 0; scan_keys_next(&s);)
		if (++count >= EXECS_KEPT + EXECS_SLACK)
			return 1;
	return s.rc;
}

static int idle_list(struct command_env *c, struct str prefix, struct idles *out, struct err *e)
{
	auto_scan all = scan_readable(c, prefix, look_fields, e);
	struct exec x;

	while (SCAN_NEXT(&all, &x))
		if (!x.started || x.exited)
			ARENA_APPEND(c->a, out, (struct idle){ arena_str(c->a, all.key), x.created.ns });
	return all.rc;
}

/* To find the oldest, all have to be read. So that is done only when there are many to delete. */
static int trim(struct command_env *c, struct str account, struct err *e)
{
	struct str prefix = key_prefix(c->a, "x", account, STR_NONE);
	struct idles idle = { 0 };
	int many = are_many(c, prefix, e);

	if (many < 0 || (many && idle_list(c, prefix, &idle, e)))
		return -1;
	if (idle.n <= EXECS_KEPT)
		return 0;
	qsort(idle.v, idle.n, sizeof *idle.v, newest_first);
	for (size_t i = EXECS_KEPT; i < idle.n; i++)
		if (txn_del(c->t, idle.v[i].key, e))
			return -1;
	return 0;
}

COMMAND(cmd_exec_create)
{
	struct exec *x = in;
	struct container ct = { 0 };

	if (container_load(c, x->container, &ct, e))
		return -1;
	if (ct.status == STATUS_PAUSED)
		return err_set(e, EBUSY, "Container %.*s is paused, unpause the container before exec", STR_ARG(ct.id));
	if (ct.status == STATUS_RESTARTING)
		return err_set(e, EBUSY, "Container %.*s is restarting, wait until the container is running", STR_ARG(ct.id));
	if (!container_is_running(&ct))
		return err_set(e, EBUSY, "container %.*s is not running", STR_ARG(ct.id));
	if (x->config.cmd.n == 0)
		return err_set(e, EINVAL, "No exec command specified");
	if (container_is_vm(&ct)) {
		struct exec_config vnc = vm_vnc_exec();

		if (!strs_eq(&x->config.cmd, &vnc.cmd))
			return vm_refuse(&ct, "exec", e);
		x->config = vnc;
	}
	x->id = alloc_id(c);
	x->account = ct.account;
	x->created.ns = c->now_ns;
	x->started = x->running = x->exited = false;
	x->pid = x->exit_code = 0;
	if (trim(c, ct.account, e) || txn_put(c->t, exec_key(c, x->account, x->id), exec_fields, x, e) ||
	    exec_event(c, &ct, x, action(c, "exec_create", x), e))
		return -1;
	*result = rec_encode_arena(c->a, exec_fields, x);
	return 0;
}

COMMAND(cmd_exec_report)
{
	struct exec *r = in, x = { 0 };
	struct container ct = { 0 };
	bool begins, ends;
	int rc = txn_get(c->t, c->a, exec_key(c, r->account, r->id), exec_fields, &x, e);

	(void)result;
	if (rc <= 0)
		return rc;                            /* gone with its container: nothing to tell */
	if (x.exited)
		return 0;
	begins = (r->started || r->exited) && !x.started;
	ends = r->exited;
	x.started |= begins;
	x.running = r->running && !r->exited;
	x.exited = r->exited;
	if (r->pid)
		x.pid = r->pid;
	if (r->exited)
		x.exit_code = r->exit_code;
	if (txn_put(c->t, exec_key(c, x.account, x.id), exec_fields, &x, e))
		return -1;
	rc = txn_get(c->t, c->a, key_make(c->a, "c", x.account, x.container, STR_NONE), container_fields, &ct, e);
	if (rc <= 0)
		return rc;
	if (begins) {
		struct exec without_code = x;

		without_code.exited = false;
		if (exec_event(c, &ct, &without_code, action(c, "exec_start", &x), e))
			return -1;
	}
	return ends ? exec_event(c, &ct, &x, "exec_die", e) : 0;
}

static int keys_of_container(struct command_env *c, const struct container *ct, struct strs *keys, struct err *e)
{
	static const struct field only[] = { FIELD(3, exec, container, "container", 0), FIELD_END };
	auto_scan s = scan_keys(c->t, key_prefix(c->a, "x", ct->account, STR_NONE), e);

	while (scan_keys_next(&s)) {
		struct exec x = { 0 };
		auto_arena a = ARENA_INIT;

		if (rec_decode_one(&a, s.val, only, &x, NULL) == 0 && str_eq(x.container, ct->id))
			strs_add(c->a, keys, arena_str(c->a, s.key));
	}
	return s.rc;
}

/* Of a container that went by itself (--rm) somebody may be about to ask for the exit code of one that ended with it: what was started
 * stays as what has ended does, until newer ones take its place. */
static int drop_or_end(struct command_env *c, const struct container *ct, struct str key, size_t *room, struct err *e)
{
	struct exec x = { 0 };
	struct str val;

	if (!ct->host.auto_remove || txn_get_raw(c->t, key, &val, e) != 1 || rec_decode(c->a, val, look_fields, &x, e) || !x.started)
		return txn_del(c->t, key, e);
	if (x.exited)
		return 0;
	if (val.n > *room || txn_get(c->t, c->a, key, exec_fields, &x, e) != 1)
		return txn_del(c->t, key, e);
	*room -= val.n;
	x.running = false;
	x.exited = true;
	x.exit_code = 137;
	return txn_put(c->t, key, exec_fields, &x, e);
}

int execs_drop(struct command_env *c, const struct container *ct, struct err *e)
{
	struct strs keys = { 0 };
	size_t room = ENDED_BYTES;

	if (keys_of_container(c, ct, &keys, e))
		return -1;
	for (size_t i = 0; i < keys.n; i++)
		if (drop_or_end(c, ct, keys.v[i], &room, e))
			return -1;
	return 0;
}

/* A probe has no record: nobody asks for its exit code. Told when it has ended, all three at once. */
COMMAND(cmd_container_probe)
{
	struct container_probe *p = in;
	struct container ct = { 0 };
	struct exec x = { .id = alloc_id(c), .exit_code = p->exit_code };
	struct pairs at;
	int rc = txn_get(c->t, c->a, key_make(c->a, "c", p->account, p->id, STR_NONE), container_fields, &ct, e);

	(void)result;
	if (rc <= 0)
		return rc;
	x.config.cmd = health_args(c->a, &ct.config);
	at = exec_attributes(c, &x);
	if (event_probe(c, &ct, action(c, "exec_create", &x), &at, e) || event_probe(c, &ct, action(c, "exec_start", &x), &at, e))
		return -1;
	x.exited = true;
	at = exec_attributes(c, &x);
	return event_probe(c, &ct, "exec_die", &at, e);
}
