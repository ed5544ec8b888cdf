/* The roles as children of serve: started, connected with each other, started again, stopped in order. */
#include "serve/parts.h"

#include "base/clock.h"
#include "base/log.h"
#include "codec/rec.h"
#include "codec/crypto/seal.h"
#include "image/egress.h"
#include "ipc/spawn.h"
#include "model/node/authority.h"
#include "model/node/join.h"
#include "model/op.h"
#include "model/service/secrets_key.h"
#include "model/node/shutdown.h"
#include "os/fd.h"
#include "os/path.h"
#include "os/proc.h"
#include "store/view.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#define RAFT_NICE (-10)                               /* commits, leases and elections wait for the state role, and for the peer role that carries its messages */

static const struct { unsigned role; const char *name; int uid_offset; } roles[R_COUNT] = {
	[R_STATE] = { ROLE_STATE, "state", STATE_UID_OFFSET },
	[R_NODE]  = { ROLE_NODE,  "node",  -1 },      /* root */
	[R_API]   = { ROLE_API,   "api",   0 },
	[R_PEER]  = { ROLE_PEER,  "peer",  1 },
	[R_SCHEDULER] = { ROLE_SCHEDULER, "scheduler", 3 },
	[R_DNS]   = { ROLE_DNS,   "dns",   5 },
	[R_BLOB]  = { ROLE_BLOB,  "blob",  6 },
};

/* Who speaks with whom; an arrow that is not here does not exist (design.md section 2). */
static const int arrows[][2] = { { R_API, R_STATE }, { R_NODE, R_STATE }, { R_DNS, R_STATE }, { R_API, R_NODE }, { R_DNS, R_NODE },
	{ R_SCHEDULER, R_STATE }, { R_SCHEDULER, R_NODE }, { R_PEER, R_STATE }, { R_PEER, R_NODE }, { R_API, R_PEER }, { R_API, R_BLOB }, { R_PEER, R_BLOB } };
#define ARROWS (sizeof(arrows) / sizeof(arrows[0]))

#define RESTART_FIRST_MS 20
#define RESTART_MAX_MS   800                          /* "back within a second" */
#define RESTART_CALM_MS  10000                        /* ran this long: the next pause is short again */
#define STOP_ROLE_MS     5000                         /* until SIGKILL */
#define LOOK_MS          2000

#define CHILD_OF(p, member) ((struct child *)((char *)(p) - offsetof(struct child, member)))

/* --- roles -------------------------------------------------------------------------------------------- */

static void roles_file(struct serve *s)
{
	auto_buf b = BUF_INIT(4096);
	struct err ignored;

	buf_printf(&b, "serve %d %lld 0\n", (int)getpid(), (long long)(clock_wall_ns() / 1000000000));
	for (int i = 0; i < R_COUNT; i++)
		buf_printf(&b, "%s %d %lld %d\n", roles[i].name, (int)s->children[i].pid,
			   (long long)((clock_wall_ns() / 1000000 - (clock_mono_ms() - s->children[i].started_ms)) / 1000), s->children[i].restarts);
	path_write(s->run, "roles", buf_as_str(&b), 0644, false, &ignored);
}

/* The state role makes the database anew when it has a doubt. Who has the old one open would see no change again. */
static void database_look(struct serve *s)
{
	auto_arena a = ARENA_INIT;
	uint64_t now = view_inode(arena_printf(&a, "%.*s/state", STR_ARG(s->data.path)).p);

	for (struct child *c = s->children; now && !s->stopping && c < s->children + R_COUNT; c++) {
		if (c->pid && c->which != R_STATE && c->database && c->database != now) {
			log_warn("the database was made anew: a role that reads it starts again", L("partner", roles[c->which].name));
			kill(c->pid, SIGKILL);
		}
		c->database = now;
	}
}

/* The dns role answers containers until the next serve has another. */
static void leave_behind(struct child *c)
{
	struct serve *s = c->serve;

	loop_remove(&s->loop, &c->ended);
	close(c->ended.fd);
	c->pid = 0;
	loop_after(&s->loop, &s->stop_timer, 0);
}

