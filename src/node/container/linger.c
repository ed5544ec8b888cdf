#include "node/container/linger.h"

#include "base/clock.h"
#include "base/fd.h"
#include "model/service/service.h"
#include "node/container/life.h"
#include "node/report.h"

#include <sys/param.h>

#define POLL_MIN_MS 10
#define REPORT_MS   1000 /* after the signal */

bool linger_is_awaited(const struct tcp_inbound *c, int64_t waited_ms)
{
	if (!c->has_sent)
		return true;
	/* A busy connection of a pool always has a next request, so waiting cannot spare it. */
	if (c->received_ms < waited_ms)
		return false;
	return c->received_ms <= c->sent_ms || c->sent_ms < LINGER_SILENT_MS;
}

static bool is_awaited(void *waited_ms, const struct tcp_inbound *c)
{
	return linger_is_awaited(c, *(const int64_t *)waited_ms);
}

/* If the kernel cannot tell, the task is stopped at once. */
static bool has_open_request(struct local *l, int64_t waited_ms)
{
	auto_fd netns = life_netns(l, NULL);

	if (netns < 0)
		return false;
	return tcp_inbound_any(netns, is_awaited, &waited_ms, &(struct err){ 0 }) > 0;
}

static bool may_linger(const struct local *l)
{
	const struct container *c = &l->rec;

	return c->task.id.n && !c->task.serving && container_resolver(c) && c->stop_timeout_s &&
	       c->status != STATUS_PAUSED && !l->stop_sent && !l->n->stopping;
}

bool linger_defers_stop(struct local *l)
{
	struct lingering *g = &l->linger;
	int64_t now = clock_mono_ms(), waited;

	if (!may_linger(l))
		return false;
	if (!g->since_ms)
		g->since_ms = now;
	waited = now - g->since_ms;
	if (waited >= LINGER_MAX_MS)
		return false;
	if (now >= g->next_ms) {
		int64_t began = clock_cpu_ms(), cost;

		if (!has_open_request(l, waited))
			return false;
		/* A task with very many connections must not keep the node busy. */
		cost = clock_cpu_ms() - began;
		g->next_ms = now + MAX(MAX(POLL_MIN_MS, waited / 4), 10 * cost);
	}
	scan_within(l->n, MIN(g->next_ms, g->since_ms + LINGER_MAX_MS) - now);
	return true;
}

static bool is_answered(void *ctx, const struct tcp_inbound *c)
{
	(void)ctx;
	return c->has_sent;
}

void linger_report(struct local *l)
{
	struct lingering *g = &l->linger;
	int64_t now = clock_mono_ms();
	auto_fd netns = -1;

	if (!l->stop_sent || g->judged || !l->rec.task.id.n || l->n->stopping ||
	    !pairs_get(&l->rec.config.labels, STR(LABEL_STACK)) || !container_resolver(&l->rec))
		return;
	g->signalled_ms = g->signalled_ms ?: now;
	if (now < g->signalled_ms + REPORT_MS) {
		scan_within(l->n, g->signalled_ms + REPORT_MS - now);
		return;
	}
	g->judged = true;
	netns = life_netns(l, NULL);
	if (netns >= 0 && tcp_inbound_any(netns, is_answered, NULL, &(struct err){ 0 }) > 0)
		node_command(l->n, l->account, CMD_TASK_LISTENS, task_listens_fields,
		             &(struct task_listens){ .id = l->id, .lingers = true }, NULL, NULL);
}
