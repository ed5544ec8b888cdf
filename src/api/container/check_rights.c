/* What `docker run` may ask of rights: namespaces, capabilities, security options, devices, kernel parameters, ulimits. What
 * reaches into the machine itself is for operator accounts; administering its own network or namespaces takes a grant. */
#include "api/container/create.h"
#include "api/bodies.h"
#include "codec/json.h"
#include "model/account/grant.h"
#include "model/messages.h"
#include "model/container/vm.h"
#include "os/caps.h"

#include <errno.h>
#include <stdio.h>

/* Namespaces: each mode has values of its own ("" is the default); "host" is for operators. */
static int modes_check(const struct host_config *h, bool op, struct err *e)
{
	const struct { const char *option, *name; struct str mode; const char *own[4]; bool container; } modes[] = {
		{ "--pid",      "PID",    h->pid_mode,      { "" }, true },
		{ "--ipc",      "IPC",    h->ipc_mode,      { "", "private", "shareable", "none" }, true },
		{ "--uts",      "UTS",    h->uts_mode,      { "" }, false },
		{ "--userns",   "USER",   h->userns_mode,   { "" }, false },
		{ "--cgroupns", "CGROUP", h->cgroupns_mode, { "", "private" }, false },
	};

	for (size_t i = 0; i < sizeof(modes) / sizeof(modes[0]); i++) {
		bool own = modes[i].container && str_starts(modes[i].mode, STR("container:")) && modes[i].mode.n > 10;

		for (size_t k = 0; k < 4 && modes[i].own[k]; k++)
			own = own || str_is(modes[i].mode, modes[i].own[k]);
		if (!own && !str_is(modes[i].mode, "host"))
			return err_set(e, EINVAL, "%s: invalid %s mode: %.*s", modes[i].option, modes[i].name, STR_ARG(str_head(modes[i].mode, 80)));
		if (!own && only_operator(op, modes[i].option, e))
			return -1;
	}
	if (str_is(h->network_mode, "host"))
		return only_operator(op, MSG_HOST_NETWORK, e);
	return 0;
}

int security_profile(struct arena *a, const struct host_config *h, bool op, struct seccomp_profile *out, struct err *e)
{
	struct str key, val;

	*out = (struct seccomp_profile){ 0 };
	for (size_t i = 0; i < h->security_opt.n; i++) {
		security_opt_cut(h->security_opt.v[i], &key, &val);
		if (!str_is(key, "seccomp") || str_is(val, "unconfined") || str_is(val, "builtin"))
			continue;
		if (seccomp_profile_parse(a, val, out, e))
			return err_wrap(e, "--security-opt seccomp");
		out->alone = op;                      /* who may do without any may do with less */
	}
	return 0;
}

static int no_such_option(struct str o, struct err *e)
{
	return err_set(e, ENOTSUP, "--security-opt %.*s is not supported", STR_ARG(str_head(o, 60)));
}

static int security_opt_check(struct str o, bool op, struct err *e)
{
	struct str key, val;

	security_opt_cut(o, &key, &val);
	if (str_is(key, "no-new-privileges"))
		return str_eq(o, key) || str_is(val, "true") || str_is(val, "false") ? 0 :
			err_set(e, EINVAL, "invalid --security-opt: \"%.*s\"", STR_ARG(str_head(o, 60)));
	if (str_is(key, "label") || str_is(o, "disable") || str_is(o, "writable-cgroups=false"))
		return 0;
	if (str_is(key, "apparmor"))
		return str_is(val, "unconfined") || str_is(val, "docker-default") ? 0 : no_such_option(o, e);
	if (str_is(key, "systempaths"))
		return str_is(val, "unconfined") ? 0 : no_such_option(o, e);
	if (!str_is(key, "seccomp"))
		return no_such_option(o, e);
	if (str_is(val, "unconfined"))
		return only_operator(op, "--security-opt seccomp=unconfined", e);
	return 0;                                     /* "builtin", or a profile: read by security_profile */
}

static int security_check(const struct create_request *q, bool op, struct err *e)
{
	const struct host_config *h = &q->host;
	uint64_t caps;

	if (caps_choose(CAPS_DEFAULT, &h->cap_add, &h->cap_drop, &caps, e))
		return -1;
	if (h->privileged && only_operator(op, "--privileged", e))
		return -1;
	for (size_t i = 0; i < h->security_opt.n; i++)
		if (security_opt_check(h->security_opt.v[i], op, e))
			return -1;
	if (h->oom_score_adj < -1000 || h->oom_score_adj > 1000)
		return err_set(e, EINVAL, "Invalid value %lld, range for oom score adj is [-1000, 1000]", (long long)h->oom_score_adj);
	return h->oom_score_adj < 0 ? only_operator(op, "a negative --oom-score-adj", e) : 0;
}

