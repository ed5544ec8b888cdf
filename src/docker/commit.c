/* `docker commit`: the changes of a container and a configuration become an image. */
#include "docker/docker.h"

#include "codec/json.h"
#include "image/change.h"
#include "image/reference.h"

#include <errno.h>

/* The container's configuration, what the body says instead, then the changes. */
static int config_of(struct req *r, const struct container *c, struct container_config *out, struct err *e)
{
	struct strs changes = req_query_all(r, "changes");
	struct str body;

	if (req_body(r, REQ_JSON_MAX, &body, e) || (str_trim(body).n && json_decode(&r->arena, body, container_config_fields, out, e)))
		return -1;
	commit_config(&r->arena, c, out);
	return image_config_changes(&r->arena, out, strs_join(&r->arena, &changes, '\n'), e);
}

static int target_of(struct req *r, struct str *ref, struct err *e)
{
	struct str repo = req_query(r, "repo"), tag = req_query(r, "tag");
	struct reference parsed;

	if (!repo.n)
		return 0;
	if (tag.n)
		repo = arena_printf(&r->arena, "%.*s:%.*s", STR_ARG(repo), STR_ARG(tag));
	if (reference_parse(&r->arena, repo, &parsed, e))
		return -1;
	if (parsed.digest.n)
		return err_set(e, EINVAL, "refusing to create a tag with a digest reference");
	reference_default_tag(&parsed);
	*ref = reference_familiar(&r->arena, &parsed);
	return 0;
}

struct committed { struct str id; };
static const struct field committed_fields[] = { FIELD(1, committed, id, "Id", 0), FIELD_END };

int image_commit(struct req *r, struct err *e)
{
	auto_view t = { 0 };
	struct container c = { 0 };
	struct pull_call call = { .message = req_query(r, "comment") };
	struct committed out = { 0 };
	bool pause = !req_query(r, "pause").n || req_query_bool(r, "pause");

	if (api_view(r, &t, e) || container_find(r, &t, req_query(r, "container"), &c, e) || target_of(r, &call.ref, e))
		return -1;
	if (view_get(&t, &r->arena, key_make(&r->arena, "i", who(r)->login, c.image_id, STR_NONE), image_fields, &call.base, e) != 1)
		return err_set(e, ENOENT, "the image of container %.*s is gone: %.*s", STR_ARG(c.name), STR_ARG(c.image_id));
	view_end(&t);
	call.base.config = (struct container_config){ 0 };
	call.base.author = req_query(r, "author");
	if (config_of(r, &c, &call.base.config, e) || api_container_commit(r, &c, &call, pause, &out.id, e))
		return -1;
	return reply(r, 201, committed_fields, &out, e);
}
