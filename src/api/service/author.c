/* Whose rights the API socket and the nesting of a service have (store/gate/gate.h). Every update
 * is planned anew as its caller, also one that only scales, so the former author is put back here.
 * That must happen before the template is hashed, or its tasks would be replaced. */
#include "api/service/services.h"

#include "api/handler.h"
#include "base/find.h"
#include "codec/crypto/pubkey.h"
#include "codec/rec.h"

struct str template_digest_of(struct arena *a, const struct container *c)
{
	return str_head(hash_sha256_hex(a, rec_encode_arena(a, container_fields, c)), 32);
}

static const struct mount_point *socket_of(const struct container *c)
{
	return FIND_BY(&c->mounts, type, STR("socket"));
}

/* Returns `c` with the authors of those parts that `old` has too. */
static struct container with_authors_of(struct arena *a, struct container c,
                                        const struct container *old)
{
	const struct mount_points planned = c.mounts;

	c.mounts.v = arena_new_n(a, struct mount_point, planned.n);
	for (size_t i = 0; i < planned.n; i++) {
		c.mounts.v[i] = planned.v[i];
		if (str_is(planned.v[i].type, "socket") && socket_of(old))
			c.mounts.v[i].name = socket_of(old)->name;
	}
	if (container_asks_nesting(&c) && container_asks_nesting(old))
		c.author = old->author;
	return c;
}

static bool runs_the_same(const struct container *a, const struct container *b)
{
	return str_eq(a->image_id, b->image_id) && str_eq(a->path, b->path) &&
	       strs_eq(&a->args, &b->args);
}

/* A user could use another author's rights through a mere variable, and so takes over with any
 * change. The account has every right, and takes over only with the image or the command. */
int service_author_keep(struct req *r, const struct service *old, struct container *c,
                        struct strs *warnings, struct err *e)
{
	struct arena *a = &r->arena;
	struct task_template was = { 0 };
	struct container kept;

	if (!old || (!socket_of(c) && !container_asks_nesting(c)))
		return 0;
	if (api_get(r, task_template_key(a, old, old->spec.template), task_template_fields, &was,
	            e) < 0)
		return -1;
	kept = with_authors_of(a, *c, &was.container);
	if (who(r)->user.n
	            ? str_eq(template_digest_of(a, &kept), template_digest(old->spec.template))
	            : runs_the_same(c, &was.container))
		*c = kept;
	else if (socket_of(c) && !str_eq(socket_of(c)->name, socket_of(&kept)->name))
		strs_add(a, warnings,
		         STR("The API socket had the rights of somebody else, and now has yours"));
	return 0;
}
