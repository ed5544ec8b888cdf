#include "model/door/door.h"

#include "base/clock.h"
#include "base/find.h"
#include "base/scan.h"
#include "model/command.h"
#include "model/keys.h"
#include "model/service/service.h"

#include <errno.h>

#define SHOWN(s) STR_ARG(str_head(s, 80))

const struct field door_fields[] = {
	FIELD(1, door, enabled, "enabled", 0),
	FIELD(2, door, address, "address", 0),
	FIELD(3, door, domain, "domain", 0),
	FIELD(4, door, api_name, "api_name", 0),
	FIELD(5, door, acme, "acme", 0),
	FIELD(6, door, acme_ca, "acme_ca", 0),
	FIELD(7, door, email, "email", 0),
	FIELD(8, door, account_key, "account_key", FIELD_SECRET),
	FIELD(9, door, thumbprint, "thumbprint", 0),
	FIELD(10, door, binding, "binding", FIELD_SECRET),
	FIELD(30, door, connections, "connections", 0),
	FIELD(77, door, proxies, "proxies", 0),
	FIELD(140, door, dns_name, "dns_name", FIELD_OMIT_EMPTY),
	FIELD_KEEP_UNKNOWN(door, unknown),
	FIELD_END,
};

const struct field route_options_fields[] = {
	FIELD(1, route_options, path, "path", FIELD_OMIT_EMPTY),
	FIELD(2, route_options, allow, "allow", FIELD_OMIT_EMPTY),
	FIELD(3, route_options, users, "users", FIELD_OMIT_EMPTY),
	FIELD(4, route_options, redirect, "redirect", FIELD_OMIT_EMPTY),
	FIELD(5, route_options, strip, "strip", FIELD_OMIT_EMPTY),
	FIELD(6, route_options, sticky, "sticky", FIELD_OMIT_EMPTY),
	FIELD(77, route_options, timeout_s, "timeout_seconds", FIELD_OMIT_EMPTY),
	FIELD(78, route_options, http1_only, "http1_only", FIELD_OMIT_EMPTY),
	FIELD_END,
};

static const struct field route_request_fields[] = {
	FIELD(1, route_request, names, "names", 0),
	FIELD(2, route_request, port, "port", 0),
	FIELD(3, route_request, h2c, "h2c", 0),
	FIELD(4, route_request, secret, "secret", 0),
	FIELD(5, route_request, redirects, "redirects", FIELD_OMIT_EMPTY),
	FIELD_OBJ(6, route_request, options, "options", FIELD_OMIT_EMPTY, route_options_fields),
	FIELD(77, route_request, id, "id", FIELD_OMIT_EMPTY),
	FIELD(78, route_request, tls, "tls", FIELD_OMIT_EMPTY),
	FIELD_END,
};

const struct field door_backend_fields[] = {
	FIELD(1, door_backend, container, "container", 0),
	FIELD(2, door_backend, account, "account", 0),
	FIELD(3, door_backend, node, "node", 0),
	FIELD_OBJ(4, door_backend, route, "route", 0, route_request_fields),
	FIELD(5, door_backend, door_port, "door_port", 0),
	FIELD(6, door_backend, network, "network", 0),
	FIELD(7, door_backend, ip, "ip", 0),
	FIELD(8, door_backend, ready, "ready", 0),
	FIELD(9, door_backend, cut_off, "cut_off", 0),
	FIELD(10, door_backend, holds, "holds", 0),
	FIELD(11, door_backend, scaled, "scaled", FIELD_OMIT_EMPTY),
	FIELD(31, door_backend, streams_end, "streams_end", FIELD_OMIT_EMPTY),
	FIELD_KEEP_UNKNOWN(door_backend, unknown),
	FIELD_END,
};

const struct field certificate_fields[] = {
	FIELD(1, certificate, name, "name", 0),
	FIELD(2, certificate, chain, "chain", 0),
	FIELD(3, certificate, key, "key", FIELD_SECRET),
	FIELD(4, certificate, expires, "expires", 0),
	FIELD(5, certificate, next_order, "next_order", 0),
	FIELD(6, certificate, attempts, "attempts", 0),
	FIELD(7, certificate, ordered_by, "ordered_by", 0),
	FIELD(8, certificate, error, "error", 0),
	FIELD(9, certificate, secret_error, "secret_error", 0),
	FIELD(10, certificate, account, "account", 0),
	FIELD(11, certificate, challenge, "challenge", 0),
	FIELD(12, certificate, rested, "rested", 0),
	FIELD(13, certificate, reached, "reached", 0),
	FIELD(14, certificate, limited, "limited", 0),
	FIELD(175, certificate, secret_expires, "secret_expires", 0),
	FIELD_KEEP_UNKNOWN(certificate, unknown),
	FIELD_END,
};

