/* Images of an account and the references to them. Blobs and layers belong to the nodes; here is who may see what. */
#include "base/map.h"
#include "base/version.h"
#include "codec/rec.h"
#include "model/container/listing.h"
#include "model/container/vm.h"
#include "model/image/build.h"
#include "store/cmd.h"
#include "store/service/images.h"

#include <errno.h>

#define REFS_MAX 256                                  /* of one image put at once */
#define REF_LEN  450                                  /* the key must fit */
#define REMOVE_STEP (512 << 10)                       /* what one command removes, so that its answer fits a message: bytes of names, */
#define ITEM_BYTES  128                               /* and so many for each */
#define LABEL_BUDGET (512 << 10)                      /* bytes of labels in the events of one removal; further events have none */
#define SHOWN(s) STR_ARG(str_head(s, 300))

static struct str image_key(struct command_env *c, struct str id)
{
	return key_make(c->a, "i", c->account, id, STR_NONE);
}

static struct str tag_key(struct command_env *c, struct str ref)
{
	return key_make(c->a, "t", c->account, ref, STR_NONE);
}

/* "localhost:5000/a/b:tag" -> "localhost:5000/a/b"; "busybox@sha256:..." -> "busybox" */
static struct str repository(struct str ref)
{
	ptrdiff_t at = str_find(ref, '@'), colon, slash;

	if (at >= 0)
		return str_head(ref, (size_t)at);
	colon = str_rfind(ref, ':');
	slash = str_rfind(ref, '/');
	return colon > slash ? str_head(ref, (size_t)colon) : ref;
}

static bool by_digest(struct str ref)
{
	return str_find(ref, '@') >= 0;
}

/* Of struct image, the labels alone. */
static const struct field config_label_fields[] = { FIELD(22, container_config, labels, "Labels", 0), FIELD_END };
static const struct field label_fields[] = { FIELD_OBJ(10, image, config, "config", 0, config_label_fields), FIELD_END };

/* ENOENT: the account has no such image. */
static int labels_load(struct command_env *c, struct str id, struct pairs *labels, struct err *e)
{
	struct image im = { 0 };
	int found = txn_get(c->t, c->a, image_key(c, id), label_fields, &im, e);

	*labels = im.config.labels;
	return found < 0 ? -1 : found ? 0 : err_set(e, ENOENT, "No such image: %.*s", SHOWN(id));
}

static int image_event(struct command_env *c, const char *action, struct str id, struct str name, const struct pairs *labels, struct err *e)
{
	struct pairs at = { 0 };

	event_labels(c->a, labels, &at);
	pairs_set(c->a, &at, STR("name"), name);
	return event_add(c, "image", action, id, STR_NONE, &at, e);
}

/* A leader of 0.8.0 would leave the mark on a step that becomes a result. */
static bool has_cache(struct command_env *c)
{
	return records_known(c, RECORDS_0_9);
}

static bool is_an_image(struct command_env *c, struct str id)
{
	struct image_step im = { 0 };

	return txn_get(c->t, c->a, image_key(c, id), image_step_fields, &im, NULL) == 1 && !im.is_cache;
}

static int cache_mark(struct command_env *c, struct str id, bool is_cache, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct image im = { 0 };
	int found = txn_get(c->t, &a, image_key(c, id), image_fields, &im, e);

	if (found <= 0 || im.is_cache == is_cache)
		return found < 0 ? -1 : 0;
	im.is_cache = is_cache;
	return txn_put(c->t, image_key(c, id), image_fields, &im, e);
}

static int put_tag(struct command_env *c, struct str ref, struct str image_id, struct str confined_to, struct err *e)
{
	struct image_tag t = { .account = c->account, .ref = ref, .image_id = image_id, .when.ns = c->now_ns }, old = { 0 };

	if (ref.n == 0 || ref.n > REF_LEN)
		return err_set(e, EINVAL, "invalid reference format");
	if (confined_to.n && txn_get(c->t, c->a, tag_key(c, ref), image_tag_fields, &old, e) < 0)
		return -1;
	if (old.confined_to.n || !str_eq(old.image_id, image_id)) /* else the user has changed nothing */
		t.confined_to = confined_to;
	if (t.confined_to.n && by_digest(ref))
		return err_set(e, EPERM, "a user who is limited to host names gets %.*s only from its registry; pull it", SHOWN(ref));
	return txn_put(c->t, tag_key(c, ref), image_tag_fields, &t, e);
}

