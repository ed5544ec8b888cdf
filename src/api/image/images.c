/* An account's images: look-up, removal, and jobs that a node runs on them. */
#include "api/api.h"

#include "api/project/projects.h"
#include "base/budget.h"
#include "codec/json.h"
#include "codec/rec.h"
#include "image/reference.h"
#include "model/messages.h"
#include "store/backup/restored.h"
#include "store/view_records.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#define FETCH_TIMEOUT_MS   600000
#define PROGRESS_MAX    (2 << 20)

static int no_image(struct str ref, struct err *e)
{
	bool tagged = str_find(str_drop(ref, (size_t)(str_rfind(ref, '/') + 1)), ':') >= 0;

	return err_set(e, ENOENT, MSG_NO_SUCH_IMAGE ": %.*s%s", STR_ARG(str_head(ref, 256)), tagged ? "" : ":latest");
}

static int image_get(struct req *r, struct view_txn *t, struct str id, struct image *i, struct err *e)
{
	return view_get(t, &r->arena, key_make(&r->arena, "i", who(r)->login, id, STR_NONE), image_fields, i, e);
}

/* "sha256:abc...", "abc...": the only image whose id begins so. */
static int image_by_id(struct req *r, struct view_txn *t, struct str hex, struct image *i, struct err *e)
{
	struct str prefix = arena_printf(&r->arena, "i/%.*s/sha256:%.*s", STR_ARG(who(r)->login), STR_ARG(hex));
	auto_records s = view_keys(t, prefix, e);
	struct str id = STR_NONE;
	int n = 0;

	if (s.failed)
		return -1;
	while (n < 2 && view_keys_next(&s)) {
		struct image_step one = { 0 };

		if (rec_decode(&r->arena, s.val, image_step_fields, &one, NULL) == 0 && one.is_cache)
			continue;
		id = arena_str(&r->arena, str_drop(s.key, s.key.n - 71));
		n++;
	}
	if (n == 2)
		return err_set(e, EINVAL, "image ID prefix %.*s is ambiguous", STR_ARG(hex));
	return n == 0 ? 0 : image_get(r, t, id, i, e);
}

static int image_lookup(struct req *r, struct view_txn *t, struct str ref, struct image *i, struct err *e)
{
	struct str hex = str_starts(ref, STR("sha256:")) ? str_drop(ref, 7) : ref;
	struct reference parsed;
	struct image_tag tag = { 0 };
	int found;

	if (budget_check(e))
		return -1;
	if (ref.n > 1024)
		return err_set(e, EINVAL, "invalid reference format");
	if (hex.n <= 64 && is_hex(hex) && (hex.n == 64 || ref.n != hex.n)) /* a full id, or "sha256:" and a part */
		if ((found = image_by_id(r, t, hex, i, e)) != 0)
			return found < 0 ? -1 : 0;
	if (str_is_hex(hex, 64))                      /* never a name */
		return no_image(arena_printf(&r->arena, "sha256:%.*s", STR_ARG(hex)), e);
	if (!str_starts(ref, STR("sha256:"))) {
		if (reference_parse(&r->arena, ref, &parsed, e))
			return -1;
		reference_default_tag(&parsed);
		found = view_get(t, &r->arena, key_make(&r->arena, "t", who(r)->login, reference_familiar(&r->arena, &parsed), STR_NONE),
				 image_tag_fields, &tag, e);
		if (found < 0)
			return -1;
		if (found && image_get(r, t, tag.image_id, i, e) == 1)
			return 0;
		if (hex.n < 64 && is_hex(hex) && (found = image_by_id(r, t, hex, i, e)) != 0)
			return found < 0 ? -1 : 0;
	}
	return no_image(ref, e);
}

int image_find(struct req *r, struct view_txn *t, struct str ref, struct image *i, struct err *e)
{
	return image_lookup(r, t, ref, i, e) ?: project_image_authorize(r, t, i, e);
}

int image_here(struct req *r, struct str id, struct err *e)
{
	return image_there(r, STR_NONE, id, e);
}

int image_there(struct req *r, struct str node, struct str id, struct err *e)
{
	auto_view t = { 0 };

	if (view_begin(api_of(r)->view, &t, e) || restored_image_check(&t, who(r)->login, id, id, e))
		return -1;
	view_end(&t);
	if (api_of(r)->alone)
		return 0;
	return api_on(r, node, OP_IMAGE_HERE, image_call_fields, &(struct image_call){ who(r)->login, id }, NULL, NULL, NULL, 0, NULL, NULL,
	              FETCH_TIMEOUT_MS, e);
}

