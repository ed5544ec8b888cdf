#include "api/container/image_labels.h"

#include "model/door/door.h"
#include "model/network/cns.h"

static bool is_a_name(struct str key)
{
	if (!str_starts(key, STR(LABEL_HTTP)))
		return str_is(key, LABEL_CNS_SERVICES);
	return str_ends(key, STR(".host")) || str_ends(key, STR(".redirect"));
}

/* Of the route that the key belongs to; empty if it belongs to none. */
static struct str host_key(struct arena *a, struct str key)
{
	if (!str_starts(key, STR(LABEL_HTTP)))
		return STR("");
	while (key.p[key.n - 1] != '.')
		key.n--;
	return arena_printf(a, "%.*shost", STR_ARG(key));
}

static bool is_unasked(const struct pairs *labels, struct str key, const struct pairs *own,
                       const struct pairs *former)
{
	const struct str *value = pairs_get(labels, key), *had = pairs_get(former, key);

	return value && is_a_name(key) && !pairs_get(own, key) && !(had && str_eq(*had, *value));
}

struct pairs image_labels_admit(struct arena *a, const struct image *image, const struct pairs *own,
                                const struct pairs *former, struct strs *warnings)
{
	const struct pairs *all = &image->config.labels;
	struct pairs kept = { 0 };

	if (image->made_on.n)
		return *all;
	for (const struct pair *l = all->v; l < all->v + all->n; l++) {
		if (!is_unasked(all, l->key, own, former)) {
			if (!is_unasked(all, host_key(a, l->key), own, former))
				pairs_add(a, &kept, l->key, l->val);
		} else if (warnings) {
			strs_add(a, warnings,
			         arena_printf(a,
			                      "the image's label %.*s has no effect, because the "
			                      "image was pulled; set it yourself if you want it",
			                      STR_ARG(str_head(l->key, 100))));
		}
	}
	return kept;
}
