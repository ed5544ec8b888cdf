#include "api/auth/revocation.h"

#include "api/auth/access.h"
#include "api/object/blobs.h"
#include "base/agreed_time.h"
#include "base/clock.h"
#include "base/log.h"
#include "cluster/crc32c.h"
#include "codec/rec.h"
#include "http/seats.h"
#include "model/account/accesskey.h"
#include "model/account/session.h"
#include "os/proc.h"

#include <errno.h>
#include <stdlib.h>

#define PAUSE_MS     1000
#define IDLE_MS      5000 /* a label may be set just after the change that revokes it */
#define GRACE_MS     2000 /* a request that deletes its own key still gets its response */
#define TAG_USES_MAX 16   /* of one request; the first is that of its route */

/* Active roles with which something was tagged when a request was allowed to use it. */
struct tag_use {
	struct str collection, id; /* as in role_tags_key() */
	struct str path;           /* or a path of the object store, */
	int64_t depth;             /* and which of its entries has the tags */
	struct strs roles;
};

static const struct field tag_use_fields[] = {
	FIELD(1, tag_use, collection, "collection", 0),
	FIELD(2, tag_use, id, "id", 0),
	FIELD(3, tag_use, path, "path", 0),
	FIELD(4, tag_use, depth, "depth", 0),
	FIELD(5, tag_use, roles, "roles", 0),
	FIELD_END,
};

struct caller {
	struct str login, actor, account_id, user_id, key, access_key, session;
	struct str roles;  /* the active ones, as in struct credential */
	struct str grants; /* see grants_of() */
	struct tag_uses tags_used;
	struct strs bucket_rights;
	struct str public_path;
	bool operator_;
};

static const struct field caller_fields[] = {
	FIELD(1, caller, login, "login", 0),
	FIELD(2, caller, account_id, "account_id", 0),
	FIELD(3, caller, user_id, "user_id", 0),
	FIELD(4, caller, key, "key", 0),
	FIELD(5, caller, access_key, "access_key", 0),
	FIELD(6, caller, session, "session", 0),
	FIELD(7, caller, roles, "roles", 0),
	FIELD(8, caller, grants, "grants", 0),
	FIELD(9, caller, operator_, "operator", 0),
	FIELD_LIST(10, caller, tags_used, "tags_used", 0, tag_use_fields, struct tag_use),
	FIELD(11, caller, actor, "actor", 0),
	FIELD(12, caller, bucket_rights, "bucket_rights", 0),
	FIELD(13, caller, public_path, "public_path", 0),
	FIELD_END,
};

struct watcher {
	struct api *api;
	struct seats *seats;
	right_is_lost_fn *is_lost;
};

static struct str role_names(struct arena *a, const struct policy_roles *roles)
{
	struct strs names = { 0 };

	for (size_t i = 0; i < roles->n; i++)
		strs_add(a, &names, roles->v[i].name);
	return strs_join(a, &names, ',');
}

/* A checksum for each rule of each role. Rules only allow, so adding one takes nothing away. */
static struct str grants_of(struct arena *a, const struct policy_roles *roles)
{
	uint32_t *sums = NULL;
	size_t n = 0;

	for (const struct policy_role *role = roles->v; role < roles->v + roles->n; role++) {
		uint32_t seed = crc32c(0, role->id.p, role->id.n);

		for (size_t k = 0; k < role->rules.n; k++) {
			sums = arena_more(a, sums, n, sizeof *sums);
			sums[n++] = crc32c(seed, role->rules.v[k].p, role->rules.v[k].n);
		}
	}
	return str_make(sums, n * sizeof *sums);
}

static int by_checksum(const void *a, const void *b)
{
	return memcmp(a, b, sizeof(uint32_t));
}

static bool lost_a_rule(struct arena *a, struct str granted, const struct policy_roles *roles)
{
	const size_t size = sizeof(uint32_t);
	struct str now = grants_of(a, roles);

	if (!now.n)
		return granted.n;
	qsort((void *)now.p, now.n / size, size, by_checksum);
	for (size_t at = 0; at < granted.n; at += size)
		if (!bsearch(granted.p + at, now.p, now.n / size, size, by_checksum))
			return true;
	return false;
}

