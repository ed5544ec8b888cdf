/* Takes a backup with data. The state is read at one revision; the data center keeps the files of
 * objects that are deleted afterwards for as long as the backup renews its lease. */
#include "tool/backup/backup.h"

#include "admin/backup/backup_data.h"
#include "api/volume/volume_snapshots.h"
#include "base/clock.h"
#include "base/map_values.h"
#include "base/version.h"
#include "codec/rec.h"
#include "model/messages.h"
#include "model/object/bucket.h"
#include "model/project/project.h"
#include "store/backup/backup.h"
#include "tool/backup/expand.h"
#include "tool/table.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/param.h>

#define RENEW_MS   60000
#define ROUNDS_MAX 3 /* over the trees, while some fail or are being created */
#define RECORD_MAX (4 << 20)
#define BLOB_DONE  SIZE_MAX /* it is dealt with, or is only a list of parts */

/* The request that has last read a tree. */
struct reading {
	struct str place; /* its project and node at that time; empty without a project */
};

struct saver {
	struct admin *c;
	struct admin control; /* a second connection, for use during a download */
	struct inventory previous, next;
	struct arena listed; /* of `contents` */
	struct contents contents;
	struct map blobs;      /* of the state, by id: 1 + its size, or BLOB_DONE */
	struct pairs failures; /* a tree's name -> why */
	struct map readings;   /* a tree's name -> struct reading */
	int64_t renewed_ms;
	/* The tar file that a node is sending, and what is left of its current entry. */
	struct tar_reader *tar;
	struct str unread;
};

static int renew(struct saver *s, struct err *e)
{
	if (clock_mono_ms() - s->renewed_ms < RENEW_MS)
		return 0;
	if (backup_step(&s->control,
	                &(struct backup_step){ STR("renew"), .name = s->next.backup.name }, NULL,
	                e) &&
	    e->code != EAGAIN)
		return -1;
	s->renewed_ms = clock_mono_ms();
	return 0;
}

/* The backup goes on without something that the data center cannot deliver. */
static int leave_out(struct saver *s, const char *kind, struct str name, struct err *e)
{
	auto_arena a = ARENA_INIT;

	if (!backup_was_rejected(e))
		return -1;
	err_wrap(e, "%s %.*s is not in the backup", kind, STR_ARG(name));
	buf_str(&s->next.problems, backup_problem(s->next.totals, &a, e));
	return 0;
}

/* --- responses --- */

static ssize_t response_read(void *ctx, void *p, size_t n, struct err *e)
{
	struct saver *s = ctx;

	return renew(s, e) ? -1 : http_body_read(&s->c->http, p, n, e);
}

static ssize_t entry_read(void *ctx, void *p, size_t n, struct err *e)
{
	struct saver *s = ctx;

	if (!s->unread.n && tar_data(s->tar, &s->unread, e))
		return -1;
	n = MIN(n, s->unread.n);
	bytes_copy(p, s->unread.p, n);
	s->unread = str_drop(s->unread, n);
	return (ssize_t)n;
}

typedef int entry_fn(struct saver *s, const struct tar_entry *entry, void *ctx, struct err *e);

/* A response that breaks off counts as a rejection. If the node is gone, the next request tells. */
static int each_entry(struct saver *s, entry_fn *fn, void *ctx, struct err *e)
{
	const struct tar_limits limits = { .max_entries = INT64_MAX };
	struct source body = { response_read, s };
	struct tar_entry entry;
	int more = 0, rc = 0;

	s->tar = tar_reader_new(body, &limits);
	while (!rc && (more = tar_next(s->tar, &entry, e)) > 0) {
		s->unread = STR_NONE;
		rc = fn(s, &entry, ctx, e);
	}
	if (!rc && (more < 0 || source_drain(body, 1 << 20, e) < 0)) {
		e->code = EIO;
		rc = -1;
	}
	tar_reader_free(s->tar);
	if (rc)
		http_client_release(&s->c->http);
	return rc;
}

static int blob_save(struct saver *s, struct str id, int64_t size, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct str name = blob_piece(&a, id);
	struct str target =
		arena_printf(&a, "/triton/v1/backup/%s?size=%lld", name.p, (long long)size);

	if (inventory_reuse(&s->next, &s->previous, name))
		return 0;
	if (admin_open(s->c, "GET", target, STR_NONE, e))
		return -1;
	return inventory_add(&s->next, name, size, (struct source){ response_read, s }, e);
}

