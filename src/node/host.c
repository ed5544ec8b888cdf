#include "node/host.h"

#include "base/backoff.h"
#include "base/clock.h"
#include "base/log.h"
#include "check/host_firewall.h"
#include "model/door/door_dns.h"
#include "node/child.h"
#include "node/network/connectivity.h"
#include "node/network/door.h"
#include "node/network/door_dns.h"
#include "node/network/sync.h"
#include "os/fd.h"
#include "os/net/events.h"
#include "os/net/netns.h"
#include "os/path.h"
#include "overlay/docker_engine.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/xattr.h>

#define SETTLE_MS   500  /* a firewall loads its rules in several steps */
#define ADDRESS_MS  200  /* each new network's uplink is an event too */
#define REST_MS     2000 /* between two tests, and twice as long after each further one */
#define REST_MAX_MS 300000
#define CALM_MS     60000 /* without a change: the backoff ends */

static struct {
	struct node_role *n;
	struct loop_watch events, verdict, addresses;
	struct loop_timer timer, addresses_timer;
	uint64_t tested; /* the digest of the host's filters, plus 1 with a door and 2 with its name
	                  */
	uint64_t admitted; /* their digest when Docker Engine was last looked for */
	int64_t tested_ms, rest_ms;
	bool bridges_failed;
	char warning[1024];
} self;

static void look_within(int64_t ms)
{
	if (!self.timer.slot)
		loop_after(&self.n->loop, &self.timer, ms);
}

static void set_warning(struct str text)
{
	if (str_is(text, self.warning))
		return;
	snprintf(self.warning, sizeof self.warning, "%.*s", STR_ARG(text));
	if (text.n)
		log_warn("the host's firewall is in the way", L("problem", text));
	else
		log_info("the host's firewall is no longer in the way");
}

static void on_verdict(struct loop_watch *w, uint32_t events)
{
	char text[sizeof self.warning - 1];
	ssize_t n = read(w->fd, text, sizeof text);
	struct str verdict = str_make(text, n > 0 ? (size_t)n : 0);

	(void)events;
	if (verdict.n && !str_is(verdict, self.warning)) { /* a stalled machine drops packets too */
		self.tested = ~self.tested;
		look_within(REST_MS);
	}
	set_warning(verdict);
	loop_remove(&self.n->loop, w);
	fd_close(&w->fd);
}

static _Noreturn void test_firewall(int out)
{
	struct arena a = ARENA_INIT;
	struct checker c = { .a = &a };
	struct pairs ports =
		listeners_parse(&a, str_of(door_has_node_ports() ? HOST_FIREWALL_DOOR : ""));
	const struct finding *f;

	if (door_dns_answers())
		pairs_add(&a, &ports, STR(DOOR_DNS_LISTENER), STR("0.0.0.0:53"));
	check_host_firewall(&c, &ports);
	f = c.found.v;
	if (!str_is(f->result, CHECK_PASSED)) {
		struct str text = finding_text(&a, f);

		fd_write_all(out, text.p, text.n);
	}
	_exit(0);
}

static int start_test(struct err *e)
{
	auto_fd end = -1;
	pid_t pid = node_fork((struct node_child){ .channel = SOCK_STREAM }, &end, e);

	if (pid < 0)
		return -1;
	if (pid == 0)
		test_firewall(end);
	self.verdict.fd = end;
	if (loop_add(&self.n->loop, &self.verdict, EPOLLIN, e))
		return -1;
	fd_take(&end);
	return 0;
}

static const char *overlay_instance(void)
{
	const char *instance = self.n->rt.cgroups.instance;

	return strcmp(instance, "main") == 0 ? "" : instance;
}

static void pass_docker_engine(const struct host_filters *f)
{
	struct node_child child = { .dies_with_node = true };
	struct err e;

	if (f->digest == self.admitted || !docker_engine_may_filter(f))
		return;
	self.admitted = f->digest;
	if (node_fork(child, NULL, &e) != 0)
		return;
	if (flock(netns_self(&e), LOCK_EX) == 0) /* two at once would add the chain twice */
		docker_engine_admit(overlay_instance());
	_exit(0);
}

