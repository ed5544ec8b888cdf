/* GET /:account/machines: filters and pages, oldest first. */
#include "cloud/machine.h"

#include "api/project/projects.h"
#include "codec/crypto/sha256.h"
#include "codec/rec.h"
#include "model/container/vm.h"
#include "store/view_records.h"

#include <stdlib.h>

struct entry {
	struct str key, record; /* borrowed from the view */
	int64_t created_ns;
};

DEFINE_LIST(entries, struct entry);

struct query {
	struct str name, state, image;
	struct pairs tags; /* values are text */
	int64_t memory, offset, limit;
	bool tagged, tombstone, credentials;
	int docker; /* -1: either */
	bool containers, vms;
};

static int query_read(struct req *r, struct query *q, struct err *e)
{
	struct params p;

	if (params_read(r, &p, e))
		return -1;
	*q = (struct query){
		.name = param_text(&p, "name"),
		.state = param_text(&p, "state"),
		.image = param_text(&p, "image"),
		.tags = params_prefixed(&p, "tag."),
		.tagged = str_is(param_text(&p, "tags"), "*"),
		.memory = param_int(&p, "memory", -1, 0, INT32_MAX),
		.offset = param_int(&p, "offset", 0, 0, INT32_MAX),
		.limit = param_int(&p, "limit", CLOUD_PAGE_MAX, 1, CLOUD_PAGE_MAX),
		.tombstone = param_text(&p, "tombstone").n &&
		             !param_matches(&p, "tombstone", STR("false")),
		.credentials = param_bool(&p, "credentials"),
		.docker = param_json(&p, "docker").n ? param_bool(&p, "docker") : -1,
	};
	q->containers = param_matches(&p, "type", STR("smartmachine")) &&
	                param_matches(&p, "brand", STR("lx"));
	q->vms = param_matches(&p, "type", STR("virtualmachine")) &&
	         param_matches(&p, "brand", STR("kvm"));
	for (size_t i = 0; i < q->tags.n; i++)
		q->tags.v[i].val = scalar_text(p.a, q->tags.v[i].val);
	return params_check(&p, e);
}

static bool tags_match(struct arena *a, const struct query *q, const struct machine *m)
{
	struct pairs tags = machine_tags(a, m);

	for (size_t i = 0; i < q->tags.n; i++) {
		const struct str *json = pairs_get(&tags, q->tags.v[i].key);

		if (!json || !str_eq(scalar_text(a, *json), q->tags.v[i].val))
			return false;
	}
	return tags.n > 0;
}

static bool matches(struct arena *a, const struct query *q, const struct machine *m)
{
	const struct container *c = &m->c;

	return (container_is_vm(c) ? q->vms : q->containers) &&
	       !pairs_get(&c->config.labels, STR(LABEL_BUILD)) &&
	       (q->docker < 0 || q->docker == !c->is_system) &&
	       (!q->name.n || str_find_str(c->name, q->name) >= 0) &&
	       (!q->state.n || str_is(q->state, machine_state(m))) &&
	       (!q->image.n ||
	        str_eq_nocase(q->image, uuid_of_id(a, digest_hex(container_named_image(c))))) &&
	       (q->memory < 0 || q->memory == container_holds(c)->memory >> 20) &&
	       ((!q->tagged && !q->tags.n) || tags_match(a, q, m));
}

/* Whether matches() holds, as far as can be told without decoding the record. */
static bool surely_matches(const struct query *q, struct str record)
{
	return q->vms && q->containers && q->docker < 0 && !q->name.n && !q->state.n &&
	       !q->image.n && q->memory < 0 && !q->tagged && !q->tags.n &&
	       str_find_str(record, STR(LABEL_BUILD)) < 0;
}

static int entries_add(struct req *r, struct view_txn *t, const char *kind, struct entries *all,
                       struct err *e)
{
	auto_records walk = view_keys(t, key_prefix(&r->arena, kind, who(r)->login), e);

	while (view_keys_next(&walk)) {
		struct container c = { 0 };

		if (rec_decode_one(&r->arena, walk.val, container_age_fields, &c, e))
			return -1;
		ARENA_APPEND(&r->arena, all, (struct entry){ walk.key, walk.val, c.created.ns });
	}
	return walk.failed ? -1 : 0;
}

static int by_age(const void *left, const void *right)
{
	const struct entry *x = left, *y = right;

	if (x->created_ns != y->created_ns)
		return x->created_ns < y->created_ns ? -1 : 1;
	return str_cmp(x->key, y->key);
}

int cloud_machine_list(struct req *r, struct err *e)
{
	auto_view t = { 0 };
	auto_arena scratch = ARENA_INIT;
	struct buf *b = reply_buf(r, CLOUD_REPLY_MAX);
	struct entries all = { 0 };
	struct query q;
	int64_t count = 0;
	bool sees_all;

	if (query_read(r, &q, e) || api_view(r, &t, e) ||
	    entries_add(r, &t, KEY_CONTAINER, &all, e) ||
	    (q.tombstone && entries_add(r, &t, KEY_TOMBSTONE, &all, e)))
		return -1;
	sees_all = projects_are_all_visible(r, &t);
	if (all.n)
		qsort(all.v, all.n, sizeof *all.v, by_age);
	for (size_t i = 0; i < all.n && count < q.limit && buf_ok(b); i++) {
		struct machine m;

		if (q.offset > 0 && sees_all && surely_matches(&q, all.v[i].record)) {
			q.offset--;
			continue;
		}
		arena_reset(&scratch, 1 << 20);
		if (machine_load(&t, &scratch, all.v[i].key, &m, e))
			return -1;
		if (!matches(&scratch, &q, &m) || !(sees_all || machine_is_visible(r, &t, &m)) ||
		    q.offset-- > 0)
			continue;
		count++;
		machine_encode(json_array_next(b), &scratch, &m, q.credentials);
	}
	view_end(&t);
	cloud_page_headers(r, (size_t)count, (size_t)q.limit);
	return cloud_reply_buf(r, 200, json_array_end(b), e);
}
