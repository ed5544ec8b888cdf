/* Which holder has which blob. A holder deletes a file only when it sees a garbage record, and only
 * the leader writes those, so no stale replica and no wrong clock can lose a copy. */
#include "store/cmd/object.h"

#include "base/clock.h"
#include "codec/crypto/pubkey.h"
#include "codec/rec.h"
#include "object/placement.h"

#include <errno.h>

/* A reader opens each part only when it gets there, so parts stay for so many grace periods. */
#define PARTS_GRACES  10
#define SETTING_MAX_S (366 * 86400)

int storage_load(struct command_env *c, struct storage *out, struct err *e)
{
	*out = STORAGE_DEFAULTS;
	return txn_get(c->t, c->a, STR(KEY_STORAGE), storage_fields, out, e) < 0 ? -1 : 0;
}

int storage_save(struct command_env *c, const struct storage *s, struct err *e)
{
	return txn_put(c->t, STR(KEY_STORAGE), storage_fields, s, e);
}

int blob_load(struct command_env *c, struct str id, struct blob *out, struct err *e)
{
	*out = (struct blob){ 0 };
	return record_load(c, blob_key(c->a, id), blob_fields, out, e, "blob %.*s was deleted",
	                   STR_ARG(id));
}

int blob_save(struct command_env *c, struct str id, const struct blob *b, struct err *e)
{
	return txn_put(c->t, blob_key(c->a, id), blob_fields, b, e);
}

static bool holder_exists(struct command_env *c, struct str id)
{
	return txn_has(c->t, key_make(c->a, holder_is_bucket(id) ? KEY_BUCKET : KEY_NODE, id));
}

static int holders_load(struct command_env *c, struct holders *out, struct err *e)
{
	auto_scan s = scan_copies(c, STR(KEY_NODE "/"), node_fields, e);
	struct node n;

	*out = (struct holders){ 0 };
	while (SCAN_NEXT(&s, &n))
		holders_add(c->a, out, &n);
	return s.rc;
}

/* Puts `id` into a sorted list or takes it out. Nodes that were removed go, too. */
static void list_set(struct command_env *c, struct strs *list, struct str id, bool member)
{
	struct strs out = { 0 };

	for (size_t i = 0; i <= list->n; i++) {
		if (member && (i == list->n || str_cmp(id, list->v[i]) < 0)) {
			strs_add(c->a, &out, id);
			member = false;
		}
		if (i < list->n && !str_eq(list->v[i], id) && holder_exists(c, list->v[i]))
			strs_add(c->a, &out, list->v[i]);
	}
	*list = out;
}

/* The blob joins (1) or leaves (-1) the group of its copies. */
static int group_count(struct command_env *c, struct str id, const struct blob *b, int sign,
                       struct err *e)
{
	struct str copies = rec_encode_arena(c->a, blob_copies_fields, &b->copies);
	struct str group = str_head(hash_sha256_hex(c->a, copies), 16);
	struct str key = key_make(c->a, KEY_GROUP, group);
	struct str member = key_make(c->a, KEY_MEMBER, group, id);
	struct blob_group g = { .id = group };

	if (txn_get(c->t, c->a, key, blob_group_fields, &g, e) < 0 ||
	    (sign > 0 ? txn_put_raw(c->t, member, STR(""), e) : txn_del(c->t, member, e)))
		return -1;
	g.copies = b->copies;
	g.blobs += sign;
	g.bytes += sign * b->size;
	return g.blobs ? txn_put(c->t, key, blob_group_fields, &g, e) : txn_del(c->t, key, e);
}

static int garbage_add(struct command_env *c, struct str holder, struct str id,
                       struct blob_garbage g, struct err *e)
{
	struct str key = garbage_key(c->a, holder, id);

	if (!holder_exists(c, holder) || txn_has(c->t, key))
		return 0;
	return txn_put(c->t, key, blob_garbage_fields, &g, e);
}

