/* Whose a pack is, when an account's snapshots and the default ones share it. It is the account's
 * for as long as any of the account's own snapshots links to it, and otherwise expendable. So the
 * account's usage is what it would be if there were no default snapshots with those packs, and no
 * change to a default snapshot ever touches it. A pack counts as an object. */
#include "store/cmd/object.h"

static bool is_by_default(const struct edit *x)
{
	return str_is(x->login, EXPENDABLE_LOGIN);
}

static void charge(struct edit *x, const struct blob *pack, int sign)
{
	x->objects += sign;
	x->bytes += sign * pack->charged;
}

static int acquire(struct edit *x, struct edit *defaults, struct str id, struct blob *pack,
                   struct err *e)
{
	charge(defaults, pack, -1);
	charge(x, pack, 1);
	pack->default_links = pack->links;
	return blob_set_expendable(x->c, id, pack, false, e);
}

static int disown(struct edit *x, struct edit *defaults, struct str id, struct blob *pack,
                  struct err *e)
{
	charge(x, pack, -1);
	charge(defaults, pack, 1);
	pack->default_links = 0;
	pack->disowned.ns = x->c->now_ns;
	return blob_set_expendable(x->c, id, pack, true, e);
}

int packs_link(struct edit *x, const struct strs *ids, struct err *e)
{
	struct edit defaults = edit_of(x->c, STR(EXPENDABLE_LOGIN));
	const struct str group = edit_group(x); /* which may have changed during the upload */
	struct blob b;

	for (const struct str *id = ids->v; id < ids->v + ids->n; id++) {
		if (blob_load(x->c, *id, &b, e) || blob_set_group(x->c, *id, &b, group, e) ||
		    (!is_by_default(x) && b.copies.expendable && acquire(x, &defaults, *id, &b, e)))
			return -1;
		b.links++;
		b.default_links += is_by_default(x) && !b.copies.expendable;
		if (blob_save(x->c, *id, &b, e))
			return -1;
	}
	return edit_record(&defaults, e);
}

int packs_release(struct edit *x, struct str id, struct blob *whole, struct err *e)
{
	struct edit defaults = edit_of(x->c, STR(EXPENDABLE_LOGIN));
	size_t unshared = 0;
	struct blob b;

	for (size_t i = 0; i < whole->parts.n; i++) {
		struct blob_part part = whole->parts.v[i];

		if (blob_load(x->c, part.id, &b, e))
			return -1;
		b.links--;
		b.default_links -= is_by_default(x) && !b.copies.expendable;
		if (!b.links) {
			x->bytes -= b.charged;
			whole->parts.v[unshared++] = part;
		} else if (b.links == b.default_links && disown(x, &defaults, part.id, &b, e)) {
			return -1;
		}
		if (blob_save(x->c, part.id, &b, e))
			return -1;
	}
	whole->parts.n = unshared;
	return edit_record(&defaults, e) ?: blob_save(x->c, id, whole, e);
}
