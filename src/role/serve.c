#include "role/serve.h"

#include "base/clock.h"
#include "base/ip.h"
#include "base/log.h"
#include "base/version.h"
#include "codec/rec.h"
#include "codec/seal.h"
#include "ipc/op.h"
#include "ipc/spawn.h"
#include "model/op.h"
#include "os/cgroup.h"
#include "os/errand.h"
#include "os/fd.h"
#include "os/path.h"
#include "role/datadir.h"
#include "role/join.h"
#include "role/listen.h"
#include "role/servelog.h"
#include "role/options.h"
#include "store/view.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

enum { R_STATE, R_NODE, R_API, R_PEER, R_SCHEDULER, R_DNS, R_COUNT };

static const struct { unsigned role; const char *name; int uid_offset; } roles[R_COUNT] = {
	[R_STATE] = { ROLE_STATE, "state", 2 },
	[R_NODE]  = { ROLE_NODE,  "node",  -1 },      /* root */
	[R_API]   = { ROLE_API,   "api",   0 },
	[R_PEER]  = { ROLE_PEER,  "peer",  1 },
	[R_SCHEDULER] = { ROLE_SCHEDULER, "scheduler", 3 },
	[R_DNS]   = { ROLE_DNS,   "dns",   5 },
};

/* Who speaks with whom; an arrow that is not here does not exist (design.md section 2). */
static const int arrows[][2] = { { R_API, R_STATE }, { R_NODE, R_STATE }, { R_DNS, R_STATE }, { R_API, R_NODE }, { R_DNS, R_NODE },
	{ R_SCHEDULER, R_STATE }, { R_PEER, R_STATE }, { R_PEER, R_NODE }, { R_API, R_PEER } };
#define ARROWS (sizeof(arrows) / sizeof(arrows[0]))

#define RESTART_FIRST_MS 20
#define RESTART_MAX_MS   800                          /* "back within a second" */
#define RESTART_CALM_MS  10000                        /* ran this long: the next pause is short again */
#define STOP_ROLE_MS     5000                         /* until SIGKILL */
#define STOP_ALL_MS      60000                        /* --stop-containers */

#define GROUPS_TRIES     60                           /* 50 ms each */

#define LOOK_MS          2000
#define ADDRESS_MS       5000
#define CERTIFY_AGAIN_MS 600000                       /* after it failed */

#define JOINED_MAX       16
#define JOINED_MS        60000                        /* that long after the token was used */

struct serve;

struct joined { struct str key; int64_t at_ms; char text[65]; };

struct child {
	struct serve     *serve;
	int               which;
	pid_t             pid;                        /* 0: not running */
	struct loop_watch ended;                      /* its pidfd */
	struct ipc_chan  *control;
	struct loop_timer again;
	int64_t           started_ms, pause_ms;
	int               restarts;
	uint64_t          database;                   /* inode of the one that it reads; 0: not known yet */
	unsigned          given;                      /* roles that it got a channel to since it was `asked` for its partners */
	bool              ready, was_ready, asked;
};

struct serve {
	struct loop          loop;
	struct arena         arena;
	struct serve_options o;
	struct datadir       data;
	struct servelog       log;
	struct loop_watch    signals, log_watch;
	struct loop_timer    stop_timer, address_timer, roles_timer;
	char                 address[264];            /* that other nodes reach this one by, as the roles know it */
	int64_t              certify_ms;              /* not before are certificates made anew */
	bool                 uncertified;             /* they could not be made, perhaps for this machine's address */
	struct child         children[R_COUNT];
	int                  run, docker, cloudapi, peer, unix_socket;
	struct joined        joined[JOINED_MAX];      /* machines that may be given the authority's key; a ring */
	size_t               joined_n;
	bool                 stopping, announced;
	int                  stop_step;
};

#define SERVE_OF(p, member) ((struct serve *)((char *)(p) - offsetof(struct serve, member)))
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

static void announce(struct serve *s);

static int on_ready(struct ipc_req *r, void *in, struct err *e)
{
	struct child *c = r->ctx;

	(void)in;
	(void)e;
	c->ready = c->was_ready = true;
	database_look(c->serve);
	if (c->serve->stopping && c->which == R_NODE && c->serve->stop_step == 0)
		loop_after(&c->serve->loop, &c->serve->stop_timer, 0); /* all containers have stopped */
	announce(c->serve);
	return 0;
}