/* --- volumes and disks --- */

struct arriving_tree {
	struct saved_tree saved;
	struct arena *a;
	struct blob snapshot; /* the packs that it may share */
};

/* The volumes that a project has on one node, which are read as of one instant; or a single tree.
 */
struct tree_set {
	const struct state_tree *v[BACKUP_SET_MAX];
	size_t n;
};

struct arriving_set {
	struct arriving_tree v[BACKUP_SET_MAX];
	size_t n, current;
};

/* Sends the previous manifests, and which of their packs are still in use
 * (admin/backup/backup_data.h). */
static int trees_request(struct saver *s, const struct tree_set *set, struct str target,
                         struct err *e)
{
	struct file_range manifests[BACKUP_SET_MAX] = { 0 };
	struct http_upload body = { .fd = scratch_file(e) };
	auto_arena a = ARENA_INIT;
	auto_fd fd = body.fd;

	if (fd < 0)
		return -1;
	for (size_t i = 0; i < set->n; i++) {
		const struct saved_tree *old = inventory_tree(&s->previous, set->v[i]->name);
		struct tree_packs packs = { 0 };

		/* If it is damaged, the node reads and sends everything. */
		if (old && tree_packs(&s->previous, old, &a, &packs, &(struct err){ 0 }) == 0)
			manifests[i] = tree_manifest(&s->previous, old);
		if (scratch_write(&fd, &(uint64_t){ packs.present.n }, sizeof(uint64_t), e) ||
		    scratch_write(&fd, packs.present.v, packs.present.n * sizeof(struct pack), e) ||
		    (set->n > 1 && scratch_write(&fd, &(uint64_t){ (uint64_t)manifests[i].left },
		                                 sizeof(uint64_t), e)))
			return -1;
	}
	for (struct file_range *it = manifests; it < manifests + set->n; it++)
		if (it->left && scratch_append(fd, (struct source){ file_range_read, it }, e))
			return -1;
	body.size = lseek(fd, 0, SEEK_CUR);
	lseek(fd, 0, SEEK_SET);
	if (admin_upload(s->c, "POST", target, &body, e) == 0)
		return 0;
	if (set->n > 1) /* a node of 0.8.0 may break the connection off */
		e->code = EIO;
	return -1;
}

static int snapshot_note(struct arriving_tree *tree, const struct tar_entry *entry,
                         struct source bytes, struct err *e)
{
	const size_t size = (size_t)MIN(entry->size, RECORD_MAX);
	char *record = arena_alloc(tree->a, size);

	if (!str_to_i64(str_drop(entry->name, strlen("snapshot/")), &tree->saved.snapshot_ns) ||
	    source_read_full(bytes, record, size, e) != entry->size ||
	    rec_decode(tree->a, str_make(record, size), blob_fields, &tree->snapshot, e))
		return err_set(e, EIO, "its node sent no valid snapshot");
	return 0;
}

static int tree_entry(struct saver *s, const struct tar_entry *entry, void *ctx, struct err *e)
{
	struct source bytes = { entry_read, s };
	struct arriving_set *set = ctx;
	struct arriving_tree *arriving = &set->v[set->current];
	struct saved_tree *tree = &arriving->saved;
	auto_arena a = ARENA_INIT;
	char message[ERR_MSG_MAX] = "";
	uint64_t id;

	backup_progress(s->next.totals, s->next.doing);
	if (str_to_u64(entry->name, &id))
		return inventory_add(&s->next, pack_piece(&a, tree->name, id), entry->size, bytes,
		                     e);
	if (str_starts(entry->name, STR("tree/"))) {
		if (!str_to_u64(str_drop(entry->name, strlen("tree/")), &id) || id >= set->n)
			return err_set(e, EIO, "its node sent another volume");
		set->current = id;
	}
	if (str_starts(entry->name, STR("snapshot/")))
		return snapshot_note(arriving, entry, bytes, e);
	if (str_is(entry->name, "manifest")) {
		tree->manifest_at = lseek(s->next.manifests, 0, SEEK_END);
		tree->manifest_size = entry->size;
		return scratch_append(s->next.manifests, bytes, e);
	}
	if (!str_is(entry->name, "error"))
		return 0;
	source_read_full(bytes, message, sizeof message - 1, e);
	return err_set(e, EIO, "%s", message);
}