static bool session_has_ended(struct view_txn *t, struct arena *a, struct str key)
{
	struct portal_session s = { 0 };

	return view_get(t, a, key, portal_session_fields, &s, NULL) >= 0 &&
	       agreed_now_ns() >= s.expires.ns;
}

/* The tags that it has now. False if it is gone: a stream may outlast what it reads from. */
static bool tags_now(struct view_txn *t, struct arena *a, struct str login, const struct tag_use *u,
                     struct strs *out)
{
	struct role_tags tags = { 0 };
	struct object_walk w;
	struct str record;
	struct err e;

	if (u->path.n) {
		if (object_walk(object_tree_of(t, a), u->path, &w, &e) ||
		    w.depth < (size_t)u->depth)
			return false;
		*out = w.chain[u->depth].meta.roles;
		return true;
	}
	if ((u->id.n &&
	     view_get_raw(t, a, key_make(a, KEY_CONTAINER, login, u->id), &record, &e) < 1) ||
	    view_get(t, a, role_tags_key(a, login, u->collection, u->id), role_tags_fields, &tags,
	             &e) < 0)
		return false;
	*out = tags.roles;
	return true;
}

static bool lost_a_tag(struct view_txn *t, struct arena *a, const struct caller *c)
{
	for (const struct tag_use *u = c->tags_used.v; u < c->tags_used.v + c->tags_used.n; u++) {
		struct strs now;

		if (!tags_now(t, a, c->login, u, &now))
			continue;
		for (size_t k = 0; k < u->roles.n; k++)
			if (!strs_has(&now, u->roles.v[k]))
				return true;
	}
	return false;
}

static void label_connection(struct req *r)
{
	const struct principal *p = who(r);
	struct caller c = {
		.login = p->login,
		.actor = p->actor,
		.account_id = p->account ? p->account->id : STR_NONE,
		.user_id = p->user_id,
		.key = p->key,
		.access_key = p->access_key,
		.tags_used = p->tags_used,
		.bucket_rights = p->bucket_rights,
		.public_path = p->public_path,
		.session = p->session,
		.roles = role_names(&r->arena, &p->roles),
		.grants = grants_of(&r->arena, &p->roles),
		.operator_ = p->operator_,
	};
	struct seat *seat = r->conn->on_free_arg;

	if (seat)
		seat_label(seat, rec_encode_arena(&r->arena, caller_fields, &c));
}

void revocation_watch(struct req *r, struct str access_key)
{
	struct principal *p = r->principal;

	p->access_key = access_key;
	label_connection(r);
}

static void watch_tags(struct req *r, struct tag_use use, const struct strs *tags)
{
	struct principal *p = r->principal;
	struct tag_uses *all = &p->tags_used;

	for (size_t i = 0; i < p->roles.n; i++)
		if (strs_has(tags, p->roles.v[i].id))
			strs_add(&r->arena, &use.roles, p->roles.v[i].id);
	if (!use.roles.n || all->n == TAG_USES_MAX)
		return;
	ARENA_APPEND(&r->arena, all, use);
	label_connection(r);
}

void revocation_watch_resource(struct req *r, struct str collection, const struct resource *o)
{
	watch_tags(r, (struct tag_use){ .collection = collection }, &o->collection_tags);
	if (o->id.n && str_is(collection, "machines")) /* other objects have no streams */
		watch_tags(r, (struct tag_use){ .collection = collection, .id = o->id },
		           &o->own_tags);
}

void revocation_watch_object(struct req *r, const struct object_walk *w)
{
	struct tag_use use = { .path = object_path_head(&w->path, w->depth),
		               .depth = (int64_t)w->depth };

	/* A path would lead to another entry. */
	if (object_walk_is_twin(w, w->depth) || (w->place != PLACE_TREE && object_walk_end(w)))
		return;
	watch_tags(r, use, &w->chain[w->depth].meta.roles);
}