/* A commit is an event of the container, not of the image; a name for the image is one. A step of a build is none. */
static int commit_events(struct command_env *c, const struct image_put *q, struct err *e)
{
	struct container ct = { 0 };
	struct pairs at = { 0 };
	int found = q->container.n ? txn_get(c->t, c->a, key_make(c->a, "c", c->account, q->container, STR_NONE), container_fields, &ct, e) : 0;

	pairs_set(c->a, &at, STR("imageID"), q->image.id);
	pairs_set(c->a, &at, STR("comment"), q->image.comment);
	if (q->refs.n)
		pairs_set(c->a, &at, STR("imageRef"), q->refs.v[0]);
	if (found < 0 || (found && event_container(c, &ct, "commit", &at, e)))
		return -1;
	for (size_t i = 0; i < q->refs.n; i++)
		if (image_event(c, "tag", q->image.id, q->refs.v[i], &q->image.config.labels, e))
			return -1;
	return 0;
}

/* An image was pushed: what its layers are called there, and the digest that its name has now. It may be gone meanwhile. */
static int note_push(struct command_env *c, const struct image_put *q, struct err *e)
{
	struct image im = { 0 };
	int found = txn_get(c->t, c->a, image_key(c, q->image.id), image_fields, &im, e);

	if (found <= 0)
		return found;
	if (q->image.packed.n) {
		im.packed = q->image.packed;
		if (txn_put(c->t, image_key(c, im.id), image_fields, &im, e))
			return -1;
	}
	for (size_t i = 0; i < q->refs.n; i++)
		if (by_digest(q->refs.v[i]) && put_tag(c, q->refs.v[i], im.id, STR_NONE, e))
			return -1;
	return q->refs.n ? image_event(c, "push", q->refs.v[0], repository(q->refs.v[0]), &im.config.labels, e) : 0;
}

/* At once, or two other nodes would fetch it. A single node does not track its copies (node/image/copies.c). */
static int note_first_copy(struct command_env *c, struct str id, struct err *e)
{
	struct strs nodes = { 0 };

	if (txn_keys(c->t, c->a, STR("d/"), 2, &nodes, e))
		return -1;
	return nodes.n > 1 ? txn_put_raw(c->t, key_make(c->a, "H", c->node, c->account, id), STR(""), e) : 0;
}

/* A load, or a pull of one platform, knows of none. */
static int keep_alternates(struct command_env *c, struct image *im, struct err *e)
{
	struct image old = { 0 };

	if (im->alternates.n > IMAGE_ALTERNATES_MAX)
		return err_set(e, EINVAL, "an image has at most %d alternates", IMAGE_ALTERNATES_MAX);
	if (im->alternates.n)
		return 0;
	if (txn_get(c->t, c->a, image_key(c, im->id), image_platform_fields, &old, e) < 0)
		return -1;
	im->alternates = old.alternates;
	return 0;
}

COMMAND(cmd_image_put)
{
	struct image_put *q = in;
	struct image *im = &q->image;
	const char *action = q->action.n ? arena_cstr(c->a, q->action) : "pull";

	(void)result;
	if (!im->id.n || im->id.n > 80 || q->refs.n > REFS_MAX)
		return err_set(e, EINVAL, "an image needs an id");
	if (str_is(q->action, "push"))
		return note_push(c, q, e);
	im->account = c->account;
	im->put.ns = c->now_ns;
	im->is_cache = is_modern_step(im->step, im->comment) && !q->refs.n && has_cache(c) && !is_an_image(c, im->id);
	if (strcmp(action, "pull") != 0)              /* a commit starts from the record of its base */
		im->alternates.n = 0;
	if (account_there(c, e) || keep_alternates(c, im, e) || txn_put(c->t, image_key(c, im->id), image_fields, im, e))
		return -1;
	if (note_first_copy(c, im->id, e))
		return -1;
	for (size_t i = 0; i < q->refs.n; i++)
		if (put_tag(c, q->refs.v[i], im->id, q->confined_to, e))
			return -1;
	if (str_is(q->action, "commit"))
		return commit_events(c, q, e);
	if (q->refs.n == 0 || strcmp(action, "pull") != 0) /* a load and an import name the id */
		return image_event(c, action, im->id, im->id, &im->config.labels, e);
	return image_event(c, action, q->refs.v[0], repository(q->refs.v[0]), &im->config.labels, e);
}

