#include "base/agreed_time.h"
#include "node/volume/drbd_volumes.h"
#include "node/telemetry/telemetry.h"
#include "node/container/eviction.h"
#include "node/network/connectivity.h"
#include "node/network/door_dns.h"
#include "node/network/sync.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/spares.h"
#include "base/version.h"
#include "codec/rec.h"
#include "image/egress.h"
#include "ipc/spawn.h"
#include "model/node/architecture.h"
#include "model/node/node_kind.h"
#include "node/authority.h"
#include "node/container/cpusets.h"
#include "node/image/copies.h"
#include "node/image/parts.h"
#include "node/disk_report.h"
#include "node/volume/disk_holders.h"
#include "node/telemetry/log_senders.h"
#include "node/container/guest_sockets.h"
#include "node/handlers.h"
#include "node/host.h"
#include "node/container/interrupted.h"
#include "node/lease.h"
#include "node/container/life.h"
#include "node/network/link_shares.h"
#include "model/network/outgoing.h"
#include "node/network/net.h"
#include "node/network/outgoing.h"
#include "node/network/port_blocks.h"
#include "node/container/bpf_room.h"
#include "store/account/tenancy.h"
#include "node/container/pool.h"
#include "node/recover.h"
#include "node/network/remotes.h"
#include "node/report.h"
#include "node/shutdown.h"
#include "node/volume/shares.h"
#include "node/volume/transfer.h"
#include "node/telemetry/usage.h"
#include "node/container/start_steps.h"
#include "node/container/turns.h"
#include "node/system.h"
#include "os/disk_health.h"
#include "os/apparmor.h"
#include "os/errand.h"
#include "os/fd.h"
#include "os/machine.h"
#include "os/net/netlink.h"
#include "sched/place.h"
#include "store/network/default_ipv6.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/sysinfo.h>
#include <sys/utsname.h>
#include <sys/wait.h>
#include <unistd.h>

#define VIEW_TIMEOUT_MS 30000
#define SWEEP_MS        20000                         /* housekeeping */
#define NET_CHECK_MS    4000                          /* at least, between two networks that nothing has touched: each takes several ms */
#define NETS_PUT_OFF_MS 60000                         /* at most, while containers come and go in bursts */

static void begin(struct node_role *n);

/* --- channels ----------------------------------------------------------------------------------------- */

static void closed(struct ipc_chan *c, void *ctx, const struct err *why)
{
	struct node_role *n = ctx;

	if (c == n->state)
		n->state = NULL;
	if (c == n->api)
		n->api = NULL;
	if (c == n->peer)
		n->peer = NULL;
	if (c == n->dns)
		n->dns = NULL;
	if (c == n->scheduler)
		n->scheduler = NULL;
	if (why->code != ECONNRESET && why->code != EPIPE)
		log_failed("a channel broke", why);
	if (c == n->serve)
		loop_stop(&n->loop);
}

static const struct ipc_chan_fns fns = { closed, ipc_log_refused };

static int on_revision(struct ipc_req *r, void *in, struct err *e)
{
	struct node_role *n = r->ctx;

	(void)e;
	agreed_time_set(((struct revision *)in)->booted_ns, ((struct revision *)in)->alone);
	n->alone = ((struct revision *)in)->alone;
	n->watchdog.dirty |= n->sole_voter != ((struct revision *)in)->sole_voter;
	n->sole_voter = ((struct revision *)in)->sole_voter;
	view_notify(n->view, ((struct revision *)in)->n);
	scan_within(n, 0);
	if (n->joined && !n->registered && !n->introduced_ms) /* once: the lease counts from when that was sent which is answered */
		begin(n);                             /* one that joined has waited for its first state */
	return 0;
}

static const struct ipc_op state_ops[] = {
	{ OP_REVISION, ROLE_STATE, revision_fields, sizeof(struct revision), on_revision },
	{ 0 }
};

static const struct ipc_op no_ops[] = { { 0 } };      /* the scheduler only answers */

