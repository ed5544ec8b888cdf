/* The work of a pull process with any registry or archive. The first line is "KIND REFERENCE PLATFORM USER TOKEN" (enum image_job_kind); each
 * other is the next answer, "STATUS[\tHEADER]... BODY", or of a load the next member, "NAME BODY" or "NAME>LINK". "@3" stands for the hex digest of
 * the body of the third of these, and "#3" for its size. In a head "~" is a blank. Only public addresses are asked, one request at a time;
 * the client reads JSON. Nothing is looked up and nothing is sent. */
#include "fuzz/parts/fuzz.h"
#include "fuzz/parts/script.h"

#include "codec/json.h"
#include "codec/crypto/sha256.h"
#include "codec/tar.h"
#include "image/crew.h"
#include "image/pull.h"
#include "os/path.h"

#include <errno.h>
#include <fcntl.h>
#include <ifaddrs.h>
#include <netdb.h>

#pragma clang diagnostic ignored "-Wunused-parameter"

#define LINES 20

static struct arena arena;
static struct line { struct str head, body; char digest[DIGEST_TEXT + 1]; } lines[LINES];
static size_t nlines, answered;

static struct str expand(struct str s)
{
	auto_buf b = BUF_INIT(8 << 20);

	for (size_t i = 0; i < s.n; i++) {
		if ((s.p[i] != '@' && s.p[i] != '#') || i + 1 == s.n || s.p[i + 1] < '1' || s.p[i + 1] > '9')
			buf_char(&b, s.p[i]);
		else if (s.p[i++] == '@')
			buf_puts(&b, lines[s.p[i] - '1'].digest + 7);
		else
			buf_printf(&b, "%zu", lines[s.p[i] - '1'].body.n);
	}
	return arena_str(&arena, buf_as_str(&b));
}

/* From the last: an index names a manifest that comes after it. */
static void lines_read(struct str text)
{
	struct str line;

	memset(lines, 0, sizeof lines);
	for (nlines = answered = 0; nlines < LINES && text.n && str_next(&text, '\n', &line); nlines++)
		str_cut(line, ' ', &lines[nlines].head, &lines[nlines].body);
	for (size_t i = nlines; i--;) {
		lines[i].body = expand(lines[i].body);
		sha256_digest_of(lines[i].body, lines[i].digest);
		lines[i].head = expand(lines[i].head);
	}
}

/* --- the network --- */

int __real_getaddrinfo(const char *name, const char *port, const struct addrinfo *want, struct addrinfo **list);

int __wrap_getaddrinfo(const char *name, const char *port, const struct addrinfo *want, struct addrinfo **list)
{
	const struct addrinfo numeric = { .ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICHOST | AI_NUMERICSERV };

	return __real_getaddrinfo(name, port, &numeric, list) ? __real_getaddrinfo("203.0.113.1", port, &numeric, list) : 0;
}

int __wrap_getifaddrs(struct ifaddrs **all)
{
	*all = NULL;
	return 0;
}

int __wrap_connect(int fd, const struct sockaddr *to, socklen_t n)
{
	HOLDS(address_class_of(to) == ADDRESS_PUBLIC, "a private address is asked");
	return 0;
}

static void answer(struct script *s)
{
	auto_buf b = BUF_INIT(32 << 20);
	struct str request = buf_as_str(&s->heard), head, piece;
	struct http_head h;
	struct err e;
	int status;
	ptrdiff_t end = http_head_end(request, &status, &e);

	if (end > 0 && http_parse_request(&arena, str_head(request, (size_t)end), &h, &status, &e) == 0)
		HOLDS(h.chunked || (int64_t)request.n - end == (h.length > 0 ? h.length : 0), "a second request is in %.*s", STR_ARG(request));
	s->heard.n = 0;
	if (answered == nlines)
		return;
	head = lines[answered].head;
	buf_puts(&b, "HTTP/1.1 ");
	while (str_next(&head, '\t', &piece))
		buf_printf(&b, "%.*s\r\n", STR_ARG(piece));
	for (size_t i = 0; i < b.n; i++)
		b.p[i] = b.p[i] == '~' ? ' ' : b.p[i];
	if (str_find_str(buf_as_str(&b), STR("Length")) < 0 && str_find_str(buf_as_str(&b), STR("close")) < 0)
		buf_printf(&b, "Content-Length: %zu\r\n", lines[answered].body.n);
	buf_puts(&b, "\r\n");
	if (!str_starts(request, STR("HEAD")))
		buf_str(&b, lines[answered].body);
	answered++;
	s->says = arena_str(&arena, buf_as_str(&b));
}

struct conn *__wrap_conn_plain(int fd)
{
	struct script *s = script_new(STR_NONE);

	close(fd);
	s->answer = answer;
	return &s->conn;
}

