/* The rights in buckets on which an open request rests (api/auth/revocation.h). They are judged
 * anew by the bucket's present settings, but by the facts of the request's start: a condition on
 * the time limits when a download may begin, as the expiry of a URL does. */
#include "manta/s3/s3.h"

#include "api/auth/revocation.h"
#include "codec/rec.h"

#include <errno.h>

static const struct field s3_right_fields[] = {
	FIELD(1, s3_right, owner, "owner", 0),
	FIELD(2, s3_right, bucket, "bucket", 0),
	FIELD(3, s3_right, key, "key", 0),
	FIELD(4, s3_right, path, "path", 0),
	FIELD(5, s3_right, version, "version", 0),
	FIELD(6, s3_right, permission, "permission", 0),
	FIELD(7, s3_right, facts, "facts", 0),
	FIELD(8, s3_right, by_grant, "by_grant", 0),
	FIELD(9, s3_right, own_rules_allow, "own_rules_allow", 0),
	FIELD_END,
};

void s3_right_watch(struct s3 *s)
{
	struct s3_right right;

	if (s->is_watched || !s->root.directory || !s->admitted.permission)
		return;
	s->is_watched = true;
	right = s3_right_of(s);
	revocation_watch_bucket(s->r, rec_encode_arena(s->o.a, s3_right_fields, &right));
}

bool s3_right_is_lost(struct api *api, struct principal *caller, struct str record)
{
	struct req r = { .listener = &(struct listener){ .ctx = api }, .principal = caller };
	struct s3_right right = { 0 };
	auto_arena a = ARENA_INIT;
	struct s3 s = { .r = &r, .o = { .api = api, .a = &a } };
	struct err ignored;

	if (rec_decode(&a, record, s3_right_fields, &right, &ignored))
		return false;
	s.bucket = right.bucket;
	s.key = right.key;
	s.path = right.path;
	s.version = right.version;
	if (s3_bucket_find(&s, caller->login, right.owner, &ignored) ||
	    s3_policy_load(&s, &ignored))
		return false;
	return !str_eq(s.owner, right.owner) || !s3_right_holds(&s, &right);
}

int s3_rights_recheck(struct s3 *s, struct err *e)
{
	const struct strs *all = &who(s->r)->bucket_rights;

	if (all->n == 1 && !s->admitted.by_grant) /* the usual upload is spared the cost */
		return 0;
	for (size_t i = 0; i < all->n; i++)
		if (s3_right_is_lost(api_of(s->r), s->r->principal, all->v[i]))
			return err_set(e, EPERM,
			               "a bucket has withdrawn the right that admitted this "
			               "request; ask its owner");
	return 0;
}

struct rechecked {
	struct s3 *s;
	struct source from;
};

static ssize_t rechecked_read(void *ctx, void *to, size_t n, struct err *e)
{
	struct rechecked *it = ctx;
	ssize_t got = source_read(it->from, to, n, e);

	return got ?: s3_rights_recheck(it->s, e);
}

struct source s3_rechecked(struct s3 *s, struct source from)
{
	struct rechecked *it = arena_new(s->o.a, struct rechecked);

	*it = (struct rechecked){ s, from };
	return (struct source){ rechecked_read, it };
}
