#include "store/gate/names.h"

#include "base/map_values.h"
#include "codec/rec.h"
#include "model/keys.h"
#include "model/placeholder.h"

#define ANY_NAME "*"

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

		if (on == container_bridge(ct)) /* no service has a name there */
			continue;
		names_add(a, on->network_id, ct->name, &on->aliases, &all);
		name_add(a, on->network_id, ct->config.hostname, &all);
	}
	return all;
}

struct pairs names_of_service(struct arena *a, const struct service *s,
                              const struct container *template)
{
	struct str hostname = template->config.hostname;
	struct pairs all = { 0 };

	/* The author does not choose what the plain placeholders give, but others can give
	 * anything. */
	if (!placeholders_are_plain(hostname))
		hostname = STR(ANY_NAME);
	for (size_t i = 0; i < s->spec.networks.n; i++) {
		const struct service_network *on = &s->spec.networks.v[i];

		names_add(a, on->id, s->spec.name, &on->aliases, &all);
		name_add(a, on->id, hostname, &all);
	}
	return all;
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

/* A service also answers to tasks.NAME and to NAME.NETWORK. */
static int taken_add(const struct judge *j, struct str network, struct str name, struct map *taken,
                     struct err *e)
{
	static const struct field name_field[] = { FIELD(2, network, name, "name", 0), FIELD_END };
	const struct str tasks = STR("tasks.");
	struct arena *a = j->state.a;
	struct network net = { 0 };
	struct str tail;

	map_count_set(taken, key_of(a, network, name), 1);
	if (str_find(name, '.') < 0)
		return 0;
	if (j->state.get(j->state.txn, a, key_make(a, KEY_NETWORK, j->account, network), name_field,
	                 &net, e) < 0)
		return -1;
	tail = arena_lower(a, arena_printf(a, ".%.*s", STR_ARG(net.name)));
	if (str_ends(name, tail))
		name = str_head(name, name.n - tail.n);
	map_count_set(taken, key_of(a, network, name), 1);
	if (str_starts(name, tasks))
		map_count_set(taken, key_of(a, network, str_drop(name, tasks.n)), 1);
	return 0;
}

static int service_check(const struct judge *j, struct str record, const struct map *taken,
                         struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct service s = { 0 };
	struct pairs own;

	if (rec_decode(&a, record, service_fields, &s, e))
		return -1;
	own = names_of_service(&a, &s, &(struct container){ 0 });
	for (const struct pair *it = own.v; !s.removed && it < own.v + own.n; it++) {
		if (!map_count(taken, key_of(&a, it->key, it->val)) &&
		    !map_count(taken, key_of(&a, it->key, STR(ANY_NAME))))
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
	auto_map taken = { 0 };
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