static int may_hold(struct command_env *c, struct str holder, struct str id, struct err *e)
{
	if (holder_exists(c, holder) && !txn_has(c->t, garbage_key(c->a, holder, id)))
		return 0;
	return err_set(e, EAGAIN, "the copy on node %.*s is being deleted; try again",
	               STR_ARG(holder));
}

struct str edit_group(const struct edit *x)
{
	struct account owner = { 0 };

	account_get(x->c, x->account.n ? x->account : x->login, &owner, &(struct err){ 0 });
	return owner.group;
}

int blob_create(struct edit *x, const struct object_change *q, struct err *e)
{
	struct blob b = { .size = q->object.size, .links = 1, .copies.wanted = q->object.copies };
	struct command_env *c = x->c;
	struct str id = q->object.blob;
	struct storage all;

	if (!str_is_hex(id, BLOB_ID_DIGITS) || !q->holders.n || q->holders.n > OBJECT_COPIES_MAX)
		return err_set(e, EINVAL, "a blob needs an id and holders");
	if (txn_has(c->t, blob_key(c->a, id)))
		return err_set(e, EEXIST, "blob %.*s exists", STR_ARG(id));
	if (storage_load(c, &all, e))
		return -1;
	if (q->sealed < all.fence)
		return err_set(e, EAGAIN, "the upload took too long to commit; try again");
	for (size_t i = 0; i < q->holders.n; i++) {
		if (may_hold(c, q->holders.v[i], id, e))
			return -1;
		list_set(c, &b.copies.holders, q->holders.v[i], true);
	}
	b.copies.expendable = str_is(x->login, EXPENDABLE_LOGIN);
	b.copies.group = edit_group(x);
	b.charged = b.size * (int64_t)b.copies.holders.n;
	x->bytes += b.charged;
	return group_count(c, id, &b, 1, e) ? -1 : blob_save(c, id, &b, e);
}

int blob_set_expendable(struct command_env *c, struct str id, struct blob *b, bool expendable,
                        struct err *e)
{
	if (group_count(c, id, b, -1, e))
		return -1;
	b->copies.expendable = expendable;
	return group_count(c, id, b, 1, e);
}

int blob_set_group(struct command_env *c, struct str id, struct blob *b, struct str group,
                   struct err *e)
{
	if (str_eq(b->copies.group, group))
		return 0;
	if (group_count(c, id, b, -1, e))
		return -1;
	b->copies.group = group;
	return group_count(c, id, b, 1, e);
}

/* An expendable blob is always a part, so its readers have had their time. But a backup that began
 * while it was an account's still needs its files. */
static int blob_delete(struct command_env *c, struct str id, const struct blob *b, struct err *e)
{
	const struct strs *lists[] = { &b->copies.holders, &b->copies.suspects };
	const int64_t since_ns = b->copies.expendable ? b->disowned.ns : c->now_ns;
	const struct blob_garbage g = { .since.ns = since_ns ?: 1 };

	for (size_t k = 0; k < 2; k++)
		for (size_t i = 0; i < lists[k]->n; i++)
			if (garbage_add(c, lists[k]->v[i], id, g, e))
				return -1;
	return group_count(c, id, b, -1, e) ? -1 : txn_del(c->t, blob_key(c->a, id), e);
}

int blob_release(struct edit *x, struct str id, struct err *e)
{
	struct command_env *c = x->c;
	struct storage all;
	struct blob b;
	int64_t due;

	if (blob_load(c, id, &b, e))
		return -1;
	if (--b.links)
		return blob_save(c, id, &b, e);
	x->bytes -= b.charged;
	if (!b.parts.n)
		return blob_delete(c, id, &b, e);
	if ((b.packed && packs_release(x, id, &b, e)) || storage_load(c, &all, e))
		return -1;
	x->objects -= (int64_t)b.parts.n - 1;
	due = c->now_ns + (x->at_once ? 0 : all.grace_s * PARTS_GRACES * NS_PER_SECOND);
	return txn_put_raw(c->t, expiry_key(c->a, due, id), STR(""), e);
}