static void registered(void *ctx, const struct err *e, struct str payload)
{
	struct node_role *n = ctx;
	auto_arena a = ARENA_INIT;
	struct node now = { 0 };
	struct err ignored;

	if (e) {
		log_failed("this node could not be registered", e);
		loop_stop(&n->loop);                  /* serve starts us again */
		return;
	}
	lease_renew(n, n->introduced_ms);
	if (n->registered)
		return;
	n->registered = true;
	if (n->name.n && rec_decode(&a, payload, node_fields, &now, &ignored) == 0 && now.name.n && !str_eq(now.name, n->name))
		log_warn("another node has the name that --name gives; this one keeps its own", L("name", n->name), L("own", now.name));
	if (n->usage.again)
		usage_now(n);
	recover(n);
	if (!n->settled)
		return;
	pool_open(n);
	scan_within(n, 0);
	if (!n->ready && !shutdown_has_begun())       /* then it means that all containers have ended */
		ipc_chan_event(n->serve, OP_READY, NULL, NULL, NULL, 0);
	n->ready = true;
}

static int64_t cpu_count(void)
{
	long cpus = sysconf(_SC_NPROCESSORS_ONLN);

	return cpus > 0 ? cpus : 1;
}

static struct str pretty_os(struct arena *a)
{
	char text[4096], *at, *end;
	int fd = open("/etc/os-release", O_RDONLY | O_CLOEXEC);
	ssize_t got = fd < 0 ? -1 : read(fd, text, sizeof(text) - 1);

	if (fd >= 0)
		close(fd);
	text[got > 0 ? got : 0] = 0;
	at = strstr(text, "PRETTY_NAME=\"");
	end = at ? strchr(at + 13, '"') : NULL;
	return end ? arena_str(a, str_make(at + 13, (size_t)(end - at - 13))) : STR("Linux");
}

/* The machine's addresses that another could reach, but for the one for its peers; no more than its record holds. */
static int other_ips(struct node_role *n, struct arena *a, struct strs *out, struct err *e)
{
	auto_netlink nl = NETLINK_INIT;
	char text[IP_TEXT_MAX];
	struct ip peer = { 0 };
	struct addr_infos all;

	if (netlink_open(&nl, -1, e) || addr_list(&nl, a, &all, e))
		return -1;
	address_ip(n->address, &peer);
	for (size_t i = 0; i < all.n && out->n < NODE_OTHER_IPS_MAX; i++)
		if (address_class_of_ip(all.v[i].cidr.ip) <= ADDRESS_PRIVATE && !ip_eq(all.v[i].cidr.ip, peer))
			strs_add(a, out, arena_str(a, ip_format(all.v[i].cidr.ip, text)));
	return 0;
}

static struct strs own_subnets(struct arena *a)
{
	auto_netlink nl = NETLINK_INIT;
	struct addr_infos all = { 0 };
	struct strs out = { 0 };
	char text[IP_TEXT_MAX + 4];

	if (netlink_open(&nl, -1, NULL) == 0)
		addr_list(&nl, a, &all, NULL);
	for (size_t i = 0; i < all.n && out.n < NODE_SUBNETS_MAX; i++) {
		struct str subnet = cidr_format(cidr_network(all.v[i].cidr), text);

		if (address_class_of_ip(all.v[i].cidr.ip) <= ADDRESS_PRIVATE && outgoing_is_lan(all.v[i].cidr) && !strs_has(&out, subnet))
			strs_add(a, &out, arena_str(a, subnet));
	}
	return out;
}

static bool data_is_encrypted(const struct node_role *n, struct arena *a)
{
	auto_fd root = open("/", O_PATH | O_DIRECTORY | O_CLOEXEC);
	struct stat st;

	return stat(n->data_path, &st) == 0 && disk_is_encrypted(a, root, st.st_dev);
}

/* Who we are. */
static void describe(struct node_role *n, struct strs ips, command_done_fn *done)
{
	auto_arena a = ARENA_INIT;
	struct utsname u;
	struct sysinfo mem;
	struct statvfs fs = { 0 };
	struct node in;

	if (ips.n == NODE_OTHER_IPS_MAX)
		log_warn("this node tells no more of its addresses; close further ones to containers with block-outgoing (docs/operating/tenants.md)", L("told", ips.n));
	uname(&u);
	sysinfo(&mem);
	statvfs(n->data_path, &fs);
	in = (struct node){ .id = n->id, .name = n->name, .hostname = str_of(u.nodename), .kernel = str_of(u.release), .os = pretty_os(&a),
		.arch = str_of(u.machine), .version = str_of(triton_version), .address = n->address, .other_ips = ips, .listeners = n->listeners,
		.accelerator = vm_accelerator(), .drbd = drbd_volumes_capability(), .key = n->key, .mtu = overlay_mtu(n->overlay), .records = system_records(n->run_path), .cpus = cpu_count(),
		.memory = (int64_t)mem.totalram * mem.mem_unit, .disk = (int64_t)fs.f_blocks * (int64_t)fs.f_frsize };
	in.runs_as_worker = n->worker;
	in.last_usage.ns = n->registered ? 0 : n->usage.last_ns;
	in.subnets = own_subnets(&a);
	in.unreachable = connectivity_unreachable(&a);
	in.taken_ports = balance_taken_ports();
	in.full_quotas = full_quotas_found(&a);
	in.amd64_level = architecture_amd64_level();
	in.nests = cgroups_can_delegate(&n->rt.cgroups);
	in.encrypted_disk = data_is_encrypted(n, &a);
	in.shutdown = n->registered && shutdown_has_begun(); /* the first registration ends the shutdown before the boot */
	authority_describe(&in);
	door_dns_describe(&a, &in);
	in.memory_reserve = place_memory_reserve(in.memory);
	in.wireguard = encryption_capability(n);
	node_command(n, STR(OPERATOR_ACCOUNT), CMD_NODE_REGISTER, node_fields, &in, done, n);
}