void image_happened(struct req *r, struct str id, const char *action)
{
	struct container_event ev = { .id = id, .action = str_of(action) };
	struct err ignored;

	api_command(r, CMD_IMAGE_EVENT, container_event_fields, &ev, NULL, NULL, &ignored);
}

int image_refs(struct req *r, struct view_txn *t, struct str id, struct image_view *v, struct err *e)
{
	auto_records s = view_keys(t, key_prefix(&r->arena, "t", who(r)->login, STR_NONE), e);

	if (s.failed)
		return -1;
	while (view_keys_next(&s)) {
		struct image_tag tag = { 0 };
		struct err ignored;

		if (rec_decode(&r->arena, s.val, image_tag_fields, &tag, &ignored) || !str_eq(tag.image_id, id))
			continue;
		strs_add(&r->arena, str_find(tag.ref, '@') >= 0 ? &v->digests : &v->tags, arena_str(&r->arena, tag.ref));
	}
	return 0;
}

int image_tags_of(struct req *r, struct view_txn *t, const struct reference *want, struct image_tags *out, struct err *e)
{
	struct reference one;
	size_t n = 0;

	if (view_list(t, &r->arena, key_prefix(&r->arena, "t", who(r)->login, STR_NONE), image_tag_fields, sizeof(*out->v), out, e))
		return -1;
	for (size_t i = 0; i < out->n; i++)
		if (reference_parse(&r->arena, out->v[i].ref, &one, NULL) == 0 && str_eq(one.host, want->host) && str_eq(one.path, want->path) &&
		    one.tag.n && (!want->tag.n || str_eq(one.tag, want->tag)))
			out->v[n++] = out->v[i];
	out->n = n;
	return 0;
}

int images_remove(struct req *r, int cmd, const struct field *f, const void *in, struct image_removed *out, struct err *e)
{
	struct image_delete_items *all = &out->items;
	struct image_removed step;

	do {
		step = (struct image_removed){ 0 };
		if (api_command(r, cmd, f, in, image_removed_fields, &step, e))
			return -1;
		for (size_t i = 0; i < step.items.n; i++) {
			all->v = arena_more(&r->arena, all->v, all->n, sizeof *all->v);
			all->v[all->n++] = step.items.v[i];
		}
	} while (step.more);
	return 0;
}

struct progress_line { struct str status, error; };
static const struct field progress_line_fields[] = {
	FIELD(1, progress_line, status, "status", 0),
	FIELD(2, progress_line, error,  "error",  0),
	FIELD_END
};

/* All of a job's progress; the last status is what came of it. */
int image_job_result(struct req *r, int fd, struct str *status, struct err *e)
{
	auto_buf b = BUF_INIT(PROGRESS_MAX);
	struct str rest, line;
	char chunk[4096];
	ssize_t n;

	while ((n = read(fd, chunk, sizeof(chunk))) > 0)
		buf_add(&b, chunk, (size_t)n);
	*status = STR_NONE;
	rest = arena_str(&r->arena, buf_as_str(&b));
	while (str_next(&rest, '\n', &line)) {
		struct progress_line p = { 0 };

		if (str_trim(line).n < 2)
			continue;
		if (json_decode(&r->arena, line, progress_line_fields, &p, e))
			return -1;
		if (p.error.n)                        /* what the pull process says reaches us as text only */
			return err_set(e, str_starts(p.error, STR("unauthorized")) ? EACCES : EIO, "%.*s", STR_ARG(str_head(p.error, 400)));
		*status = p.status;
	}
	return status->n ? 0 : err_set(e, EIO, "the node ended the operation without a word");
}

int image_job(struct req *r, int op, const struct pull_call *call, struct str *status, struct err *e)
{
	return image_job_with(r, STR_NONE, op, pull_call_fields, call, status, e);
}

int image_job_with(struct req *r, struct str node, int op, const struct field *f, const void *in, struct str *status, struct err *e)
{
	int fds[2], rc;

	if (pipe2(fds, O_CLOEXEC))
		return err_sys(e, "pipe");
	rc = api_on(r, node, op, f, in, NULL, NULL, &fds[1], 1, NULL, NULL, -1, e);
	close(fds[1]);
	if (rc == 0)
		rc = image_job_result(r, fds[0], status, e);
	close(fds[0]);
	return rc;
}