/* [["gpu"]] as Go prints it: [[gpu]]. */
static struct str go_list(struct arena *a, struct str json)
{
	char *out = arena_alloc(a, json.n + 1);
	size_t n = 0;

	for (size_t i = 0; i < json.n; i++)
		if (json.p[i] != '"' && json.p[i] > ' ')
			out[n++] = json.p[i] == ',' ? ' ' : json.p[i];
	return str_make(out, n);
}

struct device_request { struct str driver; struct raw capabilities; };
struct device_requests { struct device_request *v; size_t n; };
const struct field device_request_fields[] = {
	FIELD(1, device_request, driver,       "Driver",       0),
	FIELD(2, device_request, capabilities, "Capabilities", 0),
	FIELD_END
};
/* Docker's own answer where it has no driver for what is asked. */
static int gpus_check(const struct host_config *h, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct device_requests r = { 0 };

	if (!raw_given(h->device_requests))
		return 0;
	if (json_decode_list(&a, h->device_requests.json, device_request_fields, sizeof(*r.v), &r, e))
		return err_wrap(e, "DeviceRequests");
	if (r.n == 0)
		return 0;
	return err_set(e, EINVAL, "could not select device driver \"%.*s\" with capabilities: %.*s", STR_ARG(str_head(r.v[0].driver, 40)),
		       STR_ARG(str_head(go_list(&a, r.v[0].capabilities.json), 100)));
}

static bool number_or_star(struct str s)
{
	int64_t n;

	return str_is(s, "*") || (s.n < 8 && str_to_i64(s, &n) && n >= 0 && s.p[0] != '+');
}

static bool only_letters(struct str s, const char *letters)
{
	for (size_t i = 0; i < s.n; i++)
		if (!strchr(letters, s.p[i]))
			return false;
	return s.n > 0 && s.n <= 3;
}

/* "c 10:200 rwm" */
static bool rule_is_good(struct str rule)
{
	struct str type, rest, numbers, access, major, minor;

	return str_cut(rule, ' ', &type, &rest) && type.n == 1 && strchr("acb", type.p[0]) && str_cut(rest, ' ', &numbers, &access) &&
	       str_cut(numbers, ':', &major, &minor) && number_or_star(major) && number_or_star(minor) && only_letters(access, "rwm");
}

static int devices_check(const struct host_config *h, bool op, struct err *e)
{
	for (size_t i = 0; i < h->devices.n; i++) {
		const struct device_mapping *d = &h->devices.v[i];

		if (!str_is(d->path_on_host, TUN_DEVICE) && !str_is(d->path_on_host, FUSE_DEVICE) && only_operator(op, "--device", e))
			return -1;
		if (!str_starts(d->path_on_host, STR("/")) || !str_starts(d->path_in_container, STR("/")) || str_has_nul(d->path_on_host) ||
		    str_has_nul(d->path_in_container))
			return err_set(e, EINVAL, "--device: '%.*s' is not an absolute path", STR_ARG(str_head(d->path_on_host, 100)));
		if (!only_letters(d->cgroup_permissions, "rwm"))
			return err_set(e, EINVAL, "bad mode specified: %.*s", STR_ARG(str_head(d->cgroup_permissions, 20)));
	}
	if (h->device_cgroup_rules.n && only_operator(op, "--device-cgroup-rule", e))
		return -1;
	for (size_t i = 0; i < h->device_cgroup_rules.n; i++)
		if (!rule_is_good(h->device_cgroup_rules.v[i]))
			return err_set(e, EINVAL, "invalid device cgroup rule format: '%.*s'", STR_ARG(str_head(h->device_cgroup_rules.v[i], 60)));
	return gpus_check(h, e);
}

/* Kernel parameters that belong to a namespace of the container's own. */
static bool sysctl_namespaced(struct str name, const struct host_config *h)
{
	static const char *const ipc[] = { "kernel.msgmax", "kernel.msgmnb", "kernel.msgmni", "kernel.sem", "kernel.shmall",
		"kernel.shmmax", "kernel.shmmni", "kernel.shm_rmid_forced", NULL };
	bool own_ipc = !str_is(h->ipc_mode, "host") && !str_starts(h->ipc_mode, STR("container:"));
	bool own_net = !str_is(h->network_mode, "host");  /* as in Docker, a sidecar may tune the network that it joins */

	for (size_t i = 0; ipc[i]; i++)
		if (str_is(name, ipc[i]))
			return own_ipc;
	if (str_is(name, "kernel.domainname"))
		return !str_is(h->uts_mode, "host");
	return str_starts(name, STR("fs.mqueue.")) ? own_ipc : str_starts(name, STR("net.")) && own_net;
}

