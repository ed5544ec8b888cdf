/* ADD and import of a URL: the file is fetched by a pull process, like everything else that comes from the network. ADD gets it as an archive
 * with this one file. */
#include "image/egress.h"
#include "image/pull.h"

#include "base/clock.h"
#include "base/fd.h"
#include "codec/tar.h"
#include "http/client.h"
#include "os/path.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#define FETCH_MAX (16ll << 30)
#define REDIRECTS 10
#define CHUNK     (64 << 10)

/* One request. The answer's head; its body is read from `c`. Only the account itself, or one of its ports, may name localhost: *most says so. */
static int ask(struct pull *p, struct http_client *c, const struct url *url, enum address_class *most, struct http_head *h, struct err *e)
{
	/* Never a node: what listens there takes us for one of its own. */
	const struct address_scope scope = { .most = *most, .is_filtered = !p->start.is_private_ok, .localhost = &p->start.localhost };
	struct egress_route route = { .url = *url };

	if (egress_route(p->arena, &p->start.egress, &scope, &route, e))
		return e->code == EACCES ? err_set(e, EACCES, "downloads from the address of %.*s are not allowed", STR_ARG(url->host)) : -1;
	if (route.class != ADDRESS_LOOPBACK)
		*most = ADDRESS_PRIVATE;
	http_client_release(c);
	*c = egress_client(&route);
	c->trust.ca_pem = p->ca_pem;
	return http_request(c, "GET", url->path, egress_user_agent(p->arena), STR_NONE, h, e);
}

/* Its length is known only in the end, and an archive says it first. */
static int spool(struct pull *p, struct http_client *c, int fd, int64_t announced, int64_t *size, struct err *e)
{
	static char chunk[CHUNK];
	int64_t told_ms = clock_mono_ms();
	ssize_t n;

	for (*size = 0; (n = http_body_read(c, chunk, sizeof chunk, e)) > 0; *size += n) {
		if (progress_is_over(&p->progress))
			return err_set(e, EPIPE, "the client has gone");
		if (*size + n > FETCH_MAX)
			return err_set(e, EFBIG, "the file is larger than %lld bytes", FETCH_MAX);
		if (fd_write_all(fd, chunk, (size_t)n))
			return err_sys(e, "keep the file");
		if (p->start.kind == IMAGE_IMPORT && clock_mono_ms() - told_ms >= 100) {
			told_ms = clock_mono_ms();
			progress_amount(&p->progress, STR_NONE, "Importing", *size + n, announced > 0 ? announced : 0);
		}
	}
	return (int)n;
}

static int hand_on(struct pull *p, int fd, int64_t size, int64_t mtime_ns, struct err *e)
{
	static char chunk[CHUNK];
	const struct tar_entry t = { .name = p->start.call.message, .type = TAR_FILE, .mode = 0600, .size = size, .mtime_ns = mtime_ns };
	struct tar_writer w;
	ssize_t n;

	tar_writer_init(&w, tar_writer_to_fd, &p->input);
	if (tar_write_header(&w, &t, e))
		return err_wrap(e, "pass on the file");
	while ((n = read(fd, chunk, sizeof chunk)) > 0)
		if (tar_write_data(&w, chunk, (size_t)n, e))
			return -1;
	return n < 0 ? err_sys(e, "read the file") : tar_write_end(&w, e);
}

static int fetch(struct pull *p, struct http_client *c, struct str text, struct http_head *h, struct err *e)
{
	enum address_class most = ADDRESS_LOOPBACK;
	struct url url;

	if (url_parse(p->arena, text, &url, e))
		return -1;
	for (int hops = 0; hops <= REDIRECTS; hops++) {
		if (ask(p, c, &url, &most, h, e))
			return -1;
		if (h->status == 200)
			return 0;
		if (!http_is_redirect(h))
			return err_set(e, ENOENT, "failed to GET %.*s with status %d", STR_ARG(str_head(text, 200)), h->status);
		if (url_resolve(p->arena, &url, http_header(h, "Location"), e))
			return -1;
	}
	return err_set(e, ELOOP, "it redirects more than %d times", REDIRECTS);
}

int pull_download(struct pull *p, struct str url, int64_t *size, int64_t *mtime_ns, struct err *e)
{
	struct http_client c = { 0 };
	struct http_head h = { 0 };
	auto_fd fd = path_open(p->blobs, "fetch", O_RDWR | O_CREAT | O_EXCL, 0600, e);
	bool failed = fd < 0 || fetch(p, &c, url, &h, e) || spool(p, &c, fd, h.length, size, e);

	if (failed || !clock_parse_http_date(http_header(&h, "Last-Modified"), mtime_ns))
		*mtime_ns = 0;
	http_client_release(&c);
	if (failed)
		return -1;
	return lseek(fd, 0, SEEK_SET) ? err_sys(e, "read the file") : fd_take(&fd);
}

int pull_fetch(struct pull *p, struct last_lines *last, struct err *e)
{
	int64_t size = 0, mtime_ns;
	auto_fd fd = pull_download(p, p->start.call.ref, &size, &mtime_ns, e);
	int rc = -1;

	if (fd >= 0) {
		progress_line(&p->progress, STR("downloaded")); /* the builder waits for it, and for its client's end */
		rc = hand_on(p, fd, size, mtime_ns, e);
	}
	close(p->input);                              /* that was all: who reads it goes on */
	p->input = -1;
	if (rc)
		return err_wrap(e, "%.*s", STR_ARG(str_head(p->start.call.ref, 200)));
	strs_add(p->arena, &last->status, STR("fetched"));
	return 0;
}
