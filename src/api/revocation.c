/* See revocation.h. */
#include "api/revocation.h"

#include "api/access.h"
#include "base/clock.h"
#include "base/log.h"
#include "codec/rec.h"
#include "http/seats.h"
#include "model/accesskey.h"
#include "os/proc.h"

#include <errno.h>

#define PAUSE_MS 1000
#define IDLE_MS  5000 /* a label may be set just after the change that revokes it */
#define GRACE_MS 2000 /* a request that deletes its own key still gets its response */

struct caller {
	struct str login, account_id, user_id, key, access_key;
};

static const struct field caller_fields[] = {
	FIELD(1, caller, login, "login", 0),
	FIELD(2, caller, account_id, "account_id", 0),
	FIELD(3, caller, user_id, "user_id", 0),
	FIELD(4, caller, key, "key", 0),
	FIELD(5, caller, access_key, "access_key", 0),
	FIELD_END,
};

struct watcher {
	struct view *view;
	struct seats *seats;
};

void revocation_watch(struct req *r, struct str access_key)
{
	const struct principal *p = who(r);
	struct caller c = { p->login, p->account->id, p->user_id, p->key, access_key };
	struct seat *seat = r->conn->on_free_arg;

	if (seat)
		seat_label(seat, rec_encode_arena(&r->arena, caller_fields, &c));
}

int api_admit(struct req *r, struct err *e)
{
	revocation_watch(r, STR_NONE);
	return req_owner(r, who(r)->operator_ ? STR_NONE : who(r)->login, e);
}

/* A state that cannot be read revokes nothing. */
static bool is_revoked(struct view *view, struct str label)
{
	auto_arena a = ARENA_INIT;
	auto_view t = { 0 };
	struct credential proof;
	struct principal now;
	struct caller c = { 0 };
	struct str record;
	struct err e;

	if (rec_decode(&a, label, caller_fields, &c, &e) || view_begin(view, &t, &e))
		return false;
	proof = (struct credential){ .account = c.login, .user = c.user_id, .key = c.key };
	if (api_authenticate(&t, &a, &proof, &now, &e))
		return e.code == EACCES || e.code == EPERM;
	if (!str_eq(now.account->id, c.account_id) || !str_eq(now.user_id, c.user_id))
		return true;
	return c.access_key.n &&
	       view_get_raw(&t, &a, accesskey_key(&a, c.access_key), &record, &e) == 0;
}

static void sweep(const struct watcher *w)
{
	auto_arena a = ARENA_INIT;
	struct strs labels = seats_labels(w->seats, &a), revoked = { 0 };
	int count = 0;

	for (size_t i = 0; i < labels.n; i++)
		if (is_revoked(w->view, labels.v[i]))
			strs_add(&a, &revoked, labels.v[i]);
	clock_sleep_ms(revoked.n ? GRACE_MS : PAUSE_MS);
	for (size_t i = 0; i < revoked.n; i++)
		if (is_revoked(w->view, revoked.v[i]))
			count += seats_disconnect(w->seats, revoked.v[i]);
	if (count)
		log_info("closed connections with revoked credentials", L("count", count));
}

static void *watcher_main(void *arg)
{
	const struct watcher *w = arg;

	for (;;) {
		int64_t seen = view_newest(w->view);

		sweep(w);
		view_wait(w->view, seen + 1, IDLE_MS);
	}
	return NULL;
}

int revocation_start(struct api *api, struct server *server, struct err *e)
{
	static struct watcher w;

	w = (struct watcher){ api->view, server_seats(server) };
	return proc_thread(watcher_main, &w) ? err_sys(e, "start a thread") : 0;
}
