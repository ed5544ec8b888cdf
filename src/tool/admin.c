#include "tool/admin.h"

#include "codec/json.h"
#include "model/messages.h"
#include "os/fd.h"
#include "portable/client.h"
#include "tool/account/act_as.h"
#include "tool/applet.h"
#include "tool/docker_context.h"
#include "tool/managers.h"
#include "tool/profile.h"
#include "tool/table.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ANSWER_MAX (64 << 20)

struct api_error { struct str message; };
static const struct field api_error_fields[] = { FIELD(1, api_error, message, "message", 0), FIELD_END };

/* Root on a node means that node even while serve is down: a profile may be of another data center. */
static int choose_default(struct admin *c, struct err *e)
{
	struct strs logins = { 0 }, with_context = { 0 };
	const char *chosen = getenv("TRITON_AS");

	if (chosen && *chosen) {
		c->as = chosen;
		return 0;
	}
	if (CLIENT_BUILD || (access(ADMIN_RUN_DIR, W_OK) && access("/var/lib/triton/node", W_OK)))
		logins = profile_list(&c->arena);
	for (size_t i = 0; i < logins.n; i++)
		if (docker_uses_login(&c->arena, logins.v[i]))
			logins = (struct strs){ &logins.v[i], 1 };
	for (size_t i = 0; i < logins.n; i++) /* `triton install` makes one, for the account that it means for everyday use */
		if (docker_has_context(&c->arena, logins.v[i]))
			strs_add(&c->arena, &with_context, logins.v[i]);
	if (with_context.n == 1)
		logins = with_context;
	if (logins.n > 1)
		return err_set(e, EINVAL, "several accounts are set up (%s, %s%s); choose one with --as LOGIN",
			       logins.v[0].p, logins.v[1].p, logins.n > 2 ? ", ..." : "");
	if (logins.n)
		c->as = logins.v[0].p;
	else if (CLIENT_BUILD)
		return err_set(e, ENOENT, "nothing is set up yet; run `triton setup -k KEY URL`");
	else
		c->run_dir = ADMIN_RUN_DIR;
	return 0;
}

static int use_profile(struct admin *c, struct err *e)
{
	struct arena *a = &c->arena;
	struct profile p;
	struct url url;

	if (profile_load(a, c->as, &p, e) || (c->act_as && act_as_profile(a, &p, c->act_as, NULL, e)))
		return -1;
	if (url_parse(a, arena_printf(a, "https%.*s", STR_ARG(str_drop(p.docker_host, strlen("tcp")))), &url, e) ||
	    !(c->identity = profile_identity(a, &p, &c->http.trust.ca_pem, e)))
		return err_wrap(e, "run `triton setup` again for account %s", c->as);
	c->http.host = url.host;
	c->http.port = url.port;
	c->http.tls = true;
	c->http.identity = c->identity;
	return 0;
}

int admin_choose(struct admin *c, struct err *e)
{
	if (c->http.tls || c->http.unix_path.n || c->http.dial)
		return 0;
	if (CLIENT_BUILD && c->run_dir)
		return err_set(e, ENOTSUP, "--run-dir" NEEDS_LINUX);
	if (c->as && c->run_dir)
		return err_set(e, EINVAL, "give either --as, to work remotely, or --run-dir, for an instance on this machine");
	act_as_choose(c);
	if (!c->as && !c->run_dir && choose_default(c, e))
		return -1;
	if (c->as)
		return use_profile(c, e);
	if (c->act_as)
		return err_set(e, EPERM, "--act-as needs the SSH key of an operator's account; run `triton setup` with one, and choose it with --as");
	c->http.unix_path = arena_printf(&c->arena, "%s/docker.sock", c->run_dir);
	return 0;
}

struct str admin_endpoint(struct admin *c)
{
	if (!c->as)
		return arena_printf(&c->arena, "unix://%.*s", STR_ARG(c->http.unix_path));
	return arena_printf(&c->arena, "tcp://%.*s", STR_ARG(url_authority(&c->arena, c->http.host, c->http.port, 0)));
}