COMMAND(cmd_image_event)
{
	struct container_event *ev = in;
	struct pairs labels;

	(void)result;
	if (str_is(ev->action, "create") && cache_mark(c, ev->id, false, e)) /* a build's last step becomes its result */
		return -1;
	return labels_load(c, ev->id, &labels, e) || image_event(c, arena_cstr(c->a, ev->action), ev->id, ev->id, &labels, e) ? -1 : 0;
}

COMMAND(cmd_image_tag)
{
	struct image_tag *t = in;
	struct pairs labels;

	(void)result;
	if (labels_load(c, t->image_id, &labels, e))
		return -1;
	if (by_digest(t->ref))
		return err_set(e, EINVAL, "refusing to create a tag with a digest reference");
	return cache_mark(c, t->image_id, false, e) || put_tag(c, t->ref, t->image_id, t->confined_to, e) || image_event(c, "tag", t->image_id, t->ref, &labels, e) ? -1 : 0;
}

COMMAND(cmd_image_parent)
{
	struct image_step *q = in;
	struct image im = { 0 };
	int found = txn_get(c->t, c->a, image_key(c, q->id), image_fields, &im, e);

	(void)result;
	if (found < 0)
		return -1;
	if (!q->parent.n && is_modern_step(im.step, im.comment)) {
		im.step = STR(STEP_FORGOTTEN);
		return txn_put(c->t, image_key(c, q->id), image_fields, &im, e);
	}
	if (!found || !txn_has(c->t, image_key(c, q->parent)) || str_eq(q->id, q->parent))
		return err_set(e, ENOENT, "No such image: %.*s", SHOWN(found ? q->parent : q->id));
	if (im.parent.n)
		return 0;
	im.parent = q->parent;
	im.step = q->step;
	return txn_put(c->t, image_key(c, q->id), image_fields, &im, e);
}

/* --- removing --- */

#define RELATIVES_MAX 8

struct ref { struct ref *next; struct str name; };

struct kept {                                         /* an image, and what keeps it */
	struct ref       *refs, **last;
	struct str        parent;
	size_t            children;
	bool              in_cache, is_cache;         /* it is a step, or steps were made from it; as its record says */
	struct strs       alternates;
	size_t            alternate_of;               /* so many images */
	char              user[13];                   /* the short id of a container that has it, a running one rather than another; or "" */
	struct str        service;                    /* why a service or a release needs it; or "" */
	bool              user_runs, there;
	struct pairs     *labels;                     /* NULL: not read yet */
};

/* All images of the account, read once: a command may remove thousands of them. */
struct family {
	struct command_env *c;
	struct map          images;                   /* id -> struct kept */
	struct strs         only;                     /* if any: records that name none of these ids are passed over */
	bool                takes_cache;              /* else what is in the cache stays there, and its steps keep no image from going */
	struct image_removed out;
	size_t              bytes;                    /* what that weighs */
	size_t              label_bytes;              /* spent of LABEL_BUDGET */
};

static struct kept *kept_of(struct family *f, struct str id)
{
	struct kept *k = map_get(&f->images, id);

	if (k)
		return k;
	k = arena_new(f->c->a, struct kept);
	k->last = &k->refs;
	map_put(&f->images, id, k);
	return k;
}