static void introduce(struct node_role *n)
{
	auto_arena a = ARENA_INIT;
	struct strs ips = { 0 };
	struct err e;

	n->introduced_ms = clock_boot_ms();
	if (other_ips(n, &a, &ips, &e))               /* the sweep looks again */
		log_failed("this machine's addresses are not known", &e);
	describe(n, ips, registered);
}

static void ips_told(void *ctx, const struct err *e, struct str payload)
{
	(void)payload;
	((struct node_role *)ctx)->ips_telling = false;
	if (e)
		log_failed("the other nodes do not know this one's addresses", e);
}

void node_record_refresh(struct node_role *n, struct view_txn *t)
{
	auto_arena a = ARENA_INIT;
	struct node told = { 0 };
	struct strs ips = { 0 }, unreachable = connectivity_unreachable(&a), subnets = own_subnets(&a);
	struct tenancy tenancy;
	struct err e;

	if (n->ips_telling || view_get(t, &a, key_make(&a, "d", n->id, STR_NONE, STR_NONE), node_fields, &told, &e) != 1 ||
	    other_ips(n, &a, &ips, &e) || tenancy_read(t, &a, &tenancy, &e))
		return;
	if (balance_taken_ports_are(told.taken_ports) && full_quotas_are(told.full_quotas) && door_dns_is_registered(&told) &&
	    (str_is(tenancy_block(&tenancy), OUTGOING_NONE) || strs_eq(&subnets, &told.subnets)) &&
	    (!tenancy.on || strs_eq(&ips, &told.other_ips)) && /* they are recorded with its blocks of ports */
	    (n->alone ? any_is_ipv6(&ips) == any_is_ipv6(&told.other_ips) /* only its new networks care */
	              : strs_eq(&ips, &told.other_ips) && strs_eq(&unreachable, &told.unreachable)))
		return;
	n->ips_telling = true;
	describe(n, ips, ips_told);
}

static void initialized(void *ctx, const struct err *e, struct str payload)
{
	(void)payload;
	if (e && e->code != EEXIST)
		registered(ctx, e, STR_NONE);
	else
		introduce(ctx);
}

/* The first node also makes the data center; EEXIST is what every later start hears. */
static void begin(struct node_role *n)
{
	struct cluster_init in = { .cluster = { .name = n->datacenter, .suffix = n->suffix }, .node = { .id = n->id, .records = triton_records } };
	auto_view t = { 0 };
	auto_arena a = ARENA_INIT;
	struct cluster there = { 0 };
	struct err e;

	in.node.wireguard = encryption_capability(n);
	in.node.address = n->address;                 /* these two tell whether the operator's network gets IPv6 */
	other_ips(n, &a, &in.node.other_ips, &e);
	if (view_begin(n->view, &t, &e) == 0 && view_get(&t, &a, STR("m/cluster"), cluster_fields, &there, &e) == 1)
		introduce(n);
	else if (!n->joined)
		node_command(n, STR(OPERATOR_ACCOUNT), CMD_CLUSTER_INIT, cluster_init_fields, &in, initialized, n);
}

