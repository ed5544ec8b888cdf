#include "store/service/images.h"

#include "codec/rec.h"
#include "model/keys.h"
#include "model/project/project.h"
#include "model/service/service.h"
#include "store/scan.h"
#include "store/view_records.h"

/* A subset of task_template_fields. */
static const struct field template_image_fields[] = {
	FIELD_OBJ(3, task_template, container, "container", 0, container_held_fields),
	FIELD_END,
};

struct scan {
	struct txn *txn; /* or else `view` */
	struct view_txn *view;
	struct arena *a;
	struct pairs *out;
	struct err *e;
};

static void add_image(struct scan *scan, const struct service *s, struct str id)
{
	if (id.n)
		pairs_add(scan->a, scan->out, arena_str(scan->a, id),
		          arena_printf(scan->a, "the present or previous image of service %.*s",
		                       STR_ARG(s->spec.name)));
}

static int add_template(struct scan *scan, const struct service *s, struct str hash)
{
	auto_arena a = ARENA_INIT;
	struct str key = task_template_key(&a, s, hash);
	struct task_template t = { 0 };
	int found = scan->txn ? txn_get(scan->txn, &a, key, template_image_fields, &t, scan->e)
	                      : view_get(scan->view, &a, key, template_image_fields, &t, scan->e);

	add_image(scan, s, t.container.image_id);
	for (size_t i = 0; i < t.container.mounts.n; i++)
		add_image(scan, s, t.container.mounts.v[i].image_id);
	return found < 0 ? -1 : 0;
}

static int add_service(struct scan *scan, struct str val)
{
	auto_arena a = ARENA_INIT;
	struct service s = { 0 };

	if (rec_decode(&a, val, service_fields, &s, scan->e))
		return -1;
	if (s.removed)
		return 0;
	return add_template(scan, &s, s.spec.template)
	               ?: add_template(scan, &s, s.previous.template);
}

static int add_release(struct scan *scan, struct str val)
{
	auto_arena a = ARENA_INIT;
	struct release_record r = { 0 };

	if (rec_decode(&a, val, release_needs_fields, &r, scan->e))
		return -1;
	for (size_t i = 0; i < r.images.n; i++)
		pairs_add(scan->a, scan->out, arena_str(scan->a, r.images.v[i]),
		          arena_printf(scan->a, "kept for release %lld of project %.*s",
		                       (long long)r.number, STR_ARG(r.project)));
	return 0;
}

int service_images_txn(struct txn *t, struct arena *a, struct str account, struct pairs *out,
                       struct err *e)
{
	struct scan scan = { .txn = t, .a = a, .out = out, .e = e };
	auto_scan releases = scan_keys(t, key_prefix(a, KEY_RELEASE, account), e);
	auto_scan services = scan_keys(t, key_prefix(a, KEY_SERVICE, account), e);

	while (scan_keys_next(&releases))
		if (add_release(&scan, releases.val))
			return -1;
	if (releases.rc)
		return -1;
	while (scan_keys_next(&services))
		if (add_service(&scan, services.val))
			return -1;
	return services.rc;
}

int service_images_view(struct view_txn *t, struct arena *a, struct str account, struct pairs *out,
                        struct err *e)
{
	struct scan scan = { .view = t, .a = a, .out = out, .e = e };
	auto_records all = view_keys(t, key_prefix(a, KEY_SERVICE, account), e);

	while (view_keys_next(&all))
		if (add_service(&scan, all.val))
			return -1;
	return all.failed ? -1 : 0;
}

int release_images_view(struct view_txn *t, struct arena *a, struct str account, struct pairs *out,
                        struct err *e)
{
	struct scan scan = { .view = t, .a = a, .out = out, .e = e };
	auto_records all = view_keys(t, key_prefix(a, KEY_RELEASE, account), e);

	while (view_keys_next(&all))
		if (add_release(&scan, all.val))
			return -1;
	return all.failed ? -1 : 0;
}
