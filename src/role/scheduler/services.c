/* The scheduler's part in services: on the leader it sends CMD_SERVICE_STEP for each service that
 * is due, and for all of them when a node or the record format has changed, or the time was set
 * back. An account has one step under way at a time.
 */
#include "role/scheduler/decisions.h"

#include "base/agreed_time.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/map_values.h"
#include "codec/crypto/sha256.h"
#include "codec/rec.h"
#include "model/keys.h"
#include "model/op.h"
#include "model/service/service.h"
#include "store/view_records.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

#define LOOK_MS     5 /* after a change: more of them share one step */
#define RETRY_MS    1000
#define REST_MAX_MS 200

/* A step may wake all nodes, and each then looks through the service's tasks. So large services
 * take fewer, larger steps. */
#define COPIES_PER_MS   50
#define INTERVAL_MAX_MS 400

struct turn {
	struct service_driver *d;
	bool busy;
	int64_t sent_ms, next_ms;
	char last[SERVICE_ID_LENGTH + 1]; /* the service that had it */
};

static void look_within(struct service_driver *d, int64_t ms)
{
	if (d->leads && (!d->timer.slot || clock_mono_ms() + ms < d->timer.at_ms))
		loop_after(d->loop, &d->timer, ms);
}

/* An account rests as long as its step took, so that others reach the leader, too. */
static void stepped(void *ctx, struct arena *a, struct ipc_msg *m, const struct err *e)
{
	struct turn *turn = ctx;
	int64_t now = clock_mono_ms();

	(void)a;
	turn->busy = false;
	turn->next_ms = MAX(turn->next_ms, now + MIN(now - turn->sent_ms, REST_MAX_MS));
	if (!m && e->code != ENOENT) {
		turn->next_ms = now + RETRY_MS;
		memset(turn->d->nodes_seen, 0, sizeof turn->d->nodes_seen);
		if (e->code != EAGAIN)
			log_failed("a step of a service failed", e,
			           L("service", (const char *)turn->last));
	}
	look_within(turn->d, 0);
}

static struct turn *turn_of(struct service_driver *d, struct str account)
{
	struct turn *turn = map_get(&d->accounts, account);

	if (turn)
		return turn;
	turn = or_die(calloc(1, sizeof *turn));
	turn->d = d;
	map_put(&d->accounts, account, turn);
	return turn;
}

/* `name` is "<account>/<service>". With `in_order`, only if it comes after the account's last. */
static void offer(struct service_driver *d, struct view_txn *t, struct arena *a, struct str name,
                  bool in_order)
{
	struct command_call call = { .cmd = CMD_SERVICE_STEP };
	struct by_id service;
	struct turn *turn;
	size_t copies;

	str_cut(name, '/', &call.account, &service.id);
	turn = turn_of(d, call.account);
	if (turn->busy || service.id.n != SERVICE_ID_LENGTH ||
	    (in_order && str_cmp(service.id, str_of(turn->last)) <= 0))
		return;
	if (turn->next_ms > clock_mono_ms()) {
		look_within(d, turn->next_ms - clock_mono_ms());
		return;
	}
	turn->busy = true;
	turn->sent_ms = clock_mono_ms();
	copies = view_count(t, key_prefix(a, KEY_TASK, name)) * view_count(t, STR(KEY_NODE "/"));
	turn->next_ms = turn->sent_ms + (int64_t)MIN(copies / COPIES_PER_MS, INTERVAL_MAX_MS);
	memcpy(turn->last, service.id.p, SERVICE_ID_LENGTH);
	map_del(&d->unswept, name);
	call.payload = rec_encode_arena(a, by_id_fields, &service);
	ipc_chan_request(*d->state, OP_COMMAND, command_call_fields, &call, NULL, 0, -1, stepped,
	                 turn);
}