static int on_channel(struct ipc_req *r, void *in, struct err *e)
{
	struct node_role *n = r->ctx;
	unsigned role = ((struct channel *)in)->role;
	int fd = ipc_msg_take(r->msg, 0);
	struct ipc_chan **place = role == ROLE_STATE ? &n->state : role == ROLE_API ? &n->api : role == ROLE_PEER ? &n->peer : role == ROLE_DNS ? &n->dns :
		role == ROLE_SCHEDULER ? &n->scheduler : NULL;
	const struct ipc_op *ops = role == ROLE_STATE ? state_ops : role & (ROLE_API | ROLE_PEER) ? node_api_ops : role == ROLE_DNS ? node_dns_ops : no_ops;

	if (fd < 0 || !place) {
		if (fd >= 0)
			close(fd);
		return err_set(e, EBADMSG, "a channel to role %u", role);
	}
	ipc_chan_free(*place);
	*place = ipc_chan_new(&n->loop, fd, role, ops, &fns, n, e);
	if (!*place)
		return -1;
	if (ops == node_api_ops)
		ipc_chan_share(*place, node_call_owner);
	if (ops == node_dns_ops)
		ipc_chan_share(*place, node_dns_owner);
	if (role == ROLE_STATE) {
		report_again(n);
		if (!n->registered)
			begin(n);
	}
	if (role == ROLE_API)
		guest_sockets_link_all(n);
	if (role == ROLE_DNS) {
		life_networks_to_dns(n);
		door_dns_role_started(n);
	}
	return 0;
}

static int on_stop(struct ipc_req *r, void *in, struct err *e)
{
	struct node_role *n = r->ctx;

	(void)in;
	(void)e;
	shutdown_begin(n);
	return 0;
}

static int on_partners(struct ipc_req *r, void *in, struct err *e)
{
	struct node_role *n = r->ctx;
	struct channel has = { (n->state ? ROLE_STATE : 0) | (n->api ? ROLE_API : 0) | (n->peer ? ROLE_PEER : 0) | (n->dns ? ROLE_DNS : 0) |
		(n->scheduler ? ROLE_SCHEDULER : 0) };

	(void)in;
	(void)e;
	return ipc_reply(r, channel_fields, &has, NULL, 0);
}

static const struct ipc_op serve_ops[] = {
	{ OP_PARTNERS, ROLE_SERVE, NULL,           0,                      on_partners },
	{ OP_CHANNEL,  ROLE_SERVE, channel_fields, sizeof(struct channel), on_channel },
	{ OP_STOP,     ROLE_SERVE, NULL,           0,                      on_stop },
	{ 0 }
};

/* --- the loop ----------------------------------------------------------------------------------------- */

void scan_within(struct node_role *n, int64_t ms)
{
	if (!n->scan.slot || clock_mono_ms() + ms < n->scan.at_ms)
		loop_after(&n->loop, &n->scan, ms);
}

static void scan(struct loop_timer *t)
{
	struct node_role *n = NODE_OF(t, scan);

	authority_look(n);
	life_scan(n);
	net_udp(n);
	if (n->dns_dirty)
		life_networks_to_dns(n);
	shutdown_advance(n);
}

/* Returns how many networks take turns. While the node stops they go, and must not be made again. */
static int net_check(struct node_role *n, int (*sync)(struct overlay *o, struct err *e), int64_t *last_ms)
{
	struct err e;
	int count;

	if (n->stopping || (turns_are_busy() && clock_mono_ms() - *last_ms < NETS_PUT_OFF_MS)) /* each question would wait for the lock of all networks */
		return 0;
	*last_ms = clock_mono_ms();
	count = sync(n->overlay, &e);
	if (count < 0)
		log_failed("networks could not be checked", &e);
	if (overlay_uplinks_moved(n->overlay)) {
		port_blocks_network_gone();
		scan_within(n, 0);
	}
	net_udp(n);
	return count;
}

/* A few networks are all checked within SWEEP_MS. More of them take longer, and cost no more. */
static void nets_look(struct loop_timer *t)
{
	struct node_role *n = NODE_OF(t, nets_timer);
	static int64_t last_ms;
	int count = net_check(n, overlay_sync_next, &last_ms);

	loop_after(&n->loop, t, count > 0 ? MAX(SWEEP_MS / count, NET_CHECK_MS) : SWEEP_MS);
}

/* Those in which something has happened are all checked within SWEEP_MS, however many they are. */
static void touched_nets_look(struct loop_timer *t)
{
	struct node_role *n = NODE_OF(t, touched_nets_timer);
	static int64_t last_ms;
	int count = net_check(n, overlay_sync_touched, &last_ms);

	loop_after(&n->loop, t, count > 0 ? SWEEP_MS / count : NET_CHECK_MS);
}

