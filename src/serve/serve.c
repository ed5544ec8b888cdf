#include "serve/serve.h"

#include "base/clock.h"
#include "base/ip.h"
#include "base/log.h"
#include "base/version.h"
#include "os/cgroup/cgroup.h"
#include "os/errand.h"
#include "os/path.h"
#include "serve/check.h"
#include "serve/join.h"
#include "serve/listen.h"
#include "serve/parts.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define GROUPS_TRIES     60                           /* 50 ms each */
#define ADDRESS_MS       5000
#define CERTIFY_AGAIN_MS 600000                       /* after it failed */

/* --- another address ---------------------------------------------------------------------------------- */

static bool address_is_here(struct serve *s, struct arena *a)
{
	struct strs hosts = serve_hosts(&s->o, a);
	struct str host, port;

	return host_port_cut(str_of(s->address), &host, &port) && !str_starts(host, STR("127.")) && strs_has(&hosts, host);
}

/* The old ones are good for long yet, so a full disk is no reason for haste. */
int serve_certify(struct serve *s)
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
void serve_users_again(struct serve *s)
{
	static const int users[] = { R_NODE, R_PEER, R_API, R_DNS };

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
		if (serve_certify(s) == 0)
			serve_users_again(s);
		return;
	}
	if (!now.n || str_is(now, s->address) || str_starts(now, STR("127.")) || (address_is_here(s, &a) && !home_address(&s->o.home).family))
		return;
	log_info("this machine has another address", L("address", now), L("before", str_of(s->address)));
	snprintf(s->address, sizeof(s->address), "%.*s", STR_ARG(now));
	serve_certify(s);
	serve_users_again(s);
}

/* --- starting ----------------------------------------------------------------------------------------- */

void serve_announce_cloudapi(struct serve *s)
{
	struct str cloud = s->data.worker ? STR_NONE : serve_address(&s->o, &s->arena, s->o.cloudapi);

	if (cloud.n)
		printf("  CloudAPI    https://%.*s#%.*s\n", STR_ARG(cloud), STR_ARG(s->data.ca_fingerprint));
	fflush(stdout);
}

void serve_announce(struct serve *s)
{
	struct str docker, cloud;

	if (s->announced || !s->children[R_STATE].was_ready || !s->children[R_NODE].was_ready || !s->children[R_API].was_ready)
		return;
	s->announced = true;
	docker = s->data.worker ? STR_NONE : serve_address(&s->o, &s->arena, s->o.docker);
	cloud = s->data.worker ? STR_NONE : serve_address(&s->o, &s->arena, s->o.cloudapi);
	printf("triton %s serves data center %s%s\n", triton_version, s->o.datacenter, s->data.worker ? " as a worker" : "");
	if (docker.n)
		printf("  Docker API  tcp://%.*s (TLS)\n", STR_ARG(docker));
	serve_announce_cloudapi(s);
	if (s->manta >= 0)
		printf("  Manta       https://%s\n", serve_address(&s->o, &s->arena, s->o.manta).p);
	serve_dns_announce(s);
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
	serve_notify_ready();
	serve_images_follow(s);
}

static void log_ready(struct loop_watch *w, uint32_t events)
{
	(void)events;
	servelog_copy(&SERVE_OF(w, log_watch)->log);
}

static int resolve(struct serve *s, const char *flag, const char *text, struct str *out, struct err *e)
{
	char host[256];
	int64_t port;

	if (host_port_resolve(flag, text, host, &port, e))
		return -1;
	*out = arena_printf(&s->arena, strchr(host, ':') ? "[%s]:%lld" : "%s:%lld", host, (long long)port);
	return 0;
}

/* With --join, the first start asks a node of the data center. Later ones find in the directory what it said. */
static int join_first(struct serve *s, struct err *e)
{
	struct datadir *d = &s->data;
	char name[65] = "";

	if (s->o.join && d->fresh) {
		gethostname(name, sizeof(name) - 1);
		if (join(s, str_of(name), serve_address(&s->o, &s->arena, s->o.peer), e))
			return -1;
		if (d->worker)
			serve_apis_close(s);
	} else if (s->o.token && !d->joined.n) {
		return err_set(e, EEXIST, "%s belongs to a node already, of a data center of its own (a first start without --join makes one); to join another remove "
			       "it, or choose another --data-dir",
			       s->o.data_dir);
	} else if (s->o.join && resolve(s, "--join", s->o.join, &s->seed, e)) {
		fprintf(stderr, "triton serve: warning: %s\n", e->msg); /* the flag may be left over from years ago */
	}
	if (d->datacenter.n) {
		s->o.datacenter = arena_cstr(&s->arena, d->datacenter);
		s->o.suffix = arena_cstr(&s->arena, d->suffix);
	}
	return serve_dns_check(s, e);
}

/* Other nodes dial addresses only, and VXLAN knows nothing else: a name after --peer is what it means now. */
static int peer_by_address(struct serve *s, struct err *e)
{
	struct str address;

	if (!*s->o.peer || *s->o.peer == ':')         /* off, or all addresses of this machine */
		return 0;
	if (resolve(s, "--peer", s->o.peer, &address, e))
		return -1;
	s->o.peer = address.p;
	return 0;
}

