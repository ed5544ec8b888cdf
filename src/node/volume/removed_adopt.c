/* Releases before 0.5.0 kept the old files of moves and restores in fs/moves, and those
 * of failovers in fs/orphans, where a recovery still puts them. The node asks for a record of each,
 * and moves the directory once that is there. The id follows from the path, so it keeps no state.
 */
#include "node/volume/removed.h"

#include "base/clock.h"
#include "base/find.h"
#include "base/log.h"
#include "codec/crypto/sha256.h"
#include "codec/hex.h"
#include "model/volume/volume_restore.h"
#include "node/report.h"
#include "node/volume/transfer.h"
#include "os/path.h"
#include "store/view_records.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>

#define ORPHANS_DIR "fs/orphans"

struct search {
	struct node_role *n;
	struct view_txn *t;
	struct arena *a;
	const struct removed_volumes *known;
};

static size_t asking;

static void answered(void *n, const struct err *e, struct str payload)
{
	(void)payload;
	asking--;
	if (!e)
		removed_look_soon(n);
}

static struct str id_of(struct search *s, struct str path)
{
	unsigned char digest[32];
	struct sha256 h;

	sha256_init(&h);
	sha256_add(&h, s->n->id.p, s->n->id.n);
	sha256_add(&h, path.p, path.n);
	sha256_end(&h, digest);
	return hex_encode(s->a, str_make(digest, 16));
}

/* Root was told where an orphan lies, so a link stays there. */
static void take(struct search *s, struct str path, struct str id)
{
	const char *kept = arena_printf(s->a, REMOVED_DIR "/%.*s", STR_ARG(id)).p;
	auto_fd dir = path_mkdirs(s->n->rt.data, REMOVED_DIR, 0700, NULL);
	int data = s->n->rt.data;

	if (renameat(data, path.p, data, kept) ||
	    (str_starts(path, STR(ORPHANS_DIR)) &&
	     symlinkat(arena_printf(s->a, "../../../../../%s", kept).p, data, path.p)))
		log_warn("files that were set aside could not be moved", L("directory", path),
		         L("error", strerror(errno)));
}

/* A directory that is older than the account, or has no mark, stays where it is, for root. */
static void adopt(struct search *s, struct str path, struct str account, struct removed_report q)
{
	struct account owner = { 0 };

	q.id = id_of(s, path);
	q.created.ns = runtime_volume_mark(&s->n->rt, path.p);
	if (!q.created.ns) {
		/* This removes only a link whose files are gone. */
		if (faccessat(s->n->rt.data, path.p, F_OK, 0) && errno == ENOENT)
			unlinkat(s->n->rt.data, path.p, 0);
	} else if (FIND_BY(s->known, id, q.id)) {
		take(s, path, q.id);
	} else if (view_get(s->t, s->a, key_make(s->a, KEY_ACCOUNT, account), account_fields,
	                    &owner, NULL) == 1 &&
	           owner.created.ns <= q.created.ns && asking < 16) {
		asking++;
		node_command(s->n, account, CMD_REMOVED_REPORT, removed_report_fields, &q, answered,
		             s->n);
	}
}

static struct strs names_in(struct search *s, struct str dir)
{
	struct strs names;

	path_list(s->a, s->n->rt.data, dir.p, &names, NULL);
	return names;
}

static void adopt_all(struct search *s, struct str dir, struct str account, struct removed_report q)
{
	struct strs names = names_in(s, dir);

	for (size_t i = 0; i < names.n; i++) {
		q.name = names.v[i];
		adopt(s, key_make(s->a, dir.p, q.name), account, q);
	}
}

static void adopt_orphans(struct search *s)
{
	struct strs times = names_in(s, STR(ORPHANS_DIR));

	for (size_t i = 0; i < times.n; i++) {
		struct str dir = key_make(s->a, ORPHANS_DIR, times.v[i], STR("volumes"));
		struct removed_report q = { .reason = STR(REASON_LOST) };
		struct strs accounts = names_in(s, dir);
		int64_t seconds;

		if (!str_to_i64(times.v[i], &seconds) ||
		    __builtin_mul_overflow(seconds, NS_PER_SECOND, &q.removed.ns))
			continue;
		for (size_t k = 0; k < accounts.n; k++)
			adopt_all(s, key_make(s->a, dir.p, accounts.v[k]), accounts.v[k], q);
	}
}

static void adopt_staged(struct search *s)
{
	auto_records moves = view_records(s->t, STR(KEY_MIGRATION "/"), migration_fields, NULL);
	auto_records restores =
		view_records(s->t, STR(KEY_RESTORE "/"), volume_restore_fields, NULL);
	struct strs ids = names_in(s, STR(STAGING_DIR));
	struct volume_restore r;
	struct migration m;

	while (ids.n && RECORDS_NEXT(&moves, &m))
		if (m.switched && str_eq(m.source, s->n->id) && strs_has(&ids, m.id))
			adopt_all(s, key_make(s->a, STAGING_DIR, m.id, STR("volumes")), m.account,
			          (struct removed_report){ .reason = STR(REASON_MOVED),
			                                   .move = m.id,
			                                   .removed = m.stopped });
	while (ids.n && RECORDS_NEXT(&restores, &r))
		if (r.installed && !r.recorded && strs_has(&ids, r.kept))
			adopt_all(s, key_make(s->a, STAGING_DIR, r.kept, STR("volumes")), r.account,
			          (struct removed_report){ .reason = STR(REASON_REPLACED),
			                                   .removed = r.origin_installed });
}

void removed_adopt(struct node_role *n, struct view_txn *t, const struct removed_volumes *known)
{
	auto_arena a = ARENA_INIT;
	struct search s = { n, t, &a, known };

	adopt_orphans(&s);
	adopt_staged(&s);
}
