#include "model/container/link.h"

#include <ctype.h>
#include <errno.h>
#include <stdarg.h>
#include <stdlib.h>

struct exposed_port {
	struct str proto;
	int number;
};

struct variables {
	struct arena *a;
	struct pairs *out;
	struct str alias, prefix, ip;
	size_t bytes;
};

void link_cut(struct str link, struct str *target, struct str *alias)
{
	if (!str_cut(link, ':', target, alias))
		*alias = *target;
	*alias = str_drop(*alias, (size_t)(str_rfind(*alias, '/') + 1));
	if (str_starts(*target, STR("/")))
		*target = str_drop(*target, 1);
}

bool links_are_legacy(const struct container *c)
{
	return str_is(c->host.network_mode, "bridge") && container_bridge(c);
}

static struct str variable_name(struct arena *a, struct str s)
{
	char *name = arena_cstr(a, s);

	for (size_t i = 0; i < s.n; i++)
		name[i] = (char)(name[i] == '-' ? '_' : toupper((unsigned char)name[i]));
	return str_make(name, s.n);
}

__attribute__((format(printf, 2, 3))) static void add(struct variables *v, const char *format, ...)
{
	struct str text;
	va_list ap;

	if (v->bytes > LINK_ENV_MAX)
		return;
	va_start(ap, format);
	text = arena_vprintf(v->a, format, ap);
	va_end(ap);
	text = arena_printf(v->a, "%.*s_%.*s", STR_ARG(v->prefix), STR_ARG(text));
	pairs_add(v->a, v->out, v->alias, text);
	v->bytes += text.n;
}

/* TCP first, then by protocol and number. */
static int port_order(const void *a, const void *b)
{
	const struct exposed_port *x = a, *y = b;
	int order = str_is(y->proto, "tcp") - str_is(x->proto, "tcp");

	if (!order)
		order = str_cmp(x->proto, y->proto);
	return order ? order : x->number - y->number;
}

/* `last`: the end of the run of consecutive ports that `p` begins, or its own number. */
static void add_port(struct variables *v, struct exposed_port p, int last)
{
	const char *key =
		arena_printf(v->a, "PORT_%d_%s", p.number, variable_name(v->a, p.proto).p).p;
	const char *url = arena_printf(v->a, "%.*s://%.*s", STR_ARG(p.proto), STR_ARG(v->ip)).p;

	add(v, "%s=%s:%d", key, url, p.number);
	add(v, "%s_ADDR=%.*s", key, STR_ARG(v->ip));
	add(v, "%s_PORT=%d", key, p.number);
	add(v, "%s_PROTO=%.*s", key, STR_ARG(p.proto));
	if (last == p.number)
		return;
	add(v, "%s_START=%s:%d", key, url, p.number);
	add(v, "%s_PORT_START=%d", key, p.number);
	add(v, "%s_END=%s:%d", key, url, last);
	add(v, "%s_PORT_END=%d", key, last);
}

static bool follows(struct exposed_port p, struct exposed_port next)
{
	return str_eq(p.proto, next.proto) && next.number == p.number + 1;
}

static void add_ports(struct variables *v, const struct pairs *exposed)
{
	struct exposed_port *ports = arena_new_n(v->a, struct exposed_port, exposed->n + 1);
	size_t n = 0;

	for (size_t i = 0; i < exposed->n; i++) {
		struct str text, proto;
		uint64_t number;

		if (!str_cut(exposed->v[i].key, '/', &text, &proto))
			proto = STR("tcp");
		if (str_to_u64(text, &number) && number <= UINT16_MAX)
			ports[n++] = (struct exposed_port){ proto, (int)number };
	}
	qsort(ports, n, sizeof *ports, port_order);
	if (n)
		add(v, "PORT=%.*s://%.*s:%d", STR_ARG(ports->proto), STR_ARG(v->ip), ports->number);
	for (size_t i = 0; i < n && v->bytes <= LINK_ENV_MAX; i++) {
		bool begins = i == 0 || !follows(ports[i - 1], ports[i]);
		size_t last = i;

		while (begins && last + 1 < n && follows(ports[last], ports[last + 1]))
			last++;
		add_port(v, ports[i], ports[last].number);
	}
}

int link_describe(struct arena *a, struct container *c, struct str alias,
                  const struct container *target, struct err *e)
{
	struct variables v = {
		a, &c->link_env, alias, variable_name(a, alias), container_bridge(target)->ip, 0
	};
	struct str line = arena_printf(a, "%.*s\t%.*s %.*s", STR_ARG(v.ip), STR_ARG(alias),
	                               STR_ARG(target->config.hostname));

	if (!str_eq(alias, target->name))
		line = arena_printf(a, "%.*s %.*s", STR_ARG(line), STR_ARG(target->name));
	pairs_add(a, &c->link_hosts, alias, line);
	for (size_t i = 0; i < c->link_env.n; i++)
		v.bytes += c->link_env.v[i].val.n;
	add_ports(&v, &target->config.exposed_ports);
	add(&v, "NAME=/%.*s/%.*s", STR_ARG(c->name), STR_ARG(alias));
	for (size_t i = 0; i < target->config.env.n; i++) {
		struct str entry = target->config.env.v[i], name, value;

		if (str_cut(entry, '=', &name, &value) && !str_is(name, "HOME") &&
		    !str_is(name, "PATH"))
			add(&v, "ENV_%.*s", STR_ARG(entry));
	}
	if (v.bytes <= LINK_ENV_MAX)
		return 0;
	return err_set(e, EINVAL,
	               "the link to %.*s makes more than %d KiB of environment variables; "
	               "leave out --link and reach the container by its name",
	               STR_ARG(target->name), LINK_ENV_MAX >> 10);
}

struct pairs links_remaining(struct arena *a, const struct container *c, struct pairs by_alias)
{
	struct pairs kept = { 0 };

	for (size_t i = 0; i < by_alias.n; i++)
		if (pairs_get(&c->link_ids, by_alias.v[i].key))
			pairs_add(a, &kept, by_alias.v[i].key, by_alias.v[i].val);
	return kept;
}