int blob_expire(struct command_env *c, struct str id, struct err *e)
{
	struct blob whole, b;

	if (blob_load(c, id, &whole, e))
		return -1;
	for (int i = 0; i < BLOB_BATCH_MAX && whole.parts.n; i++) {
		struct str part = whole.parts.v[--whole.parts.n].id;

		if (blob_load(c, part, &b, e) || blob_delete(c, part, &b, e))
			return -1;
	}
	if (!whole.parts.n)
		return txn_del(c->t, blob_key(c->a, id), e);
	return blob_save(c, id, &whole, e) ? -1 : 1;
}

/* Once an orphan's garbage record is gone, the fence keeps its commit out. */
static int collected(struct command_env *c, struct str holder, struct str id, struct err *e)
{
	struct str key = garbage_key(c->a, holder, id);
	struct blob_garbage g = { 0 };
	struct storage all;

	if (txn_get(c->t, c->a, key, blob_garbage_fields, &g, e) < 0 || txn_del(c->t, key, e) ||
	    storage_load(c, &all, e))
		return -1;
	if (g.fence <= all.fence)
		return 0;
	all.fence = g.fence;
	return storage_save(c, &all, e);
}

static int discard(struct command_env *c, struct str holder, struct str id, struct err *e)
{
	const struct blob_garbage g = { { c->now_ns }, c->revision };

	return txn_has(c->t, blob_key(c->a, id)) ? 0 : garbage_add(c, holder, id, g, e);
}

/* A full disk may give up an expendable copy, if a node that is up has another. */
static bool gives_way(struct command_env *c, const struct holders *all,
                      const struct blob_copies *copies, struct str holder)
{
	struct blob_disk disk = { 0 };

	if (copies->expendable)
		txn_get(c->t, c->a, key_make(c->a, KEY_DISK, holder), blob_disk_fields, &disk,
		        NULL);
	return disk.pressure == PRESSURE_HIGH && placement_judge(all, copies).readable > 1;
}

static int drop(struct command_env *c, struct str holder, struct str id, const struct blob *b,
                struct err *e)
{
	struct holders all;

	if (holders_load(c, &all, e))
		return -1;
	if (gives_way(c, &all, &b->copies, holder))
		return garbage_add(c, holder, id, (struct blob_garbage){ .since.ns = 1 }, e);
	if (!placement_may_drop(&all, &b->copies, holder))
		return err_set(e, EAGAIN, "blob %.*s has no surplus copy", STR_ARG(id));
	return garbage_add(c, holder, id, (struct blob_garbage){ .since.ns = c->now_ns }, e);
}

static int change_copy(struct command_env *c, int64_t verb, struct str holder, struct str id,
                       struct err *e)
{
	struct blob b;
	bool listed;

	if (blob_load(c, id, &b, e))
		return -1;
	listed = strs_has(&b.copies.holders, holder) || strs_has(&b.copies.suspects, holder);
	if (b.parts.n || (!listed && verb != BLOB_CLAIM))
		return err_set(e, EAGAIN, "that copy of blob %.*s was dropped", STR_ARG(id));
	if (verb == BLOB_CLAIM && listed)
		return 0;
	if ((verb == BLOB_DROP ? drop(c, holder, id, &b, e) : may_hold(c, holder, id, e)) ||
	    group_count(c, id, &b, -1, e))
		return -1;
	list_set(c, &b.copies.holders, holder, verb == BLOB_CONFIRM);
	list_set(c, &b.copies.suspects, holder, verb == BLOB_CLAIM || verb == BLOB_SUSPECT);
	return group_count(c, id, &b, 1, e) ? -1 : blob_save(c, id, &b, e);
}

COMMAND(cmd_blob_change)
{
	const struct blob_change *q = in;
	int rc = operators_only(c, e);

	if (q->verb < BLOB_CLAIM || q->verb > BLOB_COLLECTED || q->ids.n > BLOB_BATCH_MAX)
		return err_set(e, EINVAL, "invalid change of blobs");
	for (size_t i = 0; rc == 0 && i < q->ids.n; i++) {
		if (!str_is_hex(q->ids.v[i], BLOB_ID_DIGITS))
			rc = err_set(e, EINVAL, "invalid id of a blob");
		else if (q->verb == BLOB_COLLECTED)
			rc = collected(c, q->holder, q->ids.v[i], e);
		else if (q->verb == BLOB_DISCARD)
			rc = discard(c, q->holder, q->ids.v[i], e);
		else
			rc = change_copy(c, q->verb, q->holder, q->ids.v[i], e);
	}
	return rc;
}

