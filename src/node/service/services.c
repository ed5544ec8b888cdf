/* A node's part in services (model/service/service.h): it probes the ports of its new tasks, and
 * releases draining tasks of all nodes. */
#include "node/service/services.h"

#include "base/clock.h"
#include "base/fd.h"
#include "base/ip.h"
#include "base/map_values.h"
#include "model/service/service.h"
#include "node/container/life.h"
#include "node/network/door.h"
#include "node/network/sync.h"
#include "node/report.h"
#include "node/service/activity.h"
#include "node/telemetry/telemetry.h"
#include "os/net/netns.h"
#include "os/net/tcp_inbound.h"
#include "store/view_records.h"

#include <netinet/in.h>
#include <poll.h>
#include <sys/param.h>
#include <sys/socket.h>

#define PROBE_MIN_MS  5
#define PROBE_MAX_MS  5000
#define SURVEY_MIN_MS 20

#define LISTENERS_AGE_MS 500 /* most tasks are ready by then, and cost no report */

static struct {
	bool releasing;    /* a command is under way */
	int64_t probe_ms;  /* when the next probes are due */
	int64_t survey_ms; /* when the last survey ended, and what it has cost */
	int64_t survey_cost_ms;
} self;

/* --- draining tasks --- */

/* Whatever on this node sends connections to tasks must say here that it may still do so. The dns
 * role need not: it reads the same state for each query. */
static bool leads_to(struct view_txn *t, const struct task *task)
{
	return balance_is_behind(task->account) || door_leads_to(t, task->container);
}

static void released(void *ctx, const struct err *e, struct str payload)
{
	(void)payload;
	self.releasing = false;
	scan_within(ctx, e ? 1000 : 0);
}

/* `revision`: the kernel and the door have followed the state up to it. With too many exceptions
 * nothing is released, and the grace periods end the wait. */
static void release(struct node_role *n, struct view_txn *t, int64_t revision)
{
	auto_records all = view_keys(t, STR(KEY_TASK_DRAINING "/"), NULL);
	struct task_release told = { 0 }, now = { .revision = revision };
	auto_arena a = ARENA_INIT;
	bool news = false;

	if (self.releasing || view_get(t, &a, key_make(&a, KEY_TASK_RELEASE, n->id),
	                               task_release_fields, &told, NULL) < 0)
		return;
	while (view_keys_next(&all)) {
		struct str id = str_drop(all.key, (size_t)str_rfind(all.key, '/') + 1);
		struct str key = key_make(&a, KEY_TASK, all.name);
		struct task task = { 0 };
		int64_t since;

		if (!str_to_i64(all.val, &since) || since > revision ||
		    task_is_released(&told, id, since))
			continue;
		if (view_get(t, &a, key, task_fields, &task, NULL) == 1 && !leads_to(t, &task))
			news = true;
		else
			strs_add(&a, &now.except, id);
	}
	self.releasing = news && now.except.n <= TASK_RELEASE_EXCEPT_MAX;
	if (self.releasing)
		node_command(n, STR(OPERATOR_ACCOUNT), CMD_TASK_RELEASE, task_release_fields, &now,
		             released, n);
}

/* --- probes --- */

