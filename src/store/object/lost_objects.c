/* Finds whose objects a removed node takes along. See loss.h. */
#include "store/account/loss.h"

#include "codec/rec.h"
#include "model/object/bucket.h"
#include "object/tree.h"
#include "store/cmd.h"

#define KEY_PROGRESS "m/lost-objects" /* /<node>: struct progress, between the steps */
#define READS_MAX    20000            /* of entries and blobs, in one command */
#define NAMES_MAX    3

/* Of the account whose objects are being read. */
struct progress {
	struct str next_key, account;
	int64_t count, bytes;
	struct strs names;
};
static const struct field progress_fields[] = {
	FIELD(1, progress, next_key, "next_key", 0), FIELD(2, progress, account, "account", 0),
	FIELD(3, progress, count, "count", 0),       FIELD(4, progress, bytes, "bytes", 0),
	FIELD(5, progress, names, "names", 0),       FIELD_END,
};

struct search {
	struct command_env *c;
	const struct node *node;
	struct progress at;
	struct losses found;
	int reads;
};

/* Another lost node counts as a holder, since it may return. */
static bool is_last_holder(const struct search *s, struct arena *a,
                           const struct blob_copies *copies)
{
	for (const struct str *id = copies->holders.v; id < copies->holders.v + copies->holders.n;
	     id++)
		if (!str_eq(*id, s->node->id) &&
		    (holder_is_bucket(*id) || txn_has(s->c->t, key_make(a, KEY_NODE, *id))))
			return false;
	return !copies->expendable && strs_has(&copies->holders, s->node->id);
}

static bool has_last_copies(const struct search *s)
{
	auto_scan groups = scan_readable(s->c, STR(KEY_GROUP "/"), blob_group_fields, NULL);
	struct blob_group g;

	while (SCAN_NEXT(&groups, &g))
		if (is_last_holder(s, &groups.scratch, &g.copies))
			return true;
	return false;
}

static struct blob blob_read(struct search *s, struct arena *a, struct str id)
{
	struct blob b = { 0 };

	s->reads++;
	txn_get(s->c->t, a, blob_key(a, id), blob_fields, &b, NULL);
	return b;
}

static bool is_lost(struct search *s, struct arena *a, struct str id)
{
	const struct blob whole = blob_read(s, a, id);

	for (size_t i = 0; i < whole.parts.n; i++) {
		const struct blob part = blob_read(s, a, whole.parts.v[i].id);

		if (is_last_holder(s, a, &part.copies))
			return true;
	}
	return is_last_holder(s, a, &whole.copies);
}

static void account_end(struct search *s)
{
	struct arena *a = s->c->a;
	const struct progress *at = &s->at;
	struct loss l = { .account = at->account,
		          .kind = STR("objects"),
		          .effect = STR(EFFECT_DELETED),
		          .cause = STR(CAUSE_NODE_REMOVED),
		          .count = at->count,
		          .bytes = at->bytes };

	l.text = arena_printf(a,
	                      "%lld can no longer be read, since node %.*s had the last copy and "
	                      "was removed, except those that a backup has given back since. Their "
	                      "names include: %.*s",
	                      (long long)at->count, STR_ARG(s->node->name),
	                      STR_ARG(strs_join(a, &at->names, ' ')));
	if (at->count)
		ARENA_APPEND(a, &s->found, l);
	s->at = (struct progress){ 0 };
}

static void visit(struct search *s, struct str key, struct str val)
{
	struct str account, rest, directory, name;
	auto_arena scratch = ARENA_INIT;
	struct object entry = { 0 };

	if (!str_cut(str_drop(key, strlen(KEY_OBJECT "/")), '/', &account, &rest) ||
	    str_is(account, EXPENDABLE_LOGIN) || !str_cut(rest, '/', &directory, &name) ||
	    rec_decode(&scratch, val, object_fields, &entry, NULL) || !entry.blob.n ||
	    !is_lost(s, &scratch, entry.blob))
		return;
	if (!str_eq(account, s->at.account)) {
		account_end(s);
		s->at.account = arena_str(s->c->a, account);
	}
	s->at.count++;
	s->at.bytes += entry.size;
	if (s->at.names.n < NAMES_MAX && name.n <= OBJECT_NAME_MAX && str_is_utf8(name))
		strs_add(s->c->a, &s->at.names, arena_str(s->c->a, name));
}

/* Goes on where the last command has stopped. Returns 1 if there are more, 0, or -1. */
static int visit_some(struct search *s, struct err *e)
{
	auto_scan all = scan_keys_from(s->c->t, STR(KEY_OBJECT "/"), s->at.next_key, e);

	while (scan_keys_next(&all)) {
		if (s->reads++ >= READS_MAX) {
			s->at.next_key = arena_str(s->c->a, all.key);
			return 1;
		}
		visit(s, all.key, all.val);
	}
	return all.rc;
}

int lost_objects_record(struct command_env *c, const struct node *n, struct err *e)
{
	struct search s = { .c = c, .node = n };
	struct str key = key_make(c->a, KEY_PROGRESS, n->id);
	int more;

	if (!has_last_copies(&s))
		return txn_del(c->t, key, e);
	if (txn_get(c->t, c->a, key, progress_fields, &s.at, e) < 0)
		return -1;
	more = visit_some(&s, e);
	if (more == 0)
		account_end(&s);
	if (more < 0 || losses_record(c, &s.found, e))
		return -1;
	if (!more)
		return txn_del(c->t, key, e);
	return txn_put(c->t, key, progress_fields, &s.at, e) ?: 1;
}
