#include "role/dns.h"

#include "base/clock.h"
#include "base/log.h"
#include "codec/rec.h"
#include "dns/listener.h"
#include "ipc/op.h"
#include "ipc/spawn.h"
#include "model/cns.h"
#include "model/op.h"
#include "os/fd.h"
#include "role/confine.h"
#include "dns/names.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define VIEW_TIMEOUT_MS 30000
#define CONF_PATH       "/etc/resolv.conf"
#define CONF_MAX        (64 << 10)
#define CONF_LOOK_MS    2000
#define CONF_NONE_MS    30000
#define SOCKET_MS       1000
#define TICK_MS         1000
#define STALE_MS        30000                         /* without a leader */

struct dns {
	struct loop       loop;
	struct dns_names  names;
	struct resolver  *resolver;
	struct ipc_chan  *serve, *state, *node;
	struct loop_watch signals;
	struct loop_timer look;
	int               conf, link;                 /* resolv.conf, held open: there are no files in here. link: itself where it is a link */
	struct stat       conf_was, link_was;
	int64_t           started_ms;
	struct arena      arena;
	struct dns_listener listener;                 /* --dns */
	struct loop_timer tick;
	int64_t           leader_ms;                  /* when this node last knew a leader */
	uint64_t          notified;                   /* public_zone.changes at the last NOTIFY */
};

#define DNS_OF(p, member) ((struct dns *)((char *)(p) - offsetof(struct dns, member)))

/* --- the machine's resolvers ---------------------------------------------------------------------------- */

static void read_conf(struct dns *d)
{
	struct ip v[RESOLVER_UPSTREAMS];
	char *text;
	ssize_t n;

	if (d->conf < 0)
		return;
	text = malloc(CONF_MAX);
	if (!text)
		abort();
	n = pread(d->conf, text, CONF_MAX, 0);
	resolver_upstreams(d->resolver, v, n > 0 ? dns_resolv_conf(str_make(text, (size_t)n), v, RESOLVER_UPSTREAMS) : 0);
	free(text);
}

static bool same_time(struct timespec a, struct timespec b)
{
	return a.tv_sec == b.tv_sec && a.tv_nsec == b.tv_nsec;
}

/* Deleted, or renamed: that changes its inode, but not its content. */
static bool is_gone(const struct stat *st, const struct stat *was)
{
	return st->st_nlink == 0 || (!same_time(st->st_ctim, was->st_ctim) && same_time(st->st_mtim, was->st_mtim));
}

/* Changed in place: read it again. Replaced by another file (as DHCP clients do): that one can only be opened before the
 * sandbox, so start again; it takes milliseconds, and the node role hands over its sockets anew. So also where there is none: it may be on its
 * way, at boot or between the old one and the new. */
static void look(struct loop_timer *t)
{
	struct dns *d = DNS_OF(t, look);
	struct stat st, link;

	if (d->conf >= 0 && fstat(d->conf, &st) == 0 && fstat(d->link, &link) == 0) {
		if (is_gone(&st, &d->conf_was) || is_gone(&link, &d->link_was)) {
			log_info("resolv.conf was replaced, starting again");
			loop_stop(&d->loop);
			return;
		}
		if (!same_time(st.st_mtim, d->conf_was.st_mtim))
			read_conf(d);
		d->conf_was = st;
		d->link_was = link;
	}
	if (d->conf < 0 && clock_mono_ms() - d->started_ms >= CONF_NONE_MS) {
		log_warn("there is no resolv.conf, starting again to look for one", L("file", CONF_PATH));
		loop_stop(&d->loop);
		return;
	}
	loop_after(&d->loop, &d->look, CONF_LOOK_MS);
}

/* --- the public zone ------------------------------------------------------------------------------------ */

/* A node that is cut off sends resolvers on to the other name servers, if there are any. */
static const struct zone *current_zone(struct dns_listener *l)
{
	struct dns *d = DNS_OF(l, listener);
	const struct zone *z;
	auto_view t = { 0 };
	struct err e;

	if (l->config->servers.n > 1 && clock_mono_ms() - d->leader_ms > STALE_MS)
		return NULL;
	z = view_begin(d->names.view, &t, &e) ? NULL : public_zone_get(&d->names.public, &t, d->names.zone, &e);
	if (!z)
		log_failed("the public zone cannot be built", &e);
	return z;
}

