/* Applies lifecycle rules, on the first node that is up. A bucket is searched when its rules change
 * and then hourly. Buckets take turns, so a large one does not hold up the others. */
#include "api/object/blobs.h"

#include "base/agreed_time.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/map_values.h"
#include "cluster/crc32c.h"
#include "model/object/s3_setting.h"
#include "object/cursor.h"
#include "object/lifecycle.h"
#include "store/view_records.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#define TICK_MS   1000
#define PAUSE_MS  5 /* between turns */
#define FAILED_MS 60000
#define PASS_MS   3600000
#define TURN_MAX  2000 /* versions that one transaction looks at */

/* A search through one bucket. */
struct pass {
	uint32_t rules_crc;
	int64_t due_ms;
	bool seen;
	char key[OBJECT_KEY_MAX + 1],
		id[VERSION_DIGITS + 1]; /* the last version; empty: none yet */
};

struct job {
	struct objects o;
	struct pass *pass;
	struct str login, path;
	struct lifecycle rules;
};

/* Adds what is due among the next versions. 1: there are more. */
static int search(const struct job *j, struct pairs *due, struct err *e)
{
	struct pass *p = j->pass;
	const struct object *bucket;
	auto_view t = { 0 };
	struct key_cursor cursor;
	struct flat_map history;
	struct object_walk w;
	struct str prefix;

	if (!lifecycle_prefix(&j->rules, &prefix))
		return 0;
	if (view_begin(j->o.api->view, &t, e) ||
	    !(bucket = object_find(object_tree_of(&t, j->o.a), j->path, &w, e)))
		return -1;
	cursor = (struct key_cursor){ .login = j->login, .bucket_id = bucket->id };
	history = walk_map(&w, FLAT_HISTORY);
	for (int i = 0; i < TURN_MAX && due->n < LIFECYCLE_BATCH_MAX; i++) {
		auto_arena a = ARENA_INIT;
		struct object_tree tree = object_tree_of(&t, &a);
		struct object v;
		bool latest = true;
		int rc = p->key[0] ? version_after(tree, &cursor, arena_str(&a, str_of(p->key)),
		                                   str_of(p->id), &v, &latest, e)
		                   : version_seek(tree, &cursor, prefix, &v, e);

		if (rc <= 0 || !str_starts(v.name, prefix))
			return rc < 0 ? -1 : 0;
		rc = lifecycle_is_due(tree, &history, &j->rules, v.name, &v,
		                      !v.version.superseded.ns, agreed_known_ns(), e);
		if (rc < 0)
			return -1;
		if (rc)
			pairs_add(j->o.a, due, arena_str(j->o.a, v.name),
			          arena_str(j->o.a, version_name(&v)));
		snprintf(p->key, sizeof(p->key), "%.*s", STR_ARG(v.name));
		snprintf(p->id, sizeof(p->id), "%.*s", STR_ARG(v.version.id));
	}
	return 1;
}

static int abort_in(const struct job *j, struct str shard, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct objects o = { .api = j->o.api, .a = &a };
	struct str prefix = key_join(&a, j->path, STR("/"));
	struct object_page page;

	if (object_list(o, shard, &(struct object_query){ .limit = SIZE_MAX }, &page, e))
		return e->code == ENOENT ? 0 : -1;
	for (const struct object *u = page.v; u < page.v + page.n; u++) {
		struct str key = str_drop(u->upload.target, prefix.n);
		int64_t ns = lifecycle_of_upload(&j->rules, key, u).ns;

		if (str_starts(u->upload.target, prefix) && ns && ns <= agreed_known_ns() &&
		    upload_abort(o, upload_path(&a, j->login, u->id), e) && e->code != EBUSY)
			return -1;
	}
	return 0;
}

static int abort_uploads(const struct job *j, struct err *e)
{
	bool wanted = false;

	for (size_t i = 0; i < j->rules.rules.n; i++)
		wanted |= j->rules.rules.v[i].upload_days != 0;
	for (unsigned digit = 0; wanted && digit < 16; digit++)
		if (abort_in(j, arena_printf(j->o.a, "/%.*s/uploads/%x", STR_ARG(j->login), digit),
		             e))
			return -1;
	return 0;
}

