/* The pushing half of the registry client (OCI distribution-spec 1.1, "Pushing blobs", "Mounting a blob from another repository").
 * An upload's place is named by the registry: on itself it gets our credentials, elsewhere none. */
#include "image/registry_private.h"

#include "codec/crypto/sha256.h"

#include <errno.h>
#include <unistd.h>

int registry_has(struct registry *r, struct str digest, int64_t *size, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct str path = arena_printf(&a, "/v2/%.*s/blobs/%.*s", STR_ARG(r->c.ref.path), STR_ARG(digest));
	struct http_client *from;
	struct http_head h;

	if (registry_ask(r, "HEAD", path, STR_NONE, STR_NONE, &from, &h, e))
		return -1;
	if (h.status == 404)
		return 0;
	if (h.status != 200)
		return registry_bad(r, from, &h, NULL, e);
	*size = h.length;
	return h.length >= 0;                         /* without a size it cannot be named in a manifest */
}

/* POST for a session, perhaps with a mount. 1 mounted, 0 a session is open, -1. */
static int open_session(struct registry *r, struct str query, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct str path = arena_printf(&a, "/v2/%.*s/blobs/uploads/%.*s", STR_ARG(r->c.ref.path), STR_ARG(query)), location;
	struct url place;
	struct http_client *from;
	struct http_head h;

	if (registry_ask(r, "POST", path, STR_NONE, STR_NONE, &from, &h, e))
		return -1;
	if (h.status == 201 && query.n)
		return 1;
	if (h.status != 202)
		return registry_bad(r, from, &h, NULL, e);
	location = http_header(&h, "Location");
	if (!location.n)
		return err_set(e, EPROTO, "the registry does not say where an upload goes");
	place = r->route.url;
	place.path = arena_str(&r->arena, r->answered_by.path);
	if (url_resolve(&r->arena, &place, location, e))
		return err_wrap(e, "upload");
	r->session = place;
	return 0;
}

int registry_mount(struct registry *r, struct str digest, struct str source, struct err *e)
{
	auto_buf query = BUF_INIT(4096);

	buf_puts(&query, "?mount=");
	http_escape(&query, digest);
	buf_puts(&query, "&from=");
	http_escape(&query, source);
	return open_session(r, buf_as_str(&query), e);
}

#define COMMIT_MS (15 * 60 * 1000)                    /* with all of a blob registries check it and move it to its place before they answer: gigabytes */

static int upload_once(struct registry *r, struct str digest, const struct http_upload *body, int attempt, struct err *e)
{
	struct registry_request q = { .method = "PUT", .headers = STR("Content-Type: application/octet-stream\r\n"), .upload = body,
		.answer_ms = COMMIT_MS };
	auto_arena a = ARENA_INIT;
	struct http_client *to;
	struct http_head h;

	if ((!r->session.host.n && open_session(r, STR_NONE, e) < 0) || auth_renew(r, &r->auth, e))
		return -1;
	q.url = r->session;
	q.url.path = arena_printf(&a, "%.*s%cdigest=%.*s", STR_ARG(q.url.path), str_find(q.url.path, '?') < 0 ? '?' : '&', STR_ARG(digest));
	r->session = (struct url){ 0 };               /* it serves once, however this ends */
	to = registry_client(r, &q.url, e);
	if (!to)
		return err_wrap(e, "upload");
	if (lseek(body->fd, 0, SEEK_SET) < 0)
		return err_sys(e, "read a layer");
	if (to == &r->api)
		q.authorization = r->auth.header;
	if (registry_send(to, &q, &h, e))
		return -1;
	if (h.status == 401 && to == &r->api)         /* the token grew old on the way */
		return auth_answer(r, &r->auth, &h, e) ? -1 : err_set(e, EAGAIN, "unauthorized: authentication required");
	if (registry_wait_out_limit(r, &h, attempt))
		return err_set(e, EAGAIN, "toomanyrequests");
	return h.status == 201 ? 0 : registry_bad(r, to, &h, "the upload", e);
}

int registry_upload(struct registry *r, struct str digest, int fd, int64_t size, void (*tell)(void *ctx, int64_t done), void *ctx,
                    struct err *e)
{
	struct http_upload body = { fd, size, tell, ctx };
	int attempt;

	for (attempt = 0; upload_once(r, digest, &body, attempt, e); attempt++) {
		if (attempt + 1 == REGISTRY_TRIES || !registry_is_passing(e))
			return -1;
		registry_pause(r, attempt);
	}
	return 0;
}

static int put_manifest_once(struct registry *r, struct str path, struct str headers, struct str body, struct err *e)
{
	char digest[DIGEST_TEXT + 1];
	struct http_client *from;
	struct http_head h;
	struct str got;

	if (registry_ask(r, "PUT", path, headers, body, &from, &h, e))
		return -1;
	if (h.status != 201)
		return registry_bad(r, from, &h, NULL, e);
	got = http_header(&h, "Docker-Content-Digest");
	sha256_digest_of(body, digest);
	return !got.n || str_is(got, digest) ? 0 : err_set(e, EBADMSG, "the registry keeps another manifest than it was given: %.*s",
	                                                   STR_ARG(str_head(got, DIGEST_TEXT)));
}

int registry_put_manifest(struct registry *r, struct str tag, struct str type, struct str body, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct str path = arena_printf(&a, "/v2/%.*s/manifests/%.*s", STR_ARG(r->c.ref.path), STR_ARG(tag));
	struct str headers = arena_printf(&a, "Content-Type: %.*s\r\n", STR_ARG(type));
	int attempt;

	for (attempt = 0; put_manifest_once(r, path, headers, body, e); attempt++) {
		if (attempt == 2 || !registry_is_passing(e))
			return -1;
		registry_pause(r, attempt);
	}
	return 0;
}