COMMAND(cmd_blob_disk)
{
	struct str key = key_make(c->a, KEY_DISK, c->node);

	if (operators_only(c, e))
		return -1;
	return holder_exists(c, c->node) ? txn_put(c->t, key, blob_disk_fields, in, e) : 0;
}

COMMAND(cmd_storage_set)
{
	const struct storage *q = in;
	struct storage s;

	if (operators_only(c, e) || storage_load(c, &s, e))
		return -1;
	if (q->ceiling < 0 || q->repair_rate < 0 || q->grace_s < 0 || q->repair_after_s < 0 ||
	    q->grace_s > SETTING_MAX_S || q->repair_after_s > SETTING_MAX_S)
		return err_set(e, EINVAL, "a setting is positive, and a time is at most a year");
	if (q->encrypted_disks.n && !str_is(q->encrypted_disks, "yes") &&
	    !str_is(q->encrypted_disks, "no"))
		return err_set(e, EINVAL, "encrypted-disks takes yes or no");
	if (q->encrypted_disks.n)
		s.encrypted_disks = q->encrypted_disks;
	s.ceiling = q->ceiling ?: s.ceiling;
	s.grace_s = q->grace_s ?: s.grace_s;
	s.repair_after_s = q->repair_after_s ?: s.repair_after_s;
	s.repair_rate = q->repair_rate ?: s.repair_rate;
	s.scrubs += q->scrubs != 0;
	*result = rec_encode_arena(c->a, storage_fields, &s);
	return storage_save(c, &s, e);
}

/* Without a URL, new blobs go to the nodes again. */
COMMAND(cmd_bucket_set)
{
	struct bucket *b = in;
	struct storage s;

	if (operators_only(c, e) || storage_load(c, &s, e))
		return -1;
	b->id = arena_printf(c->a, BUCKET_ID_PREFIX "%.*s", 16, hash_sha256_hex(c->a, b->url).p);
	s.bucket = b->url.n ? b->id : STR_NONE;
	if (b->url.n && txn_put(c->t, key_make(c->a, KEY_BUCKET, b->id), bucket_fields, b, e))
		return -1;
	return storage_save(c, &s, e);
}

int blobs_check_removal(struct command_env *c, const struct node *n, struct err *e)
{
	auto_scan groups = scan_all(c, STR(KEY_GROUP "/"), blob_group_fields, e);
	struct holders all;
	struct blob_group g;
	int64_t only = 0;

	if (holders_load(c, &all, e))
		return -1;
	while (holders_find(&all, n->id) && SCAN_NEXT(&groups, &g)) {
		if (g.copies.expendable || !strs_has(&g.copies.holders, n->id))
			continue;
		list_set(c, &g.copies.holders, n->id, false);
		if (!placement_judge(&all, &g.copies).readable)
			only += g.blobs;
	}
	if (groups.rc || !only)
		return groups.rc;
	if (str_is(n->state, "lost"))
		return err_set(
			e, EBUSY,
			"node %.*s has the only copy of %lld objects, which `triton storage check` "
			"lists; bring it back, or give them up with --give-up-objects",
			STR_ARG(n->name), (long long)only);
	return err_set(e, EBUSY,
	               "node %.*s has the only copy of %lld objects; drain it and wait for `triton "
	               "storage status`, or give them up with --give-up-objects (`triton storage "
	               "check` then lists them)",
	               STR_ARG(n->name), (long long)only);
}

int blobs_forget_node(struct command_env *c, struct str node, struct err *e)
{
	return records_delete_some(c, garbage_key(c->a, node, STR("")), BLOB_BATCH_MAX, e)
	               ?: txn_del(c->t, key_make(c->a, KEY_DISK, node), e);
}