int admin_finish(struct admin *c, const char *command, int rc, const struct err *e)
{
	bool unwritten = fflush(stdout) != 0;

	if (rc)
		fprintf(stderr, "triton %s: %s\n", command, lines_clean(&c->arena, str_of(e->msg)).p);
	http_client_release(&c->http);
	tls_identity_free(c->identity);
	arena_release(&c->arena);
	return rc || unwritten;
}

static int not_reached(struct admin *c, const struct err *why, struct err *e)
{
	if (c->as && strstr(why->msg, TLS_UNKNOWN_CA))
		return err_set(e, why->code, "%s (account %s; if the CA has been rotated, run `triton setup` with the new fingerprint)", why->msg, c->as);
	if (c->as)
		return err_set(e, why->code, "%s (account %s; if that node is down, run `triton setup` with another node's URL)", why->msg, c->as);
	if (why->code == EACCES || why->code == EPERM)
		return err_set(e, EACCES, "%s/docker.sock is for root only; try with sudo", c->run_dir);
	if (why->code == ENOENT || why->code == ECONNREFUSED)
		return err_set(e, ECONNREFUSED, "nothing answers on %s/docker.sock; is `triton serve` running there? (--run-dir DIR names another instance; on a laptop, run `triton install` or `triton setup` first)",
			       c->run_dir);
	return err_set(e, why->code, "%s/docker.sock: %s", c->run_dir, why->msg);
}

static int refused(struct admin *c, int status, struct err *e)
{
	struct api_error said = { 0 };
	struct str body;
	struct err ignored;

	c->refusal = status;
	if (http_body(&c->http, &c->arena, 1 << 20, &body, &ignored) == 0 &&
	    json_decode(&c->arena, body, api_error_fields, &said, &ignored) == 0 && said.message.n)
		return err_set(e, status == 503 ? EAGAIN : EIO, "%.*s%s", STR_ARG(str_head(said.message, 400)),
			       str_is(said.message, MSG_NO_SUCH_PAGE) ? ": the node runs an older release of triton; upgrade it" : "");
	return err_set(e, EIO, "the instance answered with status %d", status);
}

/* Without a majority a node shows root what it knows (docs/operating/operating.md). Nobody may take that, or a backup of it, for all there is. */
static void tell_old(struct admin *c, const struct http_head *head)
{
	struct str why = http_header(head, "Triton-Stale");

	if (why.n && !c->old)
		fprintf(stderr, "triton: warning: what this node knows may be old: %.*s\n", STR_ARG(why));
	c->old |= why.n > 0;
}

struct str admin_local_headers;

static struct str headers_of(struct admin *c, const char *own)
{
	return arena_printf(&c->arena, "%s%.*s%.*s", own, STR_ARG(c->headers), STR_ARG((c->as ? STR("") : admin_local_headers)));
}

/* Such a request has had no effect. */
static bool needs_other_node(const struct err *why)
{
	return strstr(why->msg, "this node was removed from the data center") || strstr(why->msg, " cannot remove itself;");
}

int admin_open(struct admin *c, const char *method, struct str target, struct str body, struct err *e)
{
	struct http_head head = { 0 };
	struct err why = { 0 };

	if (admin_choose(c, e))
		return -1;
	if (managers_connect(c, &why) ||
	    http_request(&c->http, method, target, headers_of(c, body.n ? "Content-Type: application/json\r\n" : ""), body, &head, &why))
		return not_reached(c, &why, e);
	tell_old(c, &head);
	if (head.status < 400)
		return 0;
	refused(c, head.status, &why);
	if (needs_other_node(&why) && managers_leave(c))
		return admin_open(c, method, target, body, e);
	return err_set(e, why.code, "%s", why.msg);
}

int admin_upload(struct admin *c, const char *method, struct str target, const struct http_upload *body, struct err *e)
{
	struct http_head head = { 0 };
	struct err why = { 0 };

	if (admin_choose(c, e))
		return -1;
	if (managers_connect(c, &why) ||
	    http_request_fd(&c->http, method, target, headers_of(c, "Content-Type: application/octet-stream\r\n"), body, &head, &why))
		return not_reached(c, &why, e);
	tell_old(c, &head);
	return head.status >= 400 ? refused(c, head.status, e) : 0;
}

int admin_call(struct admin *c, const char *method, struct str target, struct str body, struct str *out, struct err *e)
{
	if (admin_open(c, method, target, body, e))
		return -1;
	return http_body(&c->http, &c->arena, ANSWER_MAX, out, e);
}

