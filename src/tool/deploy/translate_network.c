/* A service's networks and names, its ports, and its place behind the door. */
#include "tool/deploy/translate.h"

#include "base/find.h"
#include "model/door/door.h"
#include "model/project/compose_rules.h"
#include "model/project/deploy.h"
#include "tool/profile.h"

#define NETWORKS "TaskTemplate/Networks"
#define PORTS    "EndpointSpec/Ports"
#define ROUTE    "Labels/triton.http."

/* --- networks --- */

static void alias_add(struct translation *t, struct json *attachment, const char *alias)
{
	if (*alias && !json_find(json_at(attachment, "Aliases"), "", alias))
		json_append(t->a, attachment, "Aliases", json_string(t->a, alias));
}

/* Its container's name under Compose is among them, since configuration files use that too. */
static void aliases_add(struct translation *t, struct json *attachment, const struct json *on)
{
	struct str service, alias;

	alias_add(t, attachment, t->key);
	alias_add(t, attachment,
	          json_has(t->from, "container_name")
	                  ? json_text(t->from, "container_name")
	                  : arena_printf(t->a, "%s-%s-1", t->project->name, t->key).p);
	JSON_EACH (given, json_at(on, "aliases"))
		alias_add(t, attachment, given->text);
	JSON_EACH (other, json_at(t->project->compose, "services"))
		JSON_EACH (link, json_at(other, "links"))
			if (str_cut(str_of(link->text), ':', &service, &alias) &&
			    str_is(service, t->key))
				alias_add(t, attachment, alias.p);
}

static void address_fix(struct translation *t, const char *label, const char *network,
                        const struct json *address)
{
	if (!json_has(address, ""))
		return;
	json_set(t->a, json_at(t->spec, "Labels"), arena_printf(t->a, "%s%s", label, network).p,
	         address);
	if (json_is(t->from, "deploy/endpoint_mode", "dnsrr"))
		refuse(t->findings,
		       "%s: with endpoint_mode dnsrr a service has no address; remove that, or %s",
		       t->key, address->name);
	note(t->findings,
	     "%s: %s leads to the service, but its container has another address, so it must "
	     "listen on all",
	     t->key, address->text);
}

void translate_networks(struct translation *t)
{
	const char *mode = json_text(t->from, "network_mode");

	if (str_lists(STR("host none"), ' ', str_of(mode)))
		SPEC_ADD(t, NETWORKS, "{'Target':'%s'}", mode);
	else if (*mode && !str_lists(STR("bridge default"), ' ', str_of(mode)))
		refuse(t->findings,
		       "%s: a service cannot have network_mode %s; use `networks`, or `docker "
		       "compose up`",
		       t->key, mode);
	JSON_EACH (on, json_at(t->from, "networks")) {
		const struct json *network =
			json_member(json_at(t->project->compose, "networks"), on->name);
		const char *name = json_text(network, "name");
		const struct json *present = json_find(t->stack->networks, "Name", name);
		struct json *attachment = SPEC_ADD(t, NETWORKS, "{'Target':'%s'}", name);

		aliases_add(t, attachment, on);
		address_fix(t, LABEL_DEPLOY_IPV4, name, json_at(on, "ipv4_address"));
		address_fix(t, LABEL_DEPLOY_IPV6, name, json_at(on, "ipv6_address"));
		json_set(t->a, attachment, "DriverOpts", json_at(on, "driver_opts"));
		if (present)
			network_changes_note(t, network, present);
		else if (json_has(network, "external"))
			refuse(t->findings,
			       "the external network %s is missing; run `docker network create %s`",
			       name, name);
		else if (json_has(network, "driver") && !json_is(network, "driver", "bridge") &&
		         !json_is(network, "driver", "overlay"))
			refuse(t->findings,
			       "networks.%s: the driver is bridge or overlay; for addresses on the "
			       "LAN, "
			       "use an address pool (docs/networking/addresses.md)",
			       on->name);
	}
}

/* --- --host --- */

/* For a command in a message. A name can come from a label, which any deploy key may have written.
 */
