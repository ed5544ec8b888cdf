/* Reads a whole backup with data: to verify it, or to restore first its state and then the rest. */
#include "tool/backup/loader.h"

#include "codec/crypto/sha256.h"
#include "codec/json_format.h"
#include "model/account/account.h"
#include "model/backup/backup_gaps.h"
#include "model/backup/backup_schedule.h"
#include "model/project/project.h"
#include "model/volume/migration.h"
#include "model/volume/volume_snapshot.h"
#include "store/backup/backup.h"
#include "tool/backup/expand.h"
#include "tool/request.h"

#include <errno.h>

#define IMAGE_BLOBS "blobs/sha256/"

struct loader {
	struct admin *c;
	struct inventory from;
	struct inventory older; /* the last one that a gap of `from` has led to */
	struct contents contents;
	struct volume_homes homes;
	struct map layers;    /* "ACCOUNT/DIGEST" of those that the node has got */
	struct map snapshots; /* the names of the pieces that can wait until all else is back */
};

static void loader_release(struct loader *l)
{
	inventory_release(&l->from);
	if (l->older.repo)
		inventory_release(&l->older);
	map_release(&l->layers);
	map_release(&l->snapshots);
}
#define auto_loader __attribute__((cleanup(loader_release))) struct loader

/* Returns how many things the backup says that it lacks. */
static int read_head(struct loader *l, struct str name, struct err *e)
{
	struct inventory *from = &l->from;
	struct backup_head head;
	struct str rest, line;
	int count = 0;

	if (inventory_choose(from, name, e) || inventory_open(from, true, e) ||
	    backup_check(from->state.path, &from->a, &head, &(int64_t){ 0 }, e) ||
	    contents_read(from->state.path, &from->a, &l->contents, e))
		return -1;
	/* In the first format, the volumes come from their snapshots. */
	if (l->c && !from->first_format &&
	    contents_snapshot_pieces(from->state.path, &l->snapshots, e))
		return -1;
	/* Of a damaged backup in the first format, a restore still gets what lies before the
	 * damage. */
	if (inventory_read_index(from, e) &&
	    !(l->c && from->first_format && load_problem(from, "the rest of backup", name, e) == 0))
		return -1;
	backup_progress_end();
	for (rest = buf_as_str(&from->problems); str_next(&rest, '\n', &line) && line.n; count++)
		fprintf(stderr, "triton: warning: %.*s\n", STR_ARG(table_clean(&from->a, line)));
	return count;
}

/* --- objects and images --- */

static int load_blob(struct loader *l, const struct piece *p, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct upload u;

	l->from.totals->objects++;
	if (upload_start(&u, l->c, "PUT", arena_printf(&a, "/triton/v1/backup/%s", p->name.p),
	                 p->size, e))
		return -1;
	if (upload_finish(&u, inventory_read(&l->from, p->name, tar_writer_to_fd, &u.to, e), e))
		return load_problem(&l->from, "blob", str_drop(p->name, strlen("blobs/")), e);
	return 0;
}

/* Those that a volume has shared with a snapshot may belong to no object any more. */
static int load_objects(struct loader *l, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct pieces all = inventory_pieces(&l->from, &a, STR("blobs/"));
	struct pieces packs = inventory_pieces(&l->from, &a, STR("packs/"));
	auto_map of_volumes = { 0 };

	for (const struct piece *p = packs.v; p < packs.v + packs.n; p++)
		map_put(&of_volumes, p->name, l);
	for (const struct piece *p = all.v; p < all.v + all.n; p++)
		if (!map_get(&l->snapshots, p->name) && !map_get(&of_volumes, p->name) &&
		    load_blob(l, p, e))
			return -1;
	return 0;
}

static int load_snapshots(struct loader *l, struct err *e)
{
	struct pieces all = inventory_pieces(&l->from, &l->from.a, STR("blobs/"));
	bool announced = false;

	for (const struct piece *p = all.v; p < all.v + all.n; p++) {
		if (!map_get(&l->snapshots, p->name))
			continue;
		if (!announced) {
			backup_progress_end();
			fputs("Restoring the old snapshots, for which no application waits\n",
			      stderr);
		}
		announced = true;
		if (load_blob(l, p, e))
			return -1;
	}
	return 0;
}