/* A search for an id is much cheaper than decoding. */
static bool concerns(const struct family *f, struct str record)
{
	for (size_t i = 0; i < f->only.n; i++)
		if (str_find_str(record, f->only.v[i]) >= 0)
			return true;
	return !f->only.n;
}

static void ref_one(struct family *f, struct str val)
{
	struct image_tag t = { 0 };
	struct kept *k;
	struct ref *r;

	if (rec_decode(f->c->a, val, image_tag_fields, &t, NULL))
		return;
	k = kept_of(f, t.image_id);
	r = arena_new(f->c->a, struct ref);
	r->name = arena_str(f->c->a, t.ref);
	*k->last = r;
	k->last = &r->next;
}

static int refs_load(struct family *f, struct err *e)
{
	auto_scan s = scan_keys(f->c->t, key_prefix(f->c->a, "t", f->c->account, STR_NONE), e);

	while (scan_keys_next(&s))
		if (concerns(f, s.val))
			ref_one(f, s.val);
	return s.rc;
}

static void image_one(struct family *f, struct str val)
{
	struct image_step im = { 0 };
	struct image platform = { 0 };
	auto_arena a = ARENA_INIT;
	struct kept *k;

	if (rec_decode(&a, val, image_step_fields, &im, NULL) || rec_decode(&a, val, image_platform_fields, &platform, NULL))
		return;
	k = kept_of(f, im.id);
	k->there = true;
	k->parent = arena_str(f->c->a, im.parent);
	k->is_cache = im.is_cache;
	k->in_cache |= is_modern_step(im.step, im.comment);
	if (im.parent.n && (im.is_cache || is_modern_step(im.step, im.comment)) && !f->takes_cache)
		kept_of(f, im.parent)->in_cache = true;
	else if (im.parent.n)
		kept_of(f, im.parent)->children++;
	for (size_t i = 0; i < platform.alternates.n; i++) {
		strs_add(f->c->a, &k->alternates, arena_str(f->c->a, platform.alternates.v[i]));
		kept_of(f, platform.alternates.v[i])->alternate_of++;
	}
}

static int images_load(struct family *f, struct err *e)
{
	auto_scan s = scan_keys(f->c->t, key_prefix(f->c->a, "i", f->c->account, STR_NONE), e);

	while (scan_keys_next(&s))
		if (concerns(f, s.val))
			image_one(f, s.val);
	return s.rc;
}

static void used_by(struct family *f, struct str id, const struct container *ct)
{
	struct kept *k = kept_of(f, id);

	if (k->user[0] && (k->user_runs || !container_is_running(ct)))
		return;
	memcpy(k->user, ct->id.p, str_head(ct->id, sizeof k->user - 1).n);
	k->user_runs = container_is_running(ct);
}

static int users_load(struct family *f, struct err *e)
{
	auto_scan s = scan_containers(f->c, f->c->account, e);
	struct container ct;

	while (SCAN_NEXT(&s, &ct)) {
		used_by(f, ct.image_id, &ct);
		if (ct.named_image.n)
			used_by(f, ct.named_image, &ct);
		for (size_t i = 0; i < ct.mounts.n; i++)
			if (ct.mounts.v[i].image_id.n)
				used_by(f, ct.mounts.v[i].image_id, &ct);
	}
	return s.rc;
}

static int family_load(struct family *f, struct err *e)
{
	struct command_env *c = f->c;
	struct pairs needed = { 0 };

	if (service_images_txn(c->t, c->a, c->account, &needed, e))
		return -1;
	for (size_t i = 0; i < needed.n; i++)
		kept_of(f, needed.v[i].key)->service = needed.v[i].val;
	return refs_load(f, e) || images_load(f, e) || users_load(f, e) ? -1 : 0;
}

static bool is_needed(const struct kept *k)
{
	return k->user[0] || k->service.n || k->children || k->alternate_of;
}

static bool is_full(const struct family *f)
{
	return f->bytes >= REMOVE_STEP;
}