struct str admin_path(struct admin *c, const char *prefix, const char *word, const char *suffix)
{
	auto_buf b = BUF_INIT(64 << 10);

	buf_puts(&b, prefix);
	http_escape(&b, str_of(word));
	buf_puts(&b, suffix);
	return arena_str(&c->arena, buf_as_str(&b));
}

int admin_file(struct admin *c, const char *path, size_t max, struct str *out, struct err *e)
{
	auto_fd opened = -1;
	int fd = 0;
	char *p = arena_alloc(&c->arena, max + 1);
	ssize_t n;

	if (strcmp(path, "-") != 0 && (fd = opened = open(path, O_RDONLY | O_CLOEXEC)) < 0)
		return err_sys(e, "cannot read %s", path);
	n = fd_read_full(fd, p, max + 1);
	if (n < 0)
		return err_sys(e, "cannot read %s", path);
	if (n == 0)
		return err_set(e, EINVAL, "%s is empty", path);
	if ((size_t)n > max)
		return err_set(e, EFBIG, "%s is longer than %zu bytes, so it is not what is wanted here", path, max);
	*out = str_make(p, (size_t)n);
	return 0;
}

void admin_puts(struct str text)
{
	size_t done = 0;

	for (size_t i = 0; i + 1 < text.n; i++) {     /* JSON may have C1 controls, which a terminal obeys; their escapes mean the same */
		unsigned char next = (unsigned char)text.p[i + 1];

		if ((unsigned char)text.p[i] != 0xc2 || next < 0x80 || next >= 0xa0)
			continue;
		fwrite(text.p + done, 1, i - done, stdout);
		printf("\\u%04x", next);
		done = i + 2;
	}
	fwrite(text.p + done, 1, text.n - done, stdout);
	if (text.n && text.p[text.n - 1] != '\n')
		putchar('\n');
}

void admin_print_json(const struct field *f, const void *object)
{
	auto_buf b = BUF_INIT(64 << 20);

	json_encode(&b, f, object);
	admin_puts(buf_as_str(&b));
}

static const struct admin_verb *verb_find(const struct admin_verb *verbs, const char *name)
{
	for (; verbs->name; verbs++)
		if (str_eq(verb_long_form(str_of(verbs->name)), verb_long_form(str_of(name))))
			return verbs;
	return NULL;
}

static int __attribute__((format(printf, 2, 3))) usage(const char *command, const char *fmt, ...)
{
	va_list ap;

	fprintf(stderr, "triton %s: ", command);
	va_start(ap, fmt);
	vfprintf(stderr, fmt, ap);
	va_end(ap);
	fprintf(stderr, "; `triton help %s` shows how\n", command);
	return 2;
}

int admin_verbs(const char *command, const struct option *options, const struct admin_verb *verbs, int argc, char **argv)
{
	struct admin c = ADMIN_INIT;
	struct err e = { 0 };
	int words = options_parse(options, command, argc, argv, &c, &e), most;
	const struct option *stray;
	const struct admin_verb *v;

	if (words < 0) {
		fprintf(stderr, "triton %s: %s\n", command, e.msg);
		return 2;
	}
	v = words ? verb_find(verbs, argv[1]) : NULL;
	if (!v || words - 1 < v->words) {
		if (v)
			usage(command, "%s needs more arguments", v->name);
		else if (words)
			usage(command, "unknown subcommand %s", argv[1]);
		else
			usage(command, "a subcommand is missing");
		help_synopsis(command, v ? v->name : "", stderr);
		return 2;
	}
	most = v->words + (v->flags & ADMIN_OPTIONAL_WORD ? 1 : 0);
	if (words - 1 > most && !(v->flags & ADMIN_MORE_WORDS))
		return usage(command, "%s is one word too many", argv[2 + most]);
	if ((stray = options_stray(options, &c, v->name)))
		return usage(command, "%s takes no --%s", v->name, stray->name);
	if (words + 1 < argc)
		argv[words + 1] = NULL;                 /* flags were moved out of the way; what they left is no word */
	return admin_finish(&c, command, v->run(&c, argv + 2, &e), &e);
}