/* A layer or the configuration. The first format has them once for each image. */
static const struct piece *image_piece(const struct loader *l, const struct saved_image *image,
                                       struct str digest)
{
	auto_arena a = ARENA_INIT;

	return map_get(&l->from.pieces,
	               l->from.first_format
	                       ? arena_printf(&a, "images/%.*s/%.*s/" IMAGE_BLOBS "%.*s",
	                                      STR_ARG(image->account), STR_ARG(image->id),
	                                      STR_ARG(digest_hex(digest)))
	                       : layer_piece(&a, digest));
}

static bool has_image(const struct loader *l, const struct saved_image *image)
{
	for (size_t i = 0; i < image->digests.n; i++)
		if (!image_piece(l, image, image->digests.v[i]))
			return false;
	return true;
}

static int to_tar(void *writer, const void *p, size_t n, struct err *e)
{
	return tar_write_data(writer, p, n, e);
}

/* As `docker save` would, but without the layers that the account has on the node by now. */
static int write_image(struct loader *l, const struct saved_image *image, int *to, struct err *e)
{
	struct str config, manifest;
	struct strs files = { 0 };
	auto_arena a = ARENA_INIT;
	struct tar_writer w;

	tar_writer_init(&w, tar_writer_to_fd, to);
	for (size_t i = 0; i < image->digests.n; i++) {
		struct str digest = image->digests.v[i];
		const struct piece *piece = image_piece(l, image, digest);
		const struct tar_entry file = {
			.name = arena_printf(&a, IMAGE_BLOBS "%.*s", STR_ARG(digest_hex(digest))),
			.size = piece->size,
		};

		strs_add(&a, &files, file.name);
		if (map_put(&l->layers,
		            arena_printf(&a, "%.*s/%s", STR_ARG(image->account), digest.p), l))
			continue;
		if (tar_write_header(&w, &file, e) ||
		    inventory_read(&l->from, piece->name, to_tar, &w, e))
			return -1;
	}
	config = files.v[--files.n];
	manifest = json_format(&a, "[{'Config':'%s','Layers':%s}]", config.p,
	                       json_strings(&a, files).p);
	return tar_write_file(&w, "manifest.json", 0, manifest, e) ?: tar_write_end(&w, e);
}

static int load_image(struct loader *l, const struct saved_image *image, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct str target =
		arena_printf(&a, "/triton/v1/backup/images?quiet=1&partial=1&account=%.*s",
	                     STR_ARG(image->account));
	struct upload u;

	if (upload_start(&u, l->c, "POST", target, -1, e))
		return -1;
	if (upload_finish(&u, write_image(l, image, &u.to, e), e) == 0)
		return 0;
	map_release(&l->layers); /* the node may have dropped them */
	return load_problem(&l->from, "image",
	                    arena_printf(&a, "%.*s/%s", STR_ARG(image->account), image->id.p), e);
}

static int load_images(struct loader *l, struct err *e)
{
	for (size_t i = 0; i < l->contents.images.n; i++) {
		if (!has_image(l, &l->contents.images.v[i]))
			continue;
		l->from.totals->images++;
		if (load_image(l, &l->contents.images.v[i], e))
			return -1;
	}
	return 0;
}

/* --- volumes and disks --- */

static int homes_read(struct loader *l, struct err *e)
{
	l->homes = (struct volume_homes){ 0 };
	return admin_get_list(l->c, STR("/triton/v1/volumes?all=1"), volume_home_fields, &l->homes,
	                      e);
}

/* NULL if it has been removed. */
static const struct volume_home *home_of(const struct loader *l, const struct volume *v)
{
	for (const struct volume_home *h = l->homes.v; h < l->homes.v + l->homes.n; h++)
		if (str_eq(h->account, v->account) && str_eq(h->name, v->name))
			return h;
	return NULL;
}

/* Its schedule may keep the snapshot that it is restored from. */
static bool has_schedule(const struct volume *v)
{
	struct snapshot_schedule schedule;

	return snapshot_schedule_effective(&v->options, &schedule, &(struct err){ 0 }) == 0 &&
	       schedule.interval_ns;
}

static void warn_skipped(const struct loader *l, const struct volume *v)
{
	backup_progress_end();
	fprintf(stderr,
	        "triton: warning: volume %.*s/%.*s is not restored, because it has been removed or "
	        "has other content by now; for the backup's files, add --backup %.*s --volume "
	        "%.*s/%.*s --to NAME\n",
	        STR_ARG(v->account), STR_ARG(v->name), STR_ARG(l->from.totals->name),
	        STR_ARG(v->account), STR_ARG(v->name));
}

