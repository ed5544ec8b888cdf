/* Puts the volumes and disks into a backup, and those of a project on one node as of one instant.
 */
#include "tool/backup/saver.h"

#include "admin/backup/backup_data.h"
#include "base/clock.h"
#include "base/version.h"
#include "codec/rec.h"
#include "model/backup/backup_gaps.h"
#include "model/project/project.h"
#include "tool/backup/expand.h"
#include "tool/table.h"

#include <errno.h>
#include <sys/param.h>
#include <unistd.h>

#define ROUNDS_MAX 3 /* over the trees, while some fail or are being created */
#define RECORD_MAX (4 << 20)

/* The request that has last read a tree. */
struct reading {
	struct str place; /* its project and node at that time; empty without a project */
	bool is_part;     /* as in struct tree_set */
};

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
	bool is_part; /* the project has more there than fit */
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
	struct source bytes = { saver_entry_read, s };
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
		if (saver_add_blob(s, it->id, it->size, e))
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
	    saver_each_entry(s, tree_entry, &arriving, e))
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
	it->is_part = set->is_part;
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

/* A volume that has been replaced does not pass its failure on. */
static struct str identity_of(struct arena *a, const struct state_tree *w)
{
	return arena_printf(a, "%.*s/%lld", STR_ARG(w->name), (long long)w->volume.created.ns);
}

static const struct str *failure_of(const struct saver *s, const struct state_tree *w)
{
	auto_arena a = ARENA_INIT;

	return pairs_get(&s->failures, identity_of(&a, w));
}

/* Those that are saved already are read again with a new volume of their project, if all fit. */
static struct tree_set set_of(const struct saver *s, const struct state_tree *first)
{
	const struct state_tree *end = s->contents.trees.v + s->contents.trees.n;
	struct str project = first->is_disk ? STR_NONE : volume_project(&first->volume);
	struct tree_set missing = { { first }, .n = 1 }, whole = missing;

	for (const struct state_tree *w = s->contents.trees.v; project.n && w < end; w++) {
		if (w == first || !str_eq(w->account, first->account) ||
		    !str_eq(w->volume.node, first->volume.node) ||
		    !str_eq(volume_project(&w->volume), project))
			continue;
		missing.is_part |= whole.n == BACKUP_SET_MAX;
		if (!missing.is_part)
			whole.v[whole.n++] = w;
		if (w > first && missing.n < BACKUP_SET_MAX && !saved_as(s, w))
			missing.v[missing.n++] = w;
	}
	return missing.is_part ? missing : whole;
}

static void gap_note(struct saver *s, const struct state_tree *w)
{
	if (s->may_be_partial)
		backup_gap_add(&s->listed, &s->next.lists.gaps, &s->contents.backups, w->account,
		               w->group);
}

/* The backup is then incomplete, so that it pushes out none that has the project at one instant.
 * But no later one would be better with nodes of 0.8.0, or of a project with too many volumes. */
static void note_apart(struct saver *s, const struct state_tree *w, const struct str *failure,
                       bool is_part)
{
	auto_arena a = ARENA_INIT;
	struct str why = failure   ? *failure
	                 : is_part ? arena_printf(&a, "that has more than %d volumes on one node",
	                                          BACKUP_SET_MAX)
	                           : STR("that has changed meanwhile");
	struct err e;

	err_set(&e, EIO, "volume %.*s is not of the same instant as the rest of its project: %.*s",
	        STR_ARG(w->shown), STR_ARG(why));
	if (s->contents.cluster.records >= RECORDS_0_9 && !is_part) {
		buf_str(&s->next.problems, backup_problem(s->next.totals, &a, &e));
		gap_note(s, w);
		return;
	}
	backup_progress_end();
	fprintf(stderr, "triton: warning: %.*s\n", STR_ARG(table_clean(&a, str_of(e.msg))));
}

/* Names one volume of each project whose volumes on a node come from several readings. */
static void instants_check(struct saver *s)
{
	auto_map firsts = { 0 }, noted = { 0 };

	for (size_t i = 0; i < s->contents.trees.n; i++) {
		struct state_tree *w = &s->contents.trees.v[i], *first;
		const struct reading *own = map_get(&s->readings, w->name);

		if (!own || !own->place.n || !saved_as(s, w) || map_get(&noted, own->place))
			continue;
		if (!(first = map_get(&firsts, own->place))) {
			map_put(&firsts, own->place, w);
			continue;
		}
		if (map_get(&s->readings, first->name) == own)
			continue;
		map_put(&noted, own->place, w);
		note_apart(s, first, failure_of(s, first) ?: failure_of(s, w), own->is_part);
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
		if (is_last && failure_of(s, w))
			set.n = 1;
		if (add_set(s, &set, e) == 0)
			continue;
		if (!backup_was_rejected(e))
			return -1;
		for (size_t k = 0; k < set.n; k++) {
			map_put(&failed, set.v[k]->name, s);
			pairs_set(a, &s->failures, identity_of(a, set.v[k]),
			          arena_str(a, str_of(e->msg)));
		}
	}
	return tried;
}

int saver_add_trees(struct saver *s, struct err *e)
{
	struct backup_totals *totals = s->next.totals;
	struct saved_trees kept = { 0 };

	for (int round = 0, tried = 1; tried && round < ROUNDS_MAX; round++) {
		clock_sleep_ms(s->failures.n ? 1000 * round : 0);
		tried = add_missing_trees(s, round == ROUNDS_MAX - 1, e);
		if (tried < 0 || (tried && saver_read_state(s, e)))
			return -1;
	}
	totals->volumes = 0;
	for (size_t i = 0; i < s->contents.trees.n; i++) {
		const struct state_tree *w = &s->contents.trees.v[i];
		const struct str *why = failure_of(s, w);
		const struct saved_tree *tree = saved_as(s, w);

		if (tree) {
			ARENA_APPEND(&s->next.a, &kept, *tree);
			*(w->is_disk ? &totals->instances : &totals->volumes) += 1;
		} else if (why) {
			err_set(e, EIO, "%s", why->p);
			saver_leave_out(s, w->kind, w->shown, e);
			gap_note(s, w);
		}
	}
	s->next.lists.trees = kept;
	instants_check(s);
	return 0;
}