/* The state role says that a token was used, by the owner of which key; only such a key is sealed for. */
static int on_joined(struct ipc_req *r, void *in, struct err *e)
{
	struct serve *s = ((struct child *)r->ctx)->serve;
	struct joined *j = &s->joined[s->joined_n++ % JOINED_MAX];
	struct str key = ((struct joined_key *)in)->key;

	if (key.n >= sizeof(j->text))
		return err_set(e, EBADMSG, "a hash of %zu digits", key.n);
	memcpy(j->text, key.p, key.n);
	j->key = str_make(j->text, key.n);
	j->at_ms = clock_mono_ms();
	return 0;
}

static bool may_have(struct serve *s, struct str key)
{
	for (size_t i = 0; i < JOINED_MAX; i++)
		if (s->joined[i].key.n && str_eq(s->joined[i].key, key) && clock_mono_ms() - s->joined[i].at_ms < JOINED_MS)
			return true;
	return false;
}

static int on_ca_seal(struct ipc_req *r, void *in, struct err *e)
{
	struct serve *s = ((struct child *)r->ctx)->serve;
	struct pubkey k = { .kind = PUBKEY_ECDSA, .curve = CURVE_P256, .q = ((struct ca_seal *)in)->point };
	struct ca_seal out = { 0 };

	if (k.q.n != SEAL_POINT || !may_have(s, hash_sha256_hex(r->arena, pubkey_spki(r->arena, &k))))
		return err_set(e, EPERM, "no machine with this key has joined just now");
	if (datadir_seal_authority(r->arena, &s->data, k.q, &out.point, e))
		return -1;
	return ipc_reply(r, ca_seal_fields, &out, NULL, 0);
}

