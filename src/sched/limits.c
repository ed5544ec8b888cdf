#include "sched/limits.h"

#include "codec/rec.h"
#include "model/container/sizing.h"
#include "model/image/layer_sizes.h"
#include "model/volume/drbd_volume.h"
#include "model/service/service_endpoint.h"

#include <errno.h>

void holdings_release(struct holdings *h)
{
	map_release(&h->layers);
	map_release(&h->own);
}

/* Below, `sign` is 1 for a record that comes and -1 for one that goes. */

static void add(__int128 *sum, int sign, int64_t amount)
{
	if (amount > 0)
		*sum += sign * amount;
}

/* A replacement shares the address of the container that it replaces. */
static void address_count(struct holdings *h, int sign, struct str ip)
{
	size_t before = map_count(&h->own, ip), after = sign > 0 ? before + 1 : before - 1;

	map_count_set(&h->own, ip, after);
	if (!before || !after)
		h->addresses += sign;
}

int64_t limits_memory_of(const struct container *c)
{
	return sizing_is_firm(c) && c->booking.released ? 0 : container_holds(c)->memory;
}

static int container_count(struct holdings *h, int sign, struct arena *a, struct str record, struct err *e)
{
	struct container c = { 0 };

	if (rec_decode(a, record, container_size_fields, &c, e))
		return -1;
	if (c.task.retired || c.booking.own)
		return 0;
	h->containers += sign;
	if (c.own.pool.n)
		address_count(h, sign, c.own.ip);
	add(&h->memory, sign, limits_memory_of(&c));
	return 0;
}

static int endpoint_count(struct holdings *h, int sign, struct arena *a, struct str record, struct err *e)
{
	struct service_endpoint s = { 0 };

	if (rec_decode(a, record, service_endpoint_brief_fields, &s, e))
		return -1;
	if (s.own.ip.n)
		address_count(h, sign, s.own.ip);
	return 0;
}

static int volume_count(struct holdings *h, int sign, struct arena *a, struct str record, struct err *e)
{
	struct volume v = { 0 };

	if (rec_decode(a, record, volume_size_fields, &v, e))
		return -1;
	add(&h->disk, sign, volume_booked_bytes(&v));
	return 0;
}

/* Its size is a part of its name here, so that what is taken away with its last image is what came with the first. */
static void layer_count(struct holdings *h, int sign, struct arena *a, struct str id, int64_t size)
{
	struct str name = arena_printf(a, "%lld %.*s", (long long)size, STR_ARG(id));
	intptr_t before = (intptr_t)map_get(&h->layers, name), after = before + sign;

	if (after)
		map_put(&h->layers, name, (void *)after);
	else
		map_del(&h->layers, name);
	if (!before || !after)
		add(&h->disk, sign, size);
}

/* The layers of several images count once. Those whose sizes are not known apart count as one, which has the names of all. */
static int image_count(struct holdings *h, int sign, struct arena *a, struct str record, struct err *e)
{
	struct image im = { 0 };
	const int64_t *sizes;
	size_t untold;

	if (rec_decode(a, record, image_size_fields, &im, e))
		return -1;
	if (!im.layers.n)
		add(&h->disk, sign, im.size);
	sizes = image_layer_sizes(a, &im);
	untold = image_untold_layers(&im);
	if (untold)
		layer_count(h, sign, a, strs_join(a, &(struct strs){ im.layers.v, untold }, ' '), sizes[untold - 1]);
	for (size_t k = untold; k < im.layers.n; k++)
		layer_count(h, sign, a, im.layers.v[k], sizes[k]);
	return 0;
}

static int count(struct holdings *h, int sign, char kind, struct str record, struct err *e)
{
	auto_arena a = ARENA_INIT;

	if (kind == 'E')
		return endpoint_count(h, sign, &a, record, e);
	return (kind == 'c' ? container_count : kind == 'v' ? volume_count : image_count)(h, sign, &a, record, e);
}

int holdings_add(struct holdings *h, char kind, struct str record, struct err *e)
{
	return count(h, 1, kind, record, e);
}

int holdings_remove(struct holdings *h, char kind, struct str record, struct err *e)
{
	return count(h, -1, kind, record, e);
}

static int64_t capped(__int128 sum)
{
	return sum > INT64_MAX ? INT64_MAX : (int64_t)sum;
}

struct limits holdings_sum(const struct holdings *h)
{
	return (struct limits){ h->containers, capped(h->memory), capped(h->disk), h->addresses, 0, 0 };
}

bool limits_any(const struct limits *l)
{
	return l->containers || l->memory || l->disk || l->addresses;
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
	if (exceeds(l->addresses, before->addresses, after->addresses))
		return err_set(e, EPERM, "account %.*s has reached its limit of %lld own addresses, stopped containers included: remove one, or ask the operator for more",
		               STR_ARG(a->login), (long long)l->addresses);
	if (exceeds(l->memory, before->memory, after->memory))
		return err_set(e, EPERM, "account %.*s would have %lld MiB of memory, with the stopped containers that keep theirs, and its limit is %lld MiB: "
		               "use a smaller -m, stop or remove containers, or ask the operator for more", STR_ARG(a->login), mib(after->memory), mib(l->memory));
	if (exceeds(l->disk, before->disk, after->disk))
		return err_set(e, EPERM, "account %.*s would store %lld MiB in images, containers, volumes and logs, and its limit is %lld MiB: "
		               "remove some, or ask the operator for more", STR_ARG(a->login), mib(after->disk), mib(l->disk));
	return 0;
}