struct conn *__wrap_tls_connect(int fd, const char *host, const struct tls_trust *trust, const struct tls_identity *id, int ms, struct err *e)
{
	HOLDS(!trust->insecure, "%s is trusted unseen", host);
	return __wrap_conn_plain(fd);
}

void __wrap_clock_sleep_ms(int ms)
{
}

/* In order, so that an input means the same each time. */
int __wrap_crew_run(struct crew *c, size_t threads, struct err *e)
{
	struct registry *r = registry_clone(c->registry);
	int rc = 0;

	for (size_t i = 0; i < c->n && rc == 0; i++)
		rc = c->piece(c->ctx, r, i, e);
	registry_free(r);
	return rc;
}

/* --- the node --- */

/* What is pushed is the first line's body, as configuration and as layer. */
int __wrap_ipc_call(struct ipc_client *to, struct arena *a, struct ipc_call *c, struct err *e)
{
	const struct layer_call *layer = c->in;
	struct push_item *item = c->out;

	switch (c->op) {
	case PULL_UNPACK:
		*(struct layer_reply *)c->out = (struct layer_reply){ true, layer->diff_id, layer->blob, 1 };
		return layer->blob.n ? 0 : err_set(e, EIO, "no stream is unpacked");
	case PULL_LAYER:
		HOLDS(digest_is(layer->diff_id), "%.*s is no digest", STR_ARG(layer->diff_id));
		return 0;
	case PULL_PUSHED:
		*item = (struct push_item){ .is_end = ((const struct push_ask *)c->in)->index > 0, .tag = STR("r.example/a:1"), .image.id = str_of(lines[0].digest) };
		strs_add(a, &item->image.layers, item->image.id);
		strs_add(a, &item->image.blobs, item->image.id);
		pairs_add(a, &item->sources, item->image.id, STR("other"));
		return 0;
	case PULL_BLOB:
		c->out_fds[c->out_nfds++] = file_of(lines[0].body);
	}
	return 0;
}

static void archive_write(int fd)
{
	struct tar_writer w;

	tar_writer_init(&w, tar_writer_to_fd, &fd);
	for (size_t i = 0; i < nlines; i++) {
		struct tar_entry t = { .type = lines[i].body.n ? TAR_LINK : TAR_SYMLINK };

		if (str_cut(lines[i].head, '>', &t.name, &t.link))
			tar_write_header(&w, &t, NULL);
		else
			tar_write_file(&w, lines[i].head.p, 0644, lines[i].body, NULL);
	}
	lseek(fd, 0, SEEK_SET);
}

static void check_progress(int fd)
{
	struct str all = file_text(&arena, fd), line;
	struct err e;

	HOLDS(str_find(all, PROGRESS_END) == (ptrdiff_t)all.n - 1, "the progress has not one end");
	while (all.n > 1 && str_next(&all, '\n', &line))
		HOLDS(!json_check(line, &e) || strstr(e.msg, "NUL"), "%s: %.*s", e.msg, STR_ARG(line));
}

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
	auto_fd input = file_of(STR("")), progress = file_of(STR("")), above = open("/dev/shm", O_PATH | O_CLOEXEC), blobs = -1;
	struct pull job = { .arena = &arena, .input = input, .certs = -1, .progress = { progress, PTHREAD_MUTEX_INITIALIZER },
		.start.call = { .password = STR("secret"), .message = STR("name"), .limit = 2 } };
	struct pull_call *call = &job.start.call;
	struct str kind, first, rest, *words[] = { &kind, &call->ref, &call->platform, &call->username, &call->identity_token };
	char dir[] = "/dev/shm/triton-fuzz-XXXXXX";
	struct err e = { 0 };
	int were_open;

	str_cut(str_make(p, n), '\n', &first, &rest);
	for (size_t i = 0; i < sizeof words / sizeof *words; i++)
		str_cut(first, ' ', words[i], &first);
	if (!str_to_i64(kind, &job.start.kind) || job.start.kind == IMAGE_IMPORT || job.start.kind == IMAGE_COMMIT || !rest.n)
		return 0;
	lines_read(rest);
	if (job.start.kind == IMAGE_LOAD)
		archive_write(input);
	HOLDS(mkdtemp(dir), "no directory");
	job.blobs = blobs = open(dir, O_RDONLY | O_CLOEXEC);
	were_open = open_fds();
	if (pull_run(&job, &e) && getenv("FUZZ_SHOW"))
		fprintf(stderr, "- %s\n", e.msg);
	HOLDS(open_fds() + (job.input < 0) == were_open, "a descriptor is left open");
	input = job.input;                            /* a fetch closes it */
	check_progress(progress);
	MUST(path_remove_tree(above, strrchr(dir, '/') + 1, &e), e);
	arena_release(&arena);
	return 0;
}
