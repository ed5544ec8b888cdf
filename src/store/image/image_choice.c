#include "store/image/image_choice.h"

#include "base/map_values.h"
#include "codec/rec.h"
#include "model/container/env.h"
#include "model/node/architecture.h"

static const struct field node_arch_fields[] = { FIELD(6, node, arch, "arch", 0), FIELD_END };

/* Borrowed until the next write. */
static struct str architecture_of(struct command_env *c, struct str node)
{
	struct node n = { 0 };
	struct str record;

	if (!node.n || txn_get_raw(c->t, key_make(c->a, KEY_NODE, node), &record, NULL) != 1 ||
	    rec_decode_one(c->a, record, node_arch_fields, &n, NULL))
		return STR_NONE;
	return architecture_name(n.arch);
}

/* An image that is gone leaves `out` as it is. Only the fields are copied: a history may be huge.
 */
static int image_load(struct command_env *c, const struct container *ct, struct str id,
                      const struct field *fields, struct image *out, struct err *e)
{
	struct str record;
	int found = txn_get_raw(c->t, key_make(c->a, KEY_IMAGE, ct->account, id), &record, e);

	if (found <= 0)
		return found;
	if (rec_decode(c->a, record, fields, out, e))
		return -1;
	rec_copy(c->a, fields, out, out);
	return 0;
}

/* What a container takes from its image once, and has checked and acted on. */
static struct str settled_part(struct arena *a, const struct container_config *all)
{
	const struct container_config part = {
		.entrypoint = all->entrypoint,
		.cmd = all->cmd,
		.user = all->user,
		.working_dir = all->working_dir,
		.volumes = all->volumes,
		.exposed_ports = all->exposed_ports,
		.healthcheck = all->healthcheck,
		.stop_signal = all->stop_signal,
	};

	return rec_encode_arena(a, container_config_fields, &part);
}

static int alternates_load(struct command_env *c, const struct container *ct,
                           struct image_choice *out, struct err *e)
{
	struct image named = out->v[0];

	if (ct->named_image.n &&
	    image_load(c, ct, ct->named_image, image_platform_fields, &named, e))
		return -1;
	if (!named.alternates.n)
		return 0;
	out->v = arena_new_n(c->a, struct image, named.alternates.n + 2);
	if (image_load(c, ct, ct->image_id, image_fields, out->v, e))
		return -1;
	for (size_t i = 0; i <= named.alternates.n; i++) {
		struct str id = i ? named.alternates.v[i - 1] : named.id;
		struct image other = { 0 };

		if (!str_eq(id, ct->image_id) && image_load(c, ct, id, image_fields, &other, e))
			return -1;
		if (other.id.n && !other.restored_on.n &&
		    str_eq(settled_part(c->a, &other.config), settled_part(c->a, &out->v->config)))
			out->v[out->n++] = other;
	}
	return 0;
}

int image_choice_load(struct command_env *c, const struct container *ct, struct image_choice *out,
                      struct err *e)
{
	auto_scan nodes = scan_readable(c, STR(KEY_NODE "/"), node_arch_fields, e);
	struct node n;

	*out = (struct image_choice){
		.v = arena_new(c->a, struct image),
		.n = 1,
		.proven = arena_str(c->a, architecture_of(c, ct->node)),
		/* A step of a build is bound to its node, and explains a failure itself. */
		.anywhere = !ct->image_id.n || pairs_get(&ct->config.labels, STR(LABEL_BUILD)),
	};
	if (out->anywhere)
		return 0;
	if (image_load(c, ct, ct->image_id, image_platform_fields, out->v, e))
		return -1;
	if (!out->v->id.n) { /* removed by force */
		out->v->architecture = out->proven;
		return 0;
	}
	if (!ct->keeps_image && alternates_load(c, ct, out, e))
		return -1;
	if (ct->node.n || out->n > 1)
		return 0;
	/* Whoever takes an image that no node runs may want only its files, or have an emulator. */
	while (SCAN_NEXT(&nodes, &n))
		if (architecture_runs(architecture_name(n.arch), out->v->architecture))
			return 0;
	out->anywhere = true;
	return nodes.rc;
}

const struct image *image_choice_for(struct command_env *c, const struct image_choice *choice,
                                     struct str node)
{
	struct str has = architecture_of(c, node);

	for (size_t i = 0; i < choice->n; i++)
		if (str_eq(has, architecture_name(choice->v[i].architecture)))
			return &choice->v[i];
	if (choice->anywhere || str_eq(has, choice->proven) ||
	    architecture_runs(has, choice->v->architecture))
		return choice->v;
	return NULL;
}

static struct strs without(struct arena *a, const struct strs *all, const struct strs *some)
{
	struct strs rest = { 0 };
	auto_map unwanted = { 0 };

	for (size_t i = 0; i < some->n; i++)
		map_put(&unwanted, some->v[i], &rest);
	for (size_t i = 0; i < all->n; i++)
		if (!map_get(&unwanted, all->v[i]))
			strs_add(a, &rest, all->v[i]);
	return rest;
}

void image_choice_apply(struct command_env *c, const struct image_choice *choice,
                        struct container *ct)
{
	const struct image *from = choice->v,
			   *to = choice->n > 1 ? image_choice_for(c, choice, ct->node) : NULL;
	struct strs gone, added, kept;

	if (!to || to == from)
		return;
	gone = without(c->a, &from->config.env, &to->config.env);
	added = without(c->a, &to->config.env, &from->config.env);
	kept = without(c->a, &ct->config.env, &gone);
	ct->config.env = env_merge(c->a, &added, &kept);
	ct->named_image = container_named_image(ct);
	ct->image_id = to->id;
	ct->layers = to->layers;
}

int image_choice_explain(struct command_env *c, const struct image_choice *choice,
                         const struct container *ct, struct err *e)
{
	struct str names = str_head(choice->v->architecture, 16);
	const struct err refusal = *e;

	for (size_t i = 1; i < choice->n; i++)
		names = arena_printf(c->a, "%.*s and %.*s", STR_ARG(names),
		                     STR_ARG(str_head(choice->v[i].architecture, 16)));
	return err_set(e, refusal.code, "%s; image %.*s is for %.*s: use such a node%s",
	               refusal.msg, STR_ARG(str_head(ct->config.image, 100)), STR_ARG(names),
	               ct->keeps_image ? "" : ", or pull or build it for the other architecture");
}
