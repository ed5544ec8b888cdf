/* A service's address in each of its networks, and what is behind it. See service_endpoint.h. */
#include "store/service/endpoint.h"

#include "model/project/compose_rules.h"
#include "store/network/pool.h"

#include <errno.h>

struct str service_holder(struct arena *a, const struct service_endpoint *s)
{
	return arena_printf(a, SERVICE_HOLDER "%.*s/%.*s", STR_ARG(s->account), STR_ARG(s->name));
}

static int load(struct command_env *c, const struct service *s, struct service_endpoint *out,
                struct err *e)
{
	*out = (struct service_endpoint){ 0 };
	return txn_get(c->t, c->a, service_endpoint_key(c->a, s->account, s->id),
	               service_endpoint_fields, out, e);
}

/* Writes a record that the nodes balance by, and tells them if it has changed. NULL deletes it. */
static int publish(struct command_env *c, struct str key, const struct field *f, const void *record,
                   struct err *e)
{
	size_t written = txn_set(c->t).n;

	if (record ? txn_put(c->t, key, f, record, e) : txn_del(c->t, key, e))
		return -1;
	if (txn_set(c->t).n == written)
		return 0;
	return number_put(c, STR(KEY_ENDPOINTS_CHANGED), c->revision, e);
}

static int save(struct command_env *c, const struct service *s, const struct service_endpoint *now,
                struct err *e)
{
	return publish(c, service_endpoint_key(c->a, s->account, s->id), service_endpoint_fields,
	               now, e);
}

static const struct endpoint_settings *on_network(struct endpoints_settings all, struct str id)
{
	return container_endpoint(&(struct container){ .endpoints = all }, id);
}

/* --- addresses in its networks --- */

/* The address that a Compose file has given the service in this network, or nothing. */
static struct str fixed_address(struct arena *a, const struct service *s, const char *label,
                                const struct network *net)
{
	struct str key = arena_printf(a, "%s%.*s", label, STR_ARG(net->name));

	return s->spec.compose ? pairs_value(&s->spec.labels, key.p) : STR_NONE;
}

static int vip_claim(struct command_env *c, const struct service *s, const struct network *net,
                     struct strs aliases, struct service_endpoint *now, struct err *e)
{
	struct endpoint_settings *had = (void *)on_network(now->vips, net->id);
	struct endpoint_settings vip = { .network_id = net->id,
		                         .aliases = aliases,
		                         .want_ip = fixed_address(c->a, s, LABEL_DEPLOY_IPV4, net),
		                         .want_ip6 =
		                                 fixed_address(c->a, s, LABEL_DEPLOY_IPV6, net) };
	struct str holder = service_holder(c->a, now);

	if (had && str_eq(had->want_ip, vip.want_ip) && str_eq(had->want_ip6, vip.want_ip6)) {
		had->aliases = aliases;
		return 0;
	}
	if (had && free_address(c, had, holder, e))
		return -1;
	if (alloc_address(c, net, holder, &vip, e)) {
		if (vip.want_ip6.n)
			err_wrap(e, "ipv6_address %.*s in network %.*s",
			         STR_ARG(str_head(vip.want_ip6, 64)), STR_ARG(net->name));
		if (vip.want_ip.n)
			err_wrap(e, "ipv4_address %.*s in network %.*s",
			         STR_ARG(str_head(vip.want_ip, 64)), STR_ARG(net->name));
		return -1;
	}
	if (had)
		*had = vip;
	else
		ARENA_APPEND(c->a, &now->vips, vip);
	return 0;
}

/* Completes the template's endpoints as far as container_gateway() needs them. */
static int vips_claim(struct command_env *c, const struct service *s, struct container *template,
                      struct service_endpoint *now, struct err *e)
{
	for (size_t i = 0; i < template->endpoints.n; i++) {
		struct endpoint_settings *ep = &template->endpoints.v[i];
		struct network net = { 0 };

		if (network_find(c, s->account, ep->network, &net, e) ||
		    (!s->spec.dnsrr && vip_claim(c, s, &net, ep->aliases, now, e)))
			return -1;
		ep->network = net.name;
		ep->network_id = net.id;
		ep->internal = net.internal;
		ep->gateway = net.gateway;
		ep->gateway6 = str_starts(net.gateway6, STR("fe80:")) ? STR_NONE : net.gateway6;
	}
	return 0;
}

static bool any_serves_in(const struct tasks *tasks, struct str network)
{
	for (size_t i = 0; i < tasks->n; i++)
		if (tasks->v[i].serving && on_network(tasks->v[i].endpoints, network))
			return true;
	return false;
}

/* An address that the spec has no use for stays as long as a task serves behind it. */
static int vips_release(struct command_env *c, struct endpoints_settings wanted,
                        const struct tasks *tasks, struct service_endpoint *now, struct err *e)
{
	struct endpoints_settings all = now->vips;

	now->vips = (struct endpoints_settings){ 0 };
	for (size_t i = 0; i < all.n; i++)
		if (on_network(wanted, all.v[i].network_id) ||
		    (wanted.n && any_serves_in(tasks, all.v[i].network_id)))
			ARENA_APPEND(c->a, &now->vips, all.v[i]);
		else if (free_address(c, &all.v[i], service_holder(c->a, now), e))
			return -1;
	return 0;
}

/* --- tasks --- */

static bool enters_by(const struct task *t, struct str network)
{
	const struct endpoint_settings *gateway =
		container_gateway(&(struct container){ .endpoints = t->endpoints });

	return t->serving && gateway && str_eq(gateway->network_id, network);
}

static bool any_enters_by(const struct tasks *tasks, struct str network)
{
	for (size_t i = 0; i < tasks->n; i++)
		if (enters_by(&tasks->v[i], network))
			return true;
	return false;
}