/* Many of a network's own say how much it may take of memory that no control group counts: fragments, queues for neighbours, connections that
 * have ended. Each kernel has new ones, so those that only change how it behaves are named. */
static bool sysctl_harmless(struct str name)
{
	static const char *const harmless[] = { "net.core.somaxconn", "net.unix.max_dgram_qlen", "net.ipv4.tcp_*", "net.mptcp.*", "net.ipv4.ip_*",
		"net.ipv4.icmp_*", "net.ipv4.ping_group_range", "net.ipv4.conf.*", "net.ipv6.conf.*", "net.ipv6.icmp.*", "net.ipv6.bindv6only",
		"net.ipv6.ip_nonlocal_bind", NULL };

	if (str_is(name, "net.ipv4.tcp_max_tw_buckets") || str_ends(name, STR(".max_addresses")))
		return false;
	for (size_t i = 0; harmless[i]; i++)
		if (str_glob(str_of(harmless[i]), name))
			return true;
	return !str_starts(name, STR("net."));
}

/* What routers and VPNs tune. NET_ADMIN can take as much memory by other means. */
static bool sysctl_of_net_admin(struct str name)
{
	static const char *const globs[] = { "net.ipv4.neigh.*", "net.ipv6.neigh.*", "net.ipv4.fwmark_reflect", "net.ipv6.fwmark_reflect",
		"net.ipv4.igmp_*", "net.ipv4.udp_*", "net.ipv4.fib_multipath_*", "net.ipv6.fib_multipath_*", "net.netfilter.nf_conntrack_tcp_*",
		"net.netfilter.nf_conntrack_*_timeout*", "net.netfilter.nf_conntrack_acct", NULL };

	for (size_t i = 0; globs[i]; i++)
		if (str_glob(str_of(globs[i]), name))
			return true;
	return false;
}

static int sysctls_check(const struct host_config *h, bool op, struct err *e)
{
	for (size_t i = 0; i < h->sysctls.n; i++) {
		struct str key = h->sysctls.v[i].key;
		char option[96];

		if (!sysctl_namespaced(key, h) || str_find(key, '/') >= 0 || str_find_str(key, STR("..")) >= 0 || str_has_nul(key) ||
		    str_has_nul(h->sysctls.v[i].val))
			return err_set(e, EINVAL, "sysctl '%.*s' is not allowed: it is not in a namespace of the container's own",
				       STR_ARG(str_head(key, 80)));
		snprintf(option, sizeof option, "--sysctl %.*s", STR_ARG(str_head(key, 80)));
		if (!sysctl_harmless(key) && !sysctl_of_net_admin(key) && only_operator(op, option, e))
			return -1;
	}
	return 0;
}

static int ulimits_check(const struct host_config *h, bool op, struct err *e)
{
	static const char *const names[] = { "core", "cpu", "data", "fsize", "locks", "memlock", "msgqueue", "nice", "nofile",
		"nproc", "rss", "rtprio", "rttime", "sigpending", "stack", NULL };

	for (size_t i = 0; i < h->ulimits.n; i++) {
		const struct ulimit *u = &h->ulimits.v[i];
		size_t k = 0;

		while (names[k] && !str_is(u->name, names[k]))
			k++;
		if (!names[k])
			return err_set(e, EINVAL, "invalid ulimit type: %.*s", STR_ARG(str_head(u->name, 40)));
		if (u->hard != -1 && (u->soft > u->hard || u->soft == -1))
			return err_set(e, EINVAL, "ulimit soft limit must be less than or equal to hard limit: %lld > %lld",
				       (long long)u->soft, (long long)u->hard);
		/* Real time comes before everybody else's CPU, whatever their packages say. */
		if (str_is(u->name, "rtprio") && u->hard != 0 && only_operator(op, "--ulimit rtprio", e))
			return -1;
	}
	return 0;
}

/* The first option that needs the grant, or an empty string. */
static struct str net_admin_option(struct arena *a, const struct host_config *h)
{
	uint64_t caps;

	if (caps_choose(CAPS_DEFAULT, &h->cap_add, &h->cap_drop, &caps, NULL) == 0 && caps & CAP_BIT(NET_ADMIN))
		return STR("--cap-add NET_ADMIN");
	for (size_t i = 0; i < h->devices.n; i++)
		if (str_is(h->devices.v[i].path_on_host, TUN_DEVICE))
			return STR("--device " TUN_DEVICE);
	for (size_t i = 0; i < h->sysctls.n; i++)
		if (sysctl_of_net_admin(h->sysctls.v[i].key))
			return arena_printf(a, "--sysctl %.*s", STR_ARG(str_head(h->sysctls.v[i].key, 60)));
	return STR_NONE;
}

