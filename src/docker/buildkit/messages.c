#include "docker/buildkit/messages.h"

#include "base/version.h"
#include "codec/crypto/sha256.h"
#include "image/manifest.h"

#include <errno.h>

#define BUILDKIT_VERSION "v0.22.0" /* that of the Docker Engine whose API we serve */

const struct field exporter_fields[] = {
	PROTO(1, exporter, type),
	PROTO(2, exporter, attrs),
	FIELD_END,
};
static const struct field cache_fields[] = {
	PROTO_LIST(4, cache_options, exports, exporter_fields),
	FIELD_END,
};
const struct field control_solve_fields[] = {
	PROTO(1, solve_request, ref),
	PROTO(2, solve_request, definition),
	PROTO(3, solve_request, exporter.type),
	PROTO(4, solve_request, exporter.attrs),
	PROTO(5, solve_request, session),
	PROTO(6, solve_request, frontend),
	PROTO(7, solve_request, options),
	PROTO_OBJ(8, solve_request, cache, cache_fields),
	PROTO(10, solve_request, inputs),
	PROTO(12, solve_request, policy),
	PROTO_LIST(13, solve_request, exporters, exporter_fields),
	PROTO(15, solve_request, policy_session),
	FIELD_END,
};
const struct field bridge_solve_fields[] = {
	PROTO(1, solve_request, definition), PROTO(2, solve_request, frontend),
	PROTO(3, solve_request, options),    PROTO(13, solve_request, inputs),
	PROTO(15, solve_request, policy),    FIELD_END,
};

struct solve_response {
	struct pairs values;
};
const struct field solve_response_fields[] = { PROTO(1, solve_response, values), FIELD_END };

static const struct field ref_fields[] = {
	PROTO(1, result_ref, id),
	PROTO(2, result_ref, definition),
	FIELD_END,
};
static const struct field result_fields[] = { PROTO_OBJ(3, result, ref, ref_fields), FIELD_END };
static const struct field status_fields[] = {
	PROTO(1, rpc_status, code),
	PROTO(2, rpc_status, message),
	FIELD_END,
};
const struct field bridge_response_fields[] = {
	PROTO_OBJ(3, solved, result, result_fields),
	FIELD_END,
};
const struct field bridge_return_fields[] = {
	PROTO_OBJ(1, solved, result, result_fields),
	PROTO_OBJ(2, solved, error, status_fields),
	FIELD_END,
};

/* --- LLB --- */

struct source_op {
	struct str id;
	struct pairs attrs;
};
static const struct field source_fields[] = {
	PROTO(1, source_op, id),
	PROTO(2, source_op, attrs),
	FIELD_END,
};

struct file_copy {
	struct str from, to;
	bool contents_only, unpack;
};
static const struct field copy_fields[] = {
	PROTO(1, file_copy, from),
	PROTO(2, file_copy, to),
	PROTO(6, file_copy, contents_only),
	PROTO(7, file_copy, unpack),
	FIELD_END,
};

struct file_action {
	struct file_copy copy;
};
static const struct field action_fields[] = { PROTO_OBJ(4, file_action, copy, copy_fields),
	                                      FIELD_END };

struct file_op {
	struct strs actions;
};
static const struct field file_fields[] = { PROTO(2, file_op, actions), FIELD_END };

struct llb_op {
	struct str input;
	struct source_op source;
	struct file_op file;
};
static const struct field op_fields[] = {
	PROTO_OBJ(1, llb_op, input, proto_string_fields),
	PROTO_OBJ(3, llb_op, source, source_fields),
	PROTO_OBJ(4, llb_op, file, file_fields),
	FIELD_END,
};

struct llb {
	struct strs ops;
	struct pairs metadata;
};
static const struct field llb_fields[] = { PROTO(1, llb, ops), PROTO(2, llb, metadata), FIELD_END };

/* The last operation only points to the result, and each other one needs an entry of metadata. */
struct str llb_of_source(struct arena *a, struct str source)
{
	static const struct field metadata_fields[] = { PROTO(2, llb, metadata), FIELD_END };
	struct pair name = { STR("llb.customname"), source }, entry;
	struct str ops[2] = { proto_bytes(a, op_fields, &(struct llb_op){ .source.id = source }) };
	char digest[DIGEST_TEXT + 1];

	sha256_digest_of(ops[0], digest);
	entry.key = str_of(digest);
	entry.val = proto_bytes(a, metadata_fields, &(struct llb){ .metadata = { &name, 1 } });
	ops[1] = proto_bytes(a, op_fields, &(struct llb_op){ .input = entry.key });
	return proto_bytes(a, llb_fields, &(struct llb){ { ops, 2 }, { &entry, 1 } });
}

int llb_refuse(struct err *e)
{
	return err_set(e, ENOTSUP, "this builder takes Dockerfiles, not raw LLB");
}

/* Its id is "git://HOST/PATH#REF:DIRECTORY" whatever the protocol. */
static struct str git_address(struct arena *a, const struct source_op *op)
{
	struct str id, fragment, url = pairs_value(&op->attrs, "git.fullurl"),
				 sum = pairs_value(&op->attrs, "git.checksum");

