#include "store/image/image_copies.h"

#include "store/backup/restored.h"

#define COPIES_AT_ONCE 256
#define BYTES_AT_ONCE  (256 << 10) /* of writes */

/* Lost nodes count, since they may return. Its maker need not have reported its copy yet. */
static bool is_elsewhere(struct command_env *c, const struct nodes *all, struct str node,
                         const struct image *image)
{
	auto_arena keys = ARENA_INIT;

	for (const struct node *n = all->v; n < all->v + all->n; n++)
		if (!str_eq(n->id, node) && (str_eq(n->id, image->made_on) ||
		                             txn_has(c->t, key_make(&keys, KEY_IMAGE_COPY, n->id,
		                                                    image->account, image->id))))
			return true;
	return false;
}

/* `name` is ACCOUNT/ID. */
static int mark_if_last(struct command_env *c, const struct nodes *all, struct str node,
                        struct str name, struct err *e)
{
	struct str key = key_make(c->a, KEY_IMAGE, name);
	struct image image = { 0 };
	int found = txn_get(c->t, c->a, key, image_fields, &image, e);

	if (found <= 0)
		return found;
	if (image.restored_on.n || is_elsewhere(c, all, node, &image))
		return 0;
	restored_mark_image(c->a, &image, c->node);
	return txn_put(c->t, key, image_fields, &image, e);
}

int image_copies_forget_node(struct command_env *c, struct str node, struct err *e)
{
	struct str prefix = key_prefix(c->a, KEY_IMAGE_COPY, node);
	size_t until = txn_set(c->t).n + BYTES_AT_ONCE;
	struct nodes all = { 0 };
	struct strs keys = { 0 };

	if (txn_keys(c->t, c->a, prefix, COPIES_AT_ONCE, &keys, e) ||
	    record_list(c, STR(KEY_NODE "/"), node_fields, sizeof *all.v, &all, e))
		return -1;
	for (size_t i = 0; i < keys.n; i++) {
		if (txn_set(c->t).n >= until)
			return 1;
		if (mark_if_last(c, &all, node, str_drop(keys.v[i], prefix.n), e) ||
		    txn_del(c->t, keys.v[i], e))
			return -1;
	}
	return keys.n == COPIES_AT_ONCE;
}
