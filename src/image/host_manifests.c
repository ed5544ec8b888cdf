/* The node's copies of manifests, which save requests that a registry counts. Each is the file
 * <data>/blobs/manifests/<repository's digest><manifest's hex>.<account that brought it>.
 *
 * An operation gets only those of the repository that it names, so no registry can vouch for what
 * another holds. The node never reads the bytes: the pull process checks them against the digest.
 */
#include "image/host_private.h"

#include "base/map_values.h"
#include "base/portion.h"
#include "codec/crypto/sha256.h"
#include "image/manifest.h"
#include "image/reference.h"
#include "os/fd.h"
#include "os/path.h"

#include <errno.h>
#include <fcntl.h>

#define COPIES_MAX 2048
#define OWNER_AT   (2 * SHA256_HEX + 1) /* in a file's name */

static struct strs names_list(const struct image_op *op, struct arena *a)
{
	struct strs names = { 0 };

	path_list(a, op->host->config.data, MANIFESTS_DIR, &names, NULL);
	return names;
}

static const char *path_of(struct arena *a, struct str name)
{
	return arena_printf(a, MANIFESTS_DIR "/%.*s", STR_ARG(name)).p;
}

void manifests_lend(struct image_op *op)
{
	char digest[DIGEST_TEXT + 1];
	auto_arena a = ARENA_INIT;
	struct reference ref;
	struct strs names;

	if ((op->kind != IMAGE_PULL && op->kind != IMAGE_DESCRIBE) ||
	    reference_parse(&a, op->call.ref, &ref, NULL))
		return;
	sha256_digest_of(arena_printf(&a, "%.*s/%.*s", STR_ARG(ref.host), STR_ARG(ref.path)),
	                 digest);
	op->repository = arena_str(&op->arena, digest_hex(str_of(digest)));
	names = names_list(op, &a);
	for (size_t i = 0; i < names.n; i++)
		if (str_starts(names.v[i], op->repository))
			strs_add(&op->arena, &op->copies, arena_str(&op->arena, names.v[i]));
}

static int name_begin(struct ipc_req *r, struct str digest, struct str *out, struct err *e)
{
	const struct image_op *op = r->ctx;

	if (!op->repository.n || !digest_is(digest))
		return err_set(e, EBADMSG, "not a manifest of this operation");
	*out = arena_printf(r->arena, "%.*s%.*s.", STR_ARG(op->repository),
	                    STR_ARG(digest_hex(digest)));
	return 0;
}

int on_manifest(struct ipc_req *r, void *in, struct err *e)
{
	const struct image_op *op = r->ctx;
	struct manifest_copy *copy = in;
	struct str begin = STR_NONE;

	if (name_begin(r, copy->digest, &begin, e))
		return -1;
	for (size_t i = 0; i < op->copies.n; i++)
		if (str_starts(op->copies.v[i], begin) &&
		    path_read(r->arena, op->host->config.data, path_of(r->arena, op->copies.v[i]),
		              MANIFEST_COPY_MAX, &copy->bytes, NULL) == 0)
			return ipc_reply(r, manifest_copy_fields, copy, NULL, 0);
	return err_set(e, ENOENT, "the node has no copy of that manifest");
}

/* Deletes earlier copies of this manifest, and one of each account that has most. */
static void make_room(const struct image_op *op, struct arena *a, struct str begin)
{
	const struct strs names = names_list(op, a);
	auto_map held = { 0 };
	size_t level;

	for (size_t i = 0; i < names.n; i++)
		portion_add(&held, str_drop(names.v[i], OWNER_AT), 1);
	level = portion_level(&held, COPIES_MAX - 1);
	for (size_t i = 0; i < names.n; i++)
		if (str_starts(names.v[i], begin) ||
		    portion_take_above(&held, str_drop(names.v[i], OWNER_AT), 1, level))
			unlinkat(op->host->config.data, path_of(a, names.v[i]), 0);
}

int on_manifest_keep(struct ipc_req *r, void *in, struct err *e)
{
	const struct image_op *op = r->ctx;
	const struct manifest_copy *copy = in;
	struct str begin = STR_NONE, name;

	if (name_begin(r, copy->digest, &begin, e) || image_host_has_room(op->host, e))
		return -1;
	if (copy->bytes.n > MANIFEST_COPY_MAX)
		return err_set(e, EFBIG, "the manifest is too long to keep");
	make_room(op, r->arena, begin);
	name = arena_printf(r->arena, "%.*s%.*s", STR_ARG(begin), STR_ARG(op->call.account));
	return path_write(op->host->config.data, path_of(r->arena, name), copy->bytes, 0600, false,
	                  e);
}
