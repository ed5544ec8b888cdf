#include "volume/copy/index.h"

#include "volume/copy/page_sums.h"
#include "volume/copy/parts.h"

#include <errno.h>
#include <stdlib.h>

#define BLOCKS_PER_FRAME 4096

_Static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "blocks are sent and hashed as they are");

void copy_node_clear(struct copy_node *n)
{
	for (size_t i = 0; i < n->nchildren; i++)
		copy_node_release(&n->children[i]);
	free(n->children);
	free(n->blocks);
	page_sums_free(n->sums);
	*n = (struct copy_node){ .name = n->name };
}

void copy_node_release(struct copy_node *n)
{
	copy_node_clear(n);
	free(n->name);
	n->name = NULL;
}

/* The capacity is the next power of two. */
static void *grow(void *v, size_t count, size_t size)
{
	return count & (count - 1) ? v : or_die(realloc(v, (count ? 2 * count : 1) * size));
}

struct copy_node *copy_node_add_child(struct copy_node *n)
{
	n->children = grow(n->children, n->nchildren, sizeof *n);
	n->children[n->nchildren] = (struct copy_node){ 0 };
	return &n->children[n->nchildren++];
}

void copy_node_add_block(struct copy_node *n, const struct copy_block *b)
{
	n->blocks = grow(n->blocks, n->nblocks, sizeof *b);
	n->blocks[n->nblocks++] = *b;
}

void copy_node_set_name(struct copy_node *n, struct str name)
{
	n->name = or_die(strndup(name.n ? name.p : "", name.n));
}

static int by_name(const void *name, const void *node)
{
	return str_cmp(*(const struct str *)name, str_of(((const struct copy_node *)node)->name));
}

struct copy_node *copy_node_find_child(const struct copy_node *n, struct str name)
{
	return n->nchildren ? bsearch(&name, n->children, n->nchildren, sizeof *n, by_name) : NULL;
}

void copy_node_hash(const struct copy_node *n, struct sha256 *sum)
{
	static const unsigned char zeros[COPY_HASH];
	const int64_t head[] = { n->kind, n->size }, end = -1;

	sha256_add(sum, head, sizeof head);
	sha256_add(sum, n->attrs, COPY_HASH);
	for (size_t i = 0; !n->patched && i < n->nblocks; i++)
		if (memcmp(n->blocks[i].hash, zeros, COPY_HASH) != 0)
			sha256_add(sum, &n->blocks[i], sizeof *n->blocks);
	sha256_add(sum, &end, sizeof end);
}

void copy_index_hash(const struct copy_node *n, struct sha256 *sum)
{
	copy_node_hash(n, sum);
	for (size_t i = 0; i < n->nchildren; i++) {
		const struct copy_node *child = &n->children[i];

		if (child->kind == COPY_ABSENT)
			continue;
		sha256_add(sum, child->name, strlen(child->name) + 1);
		copy_index_hash(child, sum);
	}
	sha256_add(sum, "", 1);
}

int copy_index_send(const struct copy_node *n, struct copy_stream *s, struct err *e)
{
	const struct copy_frame head = {
		.type = COPY_NODE,
		.path = str_of(n->name),
		.mode = n->kind,
		.data = str_make(n->attrs, COPY_HASH),
		.size = n->size,
		.count = (int64_t)(n->nchildren + n->nblocks),
		.atime_s = n->atime.tv_sec,
		.atime_ns = n->atime.tv_nsec,
	};

	if (copy_stream_put(s, &head, e))
		return -1;
	for (size_t i = 0; i < n->nblocks; i += BLOCKS_PER_FRAME) {
		struct str rest = str_make(&n->blocks[i], (n->nblocks - i) * sizeof *n->blocks);
		struct copy_frame f = { .type = COPY_BLOCKS };

		f.data = str_head(rest, BLOCKS_PER_FRAME * sizeof *n->blocks);
		if (copy_stream_put(s, &f, e))
			return -1;
	}
	for (size_t i = 0; i < n->nchildren; i++)
		if (copy_index_send(&n->children[i], s, e))
			return -1;
	return 0;
}

static int malformed(struct err *e)
{
	return err_set(e, EBADMSG, "the receiver's list of files is malformed");
}

static int receive_blocks(struct copy_node *n, struct copy_stream *s, struct err *e)
{
	struct copy_block block;
	struct copy_frame f;

	if (copy_stream_get(s, &f, e))
		return -1;
	if (f.type != COPY_BLOCKS || f.data.n % sizeof block)
		return malformed(e);
	for (size_t at = 0; at < f.data.n; at += sizeof block) {
		memcpy(&block, f.data.p + at, sizeof block);
		copy_node_add_block(n, &block);
	}
	return 0;
}

static int receive_node(struct copy_node *n, struct copy_stream *s, int depth, struct err *e)
{
	struct copy_frame f;

	if (copy_stream_get(s, &f, e))
		return -1;
	if (f.type != COPY_NODE || f.mode > COPY_IS_LINK || f.data.n != COPY_HASH ||
	    depth > COPY_PATH_MAX / 2)
		return malformed(e);
	*n = (struct copy_node){ .kind = f.mode,
		                 .size = f.size,
		                 .atime = { f.atime_s, f.atime_ns } };
	memcpy(n->attrs, f.data.p, COPY_HASH);
	copy_node_set_name(n, f.path);
	while (n->kind == COPY_IS_FILE && (int64_t)n->nblocks < f.count)
		if (receive_blocks(n, s, e))
			return -1;
	while (n->kind == COPY_IS_DIR && (int64_t)n->nchildren < f.count)
		if (receive_node(copy_node_add_child(n), s, depth + 1, e))
			return -1;
	return 0;
}

int copy_index_receive(struct copy_node *n, struct copy_stream *s, struct err *e)
{
	return receive_node(n, s, 0, e);
}
