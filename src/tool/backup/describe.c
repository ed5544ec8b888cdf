/* `triton backup-describe DEST KEY`, for `triton install --restore`: the latest good backup, as
 * JSON. It reads only the backup's head. */
#include "tool/backup/backup.h"

#include "base/find.h"
#include "codec/rec.h"
#include "model/account/accesskey.h"
#include "model/account/account.h"
#include "model/account/rbac.h"
#include "model/backup/backup_summary.h"
#include "model/door/door.h"
#include "model/keys.h"
#include "model/network/encryption.h"
#include "store/backup/backup.h"
#include "tool/backup/contents.h"
#include "tool/backup/inventory.h"

#include <errno.h>
#include <signal.h>

struct reading {
	struct arena *a;
	struct backup_summary out;
	struct door door;
	struct rbac_entries users;
	LIST_OF(struct account_key) keys;
	struct accesskeys s3_keys;
};

static int access_note(struct reading *r, struct str key, struct str val, struct err *e)
{
	struct account_key k = { 0 };
	struct rbac_entry user = { 0 };
	struct accesskey s3 = { 0 };

	if (str_starts(key, STR(KEY_USER "/"))) {
		if (rec_decode(r->a, arena_str(r->a, val), rbac_entry_fields, &user, e))
			return -1;
		ARENA_APPEND(r->a, &r->users, user);
	} else if (str_starts(key, STR(KEY_ACCOUNT_KEY "/")) ||
	           str_starts(key, STR(KEY_USER_KEY "/"))) {
		if (rec_decode(r->a, arena_str(r->a, val), account_key_fields, &k, e))
			return -1;
		ARENA_APPEND(r->a, &r->keys, k);
	} else if (str_starts(key, STR(KEY_ACCESSKEY "/"))) {
		if (rec_decode(r->a, arena_str(r->a, val), accesskey_public_fields, &s3, e))
			return -1;
		ARENA_APPEND(r->a, &r->s3_keys, s3);
	}
	return 0;
}

static void entrant_add(struct reading *r, struct str account, struct str user_id, struct str key)
{
	const struct rbac_entry *user = FIND_BY(&r->users, id, user_id);
	struct str who = user ? arena_printf(r->a, "user %.*s of ", STR_ARG(user->name)) : STR("");

	strs_add(r->a, &r->out.keys,
	         arena_printf(r->a, "%saccount %.*s gets in with the %s", who.p, STR_ARG(account),
	                      key.p));
}

static void keys_describe(struct reading *r)
{
	for (const struct account_key *k = r->keys.v; k < r->keys.v + r->keys.n; k++)
		entrant_add(r, k->account, k->user,
		            arena_printf(r->a, "key %.*s (%.*s)", STR_ARG(k->name),
		                         STR_ARG(k->sha256)));
	for (const struct accesskey *k = r->s3_keys.v; k < r->s3_keys.v + r->s3_keys.n; k++)
		entrant_add(r, accesskey_login(k->id), k->user,
		            arena_printf(r->a, "S3 key %.*s", STR_ARG(k->id)));
}

static int record_note(void *ctx, struct str key, struct str val, struct err *e)
{
	struct reading *r = ctx;
	struct node n = { 0 };

	if (str_is(key, KEY_DOOR))
		return rec_decode(r->a, arena_str(r->a, val), door_fields, &r->door, e);
	if (!str_starts(key, STR(KEY_NODE "/")))
		return access_note(r, key, val, e);
	if (rec_decode(r->a, arena_str(r->a, val), node_fields, &n, e))
		return -1;
	ARENA_APPEND(r->a, &r->out.nodes, n);
	return 0;
}

static void sizes_note(struct reading *r, const struct inventory *from, const struct contents *all)
{
	struct pieces pieces = inventory_pieces(from, r->a, STR(""));

	for (const struct state_tree *t = all->trees.v; t < all->trees.v + all->trees.n; t++) {
		const struct saved_tree *saved = inventory_tree(from, t->name);
		struct str name = arena_printf(r->a, "%s %s", t->kind, t->shown.p);

		if (saved)
			ARENA_APPEND(r->a, &r->out.trees,
			             (struct backup_tree){ name, saved->size });
	}
	for (size_t i = 0; i < pieces.n; i++)
		if (!str_starts(pieces.v[i].name, STR("packs/")))
			r->out.other_bytes += pieces.v[i].size;
}

static int describe(struct restic *repo, struct err *e)
{
	struct backup_totals totals = { 0 };
	auto_inventory from = inventory_of(repo, &totals, "Reading");
	struct reading r = { .a = &from.a };
	const struct stored_backup *newest;
	const struct backup_run *run;
	struct contents contents;
	struct backup_head head;

	if (inventory_choose(&from, STR_NONE, e) || inventory_open(&from, true, e) ||
	    backup_check(from.state.path, r.a, &head, &(int64_t){ 0 }, e) ||
	    contents_read(from.state.path, r.a, &contents, e) ||
	    backup_scan(from.state.path, record_note, &r, e) || inventory_read_index(&from, e))
		return -1;
	newest = &from.stored.backups.v[from.stored.backups.n - 1];
	run = FIND_BY(&contents.backups.runs, name, totals.name);
	r.out.name = totals.name;
	r.out.newer = str_eq(newest->name, totals.name) ? STR_NONE : newest->name;
	r.out.began = run ? run->started : head.made;
	r.out.datacenter = head.datacenter;
	r.out.ca_pem = head.ca_cert;
	r.out.encryption = encryption_state(&contents.cluster);
	r.out.has_door = r.door.enabled;
	keys_describe(&r);
	sizes_note(&r, &from, &contents);
	admin_print_json(backup_summary_fields, &r.out);
	return 0;
}

int backup_describe_main(int argc, char **argv)
{
	struct admin c = ADMIN_INIT;
	struct err e = { 0 };
	struct restic repo;
	int rc;

	if (argc != 3)
		return 2;
	signal(SIGPIPE, SIG_IGN);
	rc = restic_init(&repo, &c.arena, argv[1], argv[2], &e) ?: describe(&repo, &e);
	if (rc && e.code == ENOTUNIQ)
		err_set(&e, e.code,
		        "%s has backups of several data centers, so it takes a restore by hand; "
		        "see `triton help restore`",
		        argv[1]);
	return admin_finish(&c, "restore", rc, &e);
}