static void look(struct loop_timer *timer)
{
	struct service_driver *d = (void *)((char *)timer - offsetof(struct service_driver, timer));
	auto_arena a = ARENA_INIT;
	auto_view t = { 0 };
	struct strs due = { 0 };

	if (!d->leads || !*d->state || view_begin(d->view, &t, NULL))
		return;
	for (auto_records all = view_keys(&t, STR(KEY_SERVICE_DUE "/"), NULL);
	     view_keys_next(&all);) {
		int64_t due_ns = 0, now_ns = agreed_now_ns();

		str_to_i64(all.val, &due_ns);
		if (due_ns > now_ns)
			look_within(d, (due_ns - now_ns) / 1000000 + 1);
		else
			strs_add(&a, &due, arena_str(&a, all.name));
	}
	for (struct map_entry it = { 0 }; map_next_entry(&d->unswept, &it);)
		strs_add(&a, &due, arena_str(&a, it.key));
	if (due.n)
		qsort(due.v, due.n, sizeof *due.v, str_order);
	for (size_t i = 0; i < 2 * due.n; i++) /* round robin within each account */
		offer(d, &t, &a, due.v[i % due.n], i < due.n);
}

static void services_unsweep(struct service_driver *d, struct view_txn *t)
{
	auto_records all = view_keys(t, STR(KEY_SERVICE "/"), NULL);

	while (view_keys_next(&all))
		map_put(&d->unswept, all.name, d);
}

static void nodes_digest(struct view_txn *t, unsigned char *out)
{
	auto_records nodes = view_keys(t, STR(KEY_NODE "/"), NULL);
	struct sha256 hash;

	sha256_init(&hash);
	while (view_keys_next(&nodes))
		sha256_add(&hash, nodes.val.p, nodes.val.n);
	sha256_end(&hash, out);
}

static bool nodes_look(struct service_driver *d)
{
	unsigned char now[sizeof d->nodes_seen];
	auto_view t = { 0 };

	if (view_begin(d->view, &t, NULL))
		return false;
	nodes_digest(&t, now);
	if (memcmp(now, d->nodes_seen, sizeof now) == 0)
		return false;
	services_unsweep(d, &t);
	memcpy(d->nodes_seen, now, sizeof now);
	return true;
}

bool service_driver_lead(struct service_driver *d, bool leads)
{
	int64_t now_ns = agreed_now_ns();

	if (!leads || now_ns < d->time_seen_ns)
		memset(d->nodes_seen, 0, sizeof d->nodes_seen);
	d->time_seen_ns = now_ns;
	d->leads = leads;
	look_within(d, 0);
	return leads && nodes_look(d);
}

bool service_driver_knows_nodes(const struct service_driver *d)
{
	unsigned char now[sizeof d->nodes_seen];
	auto_view t = { 0 };

	if (view_begin(d->view, &t, NULL))
		return false;
	nodes_digest(&t, now);
	return memcmp(now, d->nodes_seen, sizeof now) == 0;
}

bool service_driver_is_busy(const struct service_driver *d, struct str account)
{
	struct str login, service;

	for (struct map_entry it = { 0 }; map_next_entry(&d->unswept, &it);)
		if (str_cut(it.key, '/', &login, &service) &&
		    (!account.n || str_eq(login, account)))
			return true;
	for (struct map_entry it = { 0 }; map_next_entry(&d->accounts, &it);)
		if (((const struct turn *)it.val)->busy && (!account.n || str_eq(it.key, account)))
			return true;
	return false;
}

void service_driver_wake(struct service_driver *d)
{
	look_within(d, LOOK_MS);
}

void service_driver_init(struct service_driver *d, struct loop *loop, struct view *view,
                         struct ipc_chan **state)
{
	*d = (struct service_driver){
		.loop = loop, .view = view, .state = state, .timer.fire = look
	};
}

void service_driver_release(struct service_driver *d)
{
	for (struct map_entry it = { 0 }; map_next_entry(&d->accounts, &it);)
		free(it.val);
	map_release(&d->accounts);
	map_release(&d->unswept);
}
