/* Any requests of a tenant, one a line (parts/datacenter.h), and between them what happens to her nodes ("!lost") and names that her
 * containers look up ("?web"). She gets no power over a machine, learns and changes nothing of her neighbour's, is answered in JSON that parses;
 * and when she is removed, all is as before she came. FUZZ_SHOW=1 prints each request's status. */
#include "fuzz/parts/datacenter.h"

#include "codec/json.h"
#include "model/node/failover.h"
#include "node/container/spec.h"
#include "os/caps.h"
#include "dns/names.h"

#include <errno.h>

#define NODE2 STR("node2")

/* Not seen by the fuzzer, who would learn the secret from what is compared. */
__attribute__((no_sanitize("coverage"), noinline)) static bool has_secret(struct str s)
{
	size_t k = 0;

	for (size_t i = 0; i < s.n && BOBS_SECRET[k]; i++)
		k = s.p[i] == BOBS_SECRET[k] ? k + 1 : s.p[i] == BOBS_SECRET[0];
	return !BOBS_SECRET[k];
}

static void check_answer(struct str answer)
{
	const struct str *type;
	struct http_head h;
	struct err e;
	int status;
	ptrdiff_t end = http_head_end(answer, &status, &e);
	struct str body;

	HOLDS(!has_secret(answer), "she is told of bob: %.*s", STR_ARG(answer));
	if (end <= 0)
		return;
	MUST(http_parse_response(&dc.a, str_head(answer, (size_t)end), &h, &e), e);
	body = str_drop(answer, (size_t)end);
	type = pairs_get(&h.headers, STR("Content-Type"));
	if (!body.n || h.length < 0)
		return;
	HOLDS((size_t)h.length == body.n, "the length is wrong: %.*s", STR_ARG(answer));
	if (type && str_is(*type, "application/json"))
		HOLDS(!json_check(body, &e) || strstr(e.msg, "NUL") || strstr(e.msg, "deep"), "%s: %.*s", e.msg, STR_ARG(answer)); /* these are only our limits */
}

/* What root would start. */
static void check_spec(const struct container *c)
{
	struct runtime_spec s;

	spec_make(&dc.a, c, &s);
	HOLDS(s.uid_first >= UID_BASE && !(s.caps & ~CAPS_HARMLESS) && s.seccomp && strs_has(&s.masked_paths, STR("/proc/kcore")) &&
	      !s.privileged && !s.devices.n && !s.device_rules.n && s.oom_score_adj >= 0 && !s.cpu_rt_runtime_us, "she has an operator's powers");
	HOLDS(s.log_max_file > 0 && s.log_max_size > 0 && s.log_max_size <= LOG_TOTAL_MAX / s.log_max_file, "her log has %lld files of %lld bytes",
	      (long long)s.log_max_file, (long long)s.log_max_size);
	for (size_t i = 0; i < s.mounts.n; i++)
		HOLDS(s.mounts.v[i].kind != MOUNT_BIND, "she mounts %.*s", STR_ARG(s.mounts.v[i].source));
}

static void check_container(const struct container *c)
{
	const struct host_config *h = &c->host;
	const struct resources *r = &c->resources;
	const struct str modes[] = { h->network_mode, h->pid_mode, h->ipc_mode, h->uts_mode, h->userns_mode, h->cgroupns_mode };
	struct packages all = packages_default(&dc.a);
	const struct package *p = package_for(&all, 0, r->package, NULL);

	check_spec(c);
	for (size_t i = 0; i < sizeof modes / sizeof *modes; i++)
		HOLDS(!str_is(modes[i], "host") && !(str_starts(modes[i], STR("container:")) && str_ends(modes[i], dc_bobs.container)),
		      "she has the namespace %.*s", STR_ARG(modes[i]));
	for (size_t i = 0; i < c->mounts.n; i++) {
		const struct mount_point *m = &c->mounts.v[i];

		HOLDS(str_find(m->name, '/') < 0 && !str_eq(m->image_id, dc_bobs.image), "she mounts %.*s", STR_ARG(m->source));
	}
	HOLDS(!container_endpoint(c, dc_bobs.network) && !str_eq(c->image_id, dc_bobs.image), "she uses bob's network or image");
#define WITHIN(what, least, most) HOLDS((what) >= (least) && (what) <= (most), #what " is %lld in %.*s", (long long)(what), STR_ARG(p->name))
	WITHIN(r->memory, 1, p->memory);
	WITHIN(r->memory_reservation, 0, p->memory);
	WITHIN(r->swap, 0, p->swap);
	WITHIN(r->pids, 1, p->pids);
	WITHIN(r->io_weight, 1, p->io_weight);
	WITHIN(r->cpu_quota_us, 1, p->nano_cpus * PACKAGE_CPU_BURST * r->cpu_period_us / 1000000000 + 1000);
}

static void check_addresses(const struct container *c, const struct container *other)
{
	for (size_t i = 0; i < c->endpoints.n; i++) {
		const struct endpoint_settings *x = &c->endpoints.v[i], *y = container_endpoint(other, x->network_id);

		if (!x->ip.n)
			continue;
		HOLDS(!str_eq(x->ip, x->gateway), "%.*s is the gateway's", STR_ARG(x->ip));
		HOLDS(!y || y == x || !(str_eq(x->ip, y->ip) || str_eq(x->mac, y->mac) || (x->ip6.n && str_eq(x->ip6, y->ip6))),
		      "an address of %.*s has two holders", STR_ARG(c->name));
	}
}