/* `name` is "LOGIN/BUCKET". 1: there is more. */
static int take_turn(struct api *api, struct str name, struct pass *p, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct job j = { .o = { .api = api, .a = &a }, .pass = p };
	struct lifecycle_batch batch = { 0 };
	struct str bucket;
	int rc;

	str_cut(name, '/', &j.login, &bucket);
	batch.bucket = j.path =
		arena_printf(&a, "/%.*s/stor/%.*s", STR_ARG(j.login), STR_ARG(bucket));
	rc = storage_get(j.o, s3_setting_key(&a, j.login, bucket, STR(S3_LIFECYCLE)),
	                 lifecycle_fields, &j.rules, e);
	if (rc <= 0 || (rc = search(&j, &batch.versions, e)) < 0)
		return rc;
	if (batch.versions.n && storage_command(j.o, j.login, CMD_LIFECYCLE_EXPIRE,
	                                        lifecycle_batch_fields, &batch, NULL, NULL, e))
		return -1;
	return rc ?: abort_uploads(&j, e);
}

/* Brings `passes`, which maps "LOGIN/BUCKET" to a pass, up to date with the settings. */
static int passes_update(struct api *api, struct map *passes, struct err *e)
{
	struct str prefix = STR(KEY_S3_SETTING "/"), suffix = STR("/" S3_LIFECYCLE);
	auto_view t = { 0 };

	if (view_begin(api->view, &t, e))
		return -1;
	auto_records s = view_keys(&t, prefix, e);

	if (s.failed)
		return -1;
	while (view_keys_next(&s)) {
		struct str name = str_drop(str_head(s.key, s.key.n - suffix.n), prefix.n);
		struct pass *p;
		uint32_t crc;

		if (!str_ends(s.key, suffix))
			continue;
		if (!(p = map_get(passes, name))) {
			p = or_die(calloc(1, sizeof(*p)));
			map_put(passes, name, p);
		}
		crc = crc32c(0, s.val.p, s.val.n);
		if (p->rules_crc != crc)
			*p = (struct pass){ .rules_crc = crc };
		p->seen = true;
	}
	for (struct map_entry it = { 0 }; map_next_entry(passes, &it);) {
		struct pass *p = it.val;

		if (p->seen)
			p->seen = false;
		else
			free(map_del(passes, it.key));
	}
	return 0;
}

/* True if a pass is under way. */
static bool take_turns(struct api *api, const struct map *passes)
{
	bool busy = false;

	for (struct map_entry it = { 0 }; map_next_entry(passes, &it);) {
		struct pass *p = it.val;
		struct err e;
		int rc;

		if (p->due_ms > clock_mono_ms())
			continue;
		rc = take_turn(api, it.key, p, &e);
		if (rc < 0 && e.code != EAGAIN && e.code != ENOENT && e.code != ESRCH)
			log_failed("lifecycle rules cannot be applied", &e);
		if (rc <= 0)
			*p = (struct pass){ .rules_crc = p->rules_crc,
				            .due_ms =
				                    clock_mono_ms() + (rc ? FAILED_MS : PASS_MS) };
		busy |= rc > 0;
	}
	return busy;
}

void *lifecycle_run(void *arg)
{
	struct api *api = arg;
	struct map passes = { 0 };
	int64_t known = 0;

	for (bool busy = false;; clock_sleep_ms(busy ? PAUSE_MS : TICK_MS)) {
		auto_arena a = ARENA_INIT;
		struct storage_view s;
		struct err e; /* the collector reports a state that cannot be read */

		busy = false;
		if (storage_view_get((struct objects){ .api = api, .a = &a }, &s, &e) ||
		    !holder_is_first_up(&s.holders, api->node_id) ||
		    (s.settings.lifecycles != known && passes_update(api, &passes, &e)))
			continue;
		known = s.settings.lifecycles;
		busy = agreed_known_ns() && take_turns(api, &passes);
	}
	return NULL;
}
