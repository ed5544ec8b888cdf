#include "model/cns.h"

#include "codec/uuid.h"
#include "model/door.h"

#define SERVICES_MAX 64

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
	struct str value = cns_tag(c, "triton.cns.disable");

	return value.n && !str_eq_nocase(value, STR("false")) && !str_is(value, "0");
}

enum cns_rank cns_rank(const struct container *c)
{
	if (c->status != STATUS_RUNNING || cns_is_disabled(c) ||
	    (c->task.id.n && !c->task.serving) ||
	    str_eq_nocase(cns_tag(c, "triton.cns.status"), STR("down")))
		return CNS_OUT;
	return !c->health.n || str_is(c->health, "healthy") ? CNS_HEALTHY : CNS_UNHEALTHY;
}

/* "8080:priority=1:weight=5" or "port=8080". */
static void read_options(struct str options, struct cns_service *out)
{
	struct str one, key, val;
	int64_t n;

	while (str_next(&options, ':', &one)) {
		if (!str_cut(one, '=', &key, &val)) {
			key = STR("port");
			val = one;
		}
		if (!str_to_i64(str_trim(val), &n) || n < 0 || n > UINT16_MAX)
			continue;
		if (str_is(key, "port"))
			out->port = (uint16_t)n;
		else if (str_is(key, "priority"))
			out->priority = (uint16_t)n;
		else if (str_is(key, "weight"))
			out->weight = (uint16_t)n;
	}
}

static void read_services(struct arena *a, struct str list, struct cns_services *out)
{
	size_t max = out->n + SERVICES_MAX;
	struct str name, options;

	while (out->n < max && str_next(&list, ',', &name)) {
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
	read_services(a, cns_tag(c, "triton.cns.services"), &all);
	return all;
}

struct pairs labels_without_traffic(struct arena *a, const struct pairs *labels)
{
	struct pairs kept = { 0 };

	for (const struct pair *l = labels->v; l < labels->v + labels->n; l++)
		if (!str_starts(l->key, STR(LABEL_HTTP)) &&
		    !str_starts(l->key, STR("triton.cns.")) &&
		    !str_starts(l->key, STR("triton.network.")))
			pairs_add(a, &kept, l->key, l->val);
	return kept;
}
