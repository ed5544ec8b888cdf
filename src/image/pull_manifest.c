/* Gets a manifest without a GET if the node has a copy, since Docker Hub counts those for all
 * accounts behind an address. A copy is its media type, a newline, and its body. */
#include "image/pull.h"

#include "codec/crypto/sha256.h"
#include "image/registry.h"

static struct str digest_of(struct pull *p, struct str body)
{
	char text[DIGEST_TEXT + 1];

	sha256_digest_of(body, text);
	return arena_str(p->arena, str_of(text));
}

static bool copy_read(struct pull *p, struct str digest, struct fetched_manifest *out)
{
	struct manifest_copy copy = { 0 };
	struct ipc_call call = { .op = PULL_MANIFEST,
		                 .in_fields = manifest_copy_fields,
		                 .in = &(struct manifest_copy){ .digest = digest },
		                 .out_fields = manifest_copy_fields,
		                 .out = &copy,
		                 .timeout_ms = -1 };
	struct err ignored;
	struct str type;

	out->digest = digest;
	return p->start.has_copies && digest_is(digest) &&
	       ipc_call(p->node, p->arena, &call, &ignored) == 0 &&
	       str_cut(copy.bytes, '\n', &type, &out->body) &&
	       str_eq(digest_of(p, out->body), digest) &&
	       manifest_parse(p->arena, out->body, type, &out->manifest, &ignored) == 0;
}

static void copy_keep(struct pull *p, const struct fetched_manifest *m, struct str type)
{
	struct manifest_copy copy = { m->digest, arena_printf(p->arena, "%.*s\n%.*s", STR_ARG(type),
		                                              STR_ARG(m->body)) };
	struct ipc_call call = { .op = PULL_MANIFEST_KEEP,
		                 .in_fields = manifest_copy_fields,
		                 .in = &copy,
		                 .timeout_ms = -1 };
	struct err ignored;

	if (copy.bytes.n <= MANIFEST_COPY_MAX)
		ipc_call(p->node, p->arena, &call, &ignored);
}

int pull_manifest_vouch(struct pull *p, struct registry *r, struct str what, struct str *digest,
                        struct err *e)
{
	*digest = STR_NONE;
	if (!p->start.has_copies && !p->start.known_manifests.n)
		return 0;
	return registry_manifest_digest(r, p->arena, what, digest, e);
}

int pull_manifest(struct pull *p, struct registry *r, struct str what, struct str vouched,
                  struct fetched_manifest *out, struct err *e)
{
	struct str type;

	if (copy_read(p, vouched, out))
		return 0;
	*out = (struct fetched_manifest){ 0 };
	if (registry_manifest(r, p->arena, what, &out->body, &type, e) ||
	    manifest_parse(p->arena, out->body, type, &out->manifest, e))
		return -1;
	out->digest = digest_of(p, out->body);
	copy_keep(p, out, type);
	return 0;
}