/* For a pack that the node has not sent. 1: it is a snapshot's, and cannot be read. */
static int pack_take_over(struct saver *s, const struct arriving_tree *tree, uint64_t id,
                          struct err *e)
{
	const struct blob_parts *shared = &tree->snapshot.parts;
	struct str name = pack_piece(tree->a, tree->saved.name, id);

	if (inventory_reuse(&s->next, &s->previous, name))
		return 0;
	for (const struct blob_part *it = shared->v; it < shared->v + shared->n; it++) {
		if (it->pack != id)
			continue;
		if (blob_save(s, it->id, it->size, e))
			return backup_was_rejected(e) ? 1 : -1;
		inventory_alias(&s->next, (struct alias){ name, blob_piece(tree->a, it->id) });
		return 0;
	}
	return err_set(e, EIO, "its node did not send all its blocks");
}

static struct str trees_target(struct saver *s, struct arena *a, const struct tree_set *set,
                               bool shares)
{
	const struct state_tree *first = *set->v;
	struct strs ids = { 0 }, afters = { 0 };

	for (size_t i = 0; i < set->n; i++) {
		const struct saved_tree *old = inventory_tree(&s->previous, set->v[i]->name);

		strs_add(a, &ids, set->v[i]->id);
		strs_add(a, &afters,
		         arena_printf(a, "%lld", (long long)(old ? old->snapshot_ns : 0)));
	}
	return arena_printf(a, "/triton/v1/backup/trees?patches=1&account=%s&%s=%s%s%s",
	                    first->account.p, set->n > 1 ? "volumes" : first->kind,
	                    arena_cstr(a, strs_join(a, &ids, ',')),
	                    shares ? "&snapshot_after=" : "",
	                    shares ? arena_cstr(a, strs_join(a, &afters, ',')) : "");
}

/* Returns as pack_take_over(). */
static int tree_complete(struct saver *s, struct arriving_tree *tree, struct err *e)
{
	struct tree_packs packs;
	int rc = 0;

	if (tree_packs(&s->next, &tree->saved, tree->a, &packs, e))
		return err_set(e, EIO, "its node sent no valid manifest");
	for (size_t i = 0; !rc && i < packs.absent.n; i++)
		rc = pack_take_over(s, tree, packs.absent.v[i].id, e);
	tree->saved.size = packs.bytes;
	return rc;
}

/* Saves all of them or none. Returns as pack_take_over(). */
static int trees_save(struct saver *s, const struct tree_set *set, bool shares, struct err *e)
{
	struct arriving_set arriving = { .n = set->n };
	auto_arena a = ARENA_INIT;
	int rc = 0;

	for (size_t i = 0; i < set->n; i++)
		arriving.v[i] =
			(struct arriving_tree){ { arena_str(&s->next.a, set->v[i]->name),
			                          .created_ns = set->v[i]->volume.created.ns },
			                        .a = &a };
	if (trees_request(s, set, trees_target(s, &a, set, shares), e) ||
	    each_entry(s, tree_entry, &arriving, e))
		return -1;
	for (size_t i = 0; !rc && i < set->n; i++)
		rc = tree_complete(s, &arriving.v[i], e);
	for (size_t i = 0; !rc && i < set->n; i++) {
		ARENA_APPEND(&s->next.a, &s->next.lists.trees, arriving.v[i].saved);
		s->next.totals->volumes += !set->v[i]->is_disk;
	}
	return rc;
}

static struct str place_of(struct arena *a, const struct state_tree *w)
{
	struct str project = w->is_disk ? STR_NONE : volume_project(&w->volume);

	return project.n ? arena_printf(a, "%.*s/%.*s/%.*s", STR_ARG(w->account),
	                                STR_ARG(w->volume.node), STR_ARG(project))
	                 : STR("");
}

static void reading_note(struct saver *s, const struct tree_set *set)
{
	struct reading *it = arena_new(&s->next.a, struct reading);

	it->place = place_of(&s->next.a, *set->v);
	for (size_t i = 0; i < set->n; i++)
		map_put(&s->readings, set->v[i]->name, it);
}

/* A damaged snapshot must not keep its volume out of the backup. */
static int add_set(struct saver *s, const struct tree_set *set, struct err *e)
{
	int rc = trees_save(s, set, !set->v[0]->is_disk, e);

	if (rc > 0)
		rc = trees_save(s, set, false, e);
	if (rc == 0)
		reading_note(s, set);
	return rc;
}