static const struct ipc_op control_ops[] = {
	{ OP_READY, ROLE_API | ROLE_STATE | ROLE_NODE | ROLE_DNS | ROLE_PEER | ROLE_SCHEDULER, NULL, 0, on_ready },
	{ OP_JOINED,  ROLE_STATE, joined_key_fields, sizeof(struct joined_key), on_joined },
	{ OP_CA_SEAL, ROLE_PEER,  ca_seal_fields,    sizeof(struct ca_seal),    on_ca_seal },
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
	const char *args[16];
	struct spawn_fd fds[12];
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

static int launch_role(struct child *c, int control, struct err *e)
{
	struct serve *s = c->serve;
	auto_arena a = ARENA_INIT;
	struct launch l = { 0 };
	struct spawned out;
	auto_fd cert = -1, key = -1, ca = -1;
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
		break;
	case R_API:
		arg(&l, data_dir);
		arg(&l, node_id);
		arg(&l, s->o.datacenter);
		arg(&l, uid);
		arg(&l, arena_cstr(&a, serve_address(&s->o, &a, s->o.docker)));
		arg(&l, arena_cstr(&a, serve_address(&s->o, &a, s->o.peer)));
		cert = open_in(s, "tls/cert.pem");
		key = open_in(s, "tls/key.pem");
		ca = open_in(s, "ca/cert.pem");
		hand_over(&l, "cert", cert);
		hand_over(&l, "key", key);
		hand_over(&l, "ca", ca);
		hand_over(&l, "docker", s->docker);
		hand_over(&l, "cloudapi", s->cloudapi);
		hand_over(&l, "unix", s->unix_socket);
		break;
	case R_PEER:
		arg(&l, state_dir);
		arg(&l, node_id);
		arg(&l, uid);
		arg(&l, number(&a, s->data.server));
		arg(&l, arena_cstr(&a, serve_address(&s->o, &a, s->o.peer)));
		cert = open_in(s, "peer/cert.pem");
		key = open_in(s, "peer/key.pem");
		ca = open_in(s, "ca/cert.pem");
		hand_over(&l, "cert", cert);
		hand_over(&l, "key", key);
		hand_over(&l, "ca", ca);
		hand_over(&l, "peer", s->peer);
		break;
	case R_SCHEDULER:
		arg(&l, state_dir);
		arg(&l, uid);
		break;
	case R_DNS:
		arg(&l, state_dir);
		arg(&l, uid);
		arg(&l, arena_cstr(&a, arena_printf(&a, "%s.%s", s->o.datacenter, s->o.suffix)));
		break;
	}
	if (spawn(&(struct spawn){ .role = roles[c->which].name, .args = l.args, .fds = l.fds, .nfds = l.nfds, .log_fd = s->log.write_fd,
				   .death_signal = SIGTERM }, &out, e))
		return -1;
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
static const int stop_order[] = { R_API, R_SCHEDULER, R_DNS, R_NODE, R_STATE, R_PEER };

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
	if (s->stopping) {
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
	role_start(CHILD_OF(t, again));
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

static void on_signal(struct loop_watch *w, uint32_t events)
{
	struct serve *s = SERVE_OF(w, signals);
	struct signalfd_siginfo info;

	(void)events;
	if (read(w->fd, &info, sizeof(info)) != sizeof(info) || s->stopping)
		return;
	s->stopping = true;
	if (info.ssi_signo == SIGUSR1)                /* what --stop-containers makes of SIGTERM, for this once */
		s->o.stop_containers = true;
	log_info("stopping", L("signal", (int64_t)info.ssi_signo), L("containers", s->o.stop_containers ? "stopped" : "run on"));
	if (s->o.stop_containers && s->children[R_NODE].control) {
		ipc_chan_event(s->children[R_NODE].control, OP_STOP, NULL, NULL, NULL, 0);
		loop_after(&s->loop, &s->stop_timer, STOP_ALL_MS);
		return;
	}
	loop_after(&s->loop, &s->stop_timer, 0);
}

/* --- another address ---------------------------------------------------------------------------------- */

static bool address_is_here(struct serve *s, struct arena *a)
{
	struct strs hosts = serve_hosts(&s->o, a);
	struct str host, port;

	return host_port_cut(str_of(s->address), &host, &port) && !str_starts(host, STR("127.")) && strs_has(&hosts, host);
}

/* The old ones are good for long yet, so a full disk is no reason for haste. */
static int certify(struct serve *s)
{
	struct err e;

	s->uncertified = datadir_certificates(&s->arena, &s->data, str_of(s->o.datacenter), serve_hosts(&s->o, &s->arena), &e) != 0;
	if (!s->uncertified)
		return 0;
	log_failed("no new certificate", &e);
	s->certify_ms = clock_mono_ms() + CERTIFY_AGAIN_MS;
	return -1;
}

/* Those who tell the address and show its certificate; containers run on. */
static void users_again(struct serve *s)
{
	static const int users[] = { R_NODE, R_PEER, R_API };

	for (size_t i = 0; i < sizeof(users) / sizeof(users[0]); i++)
		if (s->children[users[i]].pid)
			kill(s->children[users[i]].pid, SIGTERM);
}

/* It may come late after a boot, or change. So may the time: what was certified before it was set is out of date. And a serve that runs for years
 * must not outlive its certificates: all nodes were often started on one day. */
static void address_look(struct loop_timer *t)
{
	struct serve *s = SERVE_OF(t, address_timer);
	auto_arena a = ARENA_INIT;
	struct str now = serve_address(&s->o, &a, s->o.peer);

	loop_after(&s->loop, &s->address_timer, ADDRESS_MS);
	if (s->stopping)
		return;
	if (clock_mono_ms() >= s->certify_ms && (s->uncertified || !datadir_certified(&a, &s->data))) {
		log_info("certificates are made anew: half of their time is over, or the clock was set");
		if (certify(s) == 0)
			users_again(s);
		return;
	}
	if (!now.n || str_is(now, s->address) || str_starts(now, STR("127.")) || address_is_here(s, &a))
		return;
	log_info("this machine has another address", L("address", now), L("before", str_of(s->address)));
	snprintf(s->address, sizeof(s->address), "%.*s", STR_ARG(now));
	certify(s);
	users_again(s);
}

/* --- starting ----------------------------------------------------------------------------------------- */

static void announce(struct serve *s)
{
	struct str docker, cloud;

	if (s->announced || !s->children[R_STATE].was_ready || !s->children[R_NODE].was_ready || !s->children[R_API].was_ready)
		return;
	s->announced = true;
	docker = serve_address(&s->o, &s->arena, s->o.docker);
	cloud = serve_address(&s->o, &s->arena, s->o.cloudapi);
	printf("triton %s serves data center %s\n", triton_version, s->o.datacenter);
	if (docker.n)
		printf("  Docker API  tcp://%.*s (TLS)\n", STR_ARG(docker));
	if (cloud.n)
		printf("  CloudAPI    https://%.*s#%.*s\n", STR_ARG(cloud), STR_ARG(s->data.ca_fingerprint));
	printf("  local       unix://%s/docker.sock (root: DOCKER_HOST=unix://%s/docker.sock docker ps)\n", s->o.run_dir, s->o.run_dir);
	if (s->data.fresh && !s->data.joined.n && cloud.n)
		printf("Next, here, where FILE is a copy of your laptop's ~/.ssh/id_ed25519.pub:\n"
		       "  triton account add me --key FILE%s%s\n"
		       "Then, on your laptop, with a copy of this program:\n"
		       "  triton setup -k ~/.ssh/id_ed25519 'https://%.*s#%.*s'\n",
		       strcmp(s->o.run_dir, "/run/triton") ? " --run-dir " : "", strcmp(s->o.run_dir, "/run/triton") ? s->o.run_dir : "",
		       STR_ARG(cloud), STR_ARG(s->data.ca_fingerprint));
	fflush(stdout);
	log_info("ready", L("docker", docker), L("cloudapi", cloud), L("node", s->data.node_id));
}

static void log_ready(struct loop_watch *w, uint32_t events)
{
	(void)events;
	servelog_copy(&SERVE_OF(w, log_watch)->log);
}

/* With --join, the first start asks a node of the data center. Later ones find in the directory what it said. */
static int join_first(struct serve *s, struct err *e)
{
	struct datadir *d = &s->data;
	char name[65] = "";

	if (s->o.join && d->fresh) {
		gethostname(name, sizeof(name) - 1);
		if (join(&s->arena, &s->o, d, str_of(name), serve_address(&s->o, &s->arena, s->o.peer), e))
			return -1;
	} else if (s->o.join && !d->joined.n) {
		return err_set(e, EEXIST, "%s belongs to a node already, of a data center of its own (a first start without --join makes one); to join another remove "
			       "it, or choose another --data-dir",
			       s->o.data_dir);
	}
	if (d->datacenter.n) {
		s->o.datacenter = arena_cstr(&s->arena, d->datacenter);
		s->o.suffix = arena_cstr(&s->arena, d->suffix);
	}
	return 0;
}

/* Other nodes dial addresses only, and VXLAN knows nothing else: a name after --peer is what it means now. */
static int peer_by_address(struct serve *s, struct err *e)
{
	char host[256];
	int64_t port;

	if (!*s->o.peer || *s->o.peer == ':')         /* off, or all addresses of this machine */
		return 0;
	if (host_port_resolve("--peer", s->o.peer, host, &port, e))
		return -1;
	s->o.peer = arena_printf(&s->arena, strchr(host, ':') ? "[%s]:%lld" : "%s:%lld", host, (long long)port).p;
	return 0;
}

/* Before anything is founded or joined: a start that fails for a port that is taken leaves a fresh directory, and a token good. */
static int listen_all(struct serve *s, struct err *e)
{
	if (peer_by_address(s, e))
		return -1;
	s->docker = listen_tcp("--docker", s->o.docker, e);
	s->cloudapi = s->docker == -1 ? -1 : listen_tcp("--cloudapi", s->o.cloudapi, e);
	s->peer = s->cloudapi == -1 ? -1 : listen_tcp("--peer", s->o.peer, e);
	return s->docker == -1 || s->cloudapi == -1 || s->peer == -1 ? -1 : 0;
}

static int directories(struct serve *s, struct err *e)
{
	char pid[32];
	int log_dir;
	unsigned offset = (unsigned)roles[R_STATE].uid_offset;
	struct datadir_owner owner = { .state_uid = (unsigned)s->o.uid_base + offset, .state_uid_offset = offset };

	s->run = datadir_make(s->o.run_dir, 0755, e);
	if (s->run < 0)
		return -1;
	if (mkdirat(s->run, "log", 0750) && errno != EEXIST)
		return err_sys(e, "create %s/log", s->o.run_dir);
	log_dir = openat(s->run, "log", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (datadir_open(&s->arena, s->o.data_dir, owner, &s->data, e) || listen_all(s, e) || join_first(s, e) ||
	    datadir_certificates(&s->arena, &s->data, str_of(s->o.datacenter), serve_hosts(&s->o, &s->arena), e) || servelog_open(&s->log, log_dir, e))
		return -1;
	snprintf(pid, sizeof(pid), "%d\n", (int)getpid());
	return path_write(s->run, "serve.pid", str_of(pid), 0644, false, e);
}

/* A blocked signal reaches a signalfd though it is ignored. What was ignored when we came stays so: nohup, a script's `&`. */
static int signals_open(struct err *e)
{
	static const int all[] = { SIGTERM, SIGINT, SIGHUP, SIGUSR1 };
	int wanted[sizeof(all) / sizeof(all[0]) + 1], n = 0;

	for (size_t i = 0; i < sizeof(all) / sizeof(all[0]); i++) {
		struct sigaction now;

		if (sigaction(all[i], NULL, &now) || now.sa_handler != SIG_IGN)
			wanted[n++] = all[i];
	}
	wanted[n] = 0;
	return loop_signals(wanted, e);
}

static int serve_start(struct serve *s, struct err *e)
{
	if (geteuid() != 0)
		return err_set(e, EPERM, "triton serve needs root: it makes namespaces and mounts for containers");
	if (directories(s, e) || (s->unix_socket = listen_unix(s->run, e)) < 0)
		return -1;
	s->signals = (struct loop_watch){ .fd = signals_open(e), .ready = on_signal };
	s->log_watch = (struct loop_watch){ .fd = s->log.read_fd, .ready = log_ready };
	if (s->signals.fd < 0 || loop_add(&s->loop, &s->signals, EPOLLIN, e) || loop_add(&s->loop, &s->log_watch, EPOLLIN, e))
		return -1;
	log_open("serve", s->log.write_fd, LOG_INFO);
	log_info("starting", L("version", triton_version), L("data_dir", s->data.path), L("node", s->data.node_id));
	s->stop_timer.fire = stop_next;
	s->address_timer.fire = address_look;
	s->roles_timer.fire = roles_look;
	loop_after(&s->loop, &s->roles_timer, LOOK_MS);
	snprintf(s->address, sizeof(s->address), "%.*s", STR_ARG(serve_address(&s->o, &s->arena, s->o.peer)));
	loop_after(&s->loop, &s->address_timer, ADDRESS_MS);
	for (int i = 0; i < R_COUNT; i++) {
		s->children[i] = (struct child){ .serve = s, .which = i, .ended.ready = role_ended, .again.fire = role_again };
		role_start(&s->children[i]);
	}
	return 0;
}

/* Zygotes, which ended with the node role, take their own groups away first. */
static void groups_remove(struct serve *s)
{
	struct cgroups g;
	struct err e;

	if (cgroups_open(&g, s->o.instance, &e)) {
		log_failed("the instance's control group cannot be removed", &e);
		return;
	}
	errands_sweep(&g, true);
	for (int i = 0; cgroups_remove(&g, &e); i++) {
		if (i == GROUPS_TRIES) {
			log_failed("the instance's control group stays", &e);
			break;
		}
		nanosleep(&(struct timespec){ .tv_nsec = 50000000 }, NULL);
	}
	cgroups_close(&g);
}

int role_serve(int argc, char **argv)
{
	static struct serve s = { .run = -1, .docker = -1, .cloudapi = -1, .peer = -1, .unix_socket = -1 };
	struct err e = { 0 };

	signal(SIGPIPE, SIG_IGN);
	umask(022);
	if (serve_options_parse(argc, argv, &s.o, &e) || loop_init(&s.loop, &e) || serve_start(&s, &e)) {
		fprintf(stderr, "triton serve: %s\n", e.msg);
		return e.code == EINVAL ? 2 : 1;
	}
	if (loop_run(&s.loop, &e))
		log_failed("serve failed", &e);
	if (s.o.stop_containers)
		groups_remove(&s);
	unlinkat(s.run, "serve.pid", 0);
	unlinkat(s.run, "docker.sock", 0);
	unlinkat(s.run, "roles", 0);
	servelog_flush(&s.log);
	return 0;
}