const struct field domain_change_fields[] = {
	FIELD(1, domain_change, account, "account", 0),
	FIELD(2, domain_change, domain, "domain", 0),
	FIELD(3, domain_change, remove, "remove", 0),
	FIELD_END,
};

const struct field door_order_fields[] = {
	FIELD(1, door_order, name, "name", 0),
	FIELD(2, door_order, account, "account", 0),
	FIELD(3, door_order, retry, "retry", 0),
	FIELD_END,
};

const struct field door_report_fields[] = {
	FIELD(1, door_report, subject, "subject", 0),
	FIELD(2, door_report, name, "name", 0),
	FIELD(3, door_report, error, "error", 0),
	FIELD(4, door_report, chain, "chain", 0),
	FIELD(5, door_report, key, "key", FIELD_SECRET),
	FIELD(6, door_report, deactivated, "deactivated", 0),
	FIELD(7, door_report, challenge, "challenge", 0),
	FIELD(8, door_report, renew_at, "renew_at", 0),
	FIELD(124, door_report, account, "account", 0),
	FIELD(175, door_report, expires, "expires", 0),
	FIELD_END,
};

const struct field door_request_fields[] = {
	FIELD(0, door_request, address, "address", 0),
	FIELD(0, door_request, domain, "domain", 0),
	FIELD(0, door_request, acme, "acme", 0),
	FIELD(0, door_request, acme_ca, "acme_ca", 0),
	FIELD(0, door_request, email, "email", 0),
	FIELD(0, door_request, acme_eab, "acme_eab", FIELD_OMIT_EMPTY),
	FIELD(0, door_request, connections, "connections", FIELD_OMIT_EMPTY),
	FIELD(0, door_request, proxies, "trusted_proxy", FIELD_OMIT_EMPTY),
	FIELD(0, door_request, dns_name, "dns_name", FIELD_OMIT_EMPTY),
	FIELD_END,
};

static const struct field route_status_fields[] = {
	FIELD(0, route_status, name, "name", 0),
	FIELD(0, route_status, account, "account", 0),
	FIELD(0, route_status, ready, "ready", 0),
	FIELD(0, route_status, backends, "backends", 0),
	FIELD(0, route_status, secret, "secret", FIELD_OMIT_EMPTY),
	FIELD(0, route_status, expires, "expires", FIELD_OMIT_EMPTY),
	FIELD(0, route_status, ordering, "ordering", FIELD_OMIT_EMPTY),
	FIELD(0, route_status, problem, "problem", FIELD_OMIT_EMPTY),
	FIELD_OBJ(0, route_status, options, "options", 0, route_options_fields),
	FIELD(0, route_status, asleep, "asleep", 0),
	FIELD(0, route_status, next_order, "next_order", FIELD_OMIT_EMPTY),
	FIELD_END,
};

static const struct field door_node_status_fields[] = {
	FIELD(0, door_node_status, name, "name", 0),
	FIELD(0, door_node_status, state, "state", 0),
	FIELD(0, door_node_status, problem, "problem", FIELD_OMIT_EMPTY),
	FIELD(0, door_node_status, plan_problem, "plan_problem", FIELD_OMIT_EMPTY),
	FIELD_END,
};

static const struct field door_image_fields[] = {
	FIELD(0, door_image, architecture, "architecture", FIELD_OMIT_EMPTY),
	FIELD(0, door_image, built, "built", FIELD_OMIT_EMPTY),
	FIELD(0, door_image, own, "own", FIELD_OMIT_EMPTY),
	FIELD_END,
};

const struct field door_status_fields[] = {
	FIELD(0, door_status, enabled, "enabled", 0),
	FIELD(0, door_status, settled, "settled", 0),
	FIELD(0, door_status, address, "address", 0),
	FIELD(0, door_status, domain, "domain", 0),
	FIELD(0, door_status, acme, "acme", 0),
	FIELD(0, door_status, api_name, "api_name", 0),
	FIELD(0, door_status, problem, "problem", FIELD_OMIT_EMPTY),
	FIELD(0, door_status, wildcard_problem, "wildcard_problem", FIELD_OMIT_EMPTY),
	FIELD(0, door_status, former_accounts, "former_accounts", FIELD_OMIT_EMPTY),
	FIELD(0, door_status, domains, "domains", 0),
	FIELD(0, door_status, down, "down", FIELD_OMIT_EMPTY),
	FIELD(0, door_status, proxies, "trusted_proxies", FIELD_OMIT_EMPTY),
	FIELD(0, door_status, dns_name, "dns_name", FIELD_OMIT_EMPTY),
	FIELD(0, door_status, dns_servers, "dns_servers", FIELD_OMIT_EMPTY),
	FIELD(0, door_status, dns_silent, "dns_silent", FIELD_OMIT_EMPTY),
	FIELD_OBJ(0, door_status, image, "image", FIELD_OMIT_EMPTY, door_image_fields),
	FIELD_LIST(0, door_status, nodes, "nodes", 0, door_node_status_fields,
	           struct door_node_status),
	FIELD_LIST(0, door_status, routes, "routes", 0, route_status_fields, struct route_status),
	FIELD_END,
};

