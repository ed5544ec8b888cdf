/* The records of removed volumes: when they are written, and when they are purged. */
#include "store/volume/removed.h"

#include "base/find.h"
#include "codec/rec.h"
#include "model/account/rbac.h"
#include "model/image/build.h"
#include "model/node/node_removal.h"
#include "model/node/tidy.h"
#include "model/volume/drbd_volume.h"
#include "model/volume/node_volume.h"
#include "store/project/failover.h"
#include "store/project/project.h"
#include "store/volume/drbd_volume.h"
#include "store/volume/restore.h"

#include <errno.h>
#include <sys/param.h>

#define DELETIONS_MAX 1024                            /* of one command that can be repeated */
#define BYTES_MAX     (INT64_MAX / (REMOVED_MAX + 2)) /* of one, so that no sum overflows */

static int list(struct command_env *c, struct str account, struct removed_volumes *all,
                struct err *e)
{
	return record_list(c, key_prefix(c->a, KEY_REMOVED, account), removed_volume_fields,
	                   sizeof *all->v, all, e);
}

static int save(struct command_env *c, const struct removed_volume *it, struct err *e)
{
	return txn_put(c->t, removed_volume_key(c->a, it), removed_volume_fields, it, e);
}

static int64_t keep_ns(struct command_env *c)
{
	struct str text = STR_NONE;
	int64_t ns;

	txn_get_raw(c->t, STR(KEY_KEEP_REMOVED), &text, NULL);
	return keep_removed_parse(text, &ns, NULL) ? NS_PER_DAY : ns;
}

int keep_removed_set(struct command_env *c, struct str value, struct err *e)
{
	if (keep_removed_parse(value, &(int64_t){ 0 }, e))
		return -1;
	return txn_put_raw(c->t, STR(KEY_KEEP_REMOVED), value, e);
}

int removed_load(struct command_env *c, const struct strs *ids, struct removed_volumes *out,
                 struct err *e)
{
	struct removed_volumes all;

	*out = (struct removed_volumes){ 0 };
	if (list(c, c->account, &all, e))
		return -1;
	for (size_t i = 0; i < ids->n; i++) {
		const struct removed_volume *it = FIND_BY(&all, id, ids->v[i]);

		if (!it)
			return err_set(e, ENOENT, "the files of removed volume %.*s are gone",
			               STR_ARG(str_head(ids->v[i], REMOVED_ID_SHOWN)));
		ARENA_APPEND(c->a, out, *it);
	}
	return 0;
}

int removed_find_copy(struct command_env *c, struct str account, struct str copy,
                      struct removed_volume *out, struct err *e)
{
	const struct removed_volume *it;
	struct removed_volumes all;

	if (list(c, account, &all, e))
		return -1;
	it = FIND_BY(&all, copy, copy);
	if (it)
		*out = *it;
	return it != NULL;
}

struct str removed_claimant(struct command_env *c, const struct removed_volume *it)
{
	struct volume_restore r = { 0 };

	if (it->undeleted_as.n)
		txn_get(c->t, c->a,
		        key_make(c->a, KEY_RESTORE, it->volume.account, it->undeleted_as),
		        volume_restore_fields, &r, NULL);
	return restore_claims(&r, it->id) ? it->undeleted_as : STR_NONE;
}

/* --- purging --- */

bool removed_has_expired(struct command_env *c, const struct removed_volume *it)
{
	int64_t expiry_ns = removed_volume_expiry(it, keep_ns(c));

	return expiry_ns && expiry_ns <= c->now_ns;
}

static bool is_up(struct command_env *c, struct str node)
{
	struct node n = { 0 };

	return node_get(c, node, &n, NULL) == 1 && !str_is(n.state, "lost");
}

/* While the node that took the volume over is lost or gone, this may be all that is left of it. */
static bool is_last_copy(struct command_env *c, const struct removed_volume *it)
{
	struct str key = key_make(c->a, KEY_VOLUME, it->volume.account, it->volume.name);
	struct volume now = { 0 };

	if (!it->successor.n)
		return false;
	txn_get(c->t, c->a, key, volume_fields, &now, NULL);
	return !is_up(c, now.created.ns == it->volume.created.ns ? now.node : it->successor);
}

/* The one rule for every purge that nobody has asked for by the volume's name. */
static bool may_purge(struct command_env *c, const struct removed_volume *it)
{
	return !removed_claimant(c, it).n && !removed_volume_is_pinned(it) && !is_last_copy(c, it);
}

static int purge(struct command_env *c, const struct removed_volume *it, const char *cause,
                 struct err *e)
{
	struct pair attributes[] = { { STR("id"), it->id }, { STR("cause"), str_of(cause) } };
	struct event purged = { .type = STR("volume"),
		                .action = STR("purge"),
		                .id = it->volume.name,
		                .account = it->volume.account,
		                .attributes = { attributes, 2 } };