static void warn_removed_copies(struct loader *l)
{
	struct err unknown;

	if (!l->contents.unsaved.n || homes_read(l, &unknown))
		return;
	backup_progress_end();
	for (size_t i = 0; i < l->contents.unsaved.n; i++) {
		const struct volume *v = &l->contents.unsaved.v[i];

		if (!home_of(l, v))
			fprintf(stderr,
			        "triton: warning: volume %.*s/%.*s is gone with project %.*s, "
			        "because "
			        "copies are in no backup; make it again with `triton deploy "
			        "--from`\n",
			        STR_ARG(v->account), STR_ARG(v->name),
			        STR_ARG(pairs_value(&v->labels, LABEL_COPY)));
	}
}

/* In the first format, the snapshot has come back with the other objects. */
static int load_volume(struct loader *l, struct inventory *from, const struct volume *v,
                       const struct saved_tree *tree, struct err *e)
{
	auto_arena a = ARENA_INIT;
	auto_arena answers = ARENA_INIT;
	struct str snapshot = from->first_format ? first_format_snapshot(&a, from, v)
	                                         : staged_name(&a, from, tree->name, v->name);
	const struct volume_home *home = home_of(l, v);
	struct volume_restore last;
	struct err none;
	bool is_ours;

	/* An earlier run may have done it, and the volume may be in use since. */
	volume_await(l->c, from, &answers, v, &last, &none);
	is_ours = str_eq(last.snapshot, snapshot);
	if (!is_ours && !(home && home->no_content)) {
		warn_skipped(l, v);
		from->totals->volumes--;
	} else if (!is_ours || !last.installed) {
		if ((!from->first_format && tree_stage(l->c, from, tree, NULL, v->account, snapshot,
		                                       volume_quota(v), has_schedule(v), e)) ||
		    volume_fill(l->c, from, v, snapshot, e))
			return -1;
	}
	snapshot_discard(l->c, v->account, snapshot);
	return 0;
}

static int load_disk(struct loader *l, struct inventory *from, const struct state_tree *instance,
                     const struct saved_tree *tree, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct str snapshot = staged_name(&a, from, tree->name, instance->id);
	struct str target = arena_printf(&a, "/triton/v1/backup/disks/%s?account=%s",
	                                 instance->id.p, instance->account.p);
	struct str owner = STR(OPERATOR_ACCOUNT); /* of the snapshot */
	struct load_answer answer = { 0 };

	/* Without a snapshot it only tells whether the instance waits for its disk. */
	if (backup_call(l->c, &a, "PUT", target, load_answer_fields, &answer, e))
		return -1;
	if (!answer.kept &&
	    (tree_stage(l->c, from, tree, NULL, owner, snapshot, 0, false, e) ||
	     admin_open(l->c, "PUT",
	                arena_printf(&a, "%s&from=%s&start=%d", target.p,
	                             staged_path(&a, owner, snapshot).p, instance->running),
	                STR_NONE, e) ||
	     load_answer_read(l->c, &answer, e)))
		return -1;
	snapshot_discard(l->c, owner, snapshot);
	return 0;
}

static int load_tree(struct loader *l, struct inventory *from, const struct state_tree *t,
                     const struct saved_tree *saved, struct err *e)
{
	*(t->is_disk ? &from->totals->instances : &from->totals->volumes) += 1;
	return t->is_disk ? load_disk(l, from, t, saved, e)
	                  : load_volume(l, from, &t->volume, saved, e);
}

/* An incomplete backup has named what it lacks. */
static void warn_of_late_tree(const struct loader *l, const struct state_tree *t)
{
	if (!l->from.backup.complete)
		return;
	backup_progress_end();
	fprintf(stderr,
	        "triton: warning: %s %.*s was new when the backup ended, so it goes with its old "
	        "node\n",
	        t->kind, STR_ARG(t->shown));
}