/* Each test makes two links. fail2ban may change the rules all day, so tests back off. */
static void look(struct loop_timer *t)
{
	int64_t since = clock_mono_ms() - self.tested_ms;
	auto_arena a = ARENA_INIT;
	unsigned door = door_has_node_ports() + 2u * door_dns_answers();
	struct host_filters f;
	struct err e;

	(void)t;
	if (self.n->stopping || host_filters_read(&a, HOST_FIREWALL_OWN, &f, &e))
		return;
	pass_docker_engine(&f);
	if (f.digest + door == self.tested)
		return;
	if (self.verdict.added || since < self.rest_ms) {
		look_within(REST_MS);
	} else if (!host_firewall_remedy(&a, &f).n && !(door && f.n)) {
		set_warning(STR(""));
		self.tested = f.digest + door;
	} else if (start_test(&e) == 0) {
		bool was_calm = !self.rest_ms || since > self.rest_ms + CALM_MS;

		self.rest_ms = was_calm ? REST_MS : backoff(self.rest_ms, 1, REST_MAX_MS);
		self.tested_ms = clock_mono_ms();
		self.tested = f.digest + door;
	}
}

static void on_events(struct loop_watch *w, uint32_t ready)
{
	unsigned events = net_events_read(w->fd);
	struct err e;

	(void)ready;
	if (events & NET_FILTER_CHANGED)
		look_within(SETTLE_MS);
	if (!(events & NET_TABLE_DELETED) || self.n->stopping)
		return;
	if (overlay_sync_tables(self.n->overlay, &e))
		log_failed("the node's nftables rules could not be restored", &e);
	addresses_repair_tables();
}

/* Docker Engine gives a new bridge its address before any container joins it. */
static void bridges_follow(void)
{
	struct err e;

	self.bridges_failed = docker_engine_close_bridges(self.n->overlay, &e) != 0;
	if (self.bridges_failed)
		log_failed("the bridges of Docker Engine could not be closed to containers", &e);
}

static void addresses_look_soon(void)
{
	if (!self.addresses_timer.slot)
		loop_after(&self.n->loop, &self.addresses_timer, ADDRESS_MS);
}

/* Other nodes keep their containers from an address only once it is in this node's record. */
static void addresses_look(struct loop_timer *timer)
{
	auto_view t = { 0 };
	struct err e;

	(void)timer;
	if (self.n->stopping)
		return;
	bridges_follow();
	if (self.n->ips_telling)
		addresses_look_soon();
	else if (self.n->registered && view_begin(self.n->view, &t, &e) == 0)
		node_record_refresh(self.n, &t);
}

static void on_addresses(struct loop_watch *w, uint32_t ready)
{
	(void)ready;
	net_events_read(w->fd);
	addresses_look_soon();
}

int host_open(struct node_role *n, struct err *e)
{
	self.n = n;
	self.timer.fire = look;
	self.verdict.ready = on_verdict;
	self.events = (struct loop_watch){ .fd = net_events_nftables(e), .ready = on_events };
	look_within(SETTLE_MS);
	connectivity_open(n);
	if (self.events.fd < 0 || loop_add(&n->loop, &self.events, EPOLLIN, e))
		return -1;
	self.addresses_timer.fire = addresses_look;
	self.addresses =
		(struct loop_watch){ .fd = net_events_addresses(e), .ready = on_addresses };
	return self.addresses.fd < 0 ? -1 : loop_add(&n->loop, &self.addresses, EPOLLIN, e);
}

void host_sweep(void)
{
	self.admitted = 0; /* an attempt may have failed */
	if (self.bridges_failed)
		addresses_look_soon();
	look_within(0);
}

void host_close(void)
{
	auto_arena a = ARENA_INIT;
	struct host_filters f;
	struct err e;

	if (self.n && host_filters_read(&a, HOST_FIREWALL_OWN, &f, &e) == 0 &&
	    docker_engine_may_filter(&f))
		docker_engine_withdraw(overlay_instance());
}

/* XFS, and ext4 on newer kernels, give up after an error without setting ST_RDONLY. Opening a file
 * that serve holds open needs no I/O, and does not wait for a frozen file system. */
static bool data_refuses_writes(bool damaged)
{
	struct err e;
	auto_fd fd = path_open(self.n->rt.data, "lock", O_WRONLY, 0, &e);

	if (fd < 0)
		return e.code == EROFS || e.code == EIO;
	/* Debian 12's ext4 refuses only what starts a transaction, and that may block. */
	return damaged && fremovexattr(fd, "user.absent") && errno == EROFS;
}

struct strs host_warnings(struct arena *a, bool damaged)
{
	struct strs all = { 0 };

	if (*self.warning)
		strs_add(a, &all, str_of(self.warning));
	if (data_refuses_writes(damaged))
		strs_add(a, &all,
		         STR("the data directory has become read-only or unreadable; `triton log` "
		             "shows the kernel's reason"));
	return all;
}
