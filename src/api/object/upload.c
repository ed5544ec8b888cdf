/* Multipart uploads; see objects.h. */
#include "api/object/blobs.h"

#include "api/object/objects.h"
#include "base/budget.h"
#include "base/map_values.h"
#include "codec/hex.h"

#include <bearssl_hash.h>
#include <errno.h>

int upload_begin(struct objects o, const struct object_write *w, struct object *out, struct err *e)
{
	struct object_change in = {
		.path = w->path,
		.flat = w->flat,
		.object = { .size = w->size, .md5 = w->md5, .meta = w->meta, .lock = w->lock },
		.conditions = w->conditions,
	};

	in.object.checksum = w->checksum ? *w->checksum : STR_NONE;
	in.object.copies = w->copies ?: OBJECT_COPIES_DEFAULT;
	if (object_command(o, CMD_UPLOAD_BEGIN, &in, out, e))
		return -1;
	out->name = out->id;
	return 0;
}

int upload_stat(struct objects o, struct str login, struct str id, struct object *out,
                struct err *e)
{
	struct str ended = object_key(o.a, login, STR(DIRECTORY_ENDED), id);
	int found;

	if (object_stat(o, upload_path(o.a, login, id), out, e) == 0 && str_eq(out->id, id))
		return 0;
	*out = (struct object){ .name = id };
	found = storage_get(o, ended, object_fields, out, e);
	if (!found)
		return err_set(e, ENOENT, "upload %.*s was not found", STR_ARG(str_head(id, 64)));
	return found < 0 ? -1 : 0;
}

static int find_parts(struct objects o, const struct object_change *in, const struct object **out,
                      struct err *e)
{
	auto_map by_etag = { 0 };
	struct object_page all;

	if (object_list(o, in->path, &(struct object_query){ .limit = SIZE_MAX }, &all, e))
		return -1;
	for (size_t i = 0; i < all.n; i++)
		map_put(&by_etag, all.v[i].id, &all.v[i]);
	for (size_t i = 0; i < in->parts.n; i++) {
		out[i] = map_del(&by_etag, in->parts.v[i]);
		if (!out[i])
			return err_set(e, EDOM, "no part has etag \"%.*s\", or it is listed twice",
			               STR_ARG(str_head(in->parts.v[i], 64)));
		/* Names are decimal numbers without leading zeros. */
		if (i && (out[i]->name.n == out[i - 1]->name.n
		                  ? str_cmp(out[i]->name, out[i - 1]->name) < 0
		                  : out[i]->name.n < out[i - 1]->name.n))
			return err_set(e, EDOM, "part %.*s is listed out of order",
			               STR_ARG(out[i]->name));
		if (i + 1 < in->parts.n && out[i]->size < UPLOAD_PART_MIN)
			return err_set(e, EDOM,
			               "part %.*s is too small; all but the last need %d MiB",
			               STR_ARG(out[i]->name), UPLOAD_PART_MIN >> 20);
	}
	return 0;
}

static int hash_part(struct api *api, struct str login, const struct object *part,
                     br_md5_context *md5, struct err *e)
{
	auto_arena a = ARENA_INIT;
	auto_reader *r =
		object_open((struct objects){ .api = api, .a = &a }, login, part, 0, part->size, e);
	struct str bytes;
	int rc = -1;

	while (r && (rc = object_next(r, &bytes, e)) > 0) {
		budget_work();
		br_md5_update(md5, bytes.p, bytes.n);
		budget_rest();
	}
	return rc;
}

static int sum_whole(struct objects o, struct str login, const struct object **parts, size_t n,
                     struct str *out, struct err *e)
{
	char *sum = arena_alloc(o.a, br_md5_SIZE);
	br_md5_context md5;

	br_md5_init(&md5);
	for (size_t i = 0; i < n; i++)
		if (hash_part(o.api, login, parts[i], &md5, e))
			return -1;
	br_md5_out(&md5, sum);
	*out = str_make(sum, br_md5_SIZE);
	return 0;
}

static struct str sum_parts(struct arena *a, const struct object **parts, size_t n)
{
	char sum[br_md5_SIZE];
	br_md5_context md5;

	br_md5_init(&md5);
	for (size_t i = 0; i < n; i++)
		br_md5_update(&md5, parts[i]->md5.p, parts[i]->md5.n);
	br_md5_out(&md5, sum);
	return arena_printf(a, "%.*s-%zu", STR_ARG(hex_encode(a, str_make(sum, sizeof(sum)))), n);
}

int upload_add_md5(struct objects o, struct str path, struct object *obj, struct err *e)
{
	struct object_change c = { .path = path, .conditions.match = obj->id };
	const struct object *whole = obj;
	struct object_path p;

	if (object_path_parse(o.a, path, &p, e) || sum_whole(o, p.login, &whole, 1, &obj->md5, e))
		return -1;
	c.object.md5 = obj->md5;
	return object_command(o, CMD_OBJECT_UPDATE, &c, NULL, e);
}

static int upload_of(struct objects o, struct str path, struct str *login, struct object *out,
                     struct err *e)
{
	struct object_path p;

	if (object_path_parse(o.a, path, &p, e))
		return -1;
	*login = p.login;
	return upload_stat(o, p.login, p.names.n == 3 ? p.names.v[2] : STR("?"), out, e);
}

/* The object has the upload's id as its etag. */
static int commit_again(struct objects o, const struct object *upload, struct object *out,
                        struct err *e)
{
	struct object obj;

	if (object_stat_name(o, upload_target(upload), &obj, e) || !str_eq(obj.id, upload->id))
		return err_set(e, EBUSY, "upload %.*s was already %.*s", STR_ARG(upload->id),
		               STR_ARG(upload->upload.result));
	if (out)
		*out = obj;
	return 0;
}

static int commit(struct objects o, struct object_change *in, enum upload_sum sum,
                  struct object *out, struct err *e)
{
	const struct object **parts;
	struct object upload;
	struct str login;

	if (in->parts.n > UPLOAD_PARTS_MAX)
		return err_set(e, EDOM, "an upload has at most %d parts", UPLOAD_PARTS_MAX);
	if (upload_of(o, in->path, &login, &upload, e))
		return -1;
	if (upload.upload.result.n)
		return commit_again(o, &upload, out, e);
	parts = arena_array(o.a, in->parts.n, sizeof(*parts));
	if (find_parts(o, in, parts, e))
		return -1;
	if (sum == UPLOAD_SUM_PARTS && !upload.md5.n)
		in->object.parts_etag = sum_parts(o.a, parts, in->parts.n);
	else if (sum_whole(o, login, parts, in->parts.n, &in->object.md5, e))
		return -1;
	if (object_command(o, CMD_UPLOAD_END, in, out, e))
		return -1;
	if (in->object.parts_etag.n)
		late_md5_request(o.api, upload.upload.target);
	return 0;
}

/* A client that times out asks again, which must not start another read of all parts. */
int upload_commit(struct objects o, struct object_change *in, enum upload_sum sum,
                  struct object *out, struct err *e)
{
	int rc;

	md5_read_begin(in->path);
	rc = commit(o, in, sum, out, e);
	md5_read_end(in->path);
	return rc;
}

int upload_abort(struct objects o, struct str path, struct err *e)
{
	struct object_change in = { .path = path, .abort = true };
	struct object upload;
	struct str login;

	if (upload_of(o, path, &login, &upload, e))
		return -1;
	if (str_is(upload.upload.result, "aborted"))
		return 0;
	return object_command(o, CMD_UPLOAD_END, &in, NULL, e);
}
