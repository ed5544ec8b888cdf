#include "store/gate/names.h"

#include "base/find.h"
#include "base/map_values.h"
#include "codec/rec.h"
#include "model/keys.h"
#include "model/service/placeholder.h"

#include <ctype.h>

#define ANY_NAME   "*"
#define ANY_NUMBER "#"      /* within a name */
#define BRIDGE     "bridge" /* in place of its id: it is created with its first container */

static const struct field network_name_fields[] = { FIELD(2, network, name, "name", 0), FIELD_END };

static void name_add(struct arena *a, struct str network, struct str name, struct pairs *out)
{
	if (network.n && name.n)
		pairs_add(a, out, network, arena_lower(a, name));
}

static void names_add(struct arena *a, struct str network, struct str name,
                      const struct strs *aliases, struct pairs *out)
{
	name_add(a, network, name, out);
	for (size_t i = 0; i < aliases->n; i++)
		name_add(a, network, aliases->v[i], out);
}

struct pairs names_of_container(struct arena *a, const struct container *ct)
{
	struct pairs all = { 0 };

	for (size_t i = 0; i < ct->endpoints.n; i++) {
		const struct endpoint_settings *on = &ct->endpoints.v[i];
		struct str network = on == container_bridge(ct) ? STR(BRIDGE) : on->network_id;

		names_add(a, network, ct->name, &on->aliases, &all);
		name_add(a, network, ct->config.hostname, &all);
	}
	return all;
}

/* The author does not choose the ids and nodes that plain placeholders give, so a name with one of
 * those is left out. Other templates can give anything. */
static struct str tasks_hostname(struct arena *a, const struct service *s, struct str given)
{
	const struct placeholder_values known = { .service_name = s->spec.name,
		                                  .task_slot = STR(ANY_NUMBER) };
	struct str name = placeholders_expand(a, given, &known);

	if (!placeholders_are_plain(given))
		return STR(ANY_NAME);
	return str_contains(name, "{{") ? STR_NONE : name;
}

/* `ref` is a name or an id. `*out` is empty if there is no such network. */
static int network_resolve(struct object_tree state, struct str account, struct str ref,
                           struct str *out, struct err *e)
{
	struct str prefix = key_prefix(state.a, KEY_NETWORK, account), from = prefix;
	struct pair next;
	int found = 0;

	*out = !ref.n || str_is(ref, "default") || str_is(ref, BRIDGE) ? STR(BRIDGE) : STR_NONE;
	while (!out->n && (found = state.first(state.txn, prefix, from, &next, e)) > 0) {
		struct str id = str_drop(next.key, prefix.n);
		struct network net = { 0 };

		if (rec_decode(state.a, next.val, network_name_fields, &net, e))
			return -1;
		if (str_eq(ref, id) || str_eq(ref, net.name))
			*out = str_is(net.name, BRIDGE) ? STR(BRIDGE) : arena_str(state.a, id);
		from = key_join(state.a, next.key, KEY_JUST_AFTER);
	}
	return found < 0 ? -1 : 0;
}

/* The spec lists neither the bridge nor the account's default network, but the template does. */
int names_of_service(struct object_tree state, const struct service *s,
                     const struct container *template, struct pairs *out, struct err *e)
{
	struct str hostname = tasks_hostname(state.a, s, template->config.hostname);
	size_t count = template->endpoints.n ?: 1;

	*out = (struct pairs){ 0 };
	for (size_t i = 0; s->id.n && i < count; i++) {
		struct str network = template->endpoints.n ? template->endpoints.v[i].network
		                                           : template->host.network_mode;
		const struct service_network *on = FIND_BY(&s->spec.networks, id, network);

		if (!on && network_resolve(state, s->account, network, &network, e))
			return -1;
		names_add(state.a, network, s->spec.name, on ? &on->aliases : &(struct strs){ 0 },
		          out);
		name_add(state.a, network, hostname, out);
	}
	return 0;
}

static struct str key_of(struct arena *a, struct str network, struct str name)
{
	return arena_printf(a, "%.*s %.*s", STR_ARG(network), STR_ARG(name));
}

struct pairs names_added(struct arena *a, const struct pairs *had, const struct pairs *has)
{
	struct pairs added = { 0 };
	auto_map before = { 0 };

	for (size_t i = 0; i < had->n; i++)
		map_count_set(&before, key_of(a, had->v[i].key, had->v[i].val), 1);
	for (size_t i = 0; i < has->n; i++)
		if (!map_count(&before, key_of(a, has->v[i].key, has->v[i].val)))
			ARENA_APPEND(a, &added, has->v[i]);
	return added;
}