	return txn_del(c->t, removed_volume_key(c->a, it), e)
	               ?: removed_projects_forget(c, &it->volume, e) ?: event_put(c, &purged, e);
}

int removed_trim(struct command_env *c, struct str account, struct err *e)
{
	struct account owner = { 0 };
	struct removed_volumes all;
	int64_t bytes = 0;

	if (account_get(c, account, &owner, e) < 0)
		return -1;
	if (!owner.limits.disk)
		return 0;
	if (list(c, account, &all, e))
		return -1;
	removed_volumes_sort_expendable(&all);
	/* Keep the most valuable copies first, and purge each one that does not fit. */
	for (size_t i = all.n; i-- > 0;) {
		if (!may_purge(c, &all.v[i]))
			continue;
		if (bytes + all.v[i].bytes <= owner.limits.disk)
			bytes += all.v[i].bytes;
		else if (purge(c, &all.v[i], "disk limit", e))
			return -1;
	}
	return 0;
}

static bool has_too_many(struct command_env *c, struct str account)
{
	auto_scan s = scan_keys(c->t, key_prefix(c->a, KEY_REMOVED, account), NULL);
	size_t count = 0, bytes = 0;

	for (; scan_keys_next(&s); count++)
		bytes += s.val.n;
	return count >= REMOVED_MAX || bytes >= REMOVED_BYTES_MAX;
}

/* Anonymous ones go first, or a busy CI would push out the one that is missed. Several go at once,
 * so that not every removal of a large prune has to sort them all. */
static int enforce_count_limit(struct command_env *c, struct str account, struct err *e)
{
	struct removed_volumes all;
	size_t excess;

	if (!has_too_many(c, account))
		return 0;
	if (list(c, account, &all, e))
		return -1;
	removed_volumes_sort_expendable(&all);
	excess = all.n / 64 + 1;
	for (int anonymous = 1; anonymous >= 0; anonymous--)
		for (const struct removed_volume *it = all.v; excess && it < all.v + all.n; it++) {
			if (it->volume.anonymous != anonymous || !may_purge(c, it))
				continue;
			if (purge(c, it, "too many", e))
				return -1;
			excess--;
		}
	return 0;
}

int removed_forget_move(struct command_env *c, const struct migration *m, struct err *e)
{
	auto_scan s = scan_copies(c, key_prefix(c->a, KEY_REMOVED, m->account, m->source),
	                          removed_volume_fields, e);
	struct removed_volume it;

	while (SCAN_NEXT(&s, &it))
		if (str_eq(it.move, m->id) && may_purge(c, &it) && purge(c, &it, "finalized", e))
			return -1;
	return s.rc;
}

int removed_set_unchecked(struct command_env *c, const struct migration *m, bool unchecked,
                          struct err *e)
{
	auto_scan s = scan_copies(c, key_prefix(c->a, KEY_REMOVED, m->account, m->source),
	                          removed_volume_fields, e);
	struct removed_volume it;

	while (SCAN_NEXT(&s, &it)) {
		it.unchecked = unchecked;
		if (str_eq(it.move, m->id) && save(c, &it, e))
			return -1;
	}
	return s.rc;
}

static int list_on_node(struct command_env *c, struct str node, struct removed_volumes *out,
                        struct err *e)
{
	struct strs keys;

	*out = (struct removed_volumes){ 0 };
	if (txn_keys(c->t, c->a, STR(KEY_REMOVED "/"), SIZE_MAX, &keys, e))
		return -1;
	for (size_t i = 0; i < keys.n; i++) {
		struct removed_volume it = { 0 };

		if (!removed_key_is_of_node(keys.v[i], node))
			continue;
		if (txn_get(c->t, c->a, keys.v[i], removed_volume_fields, &it, e) < 0)
			return -1;
		ARENA_APPEND(c->a, out, it);
	}
	return 0;
}

/* The old copy of a move has nothing more than the new one, once that is checked. */
int removed_check_node(struct command_env *c, const struct node *n, struct err *e)
{
	struct removed_volumes all;

	if (list_on_node(c, n->id, &all, e))
		return -1;
	for (const struct removed_volume *it = all.v; it < all.v + all.n; it++) {
		if ((str_is(it->reason, REASON_MOVED) && !it->unchecked) ||
		    (it->container.n && !it->set_aside.ns) || removed_has_expired(c, it))
			continue;
		return err_set(e, EBUSY,
		               "node %.*s has the removed volume %.*s/%.*s, " REFUSAL_UNDELETE
		               "; repeat this once it has expired or is purged (see "
		               "`triton volume list --removed`), or give it up with --force",
		               STR_ARG(n->name), STR_ARG(it->volume.account),
		               STR_ARG(it->volume.name));
	}
	return 0;
}

