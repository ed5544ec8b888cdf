#include "api/image/catalog.h"

#include "codec/rec.h"
#include "image/reference.h"
#include "store/view_records.h"

#include <errno.h>
#include <stdlib.h>

static struct listing *append(struct arena *a, struct catalog *c)
{
	c->v = arena_more(a, c->v, c->n, sizeof *c->v);
	return &c->v[c->n++];
}

static int by_age(const void *left, const void *right)
{
	const struct image_tag *x = left, *y = right;

	if (x->when.ns != y->when.ns)
		return x->when.ns < y->when.ns ? -1 : 1;
	return str_cmp(x->ref, y->ref);
}

static int add_tags(struct arena *a, struct view_txn *t, struct str login, struct catalog *out,
                    struct err *e)
{
	struct image_tags tags = { 0 };

	if (view_list(t, a, key_prefix(a, KEY_IMAGE_TAG, login), image_tag_fields, sizeof *tags.v,
	              &tags, e))
		return -1;
	if (tags.n)
		qsort(tags.v, tags.n, sizeof *tags.v, by_age);
	for (size_t i = 0; i < tags.n; i++)
		if (str_find(tags.v[i].ref, '@') < 0)
			*append(a, out) = (struct listing){
				.account = login,
				.image_id = tags.v[i].image_id,
				.ref = tags.v[i].ref,
			};
	return 0;
}

int catalog_read(struct arena *a, struct view_txn *t, const struct account *account,
                 struct catalog *out, struct err *e)
{
	struct catalog public = { 0 }, shared = { 0 };
	auto_records all = view_records(t, STR(KEY_LISTING "/"), listing_fields, e);
	struct listing l;

	*out = (struct catalog){ 0 };
	while (RECORDS_NEXT(&all, &l))
		if (account && str_eq(l.account, account->login))
			rec_copy(a, listing_fields, append(a, out), &l);
		else if (account ? listing_admits(&l, account) : l.public)
			rec_copy(a, listing_fields, append(a, l.public ? &public : &shared), &l);
	if (all.failed || (account && add_tags(a, t, account->login, out, e)))
		return -1;
	for (size_t i = 0; i < public.n; i++)
		*append(a, out) = public.v[i];
	for (size_t i = 0; i < shared.n; i++)
		*append(a, out) = shared.v[i];
	return 0;
}

int catalog_ref(struct arena *a, struct str name, struct str version, struct str *out,
                struct err *e)
{
	struct str text = arena_printf(a, "%.*s:%.*s", STR_ARG(name), STR_ARG(version));
	struct reference ref;

	if (reference_parse(a, text, &ref, e))
		return -1;
	if (ref.digest.n || !str_eq(ref.tag, version))
		return err_set(e, EINVAL, "name and version must be a Docker repository and tag");
	*out = reference_familiar(a, &ref);
	return 0;
}

struct str catalog_name(struct str ref)
{
	return str_head(ref, (size_t)str_rfind(ref, ':'));
}

struct str catalog_version(struct str ref)
{
	return str_drop(ref, catalog_name(ref).n + 1);
}