/* Returns the name with ANY_NUMBER for each run of digits. */
static struct str without_numbers(struct arena *a, struct str name)
{
	char *out = arena_alloc(a, name.n + 1);
	size_t n = 0;

	for (size_t i = 0; i < name.n; i++) {
		if (!isdigit((unsigned char)name.p[i]) && name.p[i] != *ANY_NUMBER)
			out[n++] = name.p[i];
		else if (!n || out[n - 1] != *ANY_NUMBER)
			out[n++] = *ANY_NUMBER;
	}
	return str_make(out, n);
}

/* The names that are being taken. One with a slot's number in it collides with every name that
 * differs from it only in numbers. */
struct taken {
	struct map exact;
	struct map all_shapes, slot_shapes; /* by without_numbers() */
};

static void taken_release(struct taken *t)
{
	map_release(&t->exact);
	map_release(&t->all_shapes);
	map_release(&t->slot_shapes);
}

static void taken_put(struct arena *a, struct taken *t, struct str network, struct str name)
{
	struct str shape = key_of(a, network, without_numbers(a, name));

	map_count_set(&t->exact, key_of(a, network, name), 1);
	map_count_set(&t->all_shapes, shape, 1);
	if (str_contains(name, ANY_NUMBER))
		map_count_set(&t->slot_shapes, shape, 1);
}

static bool taken_has(struct arena *a, const struct taken *t, struct str network, struct str name)
{
	const struct map *shapes =
		str_contains(name, ANY_NUMBER) ? &t->all_shapes : &t->slot_shapes;

	return map_count(&t->exact, key_of(a, network, name)) ||
	       map_count(&t->exact, key_of(a, network, STR(ANY_NAME))) ||
	       map_count(shapes, key_of(a, network, without_numbers(a, name)));
}

/* A service also answers to tasks.NAME and to NAME.NETWORK. */
static int taken_add(const struct judge *j, struct str network, struct str name,
                     struct taken *taken, struct err *e)
{
	const struct str tasks = STR("tasks.");
	struct arena *a = j->state.a;
	struct network net = { 0 };
	struct str tail;

	taken_put(a, taken, network, name);
	if (str_find(name, '.') < 0)
		return 0;
	if (str_is(network, BRIDGE))
		net.name = network;
	else if (j->state.get(j->state.txn, a, key_make(a, KEY_NETWORK, j->account, network),
	                      network_name_fields, &net, e) < 0)
		return -1;
	tail = arena_lower(a, arena_printf(a, ".%.*s", STR_ARG(net.name)));
	if (str_ends(name, tail))
		name = str_head(name, name.n - tail.n);
	taken_put(a, taken, network, name);
	if (str_starts(name, tasks))
		taken_put(a, taken, network, str_drop(name, tasks.n));
	return 0;
}

static int service_check(const struct judge *j, struct str record, const struct taken *taken,
                         struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct object_tree state = j->state;
	struct task_template template = { 0 };
	struct service s = { 0 };
	struct pairs own;

	state.a = &a;
	if (rec_decode(&a, record, service_fields, &s, e) ||
	    state.get(state.txn, &a, task_template_key(&a, &s, s.spec.template),
	              task_template_fields, &template, e) < 0 ||
	    names_of_service(state, &s, &template.container, &own, e))
		return -1;
	for (const struct pair *it = own.v; !s.removed && it < own.v + own.n; it++) {
		if (!taken_has(&a, taken, it->key, it->val))
			continue;
		if (judge_service(j, "updateservice", &s, e))
			return err_wrap(
				e,
				"service %.*s answers to %.*s on that network; choose another "
				"name, host name or alias",
				STR_ARG(s.spec.name), STR_ARG(str_head(it->val, 100)));
		break;
	}
	return 0;
}

int judge_names(const struct judge *j, const struct pairs *added, struct str service, struct err *e)
{
	struct str prefix = key_prefix(j->state.a, KEY_SERVICE, j->account), from = prefix;
	__attribute__((cleanup(taken_release))) struct taken taken = { 0 };
	struct pair next;
	int found;

	for (size_t i = 0; i < added->n; i++)
		if (taken_add(j, added->v[i].key, added->v[i].val, &taken, e))
			return -1;
	while ((found = j->state.first(j->state.txn, prefix, from, &next, e)) > 0) {
		if (!str_eq(str_drop(next.key, prefix.n), service) &&
		    service_check(j, next.val, &taken, e))
			return -1;
		from = key_join(j->state.a, next.key, KEY_JUST_AFTER);
	}
	return found;
}