/* The last reading counts. A volume may have been replaced by another of its name since. */
static const struct saved_tree *saved_as(const struct saver *s, const struct state_tree *w)
{
	const struct saved_trees *all = &s->next.lists.trees;

	for (size_t i = all->n; i-- > 0;)
		if (str_eq(all->v[i].name, w->name) && all->v[i].created_ns == w->volume.created.ns)
			return &all->v[i];
	return NULL;
}

static int read_state(struct saver *s, struct err *e)
{
	struct scratch *state = &s->next.state;

	arena_release(&s->listed);
	scratch_remove(state);
	if (scratch_make(state, e) || backup_to(s->c, state->path, e) ||
	    contents_read(state->path, &s->listed, &s->contents, e))
		return -1;
	s->next.backup.datacenter = arena_str(&s->next.a, s->contents.cluster.name);
	s->next.backup.cluster = arena_str(&s->next.a, s->contents.cluster.id);
	return 0;
}

/* Those that are saved already are read again with a new volume of their project, if all fit. */
static struct tree_set set_of(const struct saver *s, const struct state_tree *first)
{
	const struct state_tree *end = s->contents.trees.v + s->contents.trees.n;
	struct str project = first->is_disk ? STR_NONE : volume_project(&first->volume);
	struct tree_set missing = { { first }, 1 }, whole = missing;
	bool fits = true;

	for (const struct state_tree *w = s->contents.trees.v; project.n && w < end; w++) {
		if (w == first || !str_eq(w->account, first->account) ||
		    !str_eq(w->volume.node, first->volume.node) ||
		    !str_eq(volume_project(&w->volume), project))
			continue;
		fits &= whole.n < BACKUP_SET_MAX;
		if (fits)
			whole.v[whole.n++] = w;
		if (w > first && missing.n < BACKUP_SET_MAX && !saved_as(s, w))
			missing.v[missing.n++] = w;
	}
	return fits ? whole : missing;
}

/* The backup is then incomplete, so that it pushes out none that has the project at one instant.
 * But nodes of 0.8.0 can make no better one. */
static void note_apart(struct saver *s, const struct state_tree *w, struct str why)
{
	auto_arena a = ARENA_INIT;
	struct err e;

	err_set(&e, EIO, "volume %.*s is not of the same instant as the rest of its project: %.*s",
	        STR_ARG(w->shown), STR_ARG(why));
	if (s->contents.cluster.records >= RECORDS_0_9) {
		buf_str(&s->next.problems, backup_problem(s->next.totals, &a, &e));
		return;
	}
	backup_progress_end();
	fprintf(stderr, "triton: warning: %.*s\n", STR_ARG(table_clean(&a, str_of(e.msg))));
}

/* Names one volume of each project whose volumes on a node come from several readings. */
static void instants_check(struct saver *s)
{
	auto_arena a = ARENA_INIT;
	auto_map firsts = { 0 }, noted = { 0 };

	for (size_t i = 0; i < s->contents.trees.n; i++) {
		struct state_tree *w = &s->contents.trees.v[i], *first;
		const struct reading *own = map_get(&s->readings, w->name);
		const struct str *why;

		if (!own || !own->place.n || !saved_as(s, w) || map_get(&noted, own->place))
			continue;
		if (!(first = map_get(&firsts, own->place))) {
			map_put(&firsts, own->place, w);
			continue;
		}
		if (map_get(&s->readings, first->name) == own)
			continue;
		map_put(&noted, own->place, w);
		why = pairs_get(&s->failures, first->name) ?: pairs_get(&s->failures, w->name);
		note_apart(s, first,
		           why ? *why
		               : arena_printf(&a,
		                              "that has changed meanwhile, or has more than %d "
		                              "volumes on one node",
		                              BACKUP_SET_MAX));
	}
}

/* Returns how many it has tried. In the last round, a project that could not be read as a whole is
 * read volume by volume, which is better than nothing. */
