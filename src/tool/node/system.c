/* `triton node reboot`, `poweroff` and `upgrade`. */
#include "tool/verbs.h"

#include "base/clock.h"
#include "base/fd.h"
#include "codec/crypto/sha256.h"
#include "model/admin.h"
#include "model/node/system.h"
#include "tool/request.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>

#define WRITE_MS       600000
#define POLL_MS        2000
#define POLL_STALL_MS  20000
#define RETURN_MINUTES 30 /* two boots of a server, and the trial between them */

struct image_file {
	struct http_upload body;
	char digest[DIGEST_TEXT + 1]; /* "" for a pipe */
	int64_t quarters_sent;
};

static int power(struct admin *c, const char *node, const char *route, const char *does,
                 struct err *e)
{
	if (admin_do(c, "POST", admin_path(c, "/triton/v1/nodes/", node, route), e))
		return -1;
	admin_report(c, "Node %s stops its containers and %s.", node, does);
	return 0;
}

int node_reboot(struct admin *c, char **word, struct err *e)
{
	return power(c, word[0], "/reboot", "reboots", e);
}

int node_poweroff(struct admin *c, char **word, struct err *e)
{
	return power(c, word[0], "/poweroff", "powers off", e);
}

static void progress(void *ctx, int64_t done)
{
	struct image_file *f = ctx;

	if (f->body.size <= 0 || done * 4 / f->body.size == f->quarters_sent)
		return;
	f->quarters_sent = done * 4 / f->body.size;
	fprintf(stderr, "  %lld of %lld MiB\n", (long long)(done >> 20),
	        (long long)(f->body.size >> 20));
}

/* Errors are expected meanwhile: the node that we talk to may be the one that reboots. */
static int await_return(struct admin *c, struct str path, struct str boot_id,
                        struct system_reply *now, struct err *e)
{
	int64_t deadline = clock_mono_ms() + RETURN_MINUTES * 60000;

	c->old = true; /* no warning about the quorum */
	c->http.stall_ms = POLL_STALL_MS;
	while (clock_mono_ms() < deadline) {
		http_client_release(&c->http);
		clock_sleep_ms(POLL_MS);
		*now = (struct system_reply){ 0 };
		if (admin_ask(c, "GET", path, system_reply_fields, now, e) == 0 && !now->trial &&
		    !str_eq(now->boot_id, boot_id))
			return 0;
	}
	return err_set(e, ETIMEDOUT, "the node is not back after %d minutes; look at its console",
	               RETURN_MINUTES);
}

static int report(struct admin *c, const char *node, const char *runs, const struct system_reply *s)
{
	if (c->json)
		admin_print_json(system_reply_fields, s);
	else
		printf("Node %s %s triton %.*s (%.*s) from slot %.*s.\n", node, runs,
		       STR_ARG(s->version), STR_ARG(str_head(s->image, 19)), STR_ARG(s->slot));
	fflush(stdout);
	return 0;
}

static int upgrade(struct admin *c, const char *node, struct image_file *f, struct err *e)
{
	struct str path = admin_path(c, "/triton/v1/nodes/", node, "/system");
	struct system_reply before = { 0 }, after;

	if (admin_ask(c, "GET", path, system_reply_fields, &before, e))
		return -1;
	if (*f->digest && str_is(before.image, f->digest) && !before.trial)
		return report(c, node, "already runs", &before);
	fprintf(stderr, "Sending the system to node %s\n", node);
	lseek(f->body.fd, 0, SEEK_SET);
	f->quarters_sent = 0;
	http_client_release(&c->http);
	c->http.stall_ms = WRITE_MS;
	if (admin_upload(c, "PUT", path, &f->body, e))
		return -1;
	fprintf(stderr, "Waiting for node %s to reboot\n", node);
	if (await_return(c, path, before.boot_id, &after, e))
		return -1;
	if (str_eq(after.slot, before.slot))
		return err_set(
			e, EIO,
			"the new system did not come up on node %s, which fell back to triton %.*s",
			node, STR_ARG(after.version));
	return report(c, node, "now runs", &after);
}

static int check_healthy(struct admin *c, struct status *s, struct err *e)
{
	*s = (struct status){ 0 };
	if (admin_ask(c, "GET", STR("/triton/v1/status"), status_fields, s, e))
		return -1;
	for (size_t i = 0; i < s->nodes.n; i++)
		if (s->nodes.v[i].stale)
			return err_set(e, EAGAIN,
			               "node %.*s does not respond, so a reboot could cost the "
			               "quorum; bring it back, or upgrade nodes by name",
			               STR_ARG(s->nodes.v[i].name));
	return s->quorum ? 0 : err_set(e, EAGAIN, "the data center has no quorum");
}

static int await_healthy(struct admin *c, struct status *s, struct err *e)
{
	for (int tries = 15; check_healthy(c, s, e); clock_sleep_ms(POLL_MS))
		if (!tries--)
			return -1;
	return 0;
}

static int upgrade_all(struct admin *c, struct image_file *f, struct err *e)
{
	struct status s, now;
	size_t done = 0;

	if (f->body.size < 0)
		return err_set(e, EINVAL, "--all needs a file, not a pipe");
	if (check_healthy(c, &s, e))
		return -1;
	for (int leader = 0; leader <= 1; leader++) {
		for (const struct node_status *n = s.nodes.v; n < s.nodes.v + s.nodes.n; n++) {
			const char *name = arena_cstr(&c->arena, n->name);

			if ((n->server == s.state.leader_server) != leader)
				continue;
			if (!str_starts(n->os, STR(SYSTEM_OS)))
				fprintf(stderr, "Skipping node %s, which runs %.*s\n", name,
				        STR_ARG(n->os));
			else if ((done++ && await_healthy(c, &now, e)) || upgrade(c, name, f, e))
				return -1;
		}
	}
	return done ? 0 : err_set(e, ENOENT, "no node runs triton's system image");
}

int node_upgrade(struct admin *c, char **word, struct err *e)
{
	if (c->all == (word[1] != NULL))
		return err_set(e, EINVAL, "upgrade takes NODE FILE, or --all FILE");

	const char *path = word[c->all ? 0 : 1];
	auto_fd fd = strcmp(path, "-") ? open(path, O_RDONLY | O_CLOEXEC) : dup(0);
	struct image_file f = { .body = { fd, -1, progress, &f } };
	struct stat st;

	if (fd < 0 || fstat(fd, &st))
		return err_sys(e, "cannot read %s", path);
	if (!S_ISFIFO(st.st_mode) && !S_ISSOCK(st.st_mode)) {
		f.body.size = st.st_size;
		if (pread(fd, f.digest, DIGEST_TEXT, st.st_size - SYSTEM_TRAILER) < 0 ||
		    !digest_is(str_of(f.digest)))
			return err_set(e, EINVAL,
			               "%s is not a complete system image; use the "
			               "triton-system.img that `make usb` writes",
			               path);
	}
	return c->all ? upgrade_all(c, &f, e) : upgrade(c, word[0], &f, e);
}
