/* ExportImage: the archive of `docker save`, and CloudAPI's manifest, become objects. */
#include "cloud/machine.h"

#include "api/auth/access.h"
#include "api/object/objects.h"
#include "base/fd.h"
#include "codec/crypto/sha256.h"
#include "codec/tar.h"

#include <errno.h>

struct exported {
	struct str manta_url, image_path, manifest_path;
};
static const struct field exported_fields[] = {
	FIELD(0, exported, manta_url, "manta_url", 0),
	FIELD(0, exported, image_path, "image_path", 0),
	FIELD(0, exported, manifest_path, "manifest_path", 0),
	FIELD_END,
};

/* `given` is a directory, or the beginning of both names. */
static int choose_paths(struct req *r, struct str given, struct str id, struct exported *out,
                        struct err *e)
{
	struct arena *a = &r->arena;
	struct object_path path;
	struct object there = { 0 };
	struct str stem;

	if (object_path_parse(a, given, &path, e) || !str_eq(path.login, who(r)->login) ||
	    (!object_path_in(&path, "stor") && !object_path_in(&path, "public")))
		return err_set(e, EINVAL, "manta_path must be in /%.*s/stor or /%.*s/public",
		               STR_ARG(who(r)->login), STR_ARG(who(r)->login));
	stem = path.text;
	if (object_stat(OBJECTS_OF(r), stem, &there, e) == 0 && there.directory)
		stem = arena_printf(a, "%.*s/%s", STR_ARG(stem), uuid_of_id(a, digest_hex(id)).p);
	out->image_path = arena_printf(a, "%.*s.tar", STR_ARG(stem));
	out->manifest_path = arena_printf(a, "%.*s.imgmanifest", STR_ARG(stem));
	return 0;
}

static int put(struct req *r, struct str path, const char *type, struct source from, struct err *e)
{
	const struct object_write w = {
		.path = path, .meta.type = str_of(type), .size = -1, .parents = true
	};

	return object_put(OBJECTS_OF_CLIENT(r), &w, from, NULL, e);
}

int cloud_image_export(struct req *r, struct params *p, struct str id, struct err *e)
{
	struct save_call call = { .account = who(r)->login, .refs = { &id, 1 } };
	struct exported out = { .manta_url = cloud_service_url(r, api_of(r)->manta_port) };
	struct str path = param_required(p, "manta_path");
	auto_buf manifest = BUF_INIT(CLOUD_REPLY_MAX);
	auto_fd fd = -1;
	struct followed archive = { .from = source_of_fd(&fd) };
	struct source_slice text;
	size_t count = 1;

	/* Closed to users: a right to export an image is no right to overwrite objects. */
	if (api_authorize(r, NULL, &(struct policy_resource){ 0 }, e) || params_check(p, e) ||
	    choose_paths(r, path, id, &out, e) || cloud_image_encode(r, id, &manifest, e) ||
	    image_here(r, id, e) ||
	    api_node(r, OP_SAVE, save_call_fields, &call, NULL, NULL, NULL, 0, &fd, &count,
	             NODE_TIMEOUT_MS, e))
		return -1;
	text = (struct source_slice){ .p = manifest.p, .n = manifest.n };
	if (put(r, out.image_path, TYPE_TAR, (struct source){ followed_read, &archive }, e) ||
	    put(r, out.manifest_path, "application/json", source_of_slice(&text), e))
		return -1;
	return cloud_reply_object(r, exported_fields, &out, e);
}