	str_cut(op->id, '#', &id, &fragment);
	if (!url.n)
		url = id;
	return arena_printf(a, "%s%.*s?keep-git-dir=%d&submodules=%d%s%.*s#%.*s",
	                    str_starts(url, STR("http")) ? "git+" : "", STR_ARG(url),
	                    str_is(pairs_value(&op->attrs, "git.keepgitdir"), "true"),
	                    !str_is(pairs_value(&op->attrs, "git.skipsubmodules"), "true"),
	                    sum.n ? "&checksum=" : "", STR_ARG(sum), STR_ARG(fragment));
}

/* Clients copy a source to the root to unpack an archive, or to take a directory of a repository.
 */
static int apply_copy(struct arena *a, struct str encoded, bool is_git, struct llb_source *out,
                      struct err *e)
{
	struct file_action action = { 0 };
	const struct file_copy *copy = &action.copy;
	struct llb_op op = { 0 };

	if (proto_decode(a, encoded, op_fields, &op, e) ||
	    (op.file.actions.n == 1 &&
	     proto_decode(a, op.file.actions.v[0], action_fields, &action, e)))
		return -1;
	if (!str_is(copy->to, "/") || !(is_git ? copy->contents_only : copy->unpack))
		return llb_refuse(e);
	if (!is_git)
		out->filename = STR(LLB_UNPACKED);
	else if (str_rfind(out->address, ':') > str_find(out->address, '#'))
		out->address =
			arena_printf(a, "%.*s/%.*s", STR_ARG(out->address), STR_ARG(copy->from));
	else
		out->address =
			arena_printf(a, "%.*s:%.*s", STR_ARG(out->address), STR_ARG(copy->from));
	return 0;
}

int llb_source(struct arena *a, struct str definition, struct llb_source *out, struct err *e)
{
	struct llb llb = { 0 };
	struct llb_op op = { 0 };
	bool is_git;

	if (proto_decode(a, definition, llb_fields, &llb, e) ||
	    ((llb.ops.n == 2 || llb.ops.n == 3) &&
	     proto_decode(a, llb.ops.v[0], op_fields, &op, e)))
		return -1;
	is_git = str_starts(op.source.id, STR("git://"));
	out->address = is_git ? git_address(a, &op.source) : op.source.id;
	out->filename = pairs_value(&op.source.attrs, "http.filename");
	if (!out->address.n)
		return llb_refuse(e);
	return llb.ops.n == 3 ? apply_copy(a, llb.ops.v[1], is_git, out, e) : 0;
}

/* --- this builder --- */

struct version {
	struct str package, version, revision;
};
static const struct field version_fields[] = {
	PROTO(1, version, package),
	PROTO(2, version, version),
	PROTO(3, version, revision),
	FIELD_END,
};
static const struct field worker_platform_fields[] = {
	PROTO(1, platform, architecture),
	PROTO(2, platform, os),
	PROTO(3, platform, variant),
	FIELD_END,
};

struct worker {
	struct str id;
	struct pairs labels;
	struct platform platform;
	struct version version;
};
static const struct field worker_fields[] = {
	PROTO(1, worker, id),
	PROTO(2, worker, labels),
	PROTO_OBJ(3, worker, platform, worker_platform_fields),
	PROTO_OBJ(5, worker, version, version_fields),
	FIELD_END,
};

struct capability {
	struct str id;
	bool enabled;
};
static const struct field capability_fields[] = {
	PROTO(1, capability, id),
	PROTO(2, capability, enabled),
	FIELD_END,
};

static struct worker this_worker(struct str node)
{
	static const char key[] = "org.mobyproject.buildkit.worker.moby.host-gateway-ip";
	static struct pair gateway = { { key, sizeof(key) - 1 },
		                       { GATEWAY_STAND_IN, sizeof(GATEWAY_STAND_IN) - 1 } };

	return (struct worker){ node,
		                { &gateway, 1 },
		                platform_host(),
		                { STR("triton"), STR(BUILDKIT_VERSION), str_of(triton_version) } };
}

void message_info(struct buf *b)
{
	const struct worker w = this_worker(STR_NONE);

	proto_embed(b, 1, version_fields, &w.version);
}

void message_workers(struct buf *b, struct str node)
{
	const struct worker w = this_worker(node);

	proto_embed(b, 1, worker_fields, &w);
}

static void add_capabilities(struct buf *b, uint32_t tag, struct str ids)
{
	struct capability c = { .enabled = true };

	while (str_next(&ids, ' ', &c.id))
		proto_embed(b, tag, capability_fields, &c);
}

void message_pong(struct buf *b, struct str node)
{
	const struct worker w = this_worker(node);

	add_capabilities(b, 1,
	                 STR("solve.base return proto.refarray reference.output frontend.inputs "
	                     "gateway.solve.metadata gateway.solve.evaluate gateway.evaluate "
	                     "readfile statfile"));
	add_capabilities(
		b, 2,
		STR("exporter.multiple gc.freespacefilter constraints platform meta.description "
	            "source.image source.http source.git source.git.fullurl source.git.subdir "
	            "source.git.keepgitdir source.git.httpauth source.git.knownsshhosts "
	            "source.git.mountsshsock source.git.checksum source.git.skipsubmodules "
	            "file.base exec.meta.linux.resources"));
	proto_embed(b, 3, worker_fields, &w);
}
