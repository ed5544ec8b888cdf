#include "model/door/route_labels.h"

#include "base/clock.h"
#include "base/find.h"
#include "base/ip.h"
#include "base/scan.h"
#include "codec/text.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

#define SHOWN(s) STR_ARG(str_head(s, 80))

#define ID_MAX 32

/* --- one label --- */

/* An empty list counts as one empty item, which each parser refuses. */
static struct strs list_items(struct arena *a, struct str list)
{
	struct strs items = { 0 };
	struct str item;

	while (text_list_next(&list, &item))
		strs_add(a, &items, item);
	if (!items.n)
		strs_add(a, &items, STR(""));
	return items;
}

static int names_parse(struct arena *a, struct strs items, struct strs *out, struct err *e)
{
	for (size_t i = 0; i < items.n; i++) {
		struct str name;

		if (door_host_parse(a, items.v[i], &name, e))
			return -1;
		if (strs_has(out, name))
			continue;
		if (out->n == DOOR_NAMES_PER_LABEL)
			return err_set(e, EINVAL, "it takes at most %d names",
			               DOOR_NAMES_PER_LABEL);
		strs_add(a, out, name);
	}
	return 0;
}

static int path_parse(struct arena *a, struct str text, struct str *out, struct err *e)
{
	*out = arena_lower(a, str_head(text, text.n - str_ends(text, STR("/"))));
	if (text.n && door_path_is_valid(*out))
		return 0;
	return err_set(e, EINVAL,
	               "\"%.*s\" is not a path such as /api: use up to %d letters, digits and "
	               "\"/-._~\", and no wildcard",
	               SHOWN(text), DOOR_PATH_MAX);
}

static int subnets_parse(struct arena *a, struct strs items, struct str *out, struct err *e)
{
	struct cidr subnet;

	*out = strs_join(a, &items, ',');
	if (out->n > DOOR_ALLOW_MAX)
		return err_set(e, EINVAL, "it takes at most %d characters", DOOR_ALLOW_MAX);
	for (size_t i = 0; i < items.n; i++)
		if (!cidr_or_ip_parse(items.v[i], &subnet))
			return err_set(
				e, EINVAL,
				"\"%.*s\" is not an address, or a subnet such as 192.0.2.0/24",
				SHOWN(items.v[i]));
	return 0;
}

static int switch_parse(struct str value, bool *out, struct err *e)
{
	*out = str_eq_nocase(value, STR("true"));
	return *out || str_eq_nocase(value, STR("false")) ? 0
	                                                  : err_set(e, EINVAL, "use false or true");
}

static int port_parse(struct str value, int64_t *out, struct err *e)
{
	if (str_to_i64(value, out) && *out >= 1 && *out <= UINT16_MAX)
		return 0;
	return err_set(e, EINVAL, "\"%.*s\" is not a number from 1 to 65535", SHOWN(value));
}

static int protocol_parse(struct str value, struct route_request *out, struct err *e)
{
	out->h2c = str_eq_nocase(value, STR("h2c"));
	out->tls = str_eq_nocase(value, STR("https"));
	if (out->h2c || out->tls || str_eq_nocase(value, STR("http")))
		return 0;
	return err_set(e, EINVAL, "use http, https or h2c");
}

static int timeout_parse(struct str value, int64_t *seconds, struct err *e)
{
	int64_t ns;

	if (!clock_parse_span(value, &ns) || ns < NS_PER_SECOND ||
	    ns > DOOR_TIMEOUT_MAX_S * NS_PER_SECOND)
		return err_set(e, EINVAL, "\"%.*s\" is not a duration from 1s to 24h, such as 10m",
		               SHOWN(value));
	*seconds = (ns + NS_PER_SECOND - 1) / NS_PER_SECOND;
	return 0;
}

static int secret_parse(struct str value, struct str *out, struct err *e)
{
	*out = value;
	return str_is_name(value, 1, 64) ? 0 : err_set(e, EINVAL, "give the name of a secret");
}

static int http2_parse(struct str value, struct route_request *out, struct err *e)
{
	bool offered;

	if (switch_parse(value, &offered, e))
		return -1;
	out->options.http1_only = !offered;
	return 0;
}

