/* Deletes an account's kept logs when they are a week old, and the oldest ones earlier if they take
 * more than their size. It walks the objects twice and remembers only a sum for each minute of age,
 * so its memory does not grow with their number. See kept_logs.h. */
#include "api/service/kept_logs.h"

#include "api/object/blobs.h"
#include "base/agreed_time.h"
#include "base/log.h"
#include "base/size.h"

#include <errno.h>
#include <sys/param.h>

#define KEPT_MINUTES (7 * 24 * 60)
#define AGES         (KEPT_MINUTES + 1) /* the last stands for all that is too old */
#define DEFAULT_SIZE (INT64_C(1) << 30)
#define OBJECTS_MAX  50000
#define LIMIT_SHARE  10 /* logs leave most of an account's limits to its other objects */

struct expiry {
	struct api *api;
	int64_t now_ns;
	int64_t least_bytes;     /* that an object counts for, which limits their number */
	int64_t stored[AGES];    /* bytes, by age in minutes */
	int64_t to_delete[AGES]; /* likewise */
};

int64_t kept_logs_size(struct req *r, struct limits limits)
{
	struct str path = arena_printf(&r->arena, LOG_ROOT, STR_ARG(who(r)->login));
	struct object root;
	struct err ignored;
	int64_t size;

	if (object_stat(OBJECTS_OF(r), path, &root, &ignored) == 0 &&
	    size_parse(pairs_value(&root.meta.headers, "m-size"), &size, &ignored) == 0)
		return size;
	return limits.storage ? MIN(DEFAULT_SIZE, limits.storage / LIMIT_SHARE) : DEFAULT_SIZE;
}

static int64_t objects_allowed(struct limits limits)
{
	return limits.objects ? MIN(OBJECTS_MAX, limits.objects / LIMIT_SHARE + 1) : OBJECTS_MAX;
}

static size_t age_of(const struct expiry *x, const struct object *o)
{
	int64_t minutes = MAX(x->now_ns - o->mtime.ns, 0) / NS_PER_MINUTE;

	return (size_t)MIN(minutes, KEPT_MINUTES);
}

static int64_t weight_of(const struct expiry *x, const struct object *o)
{
	return MAX(o->size, x->least_bytes);
}

static int object_count(void *ctx, const struct log_object *l, struct err *e)
{
	struct expiry *x = ctx;

	(void)e;
	x->stored[age_of(x, l->object)] += weight_of(x, l->object);
	return 0;
}

/* The newest lines fill the size first. */
static void deletions_plan(struct expiry *x, int64_t size)
{
	int64_t room = size;

	for (size_t age = 0; age < KEPT_MINUTES; age++) {
		int64_t kept = MIN(x->stored[age], room);

		x->to_delete[age] = x->stored[age] - kept;
		room -= kept;
	}
	x->to_delete[KEPT_MINUTES] = x->stored[KEPT_MINUTES];
}

/* Another manager may delete the same object, or append to it. */
static int object_expire(void *ctx, const struct log_object *l, struct err *e)
{
	struct expiry *x = ctx;
	int64_t *to_delete = &x->to_delete[age_of(x, l->object)];
	struct object_change q = { .path = l->path,
		                   .conditions.match = l->object->id,
		                   .parents = true };
	auto_arena a = ARENA_INIT;

	if (*to_delete <= 0)
		return 0;
	*to_delete -= weight_of(x, l->object);
	if (object_command((struct objects){ .api = x->api, .a = &a }, CMD_OBJECT_REMOVE, &q, NULL,
	                   e) == 0)
		return 0;
	return e->code == ENOENT || e->code == ESTALE ? 0 : -1;
}

void kept_logs_expire(struct req *r, struct str login)
{
	struct objects o = OBJECTS_OF(r);
	struct str root = arena_printf(o.a, LOG_ROOT "/", STR_ARG(login));
	struct expiry *x = arena_new(o.a, struct expiry);
	struct account owner = { 0 };
	struct err e;
	int64_t size;

	storage_get(o, key_make(o.a, KEY_ACCOUNT, login), account_fields, &owner, &e);
	size = MIN(kept_logs_size(r, owner.limits), OBJECT_SIZE_MAX);
	x->api = o.api;
	x->least_bytes = size / objects_allowed(owner.limits);
	x->now_ns = agreed_known_ns();
	if (!x->now_ns || log_objects_walk(x->api, root, object_count, x, &e))
		return;
	deletions_plan(x, size);
	if (log_objects_walk(x->api, root, object_expire, x, &e) && e.code != EAGAIN)
		log_failed("old logs of services cannot be deleted", &e);
}
