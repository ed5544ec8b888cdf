/* Packs a file whose changes are tracked (volume/copy/tracking.h). Changed pages become patches,
 * until a block has so many that it is stored anew. */
#include "volume/copy/packer.h"

#include "volume/copy/layer_batch.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/param.h>

#define PATCH_PAGES_MAX 48 /* that the packs hold for one block of 64 */

struct tracked_file {
	struct packer *p;
	int fd;
	struct file_changes *changes;
	uint32_t old;  /* the run of the pass before */
	bool is_first; /* of this file's passes */
	bool audits;
	bool has_patches;         /* although it was read whole */
	struct page_set anew;     /* blocks to read whole, each with all its pages */
	struct page_set suspects; /* blocks that have changed untold */
	struct layer_batch *patches;
};

static int64_t word_of(int64_t offset)
{
	return offset / COPY_BLOCK;
}

static uint64_t changed_at(const struct tracked_file *t, int64_t offset)
{
	return page_set_word(&t->changes->changed, word_of(offset));
}

static void store_anew(struct tracked_file *t, int64_t offset)
{
	if (offset - offset % COPY_BLOCK < t->changes->size)
		page_set_add_word(&t->anew, word_of(offset), UINT64_MAX);
}

static uint32_t run_begin(struct tracked_file *t, uint32_t below)
{
	return shelf_begin(&t->p->shelf,
	                   (struct shelf_run){ .below = below, .size = t->changes->size });
}

/* --- what to read --- */

static void stack_review(struct tracked_file *t, const struct manifest_stack *s)
{
	const int64_t offset = s->layers->offset;
	uint64_t changed = changed_at(t, offset), covered = changed;
	int pages = 0;

	for (const struct manifest_block *patch = s->layers + s->patches; patch > s->layers;
	     patch--) {
		if (!packer_can_keep(t->p, patch))
			changed |= patch->pages & ~covered;
		else if (patch->pages & ~covered)
			pages += __builtin_popcountll(patch->pages);
		covered |= patch->pages;
	}
	page_set_add_word(&t->changes->changed, word_of(offset), changed);
	if (!packer_can_keep(t->p, s->layers) ||
	    (changed && pages + __builtin_popcountll(changed) > PATCH_PAGES_MAX))
		store_anew(t, offset);
}

/* Passes the entry that p->old is at. */
static int old_shelve(struct tracked_file *t, struct err *e)
{
	struct packer *p = t->p;
	struct manifest_stack s;
	int more;

	t->old = p->old.frame.run;
	if (t->old)
		return manifest_next_entry(&p->old, e);
	t->old = shelf_begin(&p->shelf, (struct shelf_run){ .size = p->old.frame.size });
	more = manifest_begin_blocks(&p->old, e);
	while (more >= 0 && (more = manifest_next_block(&p->old, &s, e)) > 0) {
		if (t->changes->known && !t->audits)
			stack_review(t, &s);
		if (shelf_put_stack(&p->shelf, &s, e))
			return -1;
	}
	return more;
}

/* A patch cannot make a hole. A block's hash depends on its length, so a short one has no patches.
 */
static void plan(struct tracked_file *t, struct page_set *in_blocks, struct page_set *in_patches)
{
	const int64_t size = t->changes->size, old_size = shelf_run(&t->p->shelf, t->old)->size;
	const struct page_set *placed = &t->changes->placed;
	uint64_t changed;

	for (int64_t word = 0; (changed = page_set_next_word(&t->changes->changed, &word));
	     word++) {
		if (word >= word_of(size) || word == word_of(old_size) ||
		    changed & ~page_set_word(placed, word) ||
		    __builtin_popcountll(changed) > PATCH_PAGES_MAX)
			store_anew(t, word * COPY_BLOCK);
		else if (!page_set_word(&t->anew, word))
			page_set_add_word(in_patches, word, changed);
	}
	for (int64_t word = 0; page_set_next_word(&t->anew, &word); word++)
		page_set_add_word(in_blocks, word, page_set_word(placed, word));
}

/* --- the audit --- */

