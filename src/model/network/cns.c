#include "model/network/cns.h"

#include "base/ip.h"
#include "base/scan.h"
#include "codec/text.h"
#include "codec/uuid.h"
#include "model/door/door.h"

#include <errno.h>

#define SERVICES_MAX 64
#define SHOWN(s)     STR_ARG(str_head(s, 80))

static const struct field config_fields[] = { FIELD(1, container_config, hostname, "Hostname", 0),
	                                      FIELD(22, container_config, labels, "Labels", 0),
	                                      FIELD_END };

static const struct field own_fields[] = {
	FIELD(2, own_address, ip, "ip", 0),
	FIELD(3, own_address, ip6, "ip6", 0),
	FIELD_END,
};

const struct field container_cns_fields[] = {
	FIELD(1, container, id, "id", 0),
	FIELD(2, container, name, "name", 0),
	FIELD(3, container, account, "account", 0),
	FIELD(4, container, node, "node", 0),
	FIELD_OBJ(6, container, config, "config", 0, config_fields),
	FIELD_LIST(13, container, endpoints, "endpoints", 0, endpoint_settings_fields,
	           struct endpoint_settings),
	FIELD_LIST(14, container, ports, "ports", 0, published_port_fields, struct published_port),
	FIELD(40, container, status, "status", 0),
	FIELD(54, container, health, "health", 0),
	FIELD_OBJ(224, container, task, "task", 0, container_task_fields),
	FIELD_OBJ(95, container, own, "own", 0, own_fields),
	FIELD_END
};

struct str cns_lower(struct arena *a, struct str name)
{
	return arena_lower(a, name);
}

struct str cns_label(struct arena *a, struct str name)
{
	char *p = (char *)cns_lower(a, name).p;

	for (size_t i = 0; i < name.n; i++)
		if (p[i] == '_' || p[i] == '.')
			p[i] = '-';
	return str_make(p, name.n);
}

struct str cns_uuid(struct arena *a, const struct container *c)
{
	return uuid_of_id(a, c->id);
}

struct str cns_tag(const struct container *c, const char *key)
{
	return str_trim(pairs_value(&c->config.labels, key));
}

bool cns_is_disabled(const struct container *c)
{
	struct str value = cns_tag(c, LABEL_CNS_DISABLE);

	return value.n && !str_eq_nocase(value, STR("false")) && !str_is(value, "0");
}

enum cns_rank cns_rank(const struct container *c)
{
	if (c->status != STATUS_RUNNING || cns_is_disabled(c) ||
	    (c->task.id.n && !c->task.serving) ||
	    str_eq_nocase(cns_tag(c, LABEL_CNS_STATUS), STR("down")))
		return CNS_OUT;
	return !c->health.n || str_is(c->health, "healthy") ? CNS_HEALTHY : CNS_UNHEALTHY;
}

/* "8080:priority=1:weight=5" or "port=8080". Returns false if it has passed over an option. */
static bool read_options(struct str options, struct cns_service *out)
{
	struct str one, key, val;
	bool all_read = true;
	int64_t n;

	while (str_next(&options, ':', &one)) {
		if (!str_cut(one, '=', &key, &val)) {
			key = STR("port");
			val = one;
		}
		if (!str_to_i64(str_trim(val), &n) || n < 0 || n > UINT16_MAX)
			key = STR_NONE;
		if (str_is(key, "port"))
			out->port = (uint16_t)n;
		else if (str_is(key, "priority"))
			out->priority = (uint16_t)n;
		else if (str_is(key, "weight"))
			out->weight = (uint16_t)n;
		else if (one.n)
			all_read = false;
	}
	return all_read;
}

static void read_services(struct arena *a, struct str list, struct cns_services *out)
{
	size_t max = out->n + SERVICES_MAX;
	struct str name, options;

	while (out->n < max && text_list_next(&list, &name)) {
		str_cut(name, ':', &name, &options);
		name = str_trim(name);
		if (!name.n)
			continue;
		out->v = arena_more(a, out->v, out->n, sizeof *out->v);
		out->v[out->n] = (struct cns_service){ .name = cns_label(a, name) };
		read_options(options, &out->v[out->n++]);
	}
}

struct cns_services cns_services(struct arena *a, const struct container *c)
{
	struct cns_services all = { 0 };

	read_services(a, cns_tag(c, "com.docker.compose.service"), &all);
	read_services(a, cns_tag(c, LABEL_CNS_SERVICES), &all);
	return all;
}

static int services_check(struct str list, struct err *e)
{
	struct str item, name, options;

	for (size_t count = 1; text_list_next(&list, &item); count++) {
		str_cut(item, ':', &name, &options);
		if (count > SERVICES_MAX)
			return err_set(e, EINVAL, "it takes at most %d services", SERVICES_MAX);
		if (!str_is_name(str_trim(name), 1, 63) ||
		    !read_options(options, &(struct cns_service){ 0 }))
			return err_set(e, EINVAL,
			               "\"%.*s\" is not a service such as web, or "
			               "api:9000:priority=1:weight=5",
			               SHOWN(item));
	}
	return 0;
}

static int addresses_check(struct str list, struct err *e)
{
	struct str item;
	struct ip ip;

	while (text_list_next(&list, &item))
		if (!ip_parse(item, &ip))
			return err_set(e, EINVAL, "\"%.*s\" is not an IP address", SHOWN(item));
	return 0;
}

int cns_label_check(struct arena *a, struct pair label, struct err *e)
{
	struct str value = str_trim(label.val);

	(void)a;
	if (!value.n)
		return 0;
	if (str_is(label.key, LABEL_CNS_SERVICES))
		return services_check(value, e);
	if (str_is(label.key, LABEL_CNS_ADDRESS))
		return addresses_check(value, e);
	if (str_is(label.key, LABEL_CNS_STATUS) && !str_lists_nocase(STR("up down"), ' ', value))
		return err_set(e, EINVAL, "use up or down");
	if (str_is(label.key, LABEL_CNS_DISABLE) &&
	    !str_lists_nocase(STR("true false 1 0"), ' ', value))
		return err_set(e, EINVAL, "\"%.*s\" counts as true; use true or false",
		               SHOWN(value));
	if (str_is(label.key, LABEL_CNS_PTR) && !str_is_name(value, 1, 254))
		return err_set(e, EINVAL, "\"%.*s\" is not a host name", SHOWN(value));
	return 0;
}

struct pairs labels_without_traffic(struct arena *a, const struct pairs *labels)
{
	struct pairs kept = { 0 };

	for (const struct pair *l = labels->v; l < labels->v + labels->n; l++)
		if (!str_starts(l->key, STR(LABEL_HTTP)) && !str_starts(l->key, STR(LABEL_CNS)) &&
		    !str_starts(l->key, STR("triton.network.")))
			pairs_add(a, &kept, l->key, l->val);
	return kept;
}