static int on_ready(struct ipc_req *r, void *in, struct err *e)
{
	struct child *c = r->ctx;

	(void)in;
	(void)e;
	if (c->may_stay && c->pid) {
		leave_behind(c);
		return 0;
	}
	c->ready = c->was_ready = true;
	database_look(c->serve);
	if (c->serve->stopping && c->which == R_NODE && c->serve->stop_step == 0)
		loop_after(&c->serve->loop, &c->serve->stop_timer, 0); /* all containers have stopped */
	serve_announce(c->serve);
	return 0;
}

/* Logged here because the api role could leave out its own line. */
static int on_backup_key(struct ipc_req *r, void *in, struct err *e)
{
	struct serve *s = ((struct child *)r->ctx)->serve;
	struct ca_seal out = { 0 };

	if (datadir_seal_authority(r->arena, &s->data, ((struct ca_seal *)in)->point, &out.point, e))
		return -1;
	log_info("CA key released for a remote backup", L("point", hash_sha256_hex(r->arena, ((struct ca_seal *)in)->point)));
	return ipc_reply(r, ca_seal_fields, &out, NULL, 0);
}

static const struct ipc_op control_ops[] = {
	{ OP_READY, ROLE_API | ROLE_STATE | ROLE_NODE | ROLE_DNS | ROLE_PEER | ROLE_SCHEDULER | ROLE_BLOB, NULL, 0, on_ready },
	{ OP_BACKUP_KEY, ROLE_API, ca_seal_fields,   sizeof(struct ca_seal),    on_backup_key },
	{ OP_AUDIT_FILE, ROLE_API, revision_fields,  sizeof(struct revision),   serve_audit_file },
	{ OP_JOINED,  ROLE_STATE, joined_key_fields, sizeof(struct joined_key), serve_joined },
	{ OP_CA_SEAL, ROLE_PEER,  ca_seal_fields,    sizeof(struct ca_seal),    serve_credentials_issue },
	{ OP_CREDENTIALS, ROLE_PEER, credentials_fields, sizeof(struct credentials), serve_credentials_take },
	{ OP_AUTHORITY_MAKE, ROLE_API, authority_rotation_fields, sizeof(struct authority_rotation), serve_authority_make },
	{ OP_AUTHORITY_TAKE, ROLE_NODE, authority_files_fields, sizeof(struct authority_files), serve_authority_take },
	{ OP_CLOUDAPI_PORT, ROLE_NODE, revision_fields, sizeof(struct revision), serve_cloudapi_move },
	{ OP_REJOIN,  ROLE_PEER,  rejoin_fields,     sizeof(struct rejoin),     rejoin_begin },
	{ 0 }
};

static void control_closed(struct ipc_chan *c, void *ctx, const struct err *why)
{
	struct child *child = ctx;

	(void)c;
	(void)why;
	child->control = NULL;
	if (!child->serve->stopping)                  /* mostly it has ended, and its pidfd tells the rest; else it would get no channel again */
		kill(child->pid, SIGTERM);
}

static const struct ipc_chan_fns control_fns = { control_closed, NULL };

/* A fresh pair for every arrow between `c` and those of `partners` that are alive. Without one it starts again. */
static void connect_role(struct child *c, unsigned partners)
{
	for (size_t i = 0; i < ARROWS; i++) {
		struct child *ends[] = { &c->serve->children[arrows[i][0]], &c->serve->children[arrows[i][1]] }, *other = ends[ends[0] == c];
		struct err e;
		int fds[2];

		if ((ends[0] != c && ends[1] != c) || !other->control || !(partners & roles[other->which].role))
			continue;
		if (ipc_pair(fds, &e)) {
			log_failed("roles cannot be connected", &e);
			kill(c->pid, SIGTERM);
			return;
		}
		for (int k = 0; k < 2; k++) {
			struct channel to = { roles[ends[!k]->which].role };

			ipc_chan_event(ends[k]->control, OP_CHANNEL, channel_fields, &to, &fds[k], 1);
			ends[k]->given |= to.role;
			close(fds[k]);
		}
	}
}

static void partners_told(void *ctx, struct arena *a, struct ipc_msg *m, const struct err *e)
{
	struct child *c = ctx;
	struct channel has = { 0 };
	struct err ignored;

	c->asked = false;
	if (!e && !c->serve->stopping && rec_decode(a, m->body, channel_fields, &has, &ignored) == 0)
		connect_role(c, ~(has.role | c->given));
}