static int option_parse(struct arena *a, struct str option, struct str typed,
                        struct route_request *out, struct err *e)
{
	struct str value = text_value(typed);

	if (str_is(option, "host"))
		return names_parse(a, list_items(a, value), &out->names, e);
	if (str_is(option, "redirect"))
		return names_parse(a, list_items(a, value), &out->redirects, e);
	if (str_is(option, "port"))
		return port_parse(value, &out->port, e);
	if (str_is(option, "protocol"))
		return protocol_parse(value, out, e);
	if (str_is(option, "certificate"))
		return secret_parse(value, &out->secret, e);
	if (str_is(option, "users"))
		return secret_parse(value, &out->options.users, e);
	if (str_is(option, "path"))
		return path_parse(a, value, &out->options.path, e);
	if (str_is(option, "strip"))
		return switch_parse(value, &out->options.strip, e);
	if (str_is(option, "sticky"))
		return switch_parse(value, &out->options.sticky, e);
	if (str_is(option, "http2"))
		return http2_parse(value, out, e);
	if (str_is(option, "timeout"))
		return timeout_parse(value, &out->options.timeout_s, e);
	if (str_is(option, "allow"))
		return subnets_parse(a, list_items(a, value), &out->options.allow, e);
	return err_set(e, EINVAL,
	               "the door knows only host, port, protocol, certificate, path, strip, "
	               "redirect, allow, users, sticky, http2 and timeout");
}

static bool is_id(struct str id)
{
	return id.n && id.n <= ID_MAX &&
	       str_span(id, "abcdefghijklmnopqrstuvwxyz0123456789-_") == id.n;
}

/* Cuts the key of a route's label in two. */
static int key_parse(struct str key, struct str *id, struct str *option, struct err *e)
{
	if (!str_cut(str_drop(key, strlen(LABEL_HTTP)), '.', id, option)) {
		*option = *id;
		*id = STR_NONE;
		return 0;
	}
	if (is_id(*id))
		return 0;
	return err_set(e, EINVAL, "name a route with up to %d small letters, digits, '-' and '_'",
	               ID_MAX);
}

int route_label_check(struct arena *a, struct pair label, struct err *e)
{
	struct str id, option;

	return key_parse(label.key, &id, &option, e)
	               ?: option_parse(a, option, label.val, &(struct route_request){ 0 }, e);
}

struct str route_label(struct arena *a, const struct route_request *route, const char *option)
{
	return arena_printf(a, LABEL_HTTP "%.*s%s%s", STR_ARG(route->id), route->id.n ? "." : "",
	                    option);
}

/* --- all labels --- */

/* The only TCP port that it exposes, or else 80. */
static int64_t default_port(const struct pairs *exposed)
{
	int64_t port = 0, count = 0;

	for (size_t i = 0; i < exposed->n; i++) {
		struct str number, protocol;

		if (!str_cut(exposed->v[i].key, '/', &number, &protocol) || str_is(protocol, "tcp"))
			count += str_to_i64(number, &port);
	}
	return count == 1 && port >= 1 && port <= UINT16_MAX ? port : 80;
}

static int label_add(struct arena *a, const struct container_config *config, struct pair label,
                     struct route_requests *all, struct err *e)
{
	struct route_request *route;
	struct str id, option;

	if (key_parse(label.key, &id, &option, e))
		return -1;
	route = FIND_BY(all, id, id);
	if (!route && all->n == DOOR_ROUTES_PER_CONTAINER)
		return err_set(e, EINVAL, "a container can have at most %d routes",
		               DOOR_ROUTES_PER_CONTAINER);
	if (!route) {
		ARENA_APPEND(a, all,
		             (struct route_request){
				     .id = id, .port = default_port(&config->exposed_ports) });
		route = &all->v[all->n - 1];
	}
	return option_parse(a, option, label.val, route, e);
}