/* ENOENT: it has been deleted. */
static int older_open(struct loader *l, struct str name, struct err *e)
{
	struct backup_totals *totals = l->from.totals;
	const struct str own = totals->name;
	int rc;

	if (str_eq(l->older.backup.name, name))
		return 0;
	if (l->older.repo)
		inventory_release(&l->older);
	l->older = inventory_of(l->from.repo, totals, l->from.doing);
	rc = inventory_choose(&l->older, name, e) || inventory_open(&l->older, false, e) ||
	     inventory_read_index(&l->older, e);
	totals->name = own;
	if (rc)
		l->older.backup.name = STR_NONE;
	return rc ? -1 : 0;
}

/* A project with a gap comes back as of the instant at which it was last read whole. Returns 1 if
 * that backup lacks this tree. */
static int load_older_tree(struct loader *l, const struct state_tree *t, struct str backup,
                           struct err *e)
{
	const struct saved_tree *saved;
	int rc;

	inventory_pause(&l->from);
	if (older_open(l, backup, e))
		return e->code == ENOENT ? 1 : -1;
	saved = inventory_tree(&l->older, t->name);
	if (!saved || saved->created_ns != t->volume.created.ns)
		return 1;
	load_warn_of_older(t->kind, t->shown, backup);
	rc = load_tree(l, &l->older, t, saved, e);
	inventory_pause(&l->older);
	return rc;
}

/* The disks come last, because an instance goes to the node of its volumes. */
static int load_trees(struct loader *l, bool disks, struct err *e)
{
	for (size_t i = 0; i < l->contents.trees.n; i++) {
		const struct state_tree *t = &l->contents.trees.v[i];
		const struct saved_tree *saved = inventory_tree(&l->from, t->name);
		const struct backup_gap *gap =
			backup_gap_of(&l->from.lists.gaps, t->account, t->group);
		int rc = 1;

		if (t->is_disk != disks)
			continue;
		if (gap && gap->whole.name.n)
			rc = load_older_tree(l, t, gap->whole.name, e);
		if (rc > 0 && saved)
			rc = load_tree(l, &l->from, t, saved, e);
		if (rc > 0)
			warn_of_late_tree(l, t);
		if (rc < 0 && load_problem(&l->from, t->kind, t->shown, e))
			return -1;
	}
	return 0;
}

/* --- the commands --- */

static int verify_pieces(struct loader *l, struct err *e)
{
	struct inventory *from = &l->from;
	struct backup_totals *t = from->totals;
	struct pieces all = inventory_pieces(from, &from->a, STR(""));

	for (size_t i = 0; i < all.n; i++) {
		t->objects += str_starts(all.v[i].name, STR("blobs/"));
		/* The index of the first format comes from reading it all. */
		if (from->first_format && !piece_hash(all.v[i].name).n)
			t->bytes += all.v[i].size;
		else if (inventory_read(from, all.v[i].name, NULL, NULL, e))
			return -1;
	}
	for (size_t i = 0; i < l->contents.images.n; i++)
		t->images += has_image(l, &l->contents.images.v[i]);
	for (size_t i = 0; i < from->lists.trees.n; i++) {
		const struct saved_tree *tree = &from->lists.trees.v[i];

		*(str_starts(tree->name, STR("disks/")) ? &t->instances : &t->volumes) += 1;
		if (!from->first_format && tree_check(from, tree, e))
			return -1;
	}
	return 0;
}

/* restic's own check does not know that one of its snapshots needs others. */
static int verify_archives(const struct inventory *from, struct err *e)
{
	const struct stored_backups *backups = &from->stored.backups;

	for (const struct stored_backup *b = backups->v; b < backups->v + backups->n; b++)
		if (b->damaged)
			return err_set(
				e, EBADMSG,
				"backup %.*s is damaged: some of its data was deleted from %s",
				STR_ARG(b->name), from->repo->dest);
	return 0;
}

int backup_verify(struct restic *repo, struct str name, int64_t parts, struct backup_totals *out,
                  struct err *e)
{
	auto_loader l = { .from = inventory_of(repo, out, "Reading") };

	out->problems = read_head(&l, name, e);
	if (out->problems < 0 || (parts == BACKUP_WHOLE && verify_pieces(&l, e)) ||
	    verify_archives(&l.from, e))
		return -1;
	restic_abort(repo, NULL);
	if (parts == BACKUP_WHOLE)
		fprintf(stderr, "Checking every file of %s\n", repo->dest);
	else
		fprintf(stderr, "Checking %d of %d parts of %s\n",
		        __builtin_popcountll((uint64_t)parts), BACKUP_PARTS, repo->dest);
	if (restic_check(repo, parts, e))
		return -1;
	return out->problems ? err_set(e, ENODATA, "backup %.*s is intact, but incomplete",
	                               STR_ARG(out->name))
	                     : 0;
}

