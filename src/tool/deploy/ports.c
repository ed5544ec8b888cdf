/* Which of the file's published ports a deploy opens. A port is named by its published number, or
 * without one by the container's. Pure. */
#include "tool/deploy/release.h"

#include "base/find.h"
#include "model/project/private_ports.h"

#define PUBLISH   "publish"
#define UNPUBLISH "unpublish"
#define KEPT      "kept-ports"

const char *port_name(struct arena *a, const struct json *port)
{
	struct str first, last;

	str_cut(str_of(json_text(port, "published")), '-', &first, &last);
	return first.n && !str_is(first, "0") ? arena_cstr(a, first) : json_text(port, "target");
}

bool port_is_for_one_address(const struct json *port)
{
	return json_has(port, "host_ip") &&
	       !str_lists(STR("0.0.0.0 :: [::]"), ' ', str_of(json_text(port, "host_ip")));
}

static bool lists(const struct json *inputs, const char *list, const char *name)
{
	return json_find(json_at(inputs, list), "", name);
}

static void list_add(struct arena *a, struct json *inputs, const char *list, const char *name)
{
	if (!lists(inputs, list, name))
		json_append(a, inputs, list, json_string(a, name));
}

/* --- what is open already --- */

/* Inputs without the list are from a deploy that opened every port. */
static void keep(struct arena *a, const struct json *last, struct json *inputs, const char *name)
{
	if (!json_at(last, KEPT) || lists(last, KEPT, name))
		list_add(a, inputs, KEPT, name);
}

void ports_recall(struct arena *a, const struct stack *s, const struct json *last,
                  struct json *inputs)
{
	json_set(a, inputs, PUBLISH, json_at(last, PUBLISH));
	json_set(a, inputs, UNPUBLISH, json_at(last, UNPUBLISH));
	json_set(a, inputs, KEPT, json_make(a, "[]"));
	JSON_EACH (spec, stack_last_specs(a, s))
		JSON_EACH (port, json_at(spec, "EndpointSpec/Ports"))
			keep(a, last, inputs, port_choice_name(port));
	JSON_EACH (container, s->containers)
		JSON_EACH (port, json_at(container, "Ports"))
			if (json_has(port, "PublicPort"))
				list_add(a, inputs, KEPT, json_text(port, "PublicPort"));
}

/* --- the flags --- */

static bool flag_covers(struct str flag, const char *name)
{
	struct str first, last;
	int64_t from, to, port;

	if (!str_cut(flag, '-', &first, &last))
		last = first;
	return str_to_i64(first, &from) && str_to_i64(last, &to) &&
	       str_to_i64(str_of(name), &port) && port >= from && port <= to;
}

static void choice_set(struct arena *a, struct json *inputs, const char *name, bool opens)
{
	const char *other = opens ? UNPUBLISH : PUBLISH;
	const struct json *was = json_at(inputs, other);

	list_add(a, inputs, opens ? PUBLISH : UNPUBLISH, name);
	json_set(a, inputs, other, NULL);
	JSON_EACH (it, was)
		if (strcmp(it->text, name) != 0)
			list_add(a, inputs, other, it->text);
}

void ports_note_closed(const struct json *last, const struct json *of_release, struct findings *f)
{
	JSON_EACH (name, json_at(last, UNPUBLISH))
		if (!lists(of_release, UNPUBLISH, name->text))
			note(f, "port %s stays closed; `triton deploy --publish %s` opens it",
			     name->text, name->text);
}

static void flag_apply(const struct project *p, struct str flag, bool opens, struct findings *f)
{
	bool found = false;

	JSON_EACH (service, json_at(p->compose, "services"))
		JSON_EACH (port,
		           project_deploys(p, service->name) ? json_at(service, "ports") : NULL) {
			const char *name = port_name(f->a, port);

			if (!flag_covers(flag, name) || (opens && port_is_for_one_address(port)))
				continue;
			for (size_t i = 0; opens && i < p->unpublish.n; i++)
				if (flag_covers(p->unpublish.v[i], name))
					refuse(f, "--publish and --unpublish both name port %s",
					       name);
			choice_set(f->a, p->inputs, name, opens);
			found = true;
		}
	if (!found)
		refuse(f,
		       "--%s %.*s: no service of this deploy publishes that port on all addresses; "
		       "for `ports: [\"8080:80\"]`, write 8080",
		       opens ? PUBLISH : UNPUBLISH, STR_ARG(flag));
}

void ports_choose(const struct project *p, struct findings *f)
{
	if (p->is_copy && p->publish.n)
		refuse(f, "a copy publishes no port; use `triton forward`, or --host");
	for (size_t i = 0; i < p->publish.n; i++)
		flag_apply(p, p->publish.v[i], true, f);
	for (size_t i = 0; i < p->unpublish.n; i++)
		flag_apply(p, p->unpublish.v[i], false, f);
}

/* --- the rule --- */

static bool name_a_host(const struct json *labels)
{
	JSON_EACH (label, labels)
		if (str_starts(str_of(label->name), STR(LABEL_HTTP)) &&
		    str_ends(str_of(label->name), STR(".host")) && *label->text)
			return true;
	return false;
}

static bool has_host(const struct project *p, const struct json *hosts)
{
	JSON_EACH (service, json_at(p->compose, "services"))
		if (name_a_host(json_at(service, "labels")) ||
		    name_a_host(json_at(service, "deploy/labels")) ||
		    name_a_host(json_at(json_member(p->images, service->name), "Config/Labels")))
			return true;
	return json_first(hosts) || p->keeps_hosts;
}

static bool is_of_override(const struct project *p, const char *key, const struct json *port)
{
	JSON_EACH (own, json_at(json_member(json_at(p->base, "services"), key), "ports"))
		if (json_alike(own, port))
			return false;
	return p->base;
}

const char *port_why_private(struct arena *a, const struct project *p, const struct json *hosts,
                             const char *key, const struct json *port)
{
	const char *name = port_name(a, port), *kind = private_port_kind(json_int(port, "target"));

	if (lists(p->inputs, UNPUBLISH, name))
		return "--unpublish has closed it";
	if (lists(p->inputs, PUBLISH, name) || lists(p->inputs, KEPT, name))
		return NULL;
	if (kind)
		return arena_printf(a, "it is usually that of %s", kind).p;
	if (is_of_override(p, key, port))
		return "only the override file publishes it";
	return has_host(p, hosts) ? "the project has a host name" : NULL;
}