/* A channel can break while both ends live: one did not read for too long, or had no descriptor or memory for a message. */
static void roles_look(struct loop_timer *t)
{
	struct serve *s = SERVE_OF(t, roles_timer);

	for (struct child *c = &s->children[R_STATE]; c <= &s->children[R_NODE]; c++) {
		if (!c->control || c->asked)
			continue;
		c->asked = true;
		c->given = 0;
		ipc_chan_request(c->control, OP_PARTNERS, NULL, NULL, NULL, 0, -1, partners_told, c);
	}
	database_look(s);
	loop_after(&s->loop, t, LOOK_MS);
}

static char *number(struct arena *a, int64_t n)
{
	return arena_cstr(a, arena_printf(a, "%lld", (long long)n));
}

struct launch {
	const char *args[24];
	struct spawn_fd fds[16];
	size_t nargs, nfds;
};

static void arg(struct launch *l, const char *text)
{
	l->args[l->nargs++] = text;
}

static void hand_over(struct launch *l, const char *name, int fd)
{
	if (fd >= 0)
		l->fds[l->nfds++] = (struct spawn_fd){ name, fd };
}

static int open_in(struct serve *s, const char *path)
{
	return openat(s->data.fd, path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
}

/* A file, since anybody can read a process's arguments. */
static int open_sealer(struct serve *s, struct arena *a, struct err *e)
{
	auto_secrets_key key = { 0 };
	auto_fd fd = memfd_create("sealer", MFD_CLOEXEC);

	if (secrets_key_load(a, s->data.fd, &key, e))
		return -1;
	if (fd < 0 || fd_write_all(fd, &key.sealer, sizeof key.sealer))
		return err_sys(e, "hand over the secrets key");
	return fd_take(&fd);
}

static int launch_role(struct child *c, int control, struct err *e)
{
	struct serve *s = c->serve;
	auto_arena a = ARENA_INIT;
	struct launch l = { 0 };
	struct spawned out;
	auto_fd cert = -1, key = -1, ca = -1, egress = -1, public_cert = -1, public_key = -1, sealer = -1, former_ca = -1;
	char *state_dir = arena_cstr(&a, arena_printf(&a, "%.*s/state", STR_ARG(s->data.path)));
	char *data_dir = arena_cstr(&a, s->data.path), *node_id = arena_cstr(&a, s->data.node_id);
	char *uid = number(&a, roles[c->which].uid_offset < 0 ? 0 : s->o.uid_base + roles[c->which].uid_offset);

	hand_over(&l, "serve", control);
	switch (c->which) {
	case R_STATE:
		arg(&l, state_dir);
		arg(&l, node_id);
		arg(&l, uid);
		arg(&l, number(&a, s->data.server));
		break;
	case R_NODE:
		egress = egress_to_fd(&s->o.egress, e);
		if (egress < 0)
			return -1;
		hand_over(&l, "egress", egress);
		arg(&l, data_dir);
		arg(&l, s->o.run_dir);
		arg(&l, node_id);
		arg(&l, s->o.instance);
		arg(&l, s->o.datacenter);
		arg(&l, s->o.suffix);
		arg(&l, number(&a, s->o.uid_base + UID_PULL));
		arg(&l, s->o.private_registries ? "1" : "0");
		arg(&l, arena_cstr(&a, serve_address(&s->o, &a, s->o.peer)));
		arg(&l, arena_cstr(&a, s->data.node_key_hash));
		arg(&l, s->data.joined.n ? "1" : "0");
		arg(&l, number(&a, s->o.usage_days));
		arg(&l, s->o.name ? s->o.name : "");
		arg(&l, arena_cstr(&a, serve_listeners(s, &a)));
		serve_listeners_store(s);
		arg(&l, number(&a, s->o.no_tuning ? -1 : s->o.link_speed));
		arg(&l, number(&a, s->o.low_memory));
		break;
	case R_API:
		sealer = open_sealer(s, &a, e);
		if (sealer < 0)
			return -1;
		hand_over(&l, "sealer", sealer);
		former_ca = open_in(s, FORMER_CA_FILE);
		hand_over(&l, "former-ca", former_ca);
		arg(&l, data_dir);
		arg(&l, node_id);
		arg(&l, s->o.datacenter);
		arg(&l, uid);
		arg(&l, s->data.worker ? "" : arena_cstr(&a, serve_address(&s->o, &a, s->o.docker)));
		arg(&l, arena_cstr(&a, serve_address(&s->o, &a, s->o.peer)));
		arg(&l, arena_cstr(&a, serve_address(&s->o, &a, s->o.cloudapi)));
		if (s->o.tls_cert) {
			public_cert = open(s->o.tls_cert, O_RDONLY | O_CLOEXEC);
			public_key = open(s->o.tls_key, O_RDONLY | O_CLOEXEC);
		}
		hand_over(&l, "public-cert", public_cert);
		hand_over(&l, "public-key", public_key);
		cert = open_in(s, "tls/cert.pem");
		key = open_in(s, "tls/key.pem");
		hand_over(&l, "docker", s->docker);
		hand_over(&l, "manta", s->manta);
		hand_over(&l, "metrics", s->metrics);
		hand_over(&l, "cloudapi", s->cloudapi);
		hand_over(&l, "unix", s->unix_socket);
		break;
	case R_PEER:
		arg(&l, state_dir);
		arg(&l, node_id);
		arg(&l, uid);
		arg(&l, number(&a, s->data.server));
		arg(&l, arena_cstr(&a, serve_address(&s->o, &a, s->o.peer)));
		arg(&l, arena_cstr(&a, s->seed));
		arg(&l, arena_cstr(&a, s->data.lineage));
		arg(&l, rejoin_is_forced(s) ? "1" : "0");
		cert = open_in(s, "peer/cert.pem");
		key = open_in(s, "peer/key.pem");
		hand_over(&l, "peer", s->peer);
		break;
	case R_SCHEDULER:
		hand_over(&l, "heartbeats", s->heartbeats);
		arg(&l, state_dir);
		arg(&l, uid);
		break;
	case R_BLOB:
		arg(&l, data_dir);
		arg(&l, uid);
		break;
	case R_DNS:
		arg(&l, state_dir);
		arg(&l, uid);
		arg(&l, arena_cstr(&a, arena_printf(&a, "%s.%s", s->o.datacenter, s->o.suffix)));
		arg(&l, s->dns_tcp < 0 ? "" : arena_cstr(&a, serve_address(&s->o, &a, s->o.dns)));
		arg(&l, arena_cstr(&a, strs_join(&a, &s->o.dns_ns, ',')));
		arg(&l, arena_cstr(&a, strs_join(&a, &s->o.dns_transfer, ',')));
		arg(&l, node_id);
		hand_over(&l, "term", s->dns_term);
		hand_over(&l, "udp", s->dns_udp);
		hand_over(&l, "tcp", s->dns_tcp);
		break;
	}
	if (cert >= 0 || c->which == R_API)
		ca = open_in(s, "ca/cert.pem");
	hand_over(&l, "cert", cert);
	hand_over(&l, "key", key);
	hand_over(&l, "ca", ca);
	if (spawn(&(struct spawn){ .role = roles[c->which].name, .args = l.args, .fds = l.fds, .nfds = l.nfds, .log_fd = s->log.write_fd,
				   .death_signal = c->which == R_DNS ? 0 : SIGTERM }, &out, e))
		return -1;
	if (c->which == R_STATE || c->which == R_PEER)
		proc_set_nice(out.pid, RAFT_NICE);
	c->pid = out.pid;
	c->ended.fd = out.pidfd;
	return loop_add(&s->loop, &c->ended, EPOLLIN, e);
}

/* Waits for it. */
static void role_reap(struct child *c, siginfo_t *info)
{
	waitid(P_PID, (id_t)c->pid, info, WEXITED);
	loop_remove(&c->serve->loop, &c->ended);
	close(c->ended.fd);
	c->pid = 0;
}

static void role_start(struct child *c)
{
	int fds[2];
	struct err e;

	c->started_ms = clock_mono_ms();
	c->ready = false;
	c->database = 0;
	database_look(c->serve);
	if (ipc_pair(fds, &e) == 0) {
		if (launch_role(c, fds[1], &e) == 0)
			c->control = ipc_chan_new(&c->serve->loop, fds[0], roles[c->which].role, control_ops, &control_fns, c, &e);
		else
			close(fds[0]);
		close(fds[1]);
	}
	if (!c->control) {
		log_failed("role did not start", &e, L("partner", roles[c->which].name));
		if (c->pid) {                         /* there must not be two */
			kill(c->pid, SIGKILL);
			role_reap(c, &(siginfo_t){ 0 });
		}
		loop_after(&c->serve->loop, &c->again, RESTART_MAX_MS);
		return;
	}
	connect_role(c, ~0U);
	roles_file(c->serve);
}

/* In this order: no new requests, no new work, nothing more to write. State leaves its clean mark; its links go after it. */
static const int stop_order[] = { R_API, R_BLOB, R_SCHEDULER, R_DNS, R_NODE, R_STATE, R_PEER };

/* That role has ended while all stop. Is it the one that is waited for? Before the first step that is the node role, which stops the containers. */
static bool was_awaited(const struct serve *s, int which)
{
	return which == (s->stop_step ? stop_order[s->stop_step - 1] : R_NODE);
}

static void role_ended(struct loop_watch *w, uint32_t events)
{
	struct child *c = CHILD_OF(w, ended);
	struct serve *s = c->serve;
	siginfo_t info = { 0 };
	int64_t ran = clock_mono_ms() - c->started_ms;

	(void)events;
	ipc_chan_free(c->control);
	c->control = NULL;
	role_reap(c, &info);
	if (s->stopping && (s->stop_step || c->which == R_NODE)) { /* the handover needs the others */
		if (was_awaited(s, c->which))
			loop_after(&s->loop, &s->stop_timer, 0);
		return;
	}
	c->restarts++;
	c->pause_ms = ran > RESTART_CALM_MS || !c->pause_ms ? RESTART_FIRST_MS : c->pause_ms * 2 > RESTART_MAX_MS ? RESTART_MAX_MS : c->pause_ms * 2;
	log_warn("role ended and starts again", L("partner", roles[c->which].name), L("status", info.si_status),
		 L("how", info.si_code == CLD_EXITED ? "exit" : "signal"), L("ran_ms", ran), L("pause_ms", c->pause_ms));
	roles_file(s);
	loop_after(&s->loop, &c->again, c->pause_ms);
}

static void role_again(struct loop_timer *t)
{
	struct child *c = CHILD_OF(t, again);

	if (rejoin_finish(c->serve))
		role_start(c);
	else
		loop_after(&c->serve->loop, t, RESTART_MAX_MS);
}

void serve_roles_start(struct serve *s)
{
	s->roles_timer.fire = roles_look;
	loop_after(&s->loop, &s->roles_timer, LOOK_MS);
	for (int i = 0; i < R_COUNT; i++) {
		s->children[i] = (struct child){ .serve = s, .which = i, .ended.ready = role_ended, .again.fire = role_again };
		role_start(&s->children[i]);
	}
}

/* --- stopping ----------------------------------------------------------------------------------------- */

static void stop_next(struct loop_timer *t)
{
	struct serve *s = SERVE_OF(t, stop_timer);

	if (s->stop_step == 0)
		s->stop_step = 1;
	while (s->stop_step <= (int)(sizeof(stop_order) / sizeof(stop_order[0]))) {
		struct child *c = &s->children[stop_order[s->stop_step - 1]];

		loop_cancel(&s->loop, &c->again);
		if (!c->pid) {
			s->stop_step++;
			continue;
		}
		if (!c->ready && c->pause_ms < 0) {   /* asked before, and the time is over */
			log_warn("role does not stop and is killed", L("partner", roles[c->which].name));
			kill(c->pid, SIGKILL);
		} else if (c->which == R_DNS && c->ready && c->control && !s->o.stop_containers) {
			c->may_stay = true;
			ipc_chan_event(c->control, OP_STOP, NULL, NULL, NULL, 0);
		} else {
			kill(c->pid, SIGTERM);
		}
		c->ready = false;
		c->pause_ms = -1;
		loop_after(&s->loop, &s->stop_timer, STOP_ROLE_MS);
		return;
	}
	loop_stop(&s->loop);
}

void serve_roles_stop(struct serve *s)
{
	struct ipc_chan *node = s->o.stop_containers ? s->children[R_NODE].control : NULL;

	s->stopping = true;
	s->stop_timer.fire = stop_next;
	if (node)
		ipc_chan_event(node, OP_STOP, NULL, NULL, NULL, 0);
	loop_after(&s->loop, &s->stop_timer, node ? SHUTDOWN_MAX_MS : 0);
}