bool uses_net_admin(const struct host_config *h)
{
	auto_arena a = ARENA_INIT;

	return net_admin_option(&a, h).n;
}

/* The first option that is refused without the grant nesting, or an empty string. */
static struct str nesting_option(struct arena *a, const struct create_request *q)
{
	const uint64_t lesser = CAPS_HARMLESS | CAP_BIT(NET_ADMIN);
	const struct host_config *h = &q->host;
	uint64_t caps = 0;

	caps_choose(CAPS_DEFAULT, &h->cap_add, &h->cap_drop, &caps, NULL);
	for (size_t i = 0; (caps & ~lesser) && i < h->cap_add.n; i++) {
		int cap = cap_by_name(h->cap_add.v[i]);   /* -1: ALL */

		if (cap < 0 || !(lesser >> cap & 1))
			return arena_printf(a, "--cap-add %.*s", STR_ARG(h->cap_add.v[i]));
	}
	for (size_t i = 0; i < h->devices.n; i++)
		if (str_is(h->devices.v[i].path_on_host, FUSE_DEVICE))
			return STR("--device " FUSE_DEVICE);
	/* The CLI turns systempaths=unconfined into empty lists. */
	if (!system_paths_usual(q) || strs_has(&h->security_opt, STR("systempaths=unconfined")) ||
	    strs_has(&h->security_opt, STR("systempaths:unconfined")))
		return STR("--security-opt systempaths=unconfined (MaskedPaths, ReadonlyPaths)");
	return STR_NONE;
}

bool uses_nesting(const struct create_request *q, const struct container *c)
{
	auto_arena a = ARENA_INIT;
	bool privileged = (c->asked_privileged || c->asked_unconfined) && !q->privileges_withheld;

	return q->account && q->account->nesting && !str_is(q->host.runtime, VM_RUNTIME) &&
	       (privileged || nesting_option(&a, q).n);
}

/* Programs ask for these to get a large /dev/shm, or their cgroups as systemd expects them. Neither takes the node's. */
static void namespace_confine(struct arena *a, struct str *mode, struct str *asked, const char *own, const char *option, struct strs *warnings)
{
	if (!str_is(*mode, "host"))
		return;
	*asked = *mode;
	*mode = str_of(own);
	strs_add(a, warnings, arena_printf(a, "%s=host gives this container a namespace of its own, since the node's is for operator accounts only", option));
}

void privileges_confine(struct arena *a, struct create_request *q, struct container *c)
{
	struct host_config *h = &q->host;
	struct strs options = { 0 };
	struct str key, val;

	for (size_t i = 0; i < h->security_opt.n; i++) {
		security_opt_cut(h->security_opt.v[i], &key, &val);
		if (str_is(key, "seccomp") && str_is(val, "unconfined"))
			c->asked_unconfined = true;
		else
			strs_add(a, &options, h->security_opt.v[i]);
	}
	h->security_opt = options;
	c->asked_privileged = h->privileged;
	/* A dockerd with user namespaces wants both options together, so buildx sends both. */
	if (h->privileged && str_is(h->userns_mode, "host"))
		h->userns_mode = STR_NONE;
	h->privileged = false;
	namespace_confine(a, &h->ipc_mode, &c->asked.ipc_mode, "shareable", "--ipc", &q->warnings);
	namespace_confine(a, &h->cgroupns_mode, &c->asked.cgroupns_mode, "private", "--cgroupns", &q->warnings);
}

static int grants_check(const struct create_request *q, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct str option = nesting_option(&a, q);

	if (q->nesting)
		return 0;
	if (option.n)
		return grant_need(q->account, GRANT_NESTING, option.p, e) ? -1 : only_operator(false, option.p, e);
	option = net_admin_option(&a, &q->host);
	return option.n ? grant_need(q->account, GRANT_NET_ADMIN, option.p, e) : 0;
}

int rights_check(const struct create_request *q, bool op, struct err *e)
{
	const struct host_config *h = &q->host;

	if (str_is(h->uts_mode, "host") && (q->config.hostname.n || q->config.domainname.n))
		return err_set(e, EINVAL, "conflicting options: hostname and the UTS mode");
	return modes_check(h, op, e) || security_check(q, op, e) || devices_check(h, op, e) || sysctls_check(h, op, e) ||
	       ulimits_check(h, op, e) || (!op && grants_check(q, e)) ? -1 : 0;
}
