#include "store/service/backend.h"

#include "codec/rec.h"
#include "sched/rollout.h"
#include "store/cmd.h"
#include "store/service/routes.h"

#include <errno.h>

static struct str port_key(struct command_env *c, int64_t port)
{
	return key_make(c->a, KEY_DOOR_PORT, arena_printf(c->a, "%lld", (long long)port));
}

int door_touch(struct command_env *c, struct err *e)
{
	return number_put(c, STR(KEY_DOOR_CHANGED), c->revision, e);
}

int door_port_check(struct command_env *c, struct str proto, int64_t port, struct err *e)
{
	struct door door = { 0 };

	if ((port != 80 && port != 443) || !str_is(proto, "tcp") ||
	    txn_get(c->t, c->a, STR(KEY_DOOR), door_fields, &door, NULL) != 1 || !door.enabled ||
	    door.address.n)
		return 0;
	return err_set(
		e, EBUSY,
		"port %d is already allocated: the door has it; use the label " LABEL_HTTP_HOST
		"=NAME instead",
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

int door_backend_save(struct command_env *c, const struct container *ct, struct err *e)
{
	struct door_backend was = { 0 },
			    b = { .container = ct->id, .account = ct->account, .node = ct->node };
	const struct endpoint_settings *gateway = container_gateway(ct);
	struct str key;

	if (!pairs_get(&ct->config.labels, STR(LABEL_HTTP_HOST)) || !records_known(c, RECORDS_DOOR))
		return 0;
	/* Older releases let any label in. */
	if (ct->task.retired || route_request_parse(c->a, &ct->config, &b.route, NULL) ||
	    (route_has_options(&b.route.options) && !records_known(c, RECORDS_ROUTES)))
		return door_backend_forget(c, ct, e);
	key = door_backend_key(c->a, ct->id);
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
	if (str_eq(rec_encode_arena(c->a, door_backend_fields, &b),
	           rec_encode_arena(c->a, door_backend_fields, &was)))
		return 0;
	if ((!b.door_port && port_take(c, &b, e)) || txn_put(c->t, key, door_backend_fields, &b, e))
		return -1;
	return door_touch(c, e);
}

int door_backend_forget(struct command_env *c, const struct container *ct, struct err *e)
{
	struct str key = door_backend_key(c->a, ct->id);
	struct door_backend b = { 0 };
	int found = txn_get(c->t, c->a, key, door_backend_fields, &b, e);

	if (found <= 0)
		return found;
	return txn_del(c->t, key, e) ?: txn_del(c->t, port_key(c, b.door_port), e) ?: door_touch(c, e);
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

static int template_backend_save(struct command_env *c, const struct service *s, struct str hash,
                                 struct err *e)
{
	struct str key = key_make(c->a, KEY_DOOR_BACKEND, s->id, hash);
	struct str scaled = s->spec.scale.max ? s->id : STR_NONE;
	bool holds = s->spec.mode == MODE_GLOBAL ||
	             (s->spec.mode == MODE_REPLICATED && (s->spec.replicas || scaled.n));
	struct door_backend b = { .account = s->account };
	struct task_template t = { 0 };
	int found = txn_get(c->t, c->a, key, door_backend_fields, &b, e);

	if (found < 0 || (!found && template_get(c, s, hash, &t, e) < 0))
		return -1;
	if (found ? b.holds == holds && str_eq(b.scaled, scaled)
	          : route_request_parse(c->a, &t.container.config, &b.route, NULL) ||
	                    !b.route.names.n)
		return 0;
	b.holds = holds;
	b.scaled = scaled;
	return txn_put(c->t, key, door_backend_fields, &b, e) ?: door_touch(c, e);
}

int door_service_follow(struct command_env *c, const struct rollout *r, struct err *e)
{
	struct str prefix = key_prefix(c->a, KEY_DOOR_BACKEND, r->service->id);
	struct strs keys, wanted = templates_wanted(c->a, r);

	if (!records_known(c, RECORDS_REACH))
		return 0;
	if (txn_keys(c->t, c->a, prefix, SIZE_MAX, &keys, e))
		return -1;
	for (size_t i = 0; i < keys.n; i++) {
		if (strs_has(&wanted, str_drop(keys.v[i], prefix.n)))
			continue;
		if (txn_del(c->t, keys.v[i], e) || door_touch(c, e))
			return -1;
	}
	for (size_t i = 0; i < wanted.n; i++)
		if (template_backend_save(c, r->service, wanted.v[i], e))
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
