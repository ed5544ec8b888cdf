#include "sched/copies.h"

#include "codec/crypto/sha256.h"

#include <string.h>

bool copies_counts(const struct node *n, const struct account *owner)
{
	return node_keeps_for(n, owner) && !str_is(n->state, "lost") && !str_is(n->availability, "drain");
}

static void rank_of(struct str image, struct str node, unsigned char out[32])
{
	struct sha256 s;

	sha256_init(&s);
	sha256_add(&s, image.p, image.n);
	sha256_add(&s, node.p, node.n);
	sha256_end(&s, out);
}

bool copies_keeps(const struct node *nodes, size_t n, const struct account *owner, struct str image, struct str made_on, struct str node)
{
	unsigned char own[32], other[32];
	bool here = false, made_here = str_eq(node, made_on);
	size_t before = 0;

	rank_of(image, node, own);
	/* Each image is asked for by each node: of a thousand nodes some ten are looked at before two come first. */
	for (size_t i = 0; i < n && (made_here || before < COPIES); i++) {
		if (!copies_counts(&nodes[i], owner))
			continue;
		if (str_eq(nodes[i].id, node)) {
			here = true;
			continue;
		}
		if (made_here)
			continue;
		rank_of(image, nodes[i].id, other);
		before += str_eq(nodes[i].id, made_on) || memcmp(other, own, sizeof own) < 0;
	}
	return here && before < COPIES;
}