static const char *quoted(struct arena *a, const char *name)
{
	return shell_quote(a, str_of(name)).p;
}

static void host_set(struct arena *a, struct json *hosts, struct str name, struct str service,
                     struct str port)
{
	json_set(a, hosts, arena_cstr(a, arena_lower(a, name)),
	         service.n ? json_make(a, "{'service':'%.*s','port':'%.*s'}", STR_ARG(service),
	                               STR_ARG(port))
	                   : NULL);
}

static void host_parse(struct json *hosts, struct str text, struct findings *f)
{
	struct str name, target, service, port;
	bool valid = str_cut(text, '=', &name, &target) && name.n &&
	             !strpbrk(arena_cstr(f->a, name), ",:/ ");
	int64_t number;

	if (str_cut(target, ':', &service, &port))
		valid = valid && service.n && str_to_i64(port, &number) && number > 0 &&
		        number <= 65535;
	if (valid)
		host_set(f->a, hosts, name, service, port);
	else
		refuse(f, "--host %.*s: write NAME=SERVICE[:PORT], as in shop.example.com=web:8000",
		       STR_ARG(text));
}

static void hosts_recall(struct arena *a, struct json *hosts, const char *key, const char *label)
{
	struct str rest = str_of(label), one, name, port;

	while (str_next(&rest, ',', &one) && str_cut(one, ':', &name, &port))
		host_set(a, hosts, name, str_of(key), port);
}

/* They are sorted, so that repeating a flag changes nothing. A service that was removed by hand or
 * by an interrupted deploy comes back with its names. */
struct json *hosts_resolve(const struct project *p, const struct stack *s, struct findings *f)
{
	struct json *hosts = json_make(f->a, "{}");

	JSON_EACH (spec, s->released)
		if (!json_member(s->services, spec->name) &&
		    json_member(json_at(p->compose, "services"), spec_key(spec)))
			hosts_recall(f->a, hosts, spec_key(spec), json_text(spec, SPEC_HOSTS));
	JSON_EACH (service, s->services)
		hosts_recall(f->a, hosts, spec_key(json_at(service, "Spec")),
		             json_text(service, "Spec/" SPEC_HOSTS));
	for (size_t i = 0; i < p->hosts.n; i++)
		host_parse(hosts, p->hosts.v[i], f);
	json_sort(hosts);
	JSON_EACH (host, hosts)
		if (!json_member(json_at(p->compose, "services"), json_text(host, "service")))
			refuse(f,
			       "%s leads to the service %s, which the file lacks; name another "
			       "with "
			       "--host %s=SERVICE, or none with --host %s=",
			       host->name, json_text(host, "service"), quoted(f->a, host->name),
			       quoted(f->a, host->name));
	return hosts;
}

/* --- ports --- */

static void tcp_port_add(struct arena *a, struct json *ports, const char *text)
{
	struct str number, protocol;
	int64_t port;

	str_cut(str_of(text), '/', &number, &protocol);
	if ((!protocol.n || str_is(protocol, "tcp")) && str_to_i64(number, &port) &&
	    !json_find(ports, "", arena_cstr(a, number)))
		json_append(a, ports, "", json_number(a, port));
}

/* The TCP ports on which the file says that it listens, or else its image. */
static struct json *listening_ports(const struct translation *t)
{
	struct json *ports = json_make(t->a, "[]");

	JSON_EACH (port, json_at(t->from, "ports"))
		if (!json_is(port, "protocol", "udp"))
			tcp_port_add(t->a, ports, json_text(port, "target"));
	JSON_EACH (port, ports->first ? NULL : json_at(t->from, "expose"))
		tcp_port_add(t->a, ports, port->text);
	JSON_EACH (port, ports->first ? NULL : json_at(t->image, "Config/ExposedPorts"))
		tcp_port_add(t->a, ports, port->name);
	return ports;
}

