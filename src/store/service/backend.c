#include "store/service/backend.h"

#include "codec/rec.h"
#include "model/door/door_dns.h"
#include "model/door/route_labels.h"
#include "model/messages.h"
#include "sched/rollout.h"
#include "store/cmd.h"
#include "store/service/routes.h"

#include <errno.h>

static struct str port_key(struct command_env *c, int64_t port)
{
	return key_make(c->a, KEY_DOOR_PORT, arena_printf(c->a, "%lld", (long long)port));
}

static int change_note(struct command_env *c, struct str key, struct err *e)
{
	if (number_put(c, key, c->revision, e))
		return -1;
	return number_put(c, STR(KEY_DOOR_CHANGED), c->revision, e);
}

int door_touch(struct command_env *c, struct err *e)
{
	return change_note(c, STR(KEY_DOOR_CHANGED_ALL), e);
}

/* After this, the nodes read only that account's routes again. */
static int backends_touch(struct command_env *c, struct str account, struct err *e)
{
	return change_note(c, key_make(c->a, KEY_DOOR_ACCOUNT, account, STR("changed")), e);
}

/* The names of other accounts still lead to these ports, with their visitors and their cookies. */
static int closed_door_check(struct command_env *c, int64_t port, struct err *e)
{
	auto_scan s = scan_all(c, STR(KEY_DOOR_BACKEND "/"), door_backend_fields, e);
	struct door_backend b;

	while (SCAN_NEXT(&s, &b))
		if (!str_eq(b.account, c->account))
			return err_set(e, EBUSY,
			               "port %d is already allocated: the door is off, but other "
			               "accounts have sites there; publish another port, or ask an "
			               "operator to turn it on",
			               (int)port);
	return s.rc;
}

int door_port_check(struct command_env *c, struct str proto, int64_t port, struct err *e)
{
	bool is_web = (port == 80 || port == 443) && str_is(proto, "tcp");
	struct door door = { 0 };

	if ((!is_web && port != DOOR_DNS_PORT) ||
	    txn_get(c->t, c->a, STR(KEY_DOOR), door_fields, &door, NULL) != 1 || door.address.n ||
	    (!is_web && !door.dns_name.n))
		return 0;
	if (!door.enabled)
		return is_web && !c->operator_ ? closed_door_check(c, port, e) : 0;
	if (!is_web)
		return err_set(e, EBUSY,
		               "port %d is already allocated: the managers answer for %.*s there; "
		               "publish another port, or use an address of a pool",
		               (int)port, STR_ARG(door.dns_name));
	return err_set(e, EBUSY,
	               "port %d is already allocated: " MSG_DOOR_HAS_PORT
	               "; use the label " LABEL_HTTP_HOST "=NAME instead",
	               (int)port);
}

/* In turn, so that a door that lags behind never takes a new backend for an old one. */
static int port_take(struct command_env *c, struct door_backend *b, struct err *e)
{
	int64_t next = number_get(c, STR(KEY_DOOR_NEXT_PORT), 0);

	for (int64_t i = next; i < next + DOOR_PORTS; i++) {
		b->door_port = DOOR_PORT_FIRST + i % DOOR_PORTS;
		if (!txn_has(c->t, port_key(c, b->door_port)))
			return txn_put_raw(c->t, port_key(c, b->door_port), b->container, e)
			               ?: number_put(c, STR(KEY_DOOR_NEXT_PORT),
			                             (i + 1) % DOOR_PORTS, e);
	}
	return err_set(e, EBUSY, "the door has %d containers behind it; remove some", DOOR_PORTS);
}

static bool is_ready(const struct container *ct)
{
	if (ct->task.id.n)
		return ct->task.serving;
	return ct->status == STATUS_RUNNING && ct->want == WANT_RUNNING &&
	       (!ct->health.n || str_is(ct->health, "healthy"));
}