/* A layer that lies partly below a patch cannot be checked: its hash covers bytes that are gone. */
static void block_audit(struct tracked_file *t, const struct file_block *now,
                        const struct manifest_stack *old)
{
	uint64_t covered = changed_at(t, now->offset);
	unsigned char hash[COPY_HASH];
	bool differs;

	if (old->layers->offset != now->offset || now->length < COPY_BLOCK ||
	    shelf_run(&t->p->shelf, t->old)->size - now->offset < COPY_BLOCK)
		return;
	differs = !covered && !old->patches && memcmp(now->hash, old->layers->hash, COPY_HASH) != 0;
	for (const struct manifest_block *patch = old->layers + old->patches; patch > old->layers;
	     patch--) {
		if (!(patch->pages & covered)) {
			manifest_patch_hash(patch, now->data, hash);
			if (memcmp(hash, patch->hash, COPY_HASH) != 0)
				page_set_add_word(&t->suspects, word_of(now->offset), patch->pages);
		}
		covered |= patch->pages;
	}
	if (differs)
		page_set_add_word(&t->suspects, word_of(now->offset), UINT64_MAX);
}

static bool explains(const struct page_set *changed, const struct page_set *suspects)
{
	uint64_t pages;

	for (int64_t word = 0; (pages = page_set_next_word(suspects, &word)); word++)
		if (!(pages & page_set_word(changed, word)))
			return false;
	return true;
}

/* A write while the file was read shows in the next answer. If its page was being cut out just
 * then, that shows in the one after. */
static void suspects_judge(struct tracked_file *t)
{
	struct copy_tracking *tracking = &t->p->copy->tracking;
	auto_changes later = { 0 };

	for (int asked = 0; !explains(&later.changed, &t->suspects); asked++) {
		if (asked == 2) {
			tracking_distrust(tracking);
			return;
		}
		if (asked)
			tracking_confirm(tracking);
		if (!tracking_ask(tracking, t->fd, t->changes->version, true, &later) ||
		    !later.known)
			return;
	}
}

/* --- patches that rest on a comparison, and not on the tracker --- */

/* Keeps the patches of `old` that the block still has, and returns their pages. */
static uint64_t patches_keep(const struct packer *p, const struct manifest_stack *old,
                             const char *data, uint64_t placed, struct manifest_stack *out)
{
	unsigned char hash[COPY_HASH];
	uint64_t pages = 0;

	for (const struct manifest_block *it = old->layers + 1; it <= old->layers + old->patches;
	     it++) {
		manifest_patch_hash(it, data, hash);
		if (memcmp(hash, it->hash, COPY_HASH) == 0 && !(it->pages & ~placed) &&
		    packer_can_keep(p, it)) {
			manifest_stack_push(out, it);
			pages |= it->pages;
		}
	}
	return pages;
}

static uint64_t pages_differing(const char *a, const char *b)
{
	uint64_t pages = 0;

	for (int page = 0; page < 64; page++)
		if (memcmp(a + page * MANIFEST_PAGE, b + page * MANIFEST_PAGE, MANIFEST_PAGE) != 0)
			pages |= UINT64_C(1) << page;
	return pages;
}

/* Describes the block as that of `old` and some patches, if the caller lends its bytes. 1, 0, -1.
 */
static int block_compare(struct tracked_file *t, struct file_block *now,
                         const struct manifest_stack *old, struct manifest_stack *out,
                         struct err *e)
{
	const struct manifest_block *base = old->layers;
	const uint64_t placed = packer_describe_block(now).pages;
	struct manifest_block patch = { .offset = now->offset };
	struct packer *p = t->p;
	int rc;

	if (base->offset != now->offset || now->length < COPY_BLOCK || base->pages & ~placed ||
	    file_block_is_zeros(now) || memcmp(base->hash, now->hash, COPY_HASH) == 0)
		return 0;
	if ((rc = packer_borrow(p, base, e)) <= 0)
		return rc;
	if (block_reader_load(p->copy->reader, now, e))
		return -1;
	manifest_stack_reset(out, *base);
	patch.pages = pages_differing(now->data, p->block) | (placed & ~base->pages);
	patch.pages &= ~patches_keep(p, old, now->data, placed, out);
	if (__builtin_popcountll(patch.pages) > PATCH_PAGES_MAX)
		return 0;
	if (patch.pages) {
		manifest_patch_hash(&patch, now->data, patch.hash);
		if (packer_store(p, &patch, now->data, e))
			return -1;
		manifest_stack_push(out, &patch);
	}
	t->has_patches |= out->patches > 0;
	return 1;
}

/* --- reading --- */

/* The blocks from *word on and before `end` that were to be read, and have no pages. */
static int holes_put(struct tracked_file *t, int64_t *word, int64_t end, struct err *e)
{
	for (; page_set_next_word(&t->anew, word) && *word < end; ++*word)
		if (shelf_put_block(&t->p->shelf,
		                    &(struct manifest_block){ .offset = *word * COPY_BLOCK }, e))
			return -1;
	*word = end + 1;
	return 0;
}