static const char *http_port(struct translation *t, const struct json *host)
{
	const struct json *published = json_find(json_at(t->from, "ports"), "published", "80");
	const struct json *ports = listening_ports(t);

	if (json_has(host, "port"))
		return json_text(host, "port");
	if (json_has(t->spec, ROUTE "port"))
		return json_text(t->spec, ROUTE "port");
	if (published)
		return json_text(published, "target");
	if (!ports->first || json_find(ports, "", "80"))
		return "80";
	if (ports->first->next)
		refuse(t->findings, "%s listens on the ports %s; choose one with --host %s=%s:PORT",
		       t->key, json_print(t->a, ports).p, quoted(t->a, host->name), t->key);
	return ports->first->text;
}

void list_extend(struct translation *t, const char *path, const char *item)
{
	const char *list = json_text(t->spec, path);

	if (!str_lists(str_of(list), ',', str_of(item)))
		SPEC_PUT(t, path, "'%s%s%s'", list, *list ? "," : "", item);
}

/* The port of the container that the file publishes under this number, or "". */
static const char *target_of(const struct translation *t, const char *published)
{
	return json_text(json_find(json_at(t->from, "ports"), "published", published), "target");
}

/* Whether the service has the ports of a web server of its own, and this is the one for HTTPS. */
static bool is_own_https(const struct translation *t, const char *port)
{
	return *target_of(t, "80") && strcmp(port, target_of(t, "443")) == 0 &&
	       strcmp(port, target_of(t, "80")) != 0;
}

/* Caddy accepts no connection until it has a certificate of its own, so the CA must reach it. */
static void challenges_route(struct translation *t, const char *name)
{
	list_extend(t, ROUTE "acme.host", name);
	SPEC_PUT(t, ROUTE "acme.path", "'" ACME_CHALLENGE_PATH "'");
	SPEC_PUT(t, ROUTE "acme.port", "'%s'", target_of(t, "80"));
	json_put(t->a, t->spec, ROUTE "acme.certificate", json_at(t->spec, ROUTE "certificate"));
	json_put(t->a, t->spec, ROUTE "acme.http2", json_at(t->spec, ROUTE "http2"));
}

/* The first port gets the route without a name, and with it the file's options for that. */
static void route_add(struct translation *t, const char *name, const char *port)
{
	const char *route = ROUTE, *protocol;

	if (json_has(t->spec, ROUTE "host") && json_has(t->spec, ROUTE "port") &&
	    !json_is(t->spec, ROUTE "port", port))
		route = arena_printf(t->a, ROUTE "port%s.", port).p;
	list_extend(t, arena_printf(t->a, "%shost", route).p, name);
	SPEC_PUT(t, arena_printf(t->a, "%sport", route).p, "'%s'", port);
	protocol = arena_printf(t->a, "%sprotocol", route).p;
	if ((strcmp(port, "443") == 0 || is_own_https(t, port)) && !json_has(t->spec, protocol))
		SPEC_PUT(t, protocol, "'https'");
	if (is_own_https(t, port))
		challenges_route(t, name);
}

static bool has_gateway(const struct translation *t)
{
	JSON_EACH (on, json_at(t->from, "networks"))
		if (!json_has(json_member(json_at(t->project->compose, "networks"), on->name),
		              "internal"))
			return true;
	return !json_has(t->spec, NETWORKS);
}

/* Whether the file names only the addresses of one family for the port. */
static bool is_for_one_family(const struct translation *t, const struct json *port)
{
	JSON_EACH (other, json_at(t->from, "ports"))
		if (json_is(other, "published", json_text(port, "published")) &&
		    json_is(other, "protocol", json_text(port, "protocol")) &&
		    !json_is(other, "host_ip", json_text(port, "host_ip")))
			return false;
	return json_has(port, "host_ip");
}

/* A service's port answers on every address, so one that was meant for a single one stays closed.
 */