static int add_missing_trees(struct saver *s, bool is_last, struct err *e)
{
	struct arena *a = &s->next.a;
	auto_map failed = { 0 };
	int tried = 0;

	for (size_t i = 0; i < s->contents.trees.n; i++) {
		const struct state_tree *w = &s->contents.trees.v[i];
		struct tree_set set;

		if (saved_as(s, w) || map_get(&failed, w->name))
			continue;
		tried++;
		scratch_remove(&s->next.state); /* it holds secrets, and will be out of date */
		set = set_of(s, w);
		if (is_last && pairs_get(&s->failures, w->name))
			set.n = 1;
		if (add_set(s, &set, e) == 0)
			continue;
		if (!backup_was_rejected(e))
			return -1;
		for (size_t k = 0; k < set.n; k++) {
			map_put(&failed, set.v[k]->name, s);
			pairs_set(a, &s->failures, arena_str(a, set.v[k]->name),
			          arena_str(a, str_of(e->msg)));
		}
	}
	return tried;
}

/* Ends with a state that is newer than all the trees, and keeps only those that it names. */
static int add_trees(struct saver *s, struct err *e)
{
	struct backup_totals *totals = s->next.totals;
	struct saved_trees kept = { 0 };

	for (int round = 0, tried = 1; tried && round < ROUNDS_MAX; round++) {
		clock_sleep_ms(s->failures.n ? 1000 * round : 0);
		tried = add_missing_trees(s, round == ROUNDS_MAX - 1, e);
		if (tried < 0 || (tried && read_state(s, e)))
			return -1;
	}
	totals->volumes = 0;
	for (size_t i = 0; i < s->contents.trees.n; i++) {
		const struct state_tree *w = &s->contents.trees.v[i];
		const struct str *why = pairs_get(&s->failures, w->name);
		const struct saved_tree *tree = saved_as(s, w);

		if (tree) {
			ARENA_APPEND(&s->next.a, &kept, *tree);
			*(w->is_disk ? &totals->instances : &totals->volumes) += 1;
		} else {
			err_set(e, EIO, "%s", why ? why->p : "it was created during the backup");
			leave_out(s, w->kind, w->shown, e);
		}
	}
	s->next.lists.trees = kept;
	instants_check(s);
	return 0;
}

/* --- objects --- */

static int add_blob(struct saver *s, struct str id, int64_t size, struct str shown, struct err *e)
{
	if (map_count(&s->blobs, id) == BLOB_DONE) /* as with a link, or a pack that is shared */
		return 0;
	map_count_set(&s->blobs, id, BLOB_DONE);
	if (blob_save(s, id, size, e))
		return leave_out(s, "object", shown, e);
	s->next.totals->objects++;
	return 0;
}

/* Whether all its copies were on nodes that have been removed, which took --force. */
static bool is_given_up(const struct saver *s, const struct blob_copies *copies)
{
	for (size_t i = 0; i < copies->holders.n; i++)
		if (holder_is_bucket(copies->holders.v[i]) ||
		    strs_has(&s->contents.nodes, copies->holders.v[i]))
			return false;
	return copies->holders.n > 0;
}

/* No backup could ever have those, unless the last one does. */
static int skip_given_up(void *ctx, struct str key, struct str val, struct err *e)
{
	struct str id = str_drop(key, strlen(KEY_BLOB "/"));
	struct saver *s = ctx;
	auto_arena a = ARENA_INIT;
	struct blob blob = { 0 };

	if (!str_starts(key, STR(KEY_BLOB "/")))
		return 0;
	if (rec_decode(&a, val, blob_fields, &blob, e))
		return -1;
	if (!blob.parts.n && is_given_up(s, &blob.copies)) {
		if (inventory_reuse(&s->next, &s->previous, blob_piece(&a, id)))
			s->next.totals->objects++;
		else if (!blob.copies.expendable)
			s->next.totals->lost.objects++;
		map_count_set(&s->blobs, id, BLOB_DONE);
	}
	return 0;
}

/* Ordinary blobs go in the order of their names, not of their random ids: what is restored or
 * deleted together then lies together. */
