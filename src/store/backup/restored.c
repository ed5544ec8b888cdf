#include "store/backup/restored.h"

#include "base/clock.h"
#include "base/map_values.h"
#include "codec/rec.h"
#include "model/backup/backup.h"
#include "model/backup/disk_restore.h"
#include "model/container/reach.h"
#include "model/keys.h"
#include "model/network/serial.h"
#include "model/object/bucket.h"
#include "store/state_walk.h"
#include "store/txn.h"
#include "store/view_records.h"

#include <errno.h>

/* One field each of image_fields and volume_fields. */
static const struct field image_node_fields[] = {
	FIELD(30, image, restored_on, "restored_on", 0),
	FIELD_END,
};
static const struct field volume_node_fields[] = {
	FIELD(3, volume, node, "node", 0),
	FIELD_END,
};

void restored_mark_image(struct arena *a, struct image *image, struct str node)
{
	image->restored_on = node;
	image->step = STR_NONE; /* no build may take it from the cache */
	pairs_set(a, &image->config.labels, STR(LABEL_CONTENT), STR("missing"));
}

static int mark_image(struct arena *a, struct str *val, struct str node, struct err *e)
{
	struct image image = { 0 };

	if (rec_decode(a, *val, image_fields, &image, e))
		return -1;
	restored_mark_image(a, &image, node);
	*val = rec_encode_arena(a, image_fields, &image);
	return 0;
}

static int mark_volume(struct arena *a, struct str *val, struct err *e)
{
	struct volume volume = { 0 };

	if (rec_decode(a, *val, volume_fields, &volume, e))
		return -1;
	if (!volume.node.n) /* never mounted, so it had no files */
		return 0;
	pairs_set(a, &volume.labels, STR(LABEL_CONTENT), STR("missing"));
	*val = rec_encode_arena(a, volume_fields, &volume);
	return 0;
}

/* Whether the restore of one of its volumes will take it to a new node
 * (store/volume/restore_users.c). */
static bool follows_volume(const struct container *c)
{
	bool has_volume = false;

	for (size_t i = 0; i < c->mounts.n; i++)
		has_volume |= str_is(c->mounts.v[i].type, "volume");
	return has_volume && reach_on(c, NULL, REACH_ELSEWHERE).cost <= REACH_MOVE;
}

/* As from any lost node. One of a suspended account is, once that is resumed. */
static bool is_rescheduled(struct container c)
{
	if (c.suspended) {
		c.want = WANT_RUNNING;
		c.stopped_by_user = false;
	}
	return container_moves(&c);
}

static int mark_container(struct arena *a, struct str *val, int64_t made_ns, bool with_data,
                          struct err *e)
{
	struct container c = { 0 };

	if (rec_decode(a, *val, container_fields, &c, e))
		return -1;
	if (is_rescheduled(c) || (with_data && follows_volume(&c)))
		return 0;
	c.suspended &= with_data && container_has_disk(&c);
	if (container_is_running(&c) || c.status == STATUS_RESTARTING) {
		c.status = STATUS_EXITED;
		c.exit_code = 255;
		c.finished.ns = made_ns;
		c.pid = 0;
		c.want_paused = false;
		c.exits++;
	}
	if (c.want == WANT_RUNNING)
		c.want = WANT_STOPPED;
	c.error =
		with_data && container_has_disk(&c)
			? STR("its disk is not restored; if `triton restore --data` has ended, it "
	                      "was not in the backup, and you must remove it with `docker rm -f`")
			: STR("its files were not in the backup; remove it with `docker rm -f` and "
	                      "create it again");
	*val = rec_encode_arena(a, container_fields, &c);
	return 0;
}

static int mark_cluster(struct arena *a, struct str *val, struct str node, int64_t made_ns,
                        struct err *e)
{
	struct cluster dc = { 0 };

	if (rec_decode(a, *val, cluster_fields, &dc, e))
		return -1;
	dc.generation = node;
	dc.serial_base +=
		serial_restore_step(clock_wall_ns() / NS_PER_SECOND - made_ns / NS_PER_SECOND);
	*val = rec_encode_arena(a, cluster_fields, &dc);
	return 0;
}

static int mark_backup(struct arena *a, struct str *val, struct str data, struct err *e)
{
	struct backup_status s = { 0 };

	if (rec_decode(a, *val, backup_status_fields, &s, e))
		return -1;
	for (size_t i = 0; i < s.runs.n; i++) {
		if (!str_eq(s.runs.v[i].name, data))
			continue;
		s.last_good = s.runs.v[i].started;
		if (!s.runs.v[i].by_job)
			continue;
		s.scheduled.good = s.runs.v[i];
		s.scheduled.partial = (struct backup_run){ 0 };
		s.scheduled.gaps = (struct backup_gaps){ 0 };
	}
	s.scheduled.pending = (struct backup_run){ 0 };
	s.scheduled.former = (struct former_backups){ 0 };
	s = (struct backup_status){ s.last_good, .restoring = data, .inherited = true,
		                    .scheduled = s.scheduled };
	*val = rec_encode_arena(a, backup_status_fields, &s);
	return 0;
}