static void add_item(struct family *f, struct str untagged, struct str deleted)
{
	struct image_delete_items *l = &f->out.items;
	struct image_delete_item *v;

	if ((l->n & (l->n - 1)) == 0) {               /* full: there is room for a power of two */
		v = arena_new_n(f->c->a, struct image_delete_item, l->n ? l->n * 2 : 1);
		if (l->n)
			memcpy(v, l->v, l->n * sizeof *v);
		l->v = v;
	}
	l->v[l->n++] = (struct image_delete_item){ untagged, deleted };
	f->bytes += ITEM_BYTES + untagged.n + deleted.n;
}

static int removal_event(struct family *f, const char *action, struct str id, struct err *e)
{
	struct kept *k = kept_of(f, id);

	if (f->label_bytes >= LABEL_BUDGET)
		return image_event(f->c, action, id, id, &(struct pairs){ 0 }, e);
	if (!k->labels) {
		k->labels = arena_new(f->c->a, struct pairs);
		if (labels_load(f->c, id, k->labels, e))
			return -1;
	}
	for (size_t i = 0; i < k->labels->n; i++)
		f->label_bytes += sizeof(struct pair) + k->labels->v[i].key.n + k->labels->v[i].val.n;
	return image_event(f->c, action, id, id, k->labels, e);
}

static int untag(struct family *f, struct str ref, struct str image_id, struct err *e)
{
	add_item(f, ref, STR_NONE);
	return txn_del(f->c->t, tag_key(f->c, ref), e) || removal_event(f, "untag", image_id, e) ? -1 : 0;
}

/* Others depend on the catalog and on the image of qemu, so these are removed only by name or id. */
static bool is_pinned(struct family *f, struct str id)
{
	struct command_env *c = f->c;

	for (const struct ref *r = kept_of(f, id)->refs; r; r = r->next)
		if (str_is(r->name, VMM_IMAGE) && str_is(c->account, OPERATOR_ACCOUNT))
			return true;
	return txn_has(c->t, key_make(c->a, KEY_LISTING, c->account, id, STR_NONE));
}

static bool prunable(const struct kept *k, bool all);
static int delete_with_tags(struct family *f, struct str id, bool parents, struct err *e);

/* Those that nothing else keeps. One with alternates of its own is left to a prune, which bounds the recursion. */
static int delete_alternates(struct family *f, const struct kept *of, struct err *e)
{
	for (size_t i = 0; i < of->alternates.n; i++) {
		struct str id = of->alternates.v[i];
		struct kept *k = kept_of(f, id);

		k->alternate_of--;
		if (prunable(k, false) && !k->alternates.n && !is_pinned(f, id) && delete_with_tags(f, id, false, e))
			return -1;
	}
	f->out.more = false;                          /* the image itself is gone, so the command cannot be repeated */
	return 0;
}

/* With `parents` what it was made from goes as well, as long as nothing else keeps that: no name, no container, no other image. Of
 * thousands the oldest are left to a prune. */
static int delete_image(struct family *f, struct str id, bool parents, struct err *e)
{
	struct command_env *c = f->c;
	struct kept *k = kept_of(f, id);

	for (;;) {
		k->there = false;
		if (k->is_cache && !f->takes_cache)
			return 0;
		add_item(f, STR_NONE, id);
		if (removal_event(f, "delete", id, e) || txn_del(c->t, key_make(c->a, KEY_LISTING, c->account, id, STR_NONE), e))
			return -1;
		if (k->in_cache && !f->takes_cache)
			return cache_mark(c, id, true, e);
		if (txn_del(c->t, image_key(c, id), e) || delete_alternates(f, k, e))
			return -1;
		id = k->parent;
		if (!id.n)
			return 0;
		k = kept_of(f, id);
		k->children--;
		if (!parents || !k->there || k->refs || is_needed(k) || is_full(f) || is_pinned(f, id))
			return 0;
	}
}

static int delete_with_tags(struct family *f, struct str id, bool parents, struct err *e)
{
	for (const struct ref *r = kept_of(f, id)->refs; r && !is_full(f); r = r->next)
		if (untag(f, r->name, id, e))
			return -1;
	f->out.more = is_full(f);
	return f->out.more ? 0 : delete_image(f, id, parents, e);
}

