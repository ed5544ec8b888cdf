#include "role/dns.h"

#include "base/clock.h"
#include "base/log.h"
#include "codec/rec.h"
#include "dns/door_zone.h"
#include "dns/listener.h"
#include "ipc/op.h"
#include "ipc/spawn.h"
#include "model/network/cns.h"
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
#define SUCCESSOR_MS    100
#define DRAIN_MS        5000                          /* longer than a forwarded query takes */
#define RESERVED_EACH   2                             /* clients ask for A and AAAA at once */
#define RESERVED_MAX    512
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
	struct dns_listener door_listener;            /* for the door's name alone; it owns its sockets */
	struct door_zone  door;
	struct loop_timer tick;
	int64_t           leader_ms;                  /* when this node last knew a leader */
	uint64_t          notified;                   /* public_zone.changes at the last NOTIFY */
	struct str        node_id;
	struct loop_timer successor;                  /* runs once serve is gone */
	int64_t           drain_until_ms;             /* 0: there is no successor yet */
	size_t            reserving;                  /* requests that the node role has not answered */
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
static const struct zone *current_zone(struct dns *d)
{
	const struct zone *z;
	auto_view t = { 0 };
	struct err e;

	if (d->names.public.config.servers.n > 1 && clock_mono_ms() - d->leader_ms > STALE_MS)
		return NULL;
	z = view_begin(d->names.view, &t, &e) ? NULL : public_zone_get(&d->names.public, &t, d->names.zone, &e);
	if (!z)
		log_failed("the public zone cannot be built", &e);
	return z;
}

static const struct zone *door_zone(struct dns *d)
{
	const struct zone *z;
	auto_view t = { 0 };
	struct err e;

	z = view_begin(d->names.view, &t, &e) ? NULL : door_zone_get(&d->door, &t, &e);
	if (!z)
		log_failed("the zone of the door's name cannot be built", &e);
	return z;
}

static const struct zone *zone_for(struct dns_listener *l, struct str name)
{
	struct dns *d = DNS_OF(l, listener);
	const struct zone *door = door_zone(d);

	return door && zone_apex_of(door, name).n ? door : current_zone(d);
}