static int block_put(struct tracked_file *t, struct file_block *now,
                     const struct manifest_stack *old, struct err *e)
{
	struct manifest_stack stack;
	int compared = t->p->read_whole ? block_compare(t, now, old, &stack, e) : 0;

	if (!compared)
		stack.patches = 0;
	if (compared < 0 ||
	    (!compared && packer_place_block(t->p, now, old->layers, stack.layers, e)))
		return -1;
	return shelf_put_stack(&t->p->shelf, &stack, e);
}

/* A block keeps its place if it is the same in the run `alike`. */
static int blocks_put(struct tracked_file *t, const struct page_set *pages, uint32_t alike,
                      struct err *e)
{
	struct packer *p = t->p;
	auto_shelf_reader before = shelf_read(&p->shelf, alike);
	struct manifest_stack old = { .layers[0].offset = -1 };
	struct file_block *from;
	int64_t word = 0;
	int more = 1, rc;

	block_reader_start(copy_reader(p->copy),
	                   (struct block_range){ .fd = t->fd, .to = p->size, .pages = pages });
	while ((rc = block_reader_next(p->copy->reader, &from, e)) > 0) {
		while (more > 0 && old.layers->offset < from->offset)
			more = shelf_next(&before, &old, e);
		if (more >= 0 && t->audits)
			block_audit(t, from, &old);
		p->copy->progress.done += file_block_bytes(from);
		if (more < 0 || holes_put(t, &word, word_of(from->offset), e) ||
		    block_put(t, from, &old, e) || packer_report(p, e))
			return -1;
	}
	return rc ?: holes_put(t, &word, PAGE_END, e);
}

static int patch_put(void *file, int64_t offset, uint64_t pages, char *block, struct err *e)
{
	struct manifest_block patch = { .offset = offset, .pages = pages };
	struct tracked_file *t = file;

	if (packer_store(t->p, &patch, block, e) ||
	    layer_batch_put_patch(t->patches, &patch, block, e))
		return -1;
	return packer_report(t->p, e);
}

static int changes_put(struct tracked_file *t, uint32_t *run, struct err *e)
{
	auto_page_set in_blocks = { 0 }, in_patches = { 0 };

	plan(t, &in_blocks, &in_patches);
	if (t->anew.overflowed || t->changes->changed.overflowed)
		return err_set(e, EFBIG, "the file is too large to track; set track-writes off");
	*run = t->old;
	if (!t->anew.count && !t->changes->changed.count)
		return 0;
	posix_fadvise(t->fd, 0, 0, POSIX_FADV_RANDOM);
	*run = run_begin(t, *run);
	if (blocks_put(t, &in_blocks, t->is_first ? t->old : 0, e))
		return -1;
	*run = run_begin(t, *run);
	t->patches = layer_batch_new(&t->p->shelf);
	return pages_read(t->fd, &in_patches, t->p->block, patch_put, t, e)
	               ?: layer_batch_flush(t->patches, e);
}

static int all_put(struct tracked_file *t, uint32_t *run, struct err *e)
{
	*run = run_begin(t, 0);
	if (blocks_put(t, &t->changes->placed, t->old, e))
		return -1;
	suspects_judge(t);
	if (t->audits || (t->old && !t->p->resumed))
		tracking_note(&t->p->copy->tracking, t->audits ? TRACKING_AUDITED : TRACKING_BEGUN);
	return 0;
}

int packer_put_tracked(struct packer *p, struct copy_frame *entry, int fd, const struct stat *st,
                       struct file_changes *changes, bool had, struct err *e)
{
	struct tracked_file t = { p, fd, changes, .is_first = !had || !p->old.frame.run };
	struct shelf_run *run;
	int rc;

	t.audits = p->audits && t.is_first && changes->known;
	p->read_whole = !changes->known || t.audits;
	entry->size = p->size = changes->size;
	p->copy->progress.done = p->bytes;
	rc = (had && old_shelve(&t, e)) ||
	     (p->read_whole ? all_put : changes_put)(&t, &entry->run, e);
	page_set_release(&t.anew);
	page_set_release(&t.suspects);
	layer_batch_free(t.patches);
	if (rc)
		return -1;
	entry->patched = !p->read_whole || t.has_patches;
	run = shelf_run(&p->shelf, entry->run);
	run->bytes = MIN(st->st_size, st->st_blocks * 512);
	run->version = changes->version;
	run->doubts = p->copy->tracking.doubts;
	return packer_put_entry(p, entry, e);
}