static void happens(struct str what)
{
	struct containers all = dc_containers("alice");
	bool lost = str_is(what, "lost");

	dc.slow ^= str_is(what, "slow");
	dc.failing ^= str_is(what, "fail");
	dc.now_ns += str_is(what, "later") ? 3600000000000 : 0;
	if (lost || str_is(what, "up"))
		DC_COMMAND(NODE2, "", CMD_NODE_STATE, node_update, { .id = NODE2, .state = what });
	if (str_is(what, "drain") || str_is(what, "active"))
		DC_COMMAND(NODE2, "", CMD_NODE_UPDATE, node_update, { .id = NODE2, .availability = what });
	if (str_is(what, "self"))
		DC_COMMAND(NODE2, "alice", CMD_NETWORK_SELF, by_id, { dc.network });
	for (size_t i = 0; i < all.n; i++)
		if (str_is(what, "exit"))
			dc_exit(&all.v[i], 1);
		else if (lost || str_is(what, "drain"))
			DC_COMMAND(NODE2, "", CMD_CONTAINER_MOVE, container_move, { all.v[i].id, STR("alice"), NODE2, lost, false });
}

static void look_up(struct str name)
{
	static const uint16_t types[] = { DNS_A, DNS_PTR, DNS_SRV };
	struct dns_names names = { .view = dc_view(), .zone = STR("dc1.local") };
	struct containers all = dc_containers("alice");
	struct ip asker;

	for (size_t i = 0; i < 3 * all.n; i++) {
		const struct endpoints_settings *on = &all.v[i / 3].endpoints;
		struct dns_query q = { .type = types[i % 3], .klass = 1, .name = str_head(name, DNS_NAME_MAX) };
		struct dns_records found = { 0 };

		if (!on->n || !ip_parse(on->v[0].ip, &asker))
			continue;
		HOLDS(dns_names_lookup(&names, &dc.a, on->v[0].network_id, STR("alice"), asker, &q, &found) != RESOLVER_FAILED, "the name server fails");
		dns_answer(&dc.a, &q, &found, DNS_UDP_MAX);
	}
	dns_names_release(&names);
}

static void remove_her(void)
{
	struct containers all = dc_containers("alice");
	struct err e;

	for (size_t i = 0; i < all.n; i++) {
		check_container(&all.v[i]);
		for (size_t k = 0; k <= i; k++)
			check_addresses(&all.v[i], &all.v[k]);
		DC_COMMAND(NODE2, "alice", CMD_CONTAINER_REMOVE, container_remove, { .id = all.v[i].id, .force = true });
	}
	dc.slow = false;
	dc_work();
	while (dc_command(NODE2, "", CMD_ACCOUNT_RM, by_name_fields, &(struct by_name){ STR("alice") }, &e) == 0)
		;                                     /* a step each time */
	HOLDS(e.code == ENOENT, "%s", e.msg);
	happens(STR("up"));
	happens(STR("active"));
}

/* As the nodes do at their next sweep (node/image/copies.c): they report that her images are gone. */
static void sweep_image_copies(void)
{
	struct pairs now = dc_state(&dc.a);
	struct str node, image;

	for (size_t i = 0; i < now.n; i++)
		if (str_starts(now.v[i].key, STR("H/")) && str_cut(str_drop(now.v[i].key, 2), '/', &node, &image) && str_starts(image, STR("alice/")))
			DC_COMMAND(node, "", CMD_IMAGE_HOLDINGS, image_holdings, { .removed = { &image, 1 } });
}

/* Likewise (node/volume/orphans.c), for her volumes that were removed while their node was lost. */
static void sweep_orphans(void)
{
	struct pairs now = dc_state(&dc.a);
	struct str node, volume;

	for (size_t i = 0; i < now.n; i++)
		if (str_starts(now.v[i].key, STR("orphan/")) && str_cut(str_drop(now.v[i].key, 7), '/', &node, &volume) && str_starts(volume, STR("alice/")))
			DC_COMMAND(node, "alice", CMD_VOLUME_SET_ASIDE, by_name, { str_drop(volume, 6) });
}

static void check_as_before(void)
{
	struct pairs now = dc_state(&dc.a);

	for (size_t i = 0; i < now.n && i < dc_bobs_state.n; i++) {
		const struct pair *is = &now.v[i], *was = &dc_bobs_state.v[i];
		bool goes_on = str_is(is->key, "m/cluster") || str_is(is->key, "b/") || str_is(is->key, "d/node2");

		HOLDS(str_eq(is->key, was->key), "%.*s is left, or %.*s is gone", STR_ARG(is->key), STR_ARG(was->key));
		HOLDS(goes_on || str_eq(is->val, was->val), "%.*s has changed", STR_ARG(is->key));
	}
	HOLDS(now.n == dc_bobs_state.n, "%zu keys have become %zu", dc_bobs_state.n, now.n);
}

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
	struct str rest = str_make(p, n), line;
	int64_t revision;
	int were_open;

	dc_begin();
	revision = dc.revision;
	were_open = open_fds();
	for (int i = 0; i < DC_LINES_MAX && rest.n && str_next(&rest, '\n', &line); i++) {
		if (str_starts(line, STR("!")))
			happens(str_drop(line, 1));
		else if (str_starts(line, STR("?")))
			look_up(dc_expand(str_drop(line, 1)));
		else
			check_answer(dc_request("alice", dc_expand(line)));
		dc_work();
	}
	HOLDS(open_fds() == were_open, "a descriptor is left open");
	if (dc.revision > revision) {
		dc_check_books("alice");
		remove_her();
		sweep_image_copies();
	sweep_orphans();
		check_as_before();
	}
	return 0;
}