static bool in_several_repositories(const struct kept *k)
{
	const struct ref *r = k->refs;

	while (r && str_eq(repository(r->name), repository(k->refs->name)))
		r = r->next;
	return r;
}

/* By reference: the tag goes; with the last one the image, too. Digest references of a repository go with its last tag. */
static int remove_ref(struct family *f, struct image_remove *q, struct err *e)
{
	const struct kept *k = kept_of(f, q->image_id);
	struct str repo = repository(q->ref);
	size_t others = 0, tags_left = 0;

	for (const struct ref *r = k->refs; r; r = r->next) {
		if (str_eq(r->name, q->ref))
			continue;
		if (str_eq(repository(r->name), repo) && by_digest(r->name))
			continue;
		others++;
		tags_left += str_eq(repository(r->name), repo);
	}
	if (others == 0 && k->user[0] && !q->force)
		return err_set(e, EBUSY, "conflict: unable to remove repository reference \"%.*s\" (must force) - container %.12s is "
		               "using its referenced image %.12s", SHOWN(q->given.n ? q->given : q->ref), k->user,
		               str_drop(q->image_id, 7).p);
	if (others == 0 && k->service.n && !q->force)
		return err_set(e, EBUSY, "conflict: unable to remove repository reference \"%.*s\" (must force) - it is %.*s",
		               SHOWN(q->given.n ? q->given : q->ref), STR_ARG(k->service));
	if (untag(f, q->ref, q->image_id, e))
		return -1;
	for (const struct ref *r = k->refs; tags_left == 0 && r && !is_full(f); r = r->next)
		if (!str_eq(r->name, q->ref) && by_digest(r->name) && str_eq(repository(r->name), repo) &&
		    untag(f, r->name, q->image_id, e))
			return -1;
	if (others || is_needed(k) || is_full(f))
		return 0;
	return delete_image(f, q->image_id, !q->no_prune, e);
}

static bool has_disk_limit(struct command_env *c)
{
	struct account owner = { 0 };

	return account_get(c, c->account, &owner, &(struct err){ 0 }) == 1 && owner.limits.disk;
}

/* A container keeps the layers of its image on the disk, and only the image's record makes them count. So that record stays. */
static int untag_all(struct family *f, const struct kept *k, struct str id, struct err *e)
{
	if (!k->refs)
		return err_set(e, EBUSY, "conflict: unable to delete %.12s (cannot be forced) - stopped container %.12s uses its layers, which count "
		               "towards the account's disk limit; remove the container first", str_drop(id, 7).p, k->user);
	for (const struct ref *r = k->refs; r && !is_full(f); r = r->next)
		if (untag(f, r->name, id, e))
			return -1;
	f->out.more = is_full(f);
	return 0;
}

static int remove_id(struct family *f, struct image_remove *q, struct err *e)
{
	const struct kept *k = kept_of(f, q->image_id);
	const char *id = str_drop(q->image_id, 7).p;  /* after "sha256:" */

	if (q->of_cache && !k->is_cache)
		return err_set(e, EBUSY, "%.12s has become an image", id);
	if (k->children)
		return err_set(e, EBUSY, "conflict: unable to delete %.12s (cannot be forced) - image has dependent child images", id);
	if (k->user_runs)
		return err_set(e, EBUSY, "conflict: unable to delete %.12s (cannot be forced) - image is being used by running "
		               "container %.12s", id, k->user);
	if (k->service.n)
		return err_set(e, EBUSY, "conflict: unable to delete %.12s (cannot be forced) - it is %.*s; update or remove that first",
		               id, STR_ARG(k->service));
	if (k->user[0] && !q->force)
		return err_set(e, EBUSY, "conflict: unable to delete %.12s (must be forced) - image is being used by stopped "
		               "container %.12s", id, k->user);
	if (in_several_repositories(k) && !q->force)
		return err_set(e, EBUSY, "conflict: unable to delete %.12s (must be forced) - image is referenced in multiple "
		               "repositories", id);
	if (k->user[0] && has_disk_limit(f->c))
		return untag_all(f, k, q->image_id, e);
	return delete_with_tags(f, q->image_id, !q->no_prune, e);
}