static void status_answered(void *ctx, struct arena *a, struct ipc_msg *m, const struct err *e)
{
	struct state_status status = { 0 };
	struct dns *d = ctx;
	struct err ignored;

	if (!e && rec_decode(a, m->body, state_status_fields, &status, &ignored) == 0 && status.leader_server)
		d->leader_ms = clock_mono_ms();
}

static void tick(struct loop_timer *t)
{
	struct dns *d = DNS_OF(t, tick);
	const struct public_zone *p = &d->names.public;

	if (d->state && p->config.servers.n > 1)
		ipc_chan_request(d->state, OP_STATE_STATUS, NULL, NULL, NULL, 0, STALE_MS, status_answered, d);
	if (p->config.nsecondaries && current_zone(&d->listener) && d->notified != p->changes) {
		d->notified = p->changes;
		dns_listener_notify(&d->listener, &p->zone);
	}
	loop_after(&d->loop, t, TICK_MS);
}

static int start_public(struct dns *d, const char *address, const char *servers, const char *secondaries, struct err *e)
{
	struct dns_config *config = &d->names.public.config;
	struct str host, port;

	if (dns_config_parse(&d->arena, d->names.zone, str_of(servers), str_of(secondaries), config, e))
		return -1;
	if (!*address)
		return 0;
	if (!host_port_cut(str_of(address), &host, &port) || !ip_parse(host, &config->self))
		return err_set(e, EINVAL, "%s is not IP:PORT", address);
	d->listener = (struct dns_listener){ .loop = &d->loop, .config = config, .zone = current_zone };
	d->leader_ms = clock_mono_ms();
	d->tick.fire = tick;
	loop_after(&d->loop, &d->tick, 0);
	return dns_listener_start(&d->listener, spawn_fd("udp", 0), spawn_fd("tcp", 0), e);
}

/* --- messages ------------------------------------------------------------------------------------------- */

static int on_revision(struct ipc_req *r, void *in, struct err *e)
{
	struct dns *d = r->ctx;

	(void)e;
	view_notify(d->names.view, ((struct revision *)in)->n);
	return 0;
}

static int on_socket(struct ipc_req *r, void *in, struct err *e)
{
	const struct dns_socket *s = in;
	struct dns *d = r->ctx;
	int udp = ipc_msg_take(r->msg, 0), tcp = ipc_msg_take(r->msg, 1);

	if (udp < 0 || tcp < 0) {
		fd_close(&udp);
		fd_close(&tcp);
		return err_set(e, EBADMSG, "a network without its two sockets");
	}
	fd_nonblock(udp, true);
	fd_nonblock(tcp, true);
	return resolver_add(d->resolver, s->network, s->account, udp, tcp, e);
}

static int on_close(struct ipc_req *r, void *in, struct err *e)
{
	struct dns *d = r->ctx;

	(void)e;
	resolver_remove(d->resolver, ((struct by_id *)in)->id);
	return 0;
}

struct socket_request { struct dns *d; uint64_t ticket; };

static void socket_answered(void *ctx, struct arena *a, struct ipc_msg *m, const struct err *e)
{
	struct socket_request *q = ctx;

	(void)a;
	(void)e;
	resolver_socket(q->d->resolver, q->ticket, m ? ipc_msg_take(m, 0) : -1);
	free(q);
}

static void request_socket(void *ctx, uint64_t ticket, struct str container, bool ipv6, bool tcp)
{
	struct dns *d = DNS_OF(ctx, names);
	struct socket_request *q;

	if (!d->node) {
		resolver_socket(d->resolver, ticket, -1);
		return;
	}
	q = malloc(sizeof *q);
	if (!q)
		abort();
	*q = (struct socket_request){ d, ticket };
	ipc_chan_request(d->node, OP_DNS_UPSTREAM, dns_upstream_fields, &(struct dns_upstream){ container, ipv6, tcp }, NULL, 0, SOCKET_MS,
			 socket_answered, q);
}

static void closed(struct ipc_chan *c, void *ctx, const struct err *why)
{
	struct dns *d = ctx;

	(void)why;
	if (c == d->serve) {
		d->serve = NULL;
		loop_stop(&d->loop);                          /* nobody is left to serve for */
	}
	if (c == d->state)
		d->state = NULL;
	if (c == d->node)
		d->node = NULL;
}

static const struct ipc_chan_fns fns = { closed, ipc_log_refused };
static const struct ipc_op state_ops[] = {
	{ OP_REVISION, ROLE_STATE, revision_fields, sizeof(struct revision), on_revision },
	{ 0 }
};
static const struct ipc_op node_ops[] = {
	{ OP_DNS_SOCKET, ROLE_NODE, dns_socket_fields, sizeof(struct dns_socket), on_socket },
	{ OP_DNS_CLOSE,  ROLE_NODE, by_id_fields,      sizeof(struct by_id),      on_close },
	{ 0 }
};