static void port_translate(struct translation *t, const struct json *port)
{
	struct str address = str_of(json_text(port, "host_ip")), first, last;
	const char *why = port_why_private(t->a, t->project, t->hosts, t->key, port);
	int64_t published = 0;

	if (port_is_for_one_address(port)) {
		note(t->findings,
		     "%s: port %s is for %s only and is not published; reach it with `triton "
		     "forward %s:%s`",
		     t->key, json_text(port, "target"), address.p, t->name,
		     json_text(port, "target"));
		return;
	}
	if (!has_gateway(t)) {
		note(t->findings,
		     "%s: as in Docker, `ports` has no effect on the network host or none, or an "
		     "internal one",
		     t->key);
		return;
	}
	if (why) {
		note(t->findings,
		     "%s: port %s stays private, since %s; reach it with `triton forward %s:%s`, "
		     "or "
		     "open it with --publish %s",
		     t->key, port_name(t->a, port), why, t->name, json_text(port, "target"),
		     port_name(t->a, port));
		return;
	}
	if (is_for_one_family(t, port))
		note(t->findings,
		     "%s: port %s is open on both IPv4 and IPv6 where the nodes have them, "
		     "although the file names only %s",
		     t->key, json_text(port, json_has(port, "published") ? "published" : "target"),
		     address.p);
	if (str_cut(str_of(json_text(port, "published")), '-', &first, &last))
		note(t->findings, "%s: all replicas share port %.*s, the first of its range",
		     t->key, STR_ARG(first));
	if (first.n && !str_to_i64(first, &published))
		refuse(t->findings, "%s: a published port is a number, not %.*s", t->key,
		       STR_ARG(first));
	port = json_make(t->a,
	                 "{'Name':'%s','Protocol':'%s','TargetPort':%lld,'PublishedPort':%lld,'"
	                 "PublishMode':'%s'}",
	                 json_text(port, "name"),
	                 json_has(port, "protocol") ? json_text(port, "protocol") : "tcp",
	                 (long long)json_int(port, "target"), (long long)published,
	                 json_has(port, "mode") ? json_text(port, "mode") : "ingress");
	JSON_EACH (other, json_at(t->spec, PORTS))
		if (json_alike(other, port)) /* once for IPv4 and once for IPv6 */
			return;
	json_append(t->a, t->spec, PORTS, port);
}

/* The data center knows the ports of the door and published ones. A worker often has the image of
 * a server, so the image's port counts only for a service that others depend on. */
static void ready_port_choose(struct translation *t)
{
	const struct json *port = listening_ports(t)->first;

	if (port && !json_has(t->spec, PORTS) && !spec_hosts(t->a, t->spec).n &&
	    !spec_is_job(t->spec) && !json_has(t->spec, "Labels/" LABEL_READY_PORT) &&
	    (json_has(t->from, "ports") || json_has(t->from, "expose") || is_depended_on(t, NULL)))
		SPEC_PUT(t, "Labels/" LABEL_READY_PORT, "'%s'", port->text);
}

/* The nodes have port 8443 for CloudAPI, unless the service already publishes it. */
static bool yields_to_routes(const struct translation *t, const struct json *port,
                             const struct json *routes)
{
	if (json_is(port, "published", "8443"))
		return json_find(routes, "", json_text(port, "target")) &&
		       !json_find(json_at(t->present, PORTS), "PublishedPort", "8443");
	return routes->first &&
	       (json_is(port, "published", "80") || json_is(port, "published", "443"));
}

void translate_ports(struct translation *t)
{
	struct json *routes = json_make(t->a, "{}");

	JSON_EACH (host, t->hosts) {
		if (!json_is(host, "service", t->key))
			continue;
		json_set(t->a, routes, host->name, json_string(t->a, http_port(t, host)));
		list_extend(t, SPEC_HOSTS,
		            arena_printf(t->a, "%s:%s", host->name, json_text(host, "port")).p);
	}
	JSON_EACH (route, routes)
		route_add(t, route->name, route->text);
	JSON_EACH (port, json_at(t->from, "ports"))
		if (!t->project->is_copy && !yields_to_routes(t, port, routes))
			port_translate(t, port);
		else if (strs_has(&t->project->publish, str_of(port_name(t->a, port))) &&
		         !t->project->is_copy)
			refuse(t->findings,
			       "%s: its host name takes the place of port %s; publish another one",
			       t->key, port_name(t->a, port));
	ready_port_choose(t);
}