static _Noreturn void sweep_child(struct runtime *rt)
{
	struct err ignored;

	if (prctl(PR_SET_PDEATHSIG, SIGKILL) || getppid() != rt->owner) /* the next sweep resumes */
		_exit(1);
	cgroups_close_others(&rt->cgroups, &rt->data, 1); /* clients' streams must not wait for it */
	errands_sweep(&rt->cgroups, false);
	runtime_empty_trash(rt, &ignored);
	_exit(0);
}

static void sweep(struct loop_timer *t)
{
	struct node_role *n = NODE_OF(t, sweep);
	auto_view now = { 0 };
	static int64_t checked_ms;
	struct err e;

	net_check(n, overlay_sync_node, &checked_ms);
	if (n->registered && view_begin(n->view, &now, &e) == 0) {
		recover_sweep(n, &now);
		firewall_sweep(n, &now);
		outgoing_sweep(n, &now);
		port_blocks_sweep(n, &now);
		balance_sweep(n);
		copies_sweep(n, &now);
		tidy_sweep(n, &now);
		node_record_refresh(n, &now);
		net_sweep(n, &now);                   /* those of an account that was removed */
		if (n->dns_dirty || n->far_again || overlay_remotes_lost(n->overlay)) {
			n->remotes_dirty = true;
			scan_within(n, 0);
		}
	}
	view_end(&now);
	log_senders_sweep(n);
	machine_anon_lock(n->rt.held.anon);           /* another instance may have had it */
	images_sweep(n);
	host_sweep();
	interrupted_sweep(n);
	if (fork() == 0)                              /* deleting takes its time */
		sweep_child(&n->rt);
	loop_after(&n->loop, &n->sweep, SWEEP_MS);
}

static void images_ready(struct loop_watch *w, uint32_t events)
{
	(void)events;
	image_host_run(NODE_OF(w, images_watch)->images);
}

/* What the others have done arrives by their sockets. */
static void reap(struct node_role *n)
{
	int status;

	for (pid_t pid; (pid = waitpid(-1, &status, WNOHANG)) > 0; writers_reaped(pid))
		if (pid == n->udp.child)
			net_udp_ended(n, status == 0);
}

/* SIGUSR1: write usage records and free unused disk space without waiting for the timers. */
static void periodic_work_now(struct node_role *n)
{
	usage_now(n);
	loop_after(&n->loop, &n->sweep, 0);
}

static void on_signal(struct loop_watch *w, uint32_t events)
{
	struct signalfd_siginfo info;

	(void)events;
	while (read(w->fd, &info, sizeof(info)) == sizeof(info)) {
		if (info.ssi_signo == SIGCHLD)
			reap(NODE_OF(w, signals));
		else if (info.ssi_signo == SIGUSR1)
			periodic_work_now(NODE_OF(w, signals));
		else
			loop_stop(&NODE_OF(w, signals)->loop);
	}
}

/* A container takes two or three descriptors here, a network some more; a shell or a unit often gives 1,024. */
static void files_raise(struct node_role *n)
{
	struct rlimit all;

	getrlimit(RLIMIT_NOFILE, &n->files);
	all = (struct rlimit){ n->files.rlim_max, n->files.rlim_max };
	if (setrlimit(RLIMIT_NOFILE, &all))
		log_warn("the limit of open files stays as it was", L("error", strerror(errno)));
}