int backup_load_state(struct restic *repo, struct str name, const char *data_dir, struct err *e)
{
	struct backup_totals totals = { 0 };
	auto_inventory from = inventory_of(repo, &totals, "Reading");

	if (inventory_choose(&from, name, e) || inventory_open(&from, true, e))
		return -1;
	backup_progress_end();
	if (restore_from(from.state.path, data_dir, totals.name, e))
		return -1;
	printf("Join the other nodes. Then bring back the data of backup %.*s:\n"
	       "  triton restore --data %s --key %s\n",
	       STR_ARG(totals.name), repo->dest, repo->key);
	return 0;
}

int backup_load_images(struct admin *c, struct restic *repo, struct str name, struct str wanted,
                       struct backup_totals *out, struct err *e)
{
	auto_loader l = { .c = c, .from = inventory_of(repo, out, "Restoring") };
	struct str list = arena_printf(&l.from.a, ",%.*s,", STR_ARG(wanted));
	size_t kept = 0;

	if (read_head(&l, name, e) < 0)
		return -1;
	for (size_t i = 0; i < l.contents.images.n; i++) {
		const struct saved_image *image = &l.contents.images.v[i];
		struct str entry =
			arena_printf(&l.from.a, ",%.*s/%s,", STR_ARG(image->account), image->id.p);

		if (str_contains(list, entry.p))
			l.contents.images.v[kept++] = *image;
	}
	l.contents.images.n = kept;
	return load_images(&l, e);
}

/* Enters them by the names of their pieces. */
static int lost_blobs_read(struct admin *c, struct map *out, struct err *e)
{
	struct str after = STR("");

	for (;;) {
		struct lost_blobs page = { 0 };

		if (admin_ask(c, "GET",
		              arena_printf(&c->arena, "/triton/v1/backup/blobs?after=%.*s",
		                           STR_ARG(after)),
		              lost_blobs_fields, &page, e))
			return -1;
		if (!page.ids.n)
			return 0;
		for (size_t i = 0; i < page.ids.n; i++)
			map_put(out, blob_piece(&c->arena, page.ids.v[i]), c);
		after = page.ids.v[page.ids.n - 1];
	}
}

int backup_load_blobs(struct admin *c, struct restic *repo, struct str name,
                      struct backup_totals *out, struct err *e)
{
	auto_loader l = { .c = c, .from = inventory_of(repo, out, "Restoring") };
	auto_map lost = { 0 };
	struct pieces all;

	if (lost_blobs_read(c, &lost, e) || read_head(&l, name, e) < 0)
		return -1;
	all = inventory_pieces(&l.from, &l.from.a, STR("blobs/"));
	for (const struct piece *p = all.v; p < all.v + all.n; p++)
		if (map_get(&lost, p->name) && load_blob(&l, p, e))
			return -1;
	if (out->problems)
		return err_set(e, ENODATA,
		               "%lld parts of objects could not be restored from backup %.*s",
		               (long long)out->problems, STR_ARG(name));
	return 0;
}

int backup_load_data(struct admin *c, struct restic *repo, struct backup_totals *out, struct err *e)
{
	auto_loader l = { .c = c, .from = inventory_of(repo, out, "Restoring") };
	struct backup_status status = { 0 };

	if (backup_status_get(c, &status, e))
		return -1;
	if (!status.restoring.n)
		return err_set(e, EINVAL,
		               "this data center is not waiting for data; name a --volume or "
		               "--objects, or begin with `triton restore %s --key %s` on an empty "
		               "machine",
		               repo->dest, repo->key);
	if (read_head(&l, status.restoring, e) < 0 || load_objects(&l, e) || load_images(&l, e) ||
	    homes_read(&l, e) || load_trees(&l, false, e) || load_trees(&l, true, e) ||
	    load_snapshots(&l, e))
		return -1;
	if (out->problems)
		return err_set(
			e, ENODATA,
			"not all was restored (%lld missing); remove the causes and run this "
			"again",
			(long long)out->problems);
	if (backup_step(c, &(struct backup_step){ STR("restored"), .name = out->name }, NULL, e))
		return -1;
	warn_removed_copies(&l);
	return 0;
}
