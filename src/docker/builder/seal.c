/* What is done to the result after its last step. It is a child of that step, so the cache of the
 * steps does not depend on any of it. */
#include "docker/builder/build.h"

#include "image/manifest.h"

#include <errno.h>

#define EPOCH     "SOURCE_DATE_EPOCH"
#define EPOCH_MAX (INT64_MAX / NS_PER_SECOND)

bool build_is_foreign(struct build *b, struct str platform)
{
	struct platform host = platform_host(), other;

	return platform_parse(b->a, platform, &other, NULL) == 0 &&
	       !(str_eq(other.os, host.os) && str_eq(other.architecture, host.architecture) &&
	         (!other.variant.n || str_eq(other.variant, host.variant) ||
	          str_is(other.variant, "v8") || str_is(other.variant, "v1")));
}

/* From the client, or from an ARG before the first FROM. -1: none. */
static int epoch_of(struct build *b, int64_t *ns, struct err *e)
{
	const struct str *text = pairs_get(&b->args, STR(EPOCH));
	int64_t seconds;

	*ns = -1;
	if (!text || !text->p)
		text = pairs_get(&b->meta, STR(EPOCH));
	if (!text || !text->n)
		return 0;
	if (!str_to_i64(*text, &seconds) || seconds < 0 || seconds > EPOCH_MAX)
		return err_set(
			e, EINVAL,
			"invalid " EPOCH
			" %.*s: it takes seconds since 1970, as from git log -1 --format=%%ct",
			STR_ARG(str_head(*text, 40)));
	*ns = seconds ? seconds * NS_PER_SECOND : 1; /* a time of 0 stands for none */
	return 0;
}

int build_check_epoch(struct build *b, struct err *e)
{
	return epoch_of(b, &(int64_t){ 0 }, e);
}

static bool set_platform(struct build *b, struct image *img)
{
	struct platform p;

	if (!b->modern || !b->platform.n || platform_parse(b->a, b->platform, &p, NULL) ||
	    (str_eq(p.os, img->os) && str_eq(p.architecture, img->architecture)))
		return false;
	img->os = p.os;
	img->architecture = p.architecture;
	img->variant = p.variant;
	return true;
}

/* As in BuildKit, the history of the base image stays as it is. */
static bool set_times(struct build *b, struct image *img, int64_t epoch_ns)
{
	bool changed = epoch_ns >= 0 && img->created.ns != epoch_ns;

	for (size_t i = b->base_steps; epoch_ns >= 0 && i < img->history.n; i++) {
		changed |= img->history.v[i].created.ns != epoch_ns;
		img->history.v[i].created.ns = epoch_ns;
	}
	if (epoch_ns >= 0)
		img->created.ns = epoch_ns;
	return changed;
}

int build_seal(struct build *b, struct str note, struct err *e)
{
	struct pull_call call = {
		.account = who(b->r)->login, .base = b->image, .is_whole = true, .quiet = true
	};
	struct image *img = &call.base;
	int64_t epoch_ns;
	bool changed = note.n > 0;

	if (epoch_of(b, &epoch_ns, e))
		return -1;
	if (!img->id.n)
		return 0;
	img->history.v = arena_new_n(b->a, struct image_history, img->history.n + 1);
	for (size_t i = 0; i < img->history.n; i++)
		img->history.v[i] = b->image.history.v[i];
	if (note.n)
		img->history.v[img->history.n++] =
			(struct image_history){ .created = img->created,
			                        .created_by = note,
			                        .comment = STR(MODERN_COMMENT),
			                        .empty_layer = true };
	changed |= set_platform(b, img);
	changed |= set_times(b, img, epoch_ns);
	img->step = img->manifest = STR_NONE;
	return changed ? build_commit(b, &call, e) : 0;
}