static int route_check(struct arena *a, const struct route_request *route, struct err *e)
{
	if (!route->names.n)
		return err_set(e, EINVAL, "the labels %s need %s=NAME",
		               route_label(a, route, "*").p, route_label(a, route, "host").p);
	if (route->options.strip && !route->options.path.n)
		return err_set(e, EINVAL, "label %s needs %s", route_label(a, route, "strip").p,
		               route_label(a, route, "path").p);
	if (route->redirects.n && door_host_is_wildcard(route->names.v[0]))
		return err_set(
			e, EINVAL,
			"label %s leads to the first name in %s, which must not be a wildcard",
			route_label(a, route, "redirect").p, route_label(a, route, "host").p);
	for (size_t i = 0; i < route->redirects.n; i++)
		if (strs_has(&route->names, route->redirects.v[i]))
			return err_set(e, EINVAL, "%.*s cannot be both a host and a redirect",
			               SHOWN(route->redirects.v[i]));
	return 0;
}

/* Otherwise the requests would go to the two ports in turn. */
static int routes_differ(struct arena *a, const struct route_request *one,
                         const struct route_request *other, struct err *e)
{
	struct strs these = route_request_hosts(a, one), those = route_request_hosts(a, other);

	if (!str_eq(one->options.path, other->options.path))
		return 0;
	for (size_t i = 0; i < these.n; i++)
		if (strs_has(&those, these.v[i]))
			return err_set(e, EINVAL,
			               "%s and %s both serve %.*s; give one another host or path",
			               route_label(a, one, "*").p, route_label(a, other, "*").p,
			               SHOWN(these.v[i]));
	return 0;
}

static int by_id(const void *a, const void *b)
{
	const struct route_request *x = a, *y = b;

	return str_cmp(x->id, y->id);
}

int route_labels_parse(struct arena *a, const struct container_config *config,
                       struct route_requests *out, struct err *e)
{
	struct route_requests all = { 0 };

	*out = all;
	for (size_t i = 0; i < config->labels.n; i++) {
		struct pair label = config->labels.v[i];

		if (str_starts(label.key, STR(LABEL_HTTP)) && label_add(a, config, label, &all, e))
			return err_wrap(e, "label %.*s", SHOWN(label.key));
	}
	if (all.n)
		qsort(all.v, all.n, sizeof *all.v, by_id);
	for (size_t i = 0; i < all.n; i++) {
		if (route_check(a, &all.v[i], e))
			return -1;
		for (size_t k = 0; k < i; k++)
			if (routes_differ(a, &all.v[k], &all.v[i], e))
				return -1;
	}
	*out = all;
	return 0;
}

bool route_labels_present(const struct pairs *labels)
{
	for (size_t i = 0; i < labels->n; i++)
		if (str_starts(labels->v[i].key, STR(LABEL_HTTP)) &&
		    str_ends(labels->v[i].key, STR(".host")))
			return true;
	return false;
}

int64_t route_labels_timeout_s(const struct container_config *config)
{
	auto_arena a = ARENA_INIT;
	struct route_requests all;
	int64_t longest = 0;

	route_labels_parse(&a, config, &all, NULL);
	for (size_t i = 0; i < all.n; i++)
		longest = MAX(longest, all.v[i].options.timeout_s);
	return longest;
}

void route_labels_inherit(struct arena *a, const struct pairs *service, struct pairs *container)
{
	for (size_t i = 0; i < service->n; i++)
		if (str_starts(service->v[i].key, STR(LABEL_HTTP)))
			pairs_set(a, container, service->v[i].key, service->v[i].val);
}

struct strs route_request_hosts(struct arena *a, const struct route_request *route)
{
	struct strs hosts = { 0 };

	for (size_t i = 0; i < route->names.n; i++)
		strs_add(a, &hosts, route->names.v[i]);
	for (size_t i = 0; i < route->redirects.n; i++)
		strs_add(a, &hosts, route->redirects.v[i]);
	return hosts;
}

static bool has_wildcard(const struct strs *hosts)
{
	for (size_t i = 0; i < hosts->n; i++)
		if (door_host_is_wildcard(hosts->v[i]))
			return true;
	return false;
}

bool route_needs_new_door(const struct route_request *route)
{
	return route->tls || route->options.timeout_s || route->options.http1_only ||
	       has_wildcard(&route->names) || has_wildcard(&route->redirects);
}