/* The public zone has the names of all accounts, and only --dns publishes those. */
static const struct zone *door_zone_only(struct dns_listener *l, struct str name)
{
	(void)name;
	return door_zone(DNS_OF(l, door_listener));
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

	if (!d->listener.loop && !d->door_listener.loop)
		return;
	if (d->state)
		ipc_chan_request(d->state, OP_STATE_STATUS, NULL, NULL, NULL, 0, STALE_MS, status_answered, d);
	if (d->listener.loop && p->config.nsecondaries && current_zone(d) && d->notified != p->changes) {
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
	d->listener = (struct dns_listener){ .loop = &d->loop, .config = config, .zone = zone_for };
	d->leader_ms = clock_mono_ms();
	loop_after(&d->loop, &d->tick, 0);
	return dns_listener_start(&d->listener, spawn_fd("udp", 0), spawn_fd("tcp", 0), e);
}

static void door_close(struct dns *d)
{
	struct dns_listener *l = &d->door_listener;

	if (!l->loop)
		return;
	dns_listener_stop(l);
	close(l->udp.fd);
	close(l->tcp.fd);
	l->loop = NULL;
}

static int on_door(struct ipc_req *r, void *in, struct err *e)
{
	static const struct dns_config no_secondaries;
	auto_fd udp = ipc_msg_take(r->msg, 0);
	auto_fd tcp = ipc_msg_take(r->msg, 1);
	struct dns *d = r->ctx;

	(void)in;
	door_close(d);
	if (udp < 0 || tcp < 0 || d->successor.fire)
		return 0;
	d->door_listener = (struct dns_listener){ .loop = &d->loop, .config = &no_secondaries, .zone = door_zone_only };
	loop_after(&d->loop, &d->tick, 0);
	return dns_listener_start(&d->door_listener, fd_take(&udp), fd_take(&tcp), e);
}

/* --- outliving serve ------------------------------------------------------------------------------------ */

/* The file of our serve (DNS_TERM_FILE) has no name any more when the next one's dns role has the gateways' ports, too. */
static void await_successor(struct loop_timer *t)
{
	struct dns *d = DNS_OF(t, successor);
	struct resolver_stats now = resolver_stats(d->resolver);
	struct stat st;

	if (d->drain_until_ms && ((!now.in_flight && !now.connections) || clock_mono_ms() > d->drain_until_ms)) {
		loop_stop(&d->loop);
		return;
	}
	if (!d->drain_until_ms && (fstat(spawn_fd("term", 0), &st) || st.st_nlink == 0)) {
		resolver_yield(d->resolver);
		d->drain_until_ms = clock_mono_ms() + DRAIN_MS;
	}
	loop_after(&d->loop, t, SUCCESSOR_MS);
}

/* False: no container here needs us. */
static bool find_clients(struct dns *d, struct arena *a, struct dns_clients *out)
{
	struct err e;

	if (spawn_fd("term", 0) < 0)
		return false;
	if (dns_names_clients(&d->names, a, d->node_id, out, &e))
		log_failed("the dns role cannot tell whether containers need it", &e);
	return out->n > 0;
}

/* The next serve binds the ports of --dns and of the door's name. A new resolv.conf is for the next dns role as well. */
static void outlive_serve(struct dns *d)
{
	if (d->successor.fire)
		return;
	if (d->listener.loop) {
		dns_listener_stop(&d->listener);
		d->listener.loop = NULL;
		close(spawn_fd("udp", 0));
		close(spawn_fd("tcp", 0));
	}
	door_close(d);
	loop_cancel(&d->loop, &d->tick);
	loop_cancel(&d->loop, &d->look);
	d->successor.fire = await_successor;
	loop_after(&d->loop, &d->successor, SUCCESSOR_MS);
}

static void reservation_done(struct dns *d)
{
	if (--d->reserving == 0 && d->serve)
		ipc_chan_event(d->serve, OP_READY, NULL, NULL, NULL, 0);
}

struct reservation { struct dns *d; struct dns_upstream call; };

static void reserved(void *ctx, struct arena *a, struct ipc_msg *m, const struct err *e)
{
	const struct reservation *q = ctx;
	int fd = m ? ipc_msg_take(m, 0) : -1;

	(void)a;
	(void)e;
	if (fd >= 0)
		resolver_reserve(q->d->resolver, q->call.container, q->call.ipv6, fd);
	reservation_done(q->d);
}

/* Only the node role can make the sockets that reach a container's --dns servers, and it stops next. */
static void reserve_sockets(struct dns *d, const struct dns_upstreams *up)
{
	for (size_t i = 0; up->n && i < RESERVED_EACH && d->node && d->reserving <= RESERVED_MAX; i++) {
		struct reservation *q = arena_new(&d->arena, struct reservation);

		*q = (struct reservation){ d, { up->container, up->v[0].family == 6, false } };
		d->reserving++;
		ipc_chan_request(d->node, OP_DNS_UPSTREAM, dns_upstream_fields, &q->call, NULL, 0, SOCKET_MS, reserved, q);
	}
}

static int on_stop(struct ipc_req *r, void *in, struct err *e)
{
	struct dns *d = r->ctx;
	struct dns_clients clients = { 0 };

	(void)in;
	(void)e;
	if (!find_clients(d, &d->arena, &clients)) {
		loop_stop(&d->loop);
		return 0;
	}
	outlive_serve(d);
	d->reserving++;
	for (size_t i = 0; i < clients.n; i++)
		reserve_sockets(d, &clients.v[i]);
	reservation_done(d);
	return 0;
}

/* --- messages ------------------------------------------------------------------------------------------- */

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
		if (d->successor.fire || find_clients(d, &d->arena, &(struct dns_clients){ 0 }))
			outlive_serve(d);
		else
			loop_stop(&d->loop);
	}
	if (c == d->state)
		d->state = NULL;
	if (c == d->node)
		d->node = NULL;
}

static const struct ipc_chan_fns fns = { closed, ipc_log_refused };
static const struct ipc_op state_ops[] = { { 0 } };
static const struct ipc_op node_ops[] = {
	{ OP_DNS_SOCKET, ROLE_NODE, dns_socket_fields, sizeof(struct dns_socket), on_socket },
	{ OP_DNS_CLOSE,  ROLE_NODE, by_id_fields,      sizeof(struct by_id),      on_close },
	{ OP_DNS_DOOR,   ROLE_NODE, NULL,              0,                         on_door },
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
	{ OP_STOP,    ROLE_SERVE, NULL,           0,                      on_stop },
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
	d->tick.fire = tick;
	d->started_ms = clock_mono_ms();
	d->names.zone = c.zone;
	d->node_id = str_of(argv[7]);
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
	if (argc < 8) {
		err_set(&e, EINVAL, "the dns role needs a directory, a user id, a zone, the three DNS flags and the node's id");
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
	door_close(&d);
	zone_release(&d.door.zone);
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