/* The keys of all its backends. */
static int backend_keys(struct command_env *c, struct str owner, struct strs *out, struct err *e)
{
	struct str first = door_backend_key(c->a, owner, STR_NONE);

	if (txn_keys(c->t, c->a, key_prefix(c->a, KEY_DOOR_BACKEND, owner), SIZE_MAX, out, e))
		return -1;
	if (txn_has(c->t, first))
		strs_add(c->a, out, first);
	return 0;
}

/* Older releases let any label in, so a container may have some that give it no route. */
static struct route_requests routes_of(struct command_env *c, const struct container *ct)
{
	struct route_requests routes;

	route_labels_parse(c->a, &ct->config, &routes, NULL);
	return routes;
}

static int backend_save(struct command_env *c, const struct container *ct,
                        const struct route_request *route, struct err *e)
{
	struct door_backend was = { 0 };
	struct door_backend b = { ct->id, ct->account, ct->node, .route = *route };
	const struct endpoint_settings *gateway = container_gateway(ct);
	struct str key = door_backend_key(c->a, ct->id, route->id);

	if (txn_get(c->t, c->a, key, door_backend_fields, &was, e) < 0)
		return -1;
	b.door_port = was.door_port;
	b.unknown = was.unknown;
	b.holds = !ct->task.id.n && ct->want == WANT_RUNNING;
	b.cut_off = !gateway && container_is_running(ct);
	if (gateway && container_is_running(ct)) {
		b.network = gateway->network_id;
		b.ip = gateway->ip;
		b.ready = is_ready(ct);
	}
	b.streams_end = b.ready == was.ready ? was.streams_end : 0;
	if (str_eq(rec_encode_arena(c->a, door_backend_fields, &b),
	           rec_encode_arena(c->a, door_backend_fields, &was)))
		return 0;
	if ((!b.door_port && port_take(c, &b, e)) || txn_put(c->t, key, door_backend_fields, &b, e))
		return -1;
	return backends_touch(c, ct->account, e);
}

int door_backend_save(struct command_env *c, const struct container *ct, struct err *e)
{
	struct route_requests routes;

	if (!route_labels_present(&ct->config.labels))
		return 0;
	routes = routes_of(c, ct);
	if (ct->task.retired || !routes.n)
		return door_backend_forget(c, ct, e);
	for (size_t i = 0; i < routes.n; i++)
		if (backend_save(c, ct, &routes.v[i], e))
			return -1;
	return 0;
}

int door_backend_forget(struct command_env *c, const struct container *ct, struct err *e)
{
	struct strs keys;

	if (backend_keys(c, ct->id, &keys, e))
		return -1;
	for (size_t i = 0; i < keys.n; i++) {
		struct door_backend b = { 0 };

		if (txn_get(c->t, c->a, keys.v[i], door_backend_fields, &b, e) < 0 ||
		    txn_del(c->t, keys.v[i], e) || txn_del(c->t, port_key(c, b.door_port), e))
			return -1;
	}
	return keys.n ? backends_touch(c, ct->account, e) : 0;
}

int door_streams_close(struct command_env *c, struct str container, bool once, struct err *e)
{
	struct strs keys;

	if (backend_keys(c, container, &keys, e))
		return -1;
	for (size_t i = 0; i < keys.n; i++) {
		struct door_backend b = { 0 };

		if (txn_get(c->t, c->a, keys.v[i], door_backend_fields, &b, e) < 0)
			return -1;
		if (once && b.streams_end)
			continue;
		b.streams_end = c->revision;
		if (txn_put(c->t, keys.v[i], door_backend_fields, &b, e) ||
		    backends_touch(c, b.account, e))
			return -1;
	}
	return keys.n != 0;
}

static struct strs templates_wanted(struct arena *a, const struct rollout *r)
{
	struct strs hashes = { 0 };