static int on_channel(struct ipc_req *r, void *in, struct err *e)
{
	unsigned role = ((struct channel *)in)->role;
	int fd = ipc_msg_take(r->msg, 0);
	struct dns *d = r->ctx;
	struct ipc_chan **place = role == ROLE_STATE ? &d->state : role == ROLE_NODE ? &d->node : NULL;

	if (fd < 0 || !place) {
		fd_close(&fd);
		return err_set(e, EBADMSG, "a channel to role %u", role);
	}
	ipc_chan_free(*place);
	*place = ipc_chan_new(&d->loop, fd, role, role == ROLE_STATE ? state_ops : node_ops, &fns, d, e);
	return *place ? 0 : -1;
}

static const struct ipc_op serve_ops[] = {
	{ OP_CHANNEL, ROLE_SERVE, channel_fields, sizeof(struct channel), on_channel },
	{ 0 }
};

/* --- starting ------------------------------------------------------------------------------------------- */

static void on_signal(struct loop_watch *w, uint32_t events)
{
	(void)events;
	loop_stop(&DNS_OF(w, signals)->loop);
}

static int start(struct dns *d, char **argv, struct err *e)
{
	static const int signals[] = { SIGTERM, SIGINT, 0 };
	struct resolver_config c = { .loop = &d->loop, .zone = cns_lower(&d->arena, str_of(argv[3])), .lookup = dns_names_lookup, .ctx = &d->names,
		.request_socket = request_socket };
	unsigned uid = (unsigned)strtoul(argv[2], NULL, 10);
	int serve = spawn_fd("serve", 0);

	signal(SIGPIPE, SIG_IGN);
	d->look.fire = look;
	d->started_ms = clock_mono_ms();
	d->names.zone = c.zone;
	d->link = open(CONF_PATH, O_PATH | O_NOFOLLOW | O_CLOEXEC);
	d->conf = open(CONF_PATH, O_RDONLY | O_CLOEXEC);  /* none: foreign names fail, ours do not */
	if (d->conf >= 0 && (fstat(d->conf, &d->conf_was) || fstat(d->link, &d->link_was)))
		return err_sys(e, "look at %s", CONF_PATH);
	if (serve < 0)
		return err_set(e, EINVAL, "the dns role is started by serve");
	d->names.view = view_open(argv[1], VIEW_TIMEOUT_MS, e);
	if (!d->names.view || loop_init(&d->loop, e) || start_public(d, argv[4], argv[5], argv[6], e))
		return -1;
	d->signals = (struct loop_watch){ .fd = loop_signals(signals, e), .ready = on_signal };
	if (d->signals.fd < 0 || loop_add(&d->loop, &d->signals, EPOLLIN, e) || (uid && confine(&confine_dns, uid, "", e)))
		return -1;
	d->resolver = resolver_new(&c);
	read_conf(d);
	look(&d->look);
	d->serve = ipc_chan_new(&d->loop, serve, ROLE_SERVE, serve_ops, &fns, d, e);
	if (!d->serve)
		return -1;
	ipc_chan_event(d->serve, OP_READY, NULL, NULL, NULL, 0);
	return 0;
}

int role_dns(int argc, char **argv)
{
	static struct dns d = { .conf = -1, .link = -1 };
	struct err e = { 0 };
	bool failed;

	log_open("dns", 2, LOG_INFO);
	if (argc < 7) {
		err_set(&e, EINVAL, "the dns role needs a directory, a user id, a zone and the three DNS flags");
		log_failed("dns role cannot start", &e);
		return 2;
	}
	if (start(&d, argv, &e)) {
		log_failed("dns role cannot start", &e);
		return 1;
	}
	failed = loop_run(&d.loop, &e) != 0;
	if (failed)
		log_failed("dns role failed", &e);
	if (d.listener.loop)
		dns_listener_stop(&d.listener);
	dns_names_release(&d.names);
	ipc_chan_free(d.serve);
	ipc_chan_free(d.state);
	ipc_chan_free(d.node);
	resolver_free(d.resolver);                    /* after the channel, whose open requests end in it */
	view_close(d.names.view);
	loop_release(&d.loop);
	arena_release(&d.arena);
	return failed;
}
