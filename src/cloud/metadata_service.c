/* What the metadata socket of an instance answers (guest/mdata.c and vm/keys.c are its clients).
 * The socket identifies the instance, which reaches nothing but its own metadata. */
#include "cloud/machine.h"

#include "base/clock.h"

#include <errno.h>
#include <stdlib.h>

#define WRITE_INTERVAL_MS 100
#define WRITE_QUEUE_MS    5000

static int authorize(struct req *r, struct err *e)
{
	auto_view t = { 0 };
	struct arena *a = &r->arena;
	struct principal *p = arena_new(a, struct principal);
	struct account *account = arena_new(a, struct account);
	int found;

	r->principal = p;
	p->account = account;
	if (api_fresh(api_of(r), a, e) || api_view(r, &t, e))
		return -1;
	found = view_get_raw(&t, a, key_make(a, KEY_CONTAINER_OWNER, r->origin), &p->login, e);
	if (found == 1)
		found = view_get(&t, a, key_make(a, KEY_ACCOUNT, p->login), account_fields, account,
		                 e);
	if (found != 1)
		return found ? -1 : err_set(e, EACCES, "this instance was removed");
	return req_owner(r, p->login, e);
}

/* `p` is NULL for any other key. */
static struct str builtin(struct req *r, const struct machine *m, struct str key)
{
	struct arena *a = &r->arena;
	const struct pairs tags = machine_tags(a, m);
	const struct pair all[] = {
		{ STR("sdc:uuid"), uuid_of_id(a, m->c.id) },
		{ STR("sdc:alias"), m->c.name },
		{ STR("sdc:server_uuid"), uuid_of_id(a, m->c.node) },
		{ STR("sdc:owner_uuid"), cloud_caller(r)->id },
		{ STR("sdc:datacenter_name"), api_of(r)->datacenter },
		{ STR("sdc:tags"), scalars_encode(a, &tags) },
		{ STR("sdc:nics"), nics_encode(a, &m->c) },
	};

	for (size_t i = 0; i < sizeof all / sizeof *all; i++)
		if (str_eq(all[i].key, key))
			return all[i].val;
	return STR_NONE;
}

static int get(struct req *r, struct err *e)
{
	struct str key = req_query(r, "key"), text;
	const struct str *json;
	struct machine m;

	if (machine_find(r, r->origin, &m, e))
		return -1;
	json = pairs_get(&m.i.metadata, key);
	text = json ? scalar_text(&r->arena, *json) : builtin(r, &m, key);
	if (!json && !text.p)
		return err_set(e, ENOENT, "No metadata for '%.*s'", STR_ARG(str_head(key, 64)));
	return reply_text(r, 200, "text/plain", text, e);
}

static int root_keys(struct req *r, struct err *e)
{
	struct machine m;

	return machine_find(r, r->origin, &m, e)
	               ?: reply_text(r, 200, "text/plain", m.root_keys, e);
}

static int list(struct req *r, struct err *e)
{
	struct strs keys = { 0 };
	struct machine m;

	if (machine_find(r, r->origin, &m, e))
		return -1;
	for (size_t i = 0; i < m.i.metadata.n; i++)
		strs_add(&r->arena, &keys, m.i.metadata.v[i].key);
	return reply_text(r, 200, "text/plain", strs_join(&r->arena, &keys, '\n'), e);
}

/* Every write is a Raft entry. Instances share a queue when their ids begin alike. */
static int wait_for_turn(struct req *r, struct err *e)
{
	static _Atomic int64_t next_ms[16 * 16 * 16];
	_Atomic int64_t *next =
		&next_ms[strtoul(arena_cstr(&r->arena, str_head(r->origin, 3)), NULL, 16)];
	int64_t now = clock_mono_ms(), seen = *next, turn;

	do {
		turn = seen > now ? seen : now;
		if (turn - now > WRITE_QUEUE_MS)
			return err_set(e, EAGAIN,
			               "too many changes of metadata at once; try again");
	} while (!atomic_compare_exchange_weak(next, &seen, turn + WRITE_INTERVAL_MS));
	clock_sleep_ms((int)(turn - now));
	return 0;
}

static int change(struct req *r, struct err *e)
{
	struct instance_change in = { .id = r->origin };
	struct pair entry = { .key = req_query(r, "key") };

	if (wait_for_turn(r, e) || req_body(r, INSTANCE_METADATA_MAX, &entry.val, e))
		return -1;
	if (!account_is_open(cloud_caller(r)))
		return err_set(e, EPERM, "the account is disabled or suspended");
	if (!str_is_utf8(entry.key) || !str_is_utf8(entry.val) || str_has_nul(entry.key) ||
	    str_has_nul(entry.val))
		return err_set(e, EINVAL, "metadata must be UTF-8 text; use base64 for other data");
	entry.val = scalar_quote(&r->arena, entry.val);
	in.metadata.set = (struct pairs){ &entry, 1 };
	if (metadata_check(&in.metadata.set, true, false, e))
		return -1;
	if (str_is(r->head.method, "DELETE"))
		in.metadata = (struct map_edit){ .remove = entry.key };
	if (cloud_command(r, CMD_INSTANCE_EDIT, instance_change_fields, &in, e) &&
	    e->code != ENOENT)
		return -1;
	return reply_empty(r, 204, e);
}

static int booted(struct req *r, struct err *e)
{
	struct machine m;

	if (machine_find(r, r->origin, &m, e) ||
	    (!m.i.booted &&
	     cloud_command(r, CMD_INSTANCE_BOOTED, by_id_fields, &(struct by_id){ m.c.id }, e)))
		return -1;
	return reply_empty(r, 204, e);
}

static void error_body(struct req *r, int status, const struct err *e, struct buf *b)
{
	(void)r;
	buf_puts(b, status == 500 ? "an internal error happened" : e->msg);
}

struct door *metadata_service_door(struct api *api)
{
	static const struct endpoint endpoints[] = {
		{ .method = GET, .path = "/metadata", .fn = get, .options = "key" },
		{ .method = PUT | DELETE, .path = "/metadata", .fn = change, .options = "key" },
		{ .method = GET, .path = "/keys", .fn = list, .options = "" },
		{ .method = GET, .path = "/root-keys", .fn = root_keys, .options = "" },
		{ .method = POST, .path = "/booted", .fn = booted, .options = "" },
		{ 0 },
	};

	return server_door(&(struct listener){
		.name = "metadata",
		.endpoints = endpoints,
		.authorize = authorize,
		.error_body = error_body,
		.ctx = api,
	});
}