const struct field door_log_call_fields[] = {
	FIELD(1, door_log_call, account, "account", 0),
	FIELD(2, door_log_call, host, "host", 0),
	FIELD_END,
};

const struct field domain_list_fields[] = {
	FIELD(0, domain_list, domains, "domains", 0),
	FIELD_END,
};

struct str door_backend_key(struct arena *a, struct str owner, struct str route_id)
{
	return key_make(a, KEY_DOOR_BACKEND, owner, route_id.n ? route_id : STR_NONE);
}

const char *next_order_text(struct arena *a, struct field_time next, int64_t now_ns)
{
	char text[RFC3339_MAX];

	if (next.ns <= now_ns)
		return "";
	clock_rfc3339(next.ns + NS_PER_MINUTE - 1, text);
	return arena_printf(a, "; the next order is at %.10s %.5s UTC", text,
	                    text + strlen("2027-01-05T"))
	        .p;
}

struct str door_plan_problem_key(struct arena *a, struct str node)
{
	return key_make(a, KEY_DOOR_PROBLEM, node, STR("plan"));
}

struct str htpasswd_problem_key(struct arena *a, struct str account, struct str secret)
{
	return key_make(a, KEY_HTPASSWD, account, secret);
}

struct str certificate_key(struct arena *a, struct str name)
{
	return key_make(a, KEY_CERTIFICATE, name);
}

struct str certificate_host(struct str name)
{
	return door_host_is_wildcard(name) ? str_drop(name, 2) : name;
}

bool door_log_line_is_request(struct str line)
{
	enum { STATUS = 4, MILLISECONDS, BYTES, METHOD };
	struct str column;
	int64_t number;

	for (int i = 0; i <= METHOD; i++) {
		if (!str_cut(line, ' ', &column, &line))
			return false;
		if (i >= STATUS && i <= BYTES && !str_to_i64(column, &number))
			return false;
	}
	return true;
}

bool container_is_door(const struct container *c)
{
	return str_is(c->account, OPERATOR_ACCOUNT) && c->task.id.n &&
	       str_is(pairs_value(&c->config.labels, LABEL_SERVICE_NAME), DOOR_NAME) &&
	       pairs_get(&c->config.labels, STR(LABEL_DOOR));
}

static bool is_dns_label(struct str label)
{
	return label.n && label.n <= 63 && label.p[0] != '-' && label.p[label.n - 1] != '-' &&
	       str_span(label, "abcdefghijklmnopqrstuvwxyz0123456789-") == label.n;
}

bool door_contact_is_example(struct str email)
{
	struct str user, domain;

	return str_cut(email, '@', &user, &domain) &&
	       str_lists(STR("example.com example.net example.org"), ' ', domain);
}

bool door_name_is_valid(struct str name)
{
	struct str label, rest = name;

	if (name.n > 253 || str_find(name, '.') < 0)
		return false;
	while (str_cut(rest, '.', &label, &rest))
		if (!is_dns_label(label))
			return false;
	return is_dns_label(label) && label.p[0] >= 'a'; /* or it could be an address */
}

bool door_host_is_valid(struct str host)
{
	return host.n <= 253 && door_name_is_valid(certificate_host(host));
}

static struct str name_normalize(struct arena *a, struct str text)
{
	struct str given = str_head(str_trim(text), 256);

	return arena_lower(a, str_head(given, given.n - str_ends(given, STR("."))));
}

int door_name_parse(struct arena *a, struct str text, struct str *name, struct err *e)
{
	*name = name_normalize(a, text);
	if (door_name_is_valid(*name))
		return 0;
	return err_set(
		e, EINVAL,
		"\"%.*s\" is not a host name such as www.example.com: use letters, digits and "
		"'-', no wildcard, and punycode for other characters",
		SHOWN(str_trim(text)));
}

int door_host_parse(struct arena *a, struct str text, struct str *host, struct err *e)
{
	*host = name_normalize(a, text);
	if (door_host_is_valid(*host))
		return 0;
	return err_set(e, EINVAL,
	               "\"%.*s\" is not a host name such as www.example.com or *.example.com: use "
	               "letters, digits and '-', and punycode for other characters",
	               SHOWN(str_trim(text)));
}

bool door_path_is_valid(struct str path)
{
	bool named = true; /* the segment so far has more than dots */

	for (size_t i = 0; i < path.n; i++) {
		char c = path.p[i];

		if (c == '/' ? !named
		             : !i || (c >= 'A' && c <= 'Z') ||
		                       (!str_name_char(c, false) && c != '~'))
			return false;
		named = c != '/' && (named || c != '.');
	}
	return named && path.n <= DOOR_PATH_MAX;
}