static int mark_bucket(struct arena *a, struct str *val, struct err *e)
{
	struct bucket b = { 0 };

	if (rec_decode(a, *val, bucket_fields, &b, e))
		return -1;
	b.inherited = true;
	*val = rec_encode_arena(a, bucket_fields, &b);
	return 0;
}

int restored_mark(struct arena *a, struct str key, struct str *val, struct str node,
                  int64_t made_ns, struct str data, struct err *e)
{
	if ((str_starts(key, STR(KEY_IMAGE "/")) && mark_image(a, val, node, e)) ||
	    (str_is(key, KEY_CLUSTER) && mark_cluster(a, val, node, made_ns, e)) ||
	    (str_is(key, KEY_BACKUP) && mark_backup(a, val, data, e)) ||
	    (str_starts(key, STR(KEY_BUCKET "/")) && mark_bucket(a, val, e)) ||
	    (str_starts(key, STR(KEY_VOLUME "/")) && mark_volume(a, val, e)) ||
	    (str_starts(key, STR(KEY_CONTAINER "/")) &&
	     mark_container(a, val, made_ns, data.n > 0, e)))
		return err_wrap(e, "%.*s", STR_ARG(key));
	return 0;
}

void restored_unmark(struct pairs *labels)
{
	size_t n = 0;

	for (size_t i = 0; i < labels->n; i++)
		if (!str_is(labels->v[i].key, LABEL_CONTENT))
			labels->v[n++] = labels->v[i];
	labels->n = n;
}

struct str restored_image_node(struct view_txn *t, struct arena *a, struct str account,
                               struct str id)
{
	struct image image = { 0 };

	view_get(t, a, key_make(a, KEY_IMAGE, account, id), image_node_fields, &image, NULL);
	return image.restored_on;
}

static int no_content(struct str name, struct err *e)
{
	return err_set(e, ENOENT,
	               "No such image: %.*s: its content was not in the backup, or went with a "
	               "removed node; deploy, pull, load or build it again",
	               STR_ARG(str_head(name, 256)));
}

int restored_image_check(struct view_txn *t, struct str account, struct str id, struct str name,
                         struct err *e)
{
	auto_arena a = ARENA_INIT;

	return restored_image_node(t, &a, account, id).n ? no_content(name, e) : 0;
}

int restored_image_check_txn(struct txn *t, struct str account, struct str id, struct str name,
                             struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct image image = { 0 };

	txn_get(t, &a, key_make(&a, KEY_IMAGE, account, id), image_node_fields, &image, NULL);
	return image.restored_on.n ? no_content(name, e) : 0;
}

struct str image_first_tag(struct object_tree state, const struct image *image)
{
	auto_state_walk all = { .state = state,
		                .prefix = key_prefix(state.a, KEY_IMAGE_TAG, image->account) };
	struct image_tag tag;
	struct err ignored;

	while (STATE_NEXT(&all, image_tag_fields, &tag, &ignored) > 0)
		if (str_eq(tag.image_id, image->id))
			return arena_str(state.a, tag.ref);
	return STR("");
}

int restored_count(struct view_txn *t, struct status *s, struct err *e)
{
	auto_arena a = ARENA_INIT;
	auto_records tags = view_records(t, STR(KEY_IMAGE_TAG "/"), image_tag_fields, e);
	auto_records volumes = view_records(t, STR(KEY_VOLUME "/"), volume_node_fields, e);
	struct strs gone = { 0 };
	auto_map missing = { 0 };

	for (size_t i = 0; i < s->nodes.n; i++) {
		if (s->nodes.v[i].server)
			continue;
		strs_add(&a, &gone, s->nodes.v[i].id);
		s->no_content.containers += s->nodes.v[i].containers;
	}
	/* Nobody misses an image without a name, such as a step of a build. */
	for (struct image_tag tag; RECORDS_NEXT(&tags, &tag);)
		if (restored_image_node(t, &tags.a, tag.account, tag.image_id).n)
			map_count_set(&missing,
			              key_make(&tags.a, KEY_IMAGE, tag.account, tag.image_id), 1);
	s->no_content.images = (int64_t)missing.n;
	for (struct volume v; gone.n && RECORDS_NEXT(&volumes, &v);)
		s->no_content.volumes += strs_has(&gone, v.node);
	return tags.failed || volumes.failed ? -1 : 0;
}

bool volume_awaits_backup(const struct volume *v, const struct backup_status *status)
{
	return status->restoring.n && pairs_get(&v->labels, STR(LABEL_CONTENT));
}