int removed_forget_node(struct command_env *c, struct str node, struct err *e)
{
	struct removed_volumes all;

	if (list_on_node(c, node, &all, e))
		return -1;
	for (size_t i = 0; i < all.n && i < DELETIONS_MAX; i++)
		if (purge(c, &all.v[i], "node removed", e))
			return -1;
	return all.n > DELETIONS_MAX;
}

COMMAND(cmd_volume_purge)
{
	const struct removed_request *q = in;
	struct removed_volumes named;

	if (removed_load(c, &q->ids, &named, e))
		return -1;
	for (const struct removed_volume *it = named.v; it < named.v + named.n; it++) {
		if (removed_claimant(c, it).n)
			return err_set(e, EBUSY,
			               "%.*s is being brought back; see `triton volume list`",
			               STR_ARG(it->volume.name));
		if (purge(c, it, "purged", e))
			return -1;
	}
	return 0;
}

/* A finished move also keeps the old files of its containers. Its client gets a minute to read the
 * outcome. */
static int finalize_moves(struct command_env *c, const struct strs *payers, struct tidy *done,
                          struct err *e)
{
	auto_scan s = scan_copies(c, STR(KEY_MIGRATION "/"), migration_fields, e);
	struct migration m;

	while (done->count < DELETIONS_MAX && SCAN_NEXT(&s, &m)) {
		if (!str_eq(m.source, c->node) || !strs_has(payers, m.account) || !m.switched ||
		    str_is(m.state, "running") || c->now_ns - m.finished.ns < NS_PER_MINUTE ||
		    !is_up(c, m.target))
			continue;
		if (removed_forget_move(c, &m, e) || txn_del(c->t, s.key, e))
			return -1;
		done->count++;
	}
	return s.rc;
}

COMMAND(cmd_removed_tidy)
{
	const struct tidy *wanted = in;
	int64_t keep = keep_ns(c);
	struct removed_volumes all;
	struct tidy done = { 0 };

	if (list_on_node(c, c->node, &all, e))
		return -1;
	removed_volumes_sort_expendable(&all);
	for (size_t i = 0; i < all.n && done.count < DELETIONS_MAX; i++) {
		const struct removed_volume *it = &all.v[i];
		int64_t expiry_ns = removed_volume_expiry(it, keep);
		bool expired = expiry_ns <= c->now_ns;
		bool spared = done.bytes >= wanted->bytes ||
		              !strs_has(&wanted->payers, it->volume.account) ||
		              (wanted->spare_lost && str_is(it->reason, REASON_LOST));

		if (!expiry_ns || (!expired && spared) || !may_purge(c, it))
			continue;
		if (purge(c, it, expired ? "expired" : "disk full", e))
			return -1;
		done.bytes += it->bytes;
		done.count++;
	}
	if (done.bytes < wanted->bytes && finalize_moves(c, &wanted->payers, &done, e))
		return -1;
	*result = rec_encode_arena(c->a, tidy_fields, &done);
	return 0;
}

/* --- keeping --- */

bool volume_has_files(const struct volume *v)
{
	return v->node.n && !pairs_value(&v->options, "type").n && !str_is(v->hold, HOLD_RESTORE) &&
	       !pairs_get(&v->labels, STR(LABEL_BUILD_CACHE));
}

static int add(struct command_env *c, struct removed_volume it, struct str node, struct err *e)
{
	const struct volume *v = &it.volume;
	struct str of = pairs_value(&v->options, OPTION_NODE_VOLUME_OF);
	struct role_tags tags = { 0 };

	if (of.n && txn_get(c->t, c->a, key_make(c->a, KEY_VOLUME, v->account, of), volume_fields,
	                    &it.whole, e) < 0)
		return -1;
	if (txn_get(c->t, c->a,
	            role_tags_key(c->a, v->account, STR("volumes"), of.n ? of : v->name),
	            role_tags_fields, &tags, e) < 0)
		return -1;
	it.roles = it.found ? (struct strs){ 0 } : tags.roles;
	it.node = node;
	if (!it.found) {
		it.id = str_head(alloc_id(c), 32);
		it.removed.ns = c->now_ns;
	}
	return enforce_count_limit(c, v->account, e) ?: save(c, &it, e);
}

/* Of two copies the home's is kept. If the home is lost it may never return, so a current standby
 * keeps its copy too. A move leaves no copy of such a volume behind. */