static struct backend backend_of(struct arena *a, const struct task *t)
{
	const struct endpoint_settings *gateway =
		container_gateway(&(struct container){ .endpoints = t->endpoints });
	struct backend b = {
		.container = t->container,
		.node = t->node,
		.template = t->template,
		.gateway = gateway ? gateway->network_id : STR_NONE,
	};

	for (size_t i = 0; i < t->endpoints.n; i++)
		ARENA_APPEND(a, &b.endpoints,
		             (struct endpoint_settings){
				     .network_id = t->endpoints.v[i].network_id,
				     .ip = t->endpoints.v[i].ip,
				     .ip6 = t->endpoints.v[i].ip6,
			     });
	return b;
}

int service_backend_save(struct command_env *c, const struct task *t, struct err *e)
{
	struct str key = key_make(c->a, KEY_TASK_SERVING, t->account, t->service, t->id);
	struct backend b;

	if (!(t->serving || t->compose.reachable))
		return publish(c, key, backend_fields, NULL, e);
	b = backend_of(c->a, t);
	return publish(c, key, backend_fields, &b, e);
}

/* --- the pool address --- */

/* A move ends the open connections, so the address stays while its node is as good as any. */
static int announcer_choose(struct command_env *c, const struct rollout *r,
                            struct service_endpoint *now, struct err *e)
{
	struct str best = STR_NONE;
	struct pool pool = { 0 };
	int best_score = 0;

	if (now->own.ip.n && pool_load(c, now->own.pool, &pool, e))
		return -1;
	for (size_t i = 0; now->own.ip.n && i < r->node_count; i++) {
		const struct rollout_node *n = &r->nodes[i];
		bool has_task = false;
		int score;

		if (n->lost || !pool_reaches(c, &pool, n->id))
			continue;
		for (size_t k = 0; k < r->tasks.n; k++)
			has_task |= str_eq(r->tasks.v[k].node, n->id);
		score = 1 + 8 * !n->drained + 4 * str_eq(n->id, now->announcer) + 2 * has_task;
		if (score > best_score) {
			best = n->id;
			best_score = score;
		}
	}
	if (!str_eq(best, now->announcer) || (best.n && !now->own.epoch))
		now->own.epoch = c->revision;
	now->announcer = best;
	return 0;
}

/* --- the whole --- */

/* `wanted`: the networks in which the spec has an address. */
static int claim(struct command_env *c, const struct service *s, struct service_endpoint *now,
                 struct endpoints_settings *wanted, struct err *e)
{
	const struct endpoint_settings *gateway;
	struct task_template template = { 0 };
	struct service_endpoint was;

	if (load(c, s, &was, e) < 0 || load(c, s, now, e) < 0 ||
	    template_get(c, s, s->spec.template, &template, e) < 0)
		return -1;
	now->account = s->account;
	now->name = s->spec.name;
	if (vips_claim(c, s, &template.container, now, e))
		return -1;
	*wanted = s->spec.dnsrr ? (struct endpoints_settings){ 0 } : template.container.endpoints;
	gateway = container_gateway(&template.container);
	if (s->spec.ports.n && !gateway)
		return err_set(e, EINVAL,
		               "service %.*s cannot publish ports: it needs a network that is not "
		               "internal, host or none",
		               STR_ARG(s->spec.name));
	now->entry = (struct endpoint_settings){ 0 };
	if (s->spec.ports.n)
		now->entry = (struct endpoint_settings){ .network_id = gateway->network_id,
			                                 .gateway = gateway->gateway,
			                                 .gateway6 = gateway->gateway6 };
	return service_ports_claim(c, s, &template.container.config.labels, &was, now, e);
}

int service_endpoint_link(struct command_env *c, const struct service *s, struct err *e)
{
	struct service_endpoint it;
	int found = load(c, s, &it, e);

	if (found <= 0 || it.service.n)
		return found < 0 ? -1 : 0;
	it.service = s->id;
	it.template = s->spec.template;
	return save(c, s, &it, e);
}

int service_endpoint_claim(struct command_env *c, const struct service *s, struct err *e)
{
	struct service_endpoint was, now;
	struct endpoints_settings wanted;

	if (load(c, s, &was, e) < 0 || claim(c, s, &now, &wanted, e))
		return -1;
	now.entry = was.entry; /* it changes with the tasks */
	return save(c, s, &now, e);
}

int service_endpoint_follow(struct command_env *c, const struct rollout *r, struct err *e)
{
	const struct service *s = r->service;
	struct txn_mark mark = txn_mark(c->t);
	struct endpoints_settings wanted = { 0 };
	struct service_endpoint was, now;
	int found = load(c, s, &was, e);
	struct err refusal;

	if (found <= 0)
		return found;
	if (s->removed && s->stop_phase == STOP_WAITS)
		return 0;
	if (s->removed) {
		if (service_ports_release(c, &was, e) ||
		    vips_release(c, wanted, &r->tasks, &was, e))
			return -1;
		return save(c, s, NULL, e);
	}
	if (claim(c, s, &now, &wanted, &refusal)) {
		if (txn_undo(c->t, mark, e))
			return -1;
		now = was;
		wanted = was.vips;
	}
	if (now.ports.n && !any_enters_by(&r->tasks, now.entry.network_id) &&
	    any_enters_by(&r->tasks, was.entry.network_id))
		now.entry = was.entry;
	now.holds = r->holds;
	now.service = s->id;
	now.template = s->spec.template;
	if (vips_release(c, wanted, &r->tasks, &now, e) || announcer_choose(c, r, &now, e))
		return -1;
	return save(c, s, &now, e);
}