void revocation_watch_public(struct req *r, struct str path)
{
	struct principal *p = r->principal;

	p->public_path = path;
	label_connection(r);
}

void revocation_watch_bucket(struct req *r, struct str right)
{
	struct principal *p = r->principal;

	strs_add(&r->arena, &p->bucket_rights, right);
	label_connection(r);
}

int api_admit(struct req *r, struct err *e)
{
	revocation_watch(r, STR_NONE);
	return req_owner(r, who(r)->operator_ ? STR_NONE : who(r)->login, e);
}

/* Sets `now` unless the caller is revoked. */
static bool caller_is_revoked(struct view_txn *t, struct arena *a, const struct caller *c,
                              struct principal *now)
{
	struct credential proof = credential_of(&(struct principal){
		.login = c->login, .actor = c->actor, .user_id = c->user_id, .key = c->key });
	struct str record;
	struct err e;

	proof.roles = c->roles;
	if (api_authenticate(t, a, &proof, now, &e))
		return e.code == EACCES || e.code == EPERM;
	if (!str_eq(now->account->id, c->account_id) || !str_eq(now->user_id, c->user_id))
		return true;
	if ((c->operator_ && !now->operator_) || lost_a_rule(a, c->grants, &now->roles) ||
	    lost_a_tag(t, a, c) || (c->session.n && session_has_ended(t, a, c->session)))
		return true;
	return c->access_key.n &&
	       view_get_raw(t, a, accesskey_key(a, c->access_key), &record, &e) == 0;
}

bool is_public_no_more(struct view_txn *t, struct arena *a, struct str path)
{
	struct account owner = { 0 };
	struct object_walk w;
	struct err e;
	int found;

	if (object_walk(object_tree_of(t, a), path, &w, &e))
		return e.code == ENOENT || e.code == ENOTDIR;
	found = view_get(t, a, key_make(a, KEY_ACCOUNT, w.path.login), account_fields, &owner, &e);
	return !found || !account_is_open(&owner) || !object_walk_end(&w);
}

/* A state that cannot be read revokes nothing. */
static bool is_revoked(const struct watcher *w, struct str label)
{
	auto_arena a = ARENA_INIT;
	auto_view t = { 0 };
	struct principal now = { 0 };
	struct caller c = { 0 };
	struct err e;

	if (rec_decode(&a, label, caller_fields, &c, &e) || view_begin(w->api->view, &t, &e))
		return false;
	if ((c.login.n && caller_is_revoked(&t, &a, &c, &now)) ||
	    (c.public_path.n && is_public_no_more(&t, &a, c.public_path)))
		return true;
	view_end(&t);
	for (size_t i = 0; i < c.bucket_rights.n && str_eq(now.login, c.login); i++)
		if (w->is_lost(w->api, &now, c.bucket_rights.v[i]))
			return true;
	return false;
}

static void sweep(const struct watcher *w)
{
	auto_arena a = ARENA_INIT;
	struct strs labels = seats_labels(w->seats, &a), revoked = { 0 };
	int count = 0;

	for (size_t i = 0; i < labels.n; i++)
		if (is_revoked(w, labels.v[i]))
			strs_add(&a, &revoked, labels.v[i]);
	clock_sleep_ms(revoked.n ? GRACE_MS : PAUSE_MS);
	for (size_t i = 0; i < revoked.n; i++)
		if (is_revoked(w, revoked.v[i]))
			count += seats_disconnect(w->seats, revoked.v[i]);
	if (count)
		log_info("closed connections with revoked credentials", L("count", count));
}

static void *watcher_main(void *arg)
{
	const struct watcher *w = arg;

	for (;;) {
		int64_t seen = view_newest(w->api->view);

		sweep(w);
		view_wait(w->api->view, seen + 1, IDLE_MS);
	}
	return NULL;
}

int revocation_start(struct api *api, struct server *server, right_is_lost_fn *is_lost,
                     struct err *e)
{
	static struct watcher w;

	w = (struct watcher){ api, server_seats(server), is_lost };
	return proc_thread(watcher_main, &w) ? err_sys(e, "start a thread") : 0;
}
