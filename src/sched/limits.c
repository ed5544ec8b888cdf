#include "sched/limits.h"

#include "codec/rec.h"
#include "model/image.h"

#include <errno.h>

void holdings_release(struct holdings *h)
{
	map_release(&h->layers);
}

static void add(int64_t *sum, int64_t more)           /* a volume's size is the client's to say */
{
	if (more > 0 && __builtin_add_overflow(*sum, more, sum))
		*sum = INT64_MAX;
}

static int container_add(struct holdings *h, struct arena *a, struct str record, struct err *e)
{
	struct container c = { 0 };

	if (rec_decode(a, record, container_size_fields, &c, e))
		return -1;
	h->sum.containers++;
	add(&h->sum.memory, container_holds(&c)->memory);
	add(&h->sum.disk, c.disk_most > c.resources.disk ? c.disk_most : c.resources.disk);
	return 0;
}

static int volume_add(struct holdings *h, struct arena *a, struct str record, struct err *e)
{
	struct volume v = { 0 };

	if (rec_decode(a, record, volume_size_fields, &v, e))
		return -1;
	add(&h->sum.disk, volume_quota(&v));
	return 0;
}

/* The history has the size of each layer, so that those of several images count once. One that does not tell of all counts whole. */
static int image_add(struct holdings *h, struct arena *a, struct str record, struct err *e)
{
	struct image im = { 0 };
	size_t told = 0, k = 0;

	if (rec_decode(a, record, image_size_fields, &im, e))
		return -1;
	for (size_t i = 0; i < im.history.n; i++)
		told += !im.history.v[i].empty_layer;
	if (told != im.layers.n) {
		add(&h->sum.disk, im.size);
		return 0;
	}
	for (size_t i = 0; i < im.history.n; i++)
		if (!im.history.v[i].empty_layer && !map_put(&h->layers, im.layers.v[k++], h))
			add(&h->sum.disk, im.history.v[i].size);
	return 0;
}

int holdings_add(struct holdings *h, char kind, struct str record, struct err *e)
{
	auto_arena a = ARENA_INIT;

	return (kind == 'c' ? container_add : kind == 'v' ? volume_add : image_add)(h, &a, record, e);
}

bool limits_any(const struct limits *l)
{
	return l->containers || l->memory || l->disk;
}

static bool exceeds(int64_t limit, int64_t before, int64_t after)
{
	return limit && after > limit && after > before;
}

static long long mib(int64_t bytes)
{
	return bytes / (1 << 20) + (bytes % (1 << 20) > 0);
}

int limits_check(const struct account *a, const struct limits *before, const struct limits *after, struct err *e)
{
	const struct limits *l = &a->limits;

	if (exceeds(l->containers, before->containers, after->containers))
		return err_set(e, EPERM, "account %.*s has %lld containers, stopped ones included, and its limit is %lld: remove one, or ask the operator for more",
		               STR_ARG(a->login), (long long)before->containers, (long long)l->containers);
	if (exceeds(l->memory, before->memory, after->memory))
		return err_set(e, EPERM, "account %.*s would have %lld MiB of memory, stopped containers included, and its limit is %lld MiB: "
		               "use a smaller -m, remove containers, or ask the operator for more", STR_ARG(a->login), mib(after->memory), mib(l->memory));
	if (exceeds(l->disk, before->disk, after->disk))
		return err_set(e, EPERM, "account %.*s would have %lld MiB of disk in images and quotas of containers and volumes, and its limit is %lld MiB: "
		               "use a smaller -m or size=, remove some, or ask the operator for more", STR_ARG(a->login), mib(after->disk), mib(l->disk));
	return 0;
}