/* The image, what it was made from, and their alternates: all that its removal can delete. Nothing if they are too many to search for. */
static struct strs relatives_of(struct command_env *c, struct str id)
{
	struct strs all = { 0 };

	while (id.n) {
		struct image_step im = { 0 };
		struct image platform = { 0 };

		if (txn_get(c->t, c->a, image_key(c, id), image_step_fields, &im, NULL) < 0 ||
		    txn_get(c->t, c->a, image_key(c, id), image_platform_fields, &platform, NULL) < 0 || all.n + platform.alternates.n >= RELATIVES_MAX)
			return (struct strs){ 0 };
		strs_add(c->a, &all, id);
		for (size_t i = 0; i < platform.alternates.n; i++)
			strs_add(c->a, &all, platform.alternates.v[i]);
		id = im.parent;
	}
	return all;
}

COMMAND(cmd_image_remove)
{
	struct image_remove *q = in;
	struct family f = { .c = c, .takes_cache = q->of_cache || !has_cache(c) };
	struct image_tag t = { 0 };
	int rc;

	if (q->image_id.n < 8 + 12 || !txn_has(c->t, image_key(c, q->image_id)) ||
	    (q->ref.n && (txn_get(c->t, c->a, tag_key(c, q->ref), image_tag_fields, &t, e) != 1 ||
	                  !str_eq(t.image_id, q->image_id))))
		return err_set(e, ENOENT, "No such image: %.*s", SHOWN(q->given));
	f.only = relatives_of(c, q->image_id);
	rc = family_load(&f, e) || (q->ref.n ? remove_ref : remove_id)(&f, q, e) ? -1 : 0;
	map_release(&f.images);
	if (rc)
		return -1;
	*result = rec_encode_arena(c->a, image_removed_fields, &f.out);
	return 0;
}

static bool prunable(const struct kept *k, bool all)
{
	const struct ref *r = k->refs;

	while (r && (all || by_digest(r->name)))
		r = r->next;
	return k->there && !is_needed(k) && !r;
}

static int prune(struct family *f, const struct image_prune *q, struct err *e)
{
	if (family_load(f, e))
		return -1;
	for (size_t i = 0; i < q->image_ids.n && !f->out.more; i++) {
		struct str id = q->image_ids.v[i];
		const struct kept *k = kept_of(f, id);

		if (prunable(k, q->all) && !is_pinned(f, id) && delete_with_tags(f, id, true, e))
			return -1;
	}
	return 0;
}

int images_delete_unneeded(struct command_env *c, const struct strs *ids, image_agree_fn *agrees, void *ctx, struct err *e)
{
	struct family f = { .c = c, .takes_cache = true };
	int rc = family_load(&f, e);

	for (size_t i = 0; i < ids->n; i++)
		for (struct str id = ids->v[i]; rc == 0 && !is_full(&f) && prunable(kept_of(&f, id), true) && !is_pinned(&f, id); id = kept_of(&f, id)->parent) {
			struct strs refs = { 0 };

			for (const struct ref *r = kept_of(&f, id)->refs; r; r = r->next)
				strs_add(c->a, &refs, r->name);
			if (!agrees(ctx, id, &refs))
				break;
			rc = delete_with_tags(&f, id, false, e);
		}
	map_release(&f.images);
	return rc;
}

COMMAND(cmd_image_prune)
{
	struct family f = { .c = c, .takes_cache = !has_cache(c) };
	struct pairs at = { 0 };
	int rc = prune(&f, in, e);

	map_release(&f.images);
	if (rc)
		return -1;
	pairs_set(c->a, &at, STR("reclaimed"), arena_printf(c->a, "%lld", (long long)f.out.reclaimed));
	if (!f.out.more && event_add(c, "image", "prune", STR(""), STR_NONE, &at, e))
		return -1;
	*result = rec_encode_arena(c->a, image_removed_fields, &f.out);
	return 0;
}