static int node_open(struct node_role *n, char **argv, struct err *e)
{
	struct overlay_config oc = { .run_dir = argv[2], .instance = strcmp(argv[4], "main") ? argv[4] : "", .deny = address_metadata, .ndeny = ADDRESS_METADATA_COUNT };
	struct image_host_config ic = { 0 };
	static struct arena settings;                 /* lives as long as the process */
	char state_dir[4096];

	files_raise(n);
	machine_raise_counts("/proc/sys");
	n->data_path = argv[1];
	n->run_path = argv[2];
	n->id = str_of(argv[3]);
	n->datacenter = str_of(argv[5]);
	n->suffix = str_of(argv[6]);
	n->private_registries = strcmp(argv[8], "1") == 0;
	n->address = str_of(argv[9]);
	n->key = str_of(argv[10]);
	n->joined = strcmp(argv[11], "1") == 0;
	n->usage.days = (int)strtol(argv[12], NULL, 10);
	n->name = str_of(argv[13]);
	list_init(&n->not_running);
	list_init(&n->reports);
	list_init(&n->limits);
	list_init(&n->fetches);
	list_init(&n->workers);
	snprintf(state_dir, sizeof(state_dir), "%s/state", argv[1]);
	if (access("/dev/fuse", R_OK | W_OK))
		log_warn("there is no /dev/fuse: in /proc containers see the memory and CPUs of the machine", L("error", strerror(errno)));
	if (runtime_open(&n->rt, n->data_path, n->run_path, argv[4], e))
		return -1;
	n->rt.net_attach = net_attach;
	n->rt.share_client = share_client_main;
	n->worker = data_dir_is_workers(n->rt.data);
	if (apparmor_load(e))
		log_warn("containers may get the host's AppArmor profiles", L("error", e->msg));
	if (nursery_open(&n->rt, e))                  /* before there is much in memory */
		return -1;
	if (authority_open(n, e))
		return -1;
	arena_keep_blocks(true);                      /* shims need the little that they have for themselves */
	spares_keep(true);
	if (!n->rt.quotas)
		log_warn("no disk quotas: the disk of a package is not held; put the data directory on ext4 or XFS mounted with prjquota",
			 L("data_dir", n->data_path));
	address_ip(n->address, &oc.vtep);
	n->listeners = listeners_parse(&settings, str_of(argv[14]));
	n->link_speed = strtol(argv[15], NULL, 10);
	oc.cache_node = n->link_speed >= 0;
	n->low_memory = strtol(argv[16], NULL, 10);
	oc.store = listeners_find(&n->listeners, "manta");
	n->overlay = overlay_open(&oc, e);
	if (!n->overlay)
		return -1;
	if (egress_from_fd(&settings, spawn_fd("egress", 0), &ic.egress, e))
		return -1;
	ic.data = n->rt.data;
	ic.groups = &n->rt.cgroups;
	ic.pull_uid = n->sender_uid = (uid_t)strtoul(argv[7], NULL, 10);
	n->images = image_host_new(&ic, e);
	if (!n->images)
		return -1;
	n->view = view_open(state_dir, VIEW_TIMEOUT_MS, e);
	return n->view ? shares_listen(n, e) : -1;
}

static int node_run(struct node_role *n, struct err *e)
{
	static const int signals[] = { SIGTERM, SIGINT, SIGCHLD, SIGUSR1, 0 };

	n->scan.fire = scan;
	n->sweep.fire = sweep;
	n->nets_timer.fire = nets_look;
	n->touched_nets_timer.fire = touched_nets_look;
	n->flows_timer.fire = net_flows;
	n->udp.rest.fire = net_udp_rested;
	n->report_timer.fire = report_later;
	n->room_timer.fire = images_room;
	n->copies_timer.fire = copies_later;
	n->pool_timer.fire = pool_refill;
	n->signals = (struct loop_watch){ .fd = loop_signals(signals, e), .ready = on_signal };
	n->images_watch = (struct loop_watch){ .fd = image_host_fd(n->images), .ready = images_ready };
	if (n->signals.fd < 0 || loop_add(&n->loop, &n->signals, EPOLLIN, e) || loop_add(&n->loop, &n->images_watch, EPOLLIN, e))
		return -1;
	n->serve = ipc_chan_new(&n->loop, spawn_fd("serve", 0), ROLE_SERVE, serve_ops, &fns, n, e);
	if (!n->serve)
		return -1;
	if (usage_open(n, e) || host_open(n, e))
		return -1;
	loop_after(&n->loop, &n->sweep, 2000);
	loop_after(&n->loop, &n->nets_timer, 2000);
	loop_after(&n->loop, &n->touched_nets_timer, NET_CHECK_MS);
	loop_after(&n->loop, &n->flows_timer, 2000);
	disk_report_start(n);
	disk_holders_open(n);
	cpusets_open(n);
	link_shares_open(n, n->link_speed);
	lease_open(n);
	interrupted_load(n);
	bpf_room_open(n);
	audit_syslog_open(n);
	audit_kept_open(n);
	eviction_open(n, n->low_memory);
	return loop_run(&n->loop, e);
}

int role_node(int argc, char **argv)
{
	static struct node_role n;
	struct err e = { 0 };

	log_open("node", 2, LOG_INFO);
	signal(SIGPIPE, SIG_IGN);
	signal(SIGUSR1, SIG_IGN);                     /* until the loop has it */
	if (argc < 17) {
		err_set(&e, EINVAL, "the node role is started by triton serve");
		log_failed("node role cannot start", &e);
		return 2;
	}
	if (loop_init(&n.loop, &e) || node_open(&n, argv, &e) || node_run(&n, &e)) {
		log_failed("node role failed", &e);
		return 1;
	}
	return 0;
}
