#include "api/auth/users.h"

#include "model/volume/node_volume.h"

struct tally { int64_t n; size_t last; };             /* last: the container that was counted, from 1 */

void users_release(struct users *u)
{
	map_release(&u->volumes);
	map_release(&u->images);
	arena_release(&u->a);
}

static void add(struct users *u, struct map *of, struct str name, size_t container)
{
	struct tally *t = map_get(of, name);

	if (!t)
		map_put(of, name, t = arena_new(&u->a, struct tally));
	t->n += t->last != container;
	t->last = container;
}

void users_count(struct users *u, const struct containers *all)
{
	for (size_t i = 0; i < all->n; i++) {
		const struct container *c = &all->v[i];

		add(u, &u->images, c->image_id, i + 1);
		if (c->named_image.n)
			add(u, &u->images, c->named_image, i + 1);
		for (const struct mount_point *m = c->mounts.v; m && m < c->mounts.v + c->mounts.n; m++)
			if (str_is(m->type, "volume")) {
				add(u, &u->volumes, m->name, i + 1);
				add(u, &u->volumes, mount_volume_name(m), i + 1);
			} else if (m->image_id.n) {
				add(u, &u->images, m->image_id, i + 1);
			}
	}
}

static int64_t counted(const struct map *of, struct str name)
{
	const struct tally *t = map_get(of, name);

	return t ? t->n : 0;
}

int64_t users_of_volume(const struct users *u, struct str name)
{
	return counted(&u->volumes, name);
}

int64_t users_of_image(const struct users *u, struct str id)
{
	return counted(&u->images, id);
}

void users_need_image(struct users *u, struct str id)
{
	if (!users_of_image(u, id))
		add(u, &u->images, id, 1);
}

void users_need_volume(struct users *u, struct str name)
{
	if (!users_of_volume(u, name))
		add(u, &u->volumes, name, 1);
}
