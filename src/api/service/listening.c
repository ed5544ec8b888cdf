/* Why a task's port is closed although it listens. See api/problem/problems.h. */
#include "api/problem/problems.h"

#include "base/ip.h"
#include "model/keys.h"

static bool is_loopback(struct str host)
{
	return str_starts(host, STR("127.")) || str_is(host, "::1");
}

struct str listening_explain(struct arena *a, const struct strs *listening, int64_t expected)
{
	struct str wanted = arena_printf(a, "%lld", (long long)expected), host, port;
	struct strs same = { 0 }, ports = { 0 };
	bool same_is_local = true;

	for (size_t i = 0; i < listening->n; i++) {
		if (!host_port_cut(listening->v[i], &host, &port))
			continue;
		if (str_eq(port, wanted)) {
			strs_add(a, &same, listening->v[i]);
			same_is_local &= is_loopback(host);
		} else if (!is_loopback(host) && !strs_has(&ports, port)) {
			strs_add(a, &ports, port);
		}
	}
	if (!expected || !listening->n || strs_has(&same, arena_printf(a, "0.0.0.0:%s", wanted.p)))
		return STR_NONE;
	if (same.n)
		return arena_printf(a,
		                    "it listens only on %.*s, which %s; let it listen on 0.0.0.0",
		                    STR_ARG(strs_join(a, &same, ',')),
		                    same_is_local ? "nothing outside the container can reach"
		                                  : "is not where its connections arrive");
	if (ports.n)
		return arena_printf(a,
		                    "it listens on port %.*s, not %s; change the port of its "
		                    "program, or the one that its definition names",
		                    STR_ARG(strs_join(a, &ports, ',')), wanted.p);
	return arena_printf(a,
	                    "it listens only on %.*s, which nothing outside the container can "
	                    "reach; let it listen on 0.0.0.0:%s",
	                    STR_ARG(strs_join(a, listening, ',')), wanted.p);
}

/* The first port of the task before it that it lacks, or 0. */
static int64_t lacking_port(const struct task_compose *own)
{
	int64_t port;

	for (size_t i = 0; own->answered.ns && i < own->expected.n; i++)
		if (!strs_has(&own->ports, own->expected.v[i]) &&
		    str_to_i64(own->expected.v[i], &port) && port < EPHEMERAL_PORT_FIRST)
			return port;
	return 0;
}

int task_port_diagnose(struct view_txn *t, struct arena *a, const struct task *task,
                       struct str *cause, struct err *e)
{
	struct container c = { 0 };

	if (!task->listening.n || !task_shows_listeners(task) || task->listens)
		return 0;
	if (view_get(t, a, key_make(a, KEY_CONTAINER, task->account, task->container),
	             container_fields, &c, e) < 0)
		return -1;
	*cause = listening_explain(a, &task->listening,
	                           c.task.probe_port ?: lacking_port(&task->compose));
	return 0;
}