/* Before anything is founded or joined: a start that fails for a port that is taken leaves a fresh directory, and a token good. */
int serve_listen(struct serve *s, struct err *e)
{
	if (peer_by_address(s, e) || serve_dns_listen(s, e) || serve_apis_listen(s, e))
		return -1;
	s->peer = listen_tcp("--peer", s->o.peer, e);
	s->heartbeats = s->peer < 0 ? s->peer : listen_heartbeats(s->peer, s->o.peer, e);
	return s->heartbeats == -1 ? -1 : 0;
}

void serve_home_find(struct serve *s)
{
	struct ip peer = { 0 };
	char host[256];
	int64_t port;

	if (s->data.fresh && s->o.join && host_port_resolve("--join", s->o.join, host, &port, &(struct err){ 0 }) == 0)
		ip_parse(str_of(host), &peer);
	s->o.home = s->data.fresh ? home_choose(peer) : home_load(s->data.fd);
	if (s->o.home.ip.family == 6 && strcmp(s->o.peer, SERVE_PEER_DEFAULT) == 0)
		s->o.peer = "[::]:2377";
}

/* A member is never refused: its containers may run. */
static int first_look(struct serve *s, struct err *e)
{
	return s->data.fresh && (serve_check_machine(s, e) || home_store(s->data.fd, &s->o.home, e)) ? -1 : 0;
}

static int directories(struct serve *s, struct err *e)
{
	char pid[32];
	int log_dir;
	struct datadir_owner owner = { .state_uid = (unsigned)s->o.uid_base + STATE_UID_OFFSET, .state_uid_offset = STATE_UID_OFFSET };

	s->run = datadir_make(s->o.run_dir, 0755, e);
	if (s->run < 0)
		return -1;
	if (mkdirat(s->run, "log", 0750) && errno != EEXIST)
		return err_sys(e, "create %s/log", s->o.run_dir);
	log_dir = openat(s->run, "log", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (datadir_open(&s->arena, s->o.data_dir, owner, &s->data, e))
		return -1;
	serve_home_find(s);
	if (serve_listen(s, e) || first_look(s, e) || join_first(s, e) ||
	    datadir_certificates(&s->arena, &s->data, str_of(s->o.datacenter), serve_hosts(&s->o, &s->arena), e) || servelog_open(&s->log, log_dir, e))
		return -1;
	snprintf(pid, sizeof(pid), "%d\n", (int)getpid());
	return path_write(s->run, "serve.pid", str_of(pid), 0644, false, e);
}

static void on_signal(struct loop_watch *w, uint32_t events)
{
	struct serve *s = SERVE_OF(w, signals);
	struct signalfd_siginfo info;

	(void)events;
	if (read(w->fd, &info, sizeof(info)) != sizeof(info) || s->stopping)
		return;
	if (info.ssi_signo == SIGUSR1)                /* what --stop-containers makes of SIGTERM, for this once */
		s->o.stop_containers = true;
	log_info("stopping", L("signal", (int64_t)info.ssi_signo), L("containers", s->o.stop_containers ? "stopped" : "run on"));
	serve_roles_stop(s);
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
	if (!s->o.stop_containers)
		serve_mount_namespace_warn();
	s->signals = (struct loop_watch){ .fd = signals_open(e), .ready = on_signal };
	s->log_watch = (struct loop_watch){ .fd = s->log.read_fd, .ready = log_ready };
	if (s->signals.fd < 0 || loop_add(&s->loop, &s->signals, EPOLLIN, e) || loop_add(&s->loop, &s->log_watch, EPOLLIN, e))
		return -1;
	log_open("serve", s->log.write_fd, LOG_INFO);
	log_info("starting", L("version", triton_version), L("data_dir", s->data.path), L("node", s->data.node_id));
	s->address_timer.fire = address_look;
	snprintf(s->address, sizeof(s->address), "%.*s", STR_ARG(serve_address(&s->o, &s->arena, s->o.peer)));
	loop_after(&s->loop, &s->address_timer, ADDRESS_MS);
	serve_dns_begin_term(s);
	serve_tuning_begin(s);
	serve_kernel_log_begin(s);
	serve_notify_begin(s);
	serve_roles_start(s);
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
	static struct serve s = SERVE_INIT;
	struct err e = { 0 };

	signal(SIGPIPE, SIG_IGN);
	umask(022);
	if (serve_options_parse(argc, argv, &s.o, &e) || loop_init(&s.loop, &e) || serve_start(&s, &e)) {
		fprintf(stderr, "triton serve: %s\n", e.msg);
		return e.code == EINVAL ? 2 : 1;
	}
	if (loop_run(&s.loop, &e))
		log_failed("serve failed", &e);
	serve_tuning_end(&s);
	if (s.o.stop_containers) {
		serve_dns_end_term(&s);
		groups_remove(&s);
	}
	unlinkat(s.run, "serve.pid", 0);
	unlinkat(s.run, "docker.sock", 0);
	unlinkat(s.run, "roles", 0);
	unlinkat(s.run, "listeners", 0);
	servelog_flush(&s.log);
	return 0;
}