	if (r->service->removed)
		return hashes;
	strs_add(a, &hashes, r->service->spec.template);
	for (const struct task *t = r->tasks.v; t < r->tasks.v + r->tasks.n; t++)
		if (t->goal == GOAL_RUN && !task_has_ended(t) && !strs_has(&hashes, t->template))
			strs_add(a, &hashes, t->template);
	return hashes;
}

/* Writes `b` if it is new, or if the service has changed what it says. */
static int template_backend_save(struct command_env *c, const struct rollout *r, struct str key,
                                 struct door_backend b, struct err *e)
{
	const struct service *s = r->service;
	struct str scaled = s->spec.scale.max && !r->suspended ? s->id : STR_NONE;
	bool has_tasks = s->spec.mode == MODE_GLOBAL ||
	                 (s->spec.mode == MODE_REPLICATED && (s->spec.replicas || scaled.n));
	bool holds = has_tasks && !r->suspended;

	if (b.holds == holds && str_eq(b.scaled, scaled) && txn_has(c->t, key))
		return 0;
	b.holds = holds;
	b.scaled = scaled;
	return txn_put(c->t, key, door_backend_fields, &b, e) ?: backends_touch(c, s->account, e);
}

/* The template is read only while it has no backends. */
static int template_follow(struct command_env *c, const struct rollout *r, struct str hash,
                           struct err *e)
{
	const struct service *s = r->service;
	struct str owner = arena_printf(c->a, "%.*s/%.*s", STR_ARG(s->id), STR_ARG(hash));
	struct route_requests routes;
	struct task_template t = { 0 };
	struct strs keys;

	if (backend_keys(c, owner, &keys, e))
		return -1;
	for (size_t i = 0; i < keys.n; i++) {
		struct door_backend b = { 0 };

		if (txn_get(c->t, c->a, keys.v[i], door_backend_fields, &b, e) < 0 ||
		    template_backend_save(c, r, keys.v[i], b, e))
			return -1;
	}
	if (keys.n)
		return 0;
	if (template_get(c, s, hash, &t, e) < 0)
		return -1;
	routes = routes_of(c, &t.container);
	for (size_t i = 0; i < routes.n; i++) {
		struct door_backend b = { .account = s->account, .route = routes.v[i] };

		if (template_backend_save(c, r, door_backend_key(c->a, owner, b.route.id), b, e))
			return -1;
	}
	return 0;
}

int door_service_follow(struct command_env *c, const struct rollout *r, struct err *e)
{
	struct str prefix = key_prefix(c->a, KEY_DOOR_BACKEND, r->service->id);
	struct strs keys, wanted = templates_wanted(c->a, r);

	if (txn_keys(c->t, c->a, prefix, SIZE_MAX, &keys, e))
		return -1;
	for (size_t i = 0; i < keys.n; i++) {
		struct str hash, route_id;

		str_cut(str_drop(keys.v[i], prefix.n), '/', &hash, &route_id);
		if (strs_has(&wanted, hash))
			continue;
		if (txn_del(c->t, keys.v[i], e) || backends_touch(c, r->service->account, e))
			return -1;
	}
	for (size_t i = 0; i < wanted.n; i++)
		if (template_follow(c, r, wanted.v[i], e))
			return -1;
	return 0;
}

int door_secret_check_unused(struct command_env *c, struct str name, struct err *e)
{
	auto_scan s = scan_all(c, STR(KEY_DOOR_BACKEND "/"), door_backend_fields, e);
	struct door_backend b;

	while (SCAN_NEXT(&s, &b))
		if (backend_needs_certificate(&b) && str_eq(b.account, c->account) &&
		    (str_eq(b.route.secret, name) || str_eq(b.route.options.users, name)))
			return err_set(e, EINVAL, "secret '%.*s' is in use as the %s of %.*s",
			               STR_ARG(name),
			               str_eq(b.route.secret, name) ? "certificate"
			                                            : "password file",
			               STR_ARG(b.route.names.v[0]));
	return s.rc;
}