static int keep(struct command_env *c, struct removed_volume it, struct err *e)
{
	const struct volume *v = &it.volume;
	struct volume_restore last = { 0 };
	struct drbd_volume m;

	if (!volume_has_files(v))
		return 0;
	if (drbd_volume_load(c, v->account, v->name, &m, e) < 0 ||
	    txn_get(c->t, c->a, key_make(c->a, KEY_RESTORE, v->account, v->name),
	            volume_restore_fields, &last, e) < 0)
		return -1;
	it.installed.ns = MAX(v->created.ns, last.origin_installed.ns);
	it.origin = last.origin.n ? (struct files_origin){ last.origin, last.origin_installed }
	                          : last.had_origin;
	if (m.id.n && it.move.n)
		return 0;
	if (m.formatted)
		it.copy = m.id;
	if (m.in_sync && place_lost(c, m.home) && add(c, it, m.standby, e))
		return -1;
	return add(c, it, v->node, e);
}

int removed_keep(struct command_env *c, const struct volume *v, const char *reason, struct err *e)
{
	if (!keep_ns(c) && !place_lost(c, v->node))
		return 0;
	return keep(c, (struct removed_volume){ .volume = *v, .reason = str_of(reason) }, e);
}

int removed_keep_lost(struct command_env *c, const struct volume *v, struct str successor,
                      struct err *e)
{
	struct removed_volume it = { .volume = *v,
		                     .reason = STR(REASON_LOST),
		                     .successor = successor };
	struct node home = { 0 };

	if (txn_get(c->t, c->a, key_make(c->a, KEY_NODE, v->node), node_fields, &home, e) < 0)
		return -1;
	it.unsaved = home.server && !home.shutdown && !volume_has_two_copies(&v->options);
	return lost_writes_label(c, &it, e) ?: keep(c, it, e);
}

int removed_keep_moved(struct command_env *c, const struct volume *v, const struct migration *m,
                       struct err *e)
{
	struct removed_volume it = {
		.volume = *v, .reason = STR(REASON_MOVED), .successor = m->target, .move = m->id
	};

	return keep(c, it, e);
}

int removed_keep_container(struct command_env *c, const struct container *ct, struct str *key,
                           struct err *e)
{
	struct removed_volume it = {
		.node = ct->node,
		.reason = STR(REASON_LOST),
		.volume = { .account = ct->account,
		            .driver = STR("local"),
		            .created.ns = c->now_ns },
		.container = ct->id,
		.removed.ns = c->now_ns,
	};

	it.id = str_head(alloc_id(c), 32);
	it.volume.name = arena_printf(c->a, "files-of-%.*s", STR_ARG(str_head(ct->name, 128)));
	*key = removed_volume_key(c->a, &it);
	return enforce_count_limit(c, ct->account, e) ?: save(c, &it, e);
}

/* --- what nodes report --- */

/* Files that are older than the account are those of an earlier one with its login. Nobody knows
 * which roles reached them, so they get no role tags. */
static int adopt(struct command_env *c, const struct removed_report *q, struct err *e)
{
	struct removed_volume it = { .id = q->id,
		                     .reason = str_head(q->reason, 16),
		                     .move = str_head(q->move, 32),
		                     .removed.ns = MIN(q->removed.ns, c->now_ns),
		                     .found = true };
	struct account owner = { 0 };
	struct migration m = { 0 };

	if (!str_is_hex(q->id, 32) || volume_name_check(q->name, e))
		return err_set(e, EINVAL, "invalid id or name of a removed volume");
	if (account_get(c, c->account, &owner, e) < 0 ||
	    txn_get(c->t, c->a, key_make(c->a, KEY_VOLUME, c->account, q->name), volume_fields,
	            &it.volume, e) < 0 ||
	    txn_get(c->t, c->a, key_make(c->a, KEY_MIGRATION, c->account, it.move),
	            migration_fields, &m, e) < 0)
		return -1;
	if (!owner.login.n || q->created.ns < owner.created.ns || has_too_many(c, c->account))
		return err_set(e, EPERM,
		               "the files cannot become a removed volume of this account");
	if (it.volume.created.ns != q->created.ns)
		it.volume = (struct volume){ .account = c->account,
			                     .name = q->name,
			                     .driver = STR("local"),
			                     .created = q->created };
	it.successor = m.target;
	return add(c, it, c->node, e);
}

COMMAND(cmd_removed_report)
{
	const struct removed_report *q = in;
	struct str key = key_make(c->a, KEY_REMOVED, c->account, c->node, q->id);
	struct removed_volume it = { 0 };

	if (q->name.n)
		return txn_has(c->t, key) ? 0 : adopt(c, q, e);
	if (record_load(c, key, removed_volume_fields, &it, e, "no such removed volume"))
		return -1;
	if (q->missing)
		return removed_claimant(c, &it).n ? 0 : txn_del(c->t, key, e);
	if (!it.set_aside.ns)
		it.set_aside.ns = c->now_ns;
	it.bytes = MIN(MAX(q->bytes, 0), BYTES_MAX);
	return save(c, &it, e) ?: removed_trim(c, c->account, e);
}
