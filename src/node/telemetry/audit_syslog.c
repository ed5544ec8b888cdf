/* Sends this node's audit log to the data center's syslog server. A child follows the files, so no
 * request waits for the server, and it notes how far it came, so an outage loses only what the
 * files no longer hold. */
#include "node/telemetry/telemetry.h"

#include "audit/files.h"
#include "audit/line.h"
#include "base/clock.h"
#include "base/log.h"
#include "model/audit_syslog.h"
#include "node/child.h"
#include "os/path.h"
#include "os/proc.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>

#define LOOK_MS   2000
#define FOLLOW_MS 250
#define RETRY_MS  1000
#define SENT_FILE "sent"

/* --- the child --- */

struct progress {         /* the content of SENT_FILE */
	int64_t since_ns; /* of the setting that it belongs to */
	struct audit_position at[AUDIT_LOGS];
};

struct sender {
	struct log_dest dest;
	struct log_speaker speaker;
	struct progress sent;
	struct buf message;
	int dir, file, sock;
};

static const struct address_scope anywhere = { .most = ADDRESS_LOOPBACK, .own = true };

static bool is_closed(const struct sender *s)
{
	struct pollfd p = { .fd = s->sock, .events = POLLRDHUP };

	return !s->dest.udp && poll(&p, 1, 0) != 0;
}

static int send_line(void *ctx, struct str text, struct err *e)
{
	struct sender *s = ctx;
	struct log_line line = { .text = text };

	if (text.n > AUDIT_LINE_MAX || !audit_time_of(text, &line.time_ns) ||
	    line.time_ns < s->sent.since_ns)
		return 0;
	if (s->sock >= 0 && is_closed(s))
		fd_close(&s->sock);
	if (s->sock < 0 && (s->sock = logs_connect(&s->dest, &anywhere, e)) < 0)
		return -1;
	s->message.n = 0;
	log_message(&s->message, &s->dest, &s->speaker, &line);
	errno = ETIMEDOUT; /* the reason for a short count */
	if (send(s->sock, s->message.p, s->message.n, MSG_NOSIGNAL) == (ssize_t)s->message.n)
		return 0;
	err_sys(e, "send");
	fd_close(&s->sock);
	return -1;
}

/* Some of each log. Returns as audit_follow(). */
static int send_some(struct sender *s, struct err *e)
{
	const struct progress before = s->sent;
	int rc = 0, more = 0;

	for (enum audit_log log = 0; log < AUDIT_LOGS && rc >= 0; log++) {
		rc = audit_follow(s->dir, log, &s->sent.at[log], send_line, s, e);
		more |= rc > 0;
	}
	/* If this fails, the next sender repeats some lines. */
	if (memcmp(&before, &s->sent, sizeof before) != 0 &&
	    pwrite(s->file, &s->sent, sizeof s->sent, 0) < 0)
		log_debug("cannot note what was sent of the audit log");
	return rc < 0 ? -1 : more;
}

static _Noreturn void sender_run(struct sender *s, const struct audit_syslog *setting)
{
	bool failing = false;

	if (pread(s->file, &s->sent, sizeof s->sent, 0) != sizeof s->sent ||
	    s->sent.since_ns != setting->since.ns)
		s->sent = (struct progress){ .since_ns = setting->since.ns };
	for (;;) {
		struct err e = { 0 };
		int rc = send_some(s, &e);

		if (rc < 0 && !failing)
			log_failed("cannot send the audit log; it is sent when the server is back",
			           &e, L("server", setting->url));
		failing = rc < 0;
		if (rc <= 0)
			clock_sleep_ms(failing ? RETRY_MS : FOLLOW_MS);
	}
}

static _Noreturn void sender_main(struct node_role *n, const struct audit_syslog *setting,
                                  struct str name, int dir, int file)
{
	struct sender s = {
		.speaker = { .host = name, .tag = STR("triton-audit"), .pid = getpid() },
		.message = BUF_INIT((size_t)2 * AUDIT_LINE_MAX),
		.dir = dir,
		.file = file,
		.sock = -1,
	};
	struct err e = { 0 };

	if (audit_reader_enter(n, STR(OPERATOR_ACCOUNT), "triton-syslog", dir, file, true, &e) ==
	            0 &&
	    audit_syslog_parse(setting->url, &s.dest, &e) == 0)
		sender_run(&s, setting);
	log_failed("cannot send the audit log", &e);
	_exit(1);
}

/* --- in the node role --- */

static struct {
	struct node_role *n;
	struct loop_timer timer;
	int child;       /* a pidfd; -1: none */
	int64_t set_ns;  /* when the setting that it follows was made */
	bool superseded; /* it has until the next look to send the line about that */
	bool failing;
} keeper = { .child = -1 };

static int start(const struct audit_syslog *setting, struct str name, struct err *e)
{
	auto_fd dir = path_open(keeper.n->rt.data, AUDIT_DIR, O_RDONLY | O_DIRECTORY, 0, e);
	auto_fd file = dir < 0 ? -1 : path_open(dir, SENT_FILE, O_RDWR | O_CREAT, 0600, e);
	struct node_child child = { .keep = { dir, file },
		                    .cgroups = &keeper.n->rt.cgroups,
		                    .pidfd = &keeper.child };
	pid_t pid = file < 0 ? -1 : node_fork(child, NULL, e);

	if (pid == 0)
		sender_main(keeper.n, setting, name, dir, file);
	if (pid < 0)
		return -1;
	keeper.set_ns = setting->changed.ns;
	keeper.superseded = false;
	return 0;
}

static bool read_setting(struct arena *a, struct cluster *dc, struct node *self)
{
	auto_view t = { 0 };

	return view_begin(keeper.n->view, &t, NULL) == 0 && view_cluster(&t, a, dc, NULL) == 1 &&
	       (!dc->audit_syslog.url.n ||
	        view_get(&t, a, key_make(a, KEY_NODE, keeper.n->id), node_fields, self, NULL) == 1);
}

static void look(struct loop_timer *timer)
{
	auto_arena a = ARENA_INIT;
	struct cluster dc = { 0 };
	struct node self = { 0 };
	struct err e = { 0 };

	loop_after(&keeper.n->loop, timer, LOOK_MS);
	if (!read_setting(&a, &dc, &self))
		return;
	if (keeper.child >= 0 && (keeper.superseded || fd_readable(keeper.child, 0))) {
		proc_pidfd_signal(keeper.child, SIGKILL, NULL);
		fd_close(&keeper.child);
	}
	if (keeper.child >= 0) {
		keeper.superseded = keeper.set_ns != dc.audit_syslog.changed.ns;
	} else if (dc.audit_syslog.url.n) {
		if (start(&dc.audit_syslog, self.name, &e) && !keeper.failing)
			log_failed("cannot send the audit log", &e);
		keeper.failing = e.code != 0;
	}
}

void audit_syslog_open(struct node_role *n)
{
	keeper.n = n;
	keeper.timer.fire = look;
	loop_after(&n->loop, &keeper.timer, LOOK_MS);
}