static int add_blobs_of(void *ctx, struct str key, struct str val, struct err *e)
{
	struct saver *s = ctx;
	auto_arena a = ARENA_INIT;
	struct object object = { 0 };
	struct blob blob = { 0 };

	scratch_remove(&s->next.state); /* it is open, and holds secrets */
	if (str_starts(key, STR(KEY_BLOB "/"))) {
		struct str id = str_drop(key, strlen(KEY_BLOB "/"));

		if (rec_decode(&a, val, blob_fields, &blob, e))
			return -1;
		if (blob.copies.expendable) {
			map_count_set(&s->blobs, id, BLOB_DONE);
			return 0;
		}
		if (!map_count(&s->blobs, id))
			map_count_set(&s->blobs, id,
			              blob.parts.n ? BLOB_DONE : 1 + (size_t)blob.size);
		for (size_t i = 0; i < blob.parts.n; i++)
			if (add_blob(s, blob.parts.v[i].id, blob.parts.v[i].size, key, e))
				return -1;
	} else if (str_starts(key, STR(KEY_OBJECT "/"))) {
		if (rec_decode(&a, val, object_fields, &object, e))
			return -1;
		if (object.blob.n)
			return add_blob(s, object.blob, object.size,
			                str_drop(key, strlen(KEY_OBJECT)), e);
	}
	return 0;
}

/* Those that belong to no object come last. */
static int add_blobs(struct saver *s, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct strs rest = { 0 };

	if (backup_scan(s->next.state.path, skip_given_up, s, e) ||
	    backup_scan(s->next.state.path, add_blobs_of, s, e))
		return -1;
	for (struct map_entry it = { 0 }; map_next_entry(&s->blobs, &it);)
		if ((size_t)it.val != BLOB_DONE)
			strs_add(&a, &rest, arena_str(&a, it.key));
	for (size_t i = 0; i < rest.n; i++)
		if (add_blob(s, rest.v[i], (int64_t)map_count(&s->blobs, rest.v[i]) - 1, rest.v[i],
		             e))
			return -1;
	return 0;
}

/* --- images --- */

/* The other files of `docker save` are made anew by a restore. */
static int image_entry(struct saver *s, const struct tar_entry *entry, void *ctx, struct err *e)
{
	const struct strs *missing = ctx;
	auto_arena a = ARENA_INIT;
	struct str digest =
		arena_printf(&a, "sha256:%s", str_drop(entry->name, strlen("blobs/sha256/")).p);

	if (!strs_has(missing, digest))
		return 0;
	return inventory_add(&s->next, layer_piece(&a, digest), entry->size,
	                     (struct source){ entry_read, s }, e);
}

static void warn_of_lost_image(struct saver *s, const struct saved_image *image)
{
	s->next.totals->lost.images++;
	backup_progress_end();
	fprintf(stderr,
	        "triton: warning: image %.*s/%s is not in the backup: " BACKUP_IMAGE_LOST
	        "; pull or build it again, or remove it\n",
	        STR_ARG(image->account), image->id.p);
}

static int add_image(struct saver *s, const struct saved_image *image, struct err *e)
{
	auto_arena a = ARENA_INIT;
	auto_buf target = BUF_INIT(HTTP_TARGET_MAX);
	struct strs missing = { 0 };
	int rc = 0;

	buf_printf(&target, "/triton/v1/backup/images/%s?account=%.*s", image->id.p,
	           STR_ARG(image->account));
	for (size_t i = 0; i < image->digests.n; i++) {
		struct str digest = image->digests.v[i];

		if (inventory_reuse(&s->next, &s->previous, layer_piece(&a, digest)))
			buf_printf(&target, "&omit=%s", digest.p);
		else
			strs_add(&a, &missing, digest);
	}
	if (missing.n)
		rc = admin_open(s->c, "GET", buf_as_str(&target), STR_NONE, e) ||
		     each_entry(s, image_entry, &missing, e);
	for (size_t i = 0; !rc && i < missing.n; i++)
		if (!map_get(&s->next.pieces, layer_piece(&a, missing.v[i])))
			rc = err_set(e, EIO, "its node did not send %s", missing.v[i].p);
	s->next.totals->images += !rc;
	if (rc && str_contains(str_of(e->msg), BACKUP_IMAGE_LOST))
		warn_of_lost_image(s, image);
	if (!rc || str_starts(str_of(e->msg), STR(MSG_NO_SUCH_IMAGE))) /* or removed meanwhile */
		return 0;
	return leave_out(s, "image",
	                 arena_printf(&a, "%.*s/%s", STR_ARG(image->account), image->id.p), e);
}

/* --- all of it --- */