/* From inside, so that no firewall is in the way; there the kernel answers within connect(2). */
static bool accepts(struct local *l)
{
	const struct endpoint_settings *ep = container_resolver(&l->rec);
	struct sockaddr_in to = { .sin_family = AF_INET,
		                  .sin_port = htons((uint16_t)l->rec.task.probe_port),
		                  .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
	auto_fd netns = life_netns(l, NULL);
	auto_fd fd = -1;
	struct pollfd done;
	struct ip ip;

	if (ep && ip_parse(ep->ip, &ip))
		memcpy(&to.sin_addr, ip.b, sizeof to.sin_addr);
	if (netns < 0)
		return false;
	fd = netns_socket(netns, AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0, NULL);
	if (fd < 0)
		return false;
	done = (struct pollfd){ .fd = fd, .events = POLLOUT };
	return connect(fd, (struct sockaddr *)&to, sizeof to) == 0 ||
	       (poll(&done, 1, 0) == 1 && done.revents == POLLOUT);
}

/* If this fails, the next probe repeats it. */
static void probe_report(struct local *l)
{
	node_command(l->n, l->account, CMD_TASK_LISTENS, task_listens_fields,
	             &(struct task_listens){ .id = l->id }, NULL, NULL);
}

/* The record in `l` is read only while the container has work pending. */
static bool is_awaited(struct view_txn *t, struct local *l)
{
	auto_arena a = ARENA_INIT;
	struct task task = { 0 };

	if (view_get(t, &a, task_key(&a, l->account, l->rec.task.service, l->rec.task.id),
	             task_fields, &task, NULL) == 1 &&
	    task.listens)
		l->rec.task.probe_port = 0;
	return l->rec.task.probe_port != 0;
}

/* The longer the youngest task has kept its port closed, the rarer the probes. */
static void probe(struct node_role *n, struct view_txn *t)
{
	int64_t now = clock_mono_ms(), pause_ms = INT64_MAX;
	struct local *l;

	if (!n->may_probe)
		return;
	n->may_probe = false;
	for (size_t at = 0; (l = map_next_value(&n->locals, &at));) {
		n->may_probe |= l->rec.task.probe_port != 0;
		if (l->phase != RUNNING || !l->rec.task.probe_port || !is_awaited(t, l))
			continue;
		pause_ms = MIN(pause_ms, (clock_wall_ns() - l->started_ns) / 1000000 / 8);
		if (now >= self.probe_ms && accepts(l))
			probe_report(l);
	}
	if (pause_ms == INT64_MAX)
		return;
	pause_ms = MIN(MAX(pause_ms, PROBE_MIN_MS), PROBE_MAX_MS);
	self.probe_ms = now >= self.probe_ms ? now + pause_ms : MIN(self.probe_ms, now + pause_ms);
	scan_within(n, self.probe_ms - now);
}

/* --- surveys: where tasks listen, for the planner (sched/compose.h) and for their owners --- */

static int ports_list(struct arena *a, int netns, struct strs *out)
{
	uint16_t ports[TASK_PORTS_MAX];
	int n = tcp_listening_ports(netns, ports, TASK_PORTS_MAX, &(struct err){ 0 });

	for (int i = 0; i < n; i++)
		strs_add(a, out, arena_printf(a, "%d", ports[i]));
	return n < 0 ? -1 : 0;
}

static void listeners_list(struct arena *a, int netns, struct strs *out)
{
	struct tcp_listener all[TASK_LISTENING_MAX];
	int n = tcp_listeners(netns, all, TASK_LISTENING_MAX, &(struct err){ 0 });
	char ip[IP_TEXT_MAX];

	for (int i = 0; i < n; i++)
		strs_add(a, out,
		         arena_printf(a, all[i].ip.family == 6 ? "[%s]:%d" : "%s:%d",
		                      ip_format(all[i].ip, ip).p, all[i].port));
}

/* Without those that the kernel has chosen, of which only the first counts as there. A program that
 * keeps opening such ports must not keep the leader busy. */
static struct strs listeners_lasting(struct arena *a, const struct strs *all)
{
	struct strs out = { 0 };
	struct str host, digits;
	int64_t port;

	for (size_t i = 0; i < all->n; i++) {
		bool is_chosen = host_port_cut(all->v[i], &host, &digits) &&
		                 str_to_i64(digits, &port) && port >= EPHEMERAL_PORT_FIRST;

		strs_add(a, &out, is_chosen ? STR("") : all->v[i]);
		if (is_chosen)
			break;
	}
	return out;
}

static bool listeners_differ(struct arena *a, const struct strs *x, const struct strs *y)
{
	struct strs of_x = listeners_lasting(a, x), of_y = listeners_lasting(a, y);

	return !strs_eq(&of_x, &of_y);
}

static int64_t age_ms(const struct local *l)
{
	return (clock_wall_ns() - l->started_ns) / NS_PER_MS;
}

/* Once a task listens, what it prints may be its answers to a failing health check. */
static bool is_busy(struct local *l, const struct task_compose *own, bool listens)
{
	if (!listens)
		return activity_is_recent(l);
	return own->activity == ACTIVITY_BUSY && activity_awaits_check(l);
}

/* Without a network of its own, the listeners would be the machine's. If the report fails, the next
 * survey repeats it. */
static void task_survey(struct local *l, const struct task *known)
{
	const struct task_compose *own = &known->compose;
	struct task_listens report = { .id = l->id, .surveyed = true };
	bool shows = task_shows_listeners(known);
	bool has_network = container_resolver(&l->rec), moved;
	auto_arena a = ARENA_INIT;
	auto_fd netns = -1;

	if (!own->asked.ns && !own->activity && age_ms(l) < LISTENERS_AGE_MS)
		return;
	if (has_network && ((netns = life_netns(l, NULL)) < 0 ||
	                    (own->asked.ns && ports_list(&a, netns, &report.ports))))
		return;
	if (has_network && shows)
		listeners_list(&a, netns, &report.listening);
	if (known->state == TASK_STARTING && known->health != HEALTH_UNCHECKED)
		report.busy = is_busy(l, own, known->listens || report.listening.n);
	moved = shows && listeners_differ(&a, &report.listening, &known->listening);
	/* Otherwise it would seem for a moment to listen on the right port in the wrong way. */
	if (moved && l->rec.task.probe_port && accepts(l))
		probe_report(l);
	if (moved ||
	    (own->asked.ns && !(own->answered.ns && strs_eq(&report.ports, &own->ports))) ||
	    (own->activity && own->activity != (report.busy ? ACTIVITY_BUSY : ACTIVITY_IDLE)))
		node_command(l->n, l->account, CMD_TASK_LISTENS, task_listens_fields, &report, NULL,
		             NULL);
}

static int64_t survey_pause_ms(const struct local *l, const struct task_compose *own)
{
	if ((own->asked.ns && !own->answered.ns) || own->activity == ACTIVITY_ASKED)
		return 0;
	return MAX(age_ms(l) / 8, own->asked.ns ? 0 : 2 * LISTENERS_AGE_MS);
}

/* As with probes, the youngest task sets the pace. Very many sockets must not keep the node busy.
 */
static void survey(struct node_role *n, struct view_txn *t)
{
	auto_records all = view_keys(t, STR(KEY_TASK_SURVEYED "/"), NULL);
	int64_t least_ms = MAX(SURVEY_MIN_MS, 10 * self.survey_cost_ms);
	int64_t since_ms = clock_mono_ms() - self.survey_ms, pause_ms = PROBE_MAX_MS, began;
	LIST_OF(struct task) asked = { 0 };
	auto_arena a = ARENA_INIT;

	while (view_keys_next(&all)) {
		const struct local *l = map_get(&n->locals, all.val);
		struct task task = { 0 };

		if (!l || l->phase != RUNNING ||
		    view_get(t, &a, key_make(&a, KEY_TASK, all.name), task_fields, &task, NULL) !=
		            1)
			continue;
		task.container = l->id;
		ARENA_APPEND(&a, &asked, task);
		pause_ms = MIN(pause_ms, survey_pause_ms(l, &task.compose));
	}
	if (!asked.n)
		return;
	pause_ms = MAX(pause_ms, least_ms);
	scan_within(n, since_ms < pause_ms ? pause_ms - since_ms : pause_ms);
	if (since_ms < pause_ms)
		return;
	began = clock_cpu_ms();
	for (size_t i = 0; i < asked.n; i++)
		task_survey(map_get(&n->locals, asked.v[i].container), &asked.v[i]);
	self.survey_cost_ms = clock_cpu_ms() - began;
	self.survey_ms = clock_mono_ms();
}

void services_sync(struct node_role *n, int64_t revision)
{
	auto_view t = { 0 };

	if (view_begin(n->view, &t, NULL))
		return;
	release(n, &t, revision);
	probe(n, &t);
	survey(n, &t);
	load_sync(n, &t, door_has_news());
}