/* Without a backup to build on, everything is read. */
static void read_previous(struct saver *s)
{
	struct inventory *p = &s->previous;
	struct err e;

	for (size_t i = 0; i < p->stored.backups.n; i++)
		if (str_eq(p->stored.backups.v[i].cluster, s->next.backup.cluster))
			p->backup = p->stored.backups.v[i];
	if (!p->backup.uses.n)
		return;
	if (inventory_open(p, false, &e) || inventory_read_index(p, &e)) {
		fprintf(stderr, "triton: warning: %s; this one reads everything\n", e.msg);
		restic_abort(p->repo, NULL);
		map_release(&p->pieces);
		p->lists = (struct inventory_lists){ 0 };
	}
	inventory_retire(p);
}

static int store(struct saver *s, struct err *e)
{
	struct inventory *next = &s->next;
	auto_fd state = open(next->state.path, O_RDONLY | O_CLOEXEC);

	if (state < 0)
		return err_sys(e, "open %s", next->state.path);
	if (add_blobs(s, e))
		return -1;
	for (size_t i = 0; i < s->contents.images.n; i++)
		if (add_image(s, &s->contents.images.v[i], e))
			return -1;
	if (inventory_store(next, state, e))
		return -1;
	if (!next->totals->problems)
		return 0;
	return err_set(e, ENODATA, "backup %s is stored, but incomplete (%lld missing): %.*s",
	               next->backup.name.p, (long long)next->totals->problems,
	               (int)str_find(buf_as_str(&next->problems), '\n'), next->problems.p);
}

static int run(struct saver *s, struct backup_order order, struct err *e)
{
	struct restic *repo = s->next.repo;
	const struct backup_step begin = { STR("begin"), s->next.backup.name,
		                           .place.repository = repo->id, .by_job = order.by_job };
	struct backup_status before = { 0 };

	if (backup_step(&s->control, &begin, &before, e))
		return -1;
	if (restic_list(repo, &s->previous.stored, e) &&
	    (e->code != ENOENT || restic_create(repo, e)))
		return -1;
	if (before.scheduled.place.repository.n && restic_identify(repo, e))
		return -1;
	if (before.unfinished)
		restic_resume(repo);
	s->next.manifests = scratch_file(e);
	if (s->next.manifests < 0 || read_state(s, e))
		return -1;
	if (!order.full)
		read_previous(s);
	return add_trees(s, e) ? -1 : store(s, e);
}

/* Another backup that is running has archives without a head, and may build on any that is listed.
 * One that begins after the listing builds on ours. */
static int prune(struct saver *s, int64_t keep, struct err *e)
{
	struct backup_status now = { 0 };
	struct stored all;

	http_client_release(&s->control.http);
	if (restic_list(s->next.repo, &all, e) || backup_status_get(&s->control, &now, e))
		return -1;
	return restic_prune(s->next.repo, &all, s->next.backup.cluster, keep,
	                    backup_hold_ns(&now, clock_wall_ns()) == INT64_MAX, e);
}

int backup_save(struct admin *c, struct restic *repo, struct backup_order order,
                struct backup_totals *out, struct err *e)
{
	struct backup_totals unshown = { 0 };
	struct saver s = {
		.c = c,
		.control = { .run_dir = c->run_dir, .as = c->as },
		.previous = inventory_of(repo, &unshown, "Reading the last backup"),
		.next = inventory_of(repo, out, "Saving"),
		.renewed_ms = clock_mono_ms(),
	};
	struct backup_step end = { .action = STR("end") };
	struct err ignored;
	int rc;

	out->name = volume_snapshot_timestamp(&c->arena, clock_wall_ns());
	end.name = s.next.backup.name = out->name;
	rc = run(&s, order, e);
	restic_abort(repo, NULL);
	end.error = rc ? str_of(e->msg) : STR_NONE;
	end.lost = out->lost;
	end.place.repository = repo->id;
	rc |= backup_step(&s.control, &end, NULL, rc ? &ignored : e);
	if (order.by_job && rc)
		backup_diagnose(&s.control, repo, e);
	else if (order.by_job)
		rc = backup_read_back(&s.control, repo, out->name, e);
	if (!rc && order.keep && prune(&s, order.keep, e))
		rc = err_wrap(e, "backup %s is stored, but old ones were not deleted", out->name.p);
	inventory_release(&s.next);
	inventory_release(&s.previous);
	map_release(&s.blobs);
	map_release(&s.readings);
	arena_release(&s.listed);
	admin_finish(&s.control, "backup", 0, e);
	return rc;
}
