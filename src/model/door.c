#include "model/door.h"

#include "base/find.h"
#include "base/ip.h"
#include "base/scan.h"
#include "model/command.h"
#include "model/keys.h"
#include "model/service.h"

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
	FIELD_END,
};

static const struct field route_request_fields[] = {
	FIELD(1, route_request, names, "names", 0),
	FIELD(2, route_request, port, "port", 0),
	FIELD(3, route_request, h2c, "h2c", 0),
	FIELD(4, route_request, secret, "secret", 0),
	FIELD(5, route_request, redirects, "redirects", FIELD_OMIT_EMPTY),
	FIELD_OBJ(6, route_request, options, "options", FIELD_OMIT_EMPTY, route_options_fields),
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
	FIELD_END,
};

static const struct field door_node_status_fields[] = {
	FIELD(0, door_node_status, name, "name", 0),
	FIELD(0, door_node_status, state, "state", 0),
	FIELD(0, door_node_status, problem, "problem", FIELD_OMIT_EMPTY),
	FIELD(0, door_node_status, plan_problem, "plan_problem", FIELD_OMIT_EMPTY),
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

struct str door_backend_key(struct arena *a, struct str container)
{
	return key_make(a, KEY_DOOR_BACKEND, container);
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
	return str_starts(name, STR("*.")) ? str_drop(name, 2) : name;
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

int door_name_parse(struct arena *a, struct str text, struct str *name, struct err *e)
{
	struct str given = str_head(str_trim(text), 256);

	*name = arena_lower(a, str_head(given, given.n - str_ends(given, STR("."))));
	if (door_name_is_valid(*name))
		return 0;
	return err_set(
		e, EINVAL,
		"\"%.*s\" is not a host name such as www.example.com: use letters, digits and "
		"'-', no wildcard, and punycode for other characters",
		SHOWN(given));
}

static int names_parse(struct arena *a, struct str list, struct strs *out, struct err *e)
{
	for (bool more = true; more;) {
		struct str text, name;

		more = str_cut(list, ',', &text, &list);
		if (door_name_parse(a, text, &name, e))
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

static int subnets_check(struct str list, struct err *e)
{
	struct cidr subnet;
	struct str one;

	if (list.n > DOOR_ALLOW_MAX)
		return err_set(e, EINVAL, "it takes at most %d characters", DOOR_ALLOW_MAX);
	for (bool more = true; more;) {
		more = str_cut(list, ',', &one, &list);
		if (!cidr_or_ip_parse(str_trim(one), &subnet))
			return err_set(
				e, EINVAL,
				"\"%.*s\" is not an address, or a subnet such as 192.0.2.0/24",
				SHOWN(one));
	}
	return 0;
}

/* Sets `out` if the value is `yes`. */
static int choice_parse(struct str value, const char *no, const char *yes, bool *out, struct err *e)
{
	*out = str_eq_nocase(value, str_of(yes));
	return *out || str_eq_nocase(value, str_of(no))
	               ? 0
	               : err_set(e, EINVAL, "use %s or %s", no, yes);
}

static int secret_parse(struct str value, struct str *out, struct err *e)
{
	*out = value;
	return str_is_name(value, 1, 64) ? 0 : err_set(e, EINVAL, "give the name of a secret");
}

/* A stack file may fold a list over several lines. */
static struct str unfolded(struct arena *a, struct str list)
{
	char *line = (char *)arena_str(a, list).p;

	for (size_t i = 0; i < list.n; i++)
		line[i] = line[i] == '\n' || line[i] == '\r' ? ' ' : line[i];
	return str_make(line, list.n);
}

static int label_parse(struct arena *a, struct pair label, struct route_request *out, struct err *e)
{
	if (str_is(label.key, LABEL_HTTP_HOST))
		return names_parse(a, unfolded(a, label.val), &out->names, e);
	if (str_is(label.key, LABEL_HTTP_REDIRECT))
		return names_parse(a, unfolded(a, label.val), &out->redirects, e);
	if (str_is(label.key, LABEL_HTTP_PORT)) {
		if (str_to_i64(label.val, &out->port) && out->port >= 1 && out->port <= UINT16_MAX)
			return 0;
		return err_set(e, EINVAL, "\"%.*s\" is not a number from 1 to 65535",
		               SHOWN(label.val));
	}
	if (str_is(label.key, LABEL_HTTP_PROTOCOL))
		return choice_parse(label.val, "http", "h2c", &out->h2c, e);
	if (str_is(label.key, LABEL_HTTP_CERTIFICATE))
		return secret_parse(label.val, &out->secret, e);
	if (str_is(label.key, LABEL_HTTP_USERS))
		return secret_parse(label.val, &out->options.users, e);
	if (str_is(label.key, LABEL_HTTP "path"))
		return path_parse(a, label.val, &out->options.path, e);
	if (str_is(label.key, LABEL_HTTP "strip"))
		return choice_parse(label.val, "false", "true", &out->options.strip, e);
	if (str_is(label.key, LABEL_HTTP "sticky"))
		return choice_parse(label.val, "false", "true", &out->options.sticky, e);
	if (!str_is(label.key, LABEL_HTTP "allow"))
		return err_set(e, EINVAL,
		               "the door knows only host, port, protocol, certificate, path, "
		               "strip, redirect, allow, users and sticky");
	out->options.allow = unfolded(a, label.val);
	return subnets_check(out->options.allow, e);
}

int route_label_check(struct arena *a, struct pair label, struct err *e)
{
	return label_parse(a, label, &(struct route_request){ 0 }, e);
}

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

int route_request_parse(struct arena *a, const struct container_config *config,
                        struct route_request *out, struct err *e)
{
	bool any = false;

	*out = (struct route_request){ .port = default_port(&config->exposed_ports) };
	for (size_t i = 0; i < config->labels.n; i++) {
		struct pair label = config->labels.v[i];

		if (!str_starts(label.key, STR(LABEL_HTTP)))
			continue;
		any = true;
		if (label_parse(a, label, out, e))
			return err_wrap(e, "label %.*s", SHOWN(label.key));
	}
	if (any && !out->names.n)
		return err_set(e, EINVAL,
		               "the labels " LABEL_HTTP "* need " LABEL_HTTP_HOST "=NAME");
	if (out->options.strip && !out->options.path.n)
		return err_set(e, EINVAL, "label " LABEL_HTTP "strip needs " LABEL_HTTP "path");
	for (size_t i = 0; i < out->redirects.n; i++)
		if (strs_has(&out->names, out->redirects.v[i]))
			return err_set(e, EINVAL, "%.*s cannot be both a host and a redirect",
			               SHOWN(out->redirects.v[i]));
	return 0;
}

void route_labels_inherit(struct arena *a, const struct pairs *service, struct pairs *container)
{
	for (size_t i = 0; i < service->n; i++)
		if (str_starts(service->v[i].key, STR(LABEL_HTTP)))
			pairs_set(a, container, service->v[i].key, service->v[i].val);
}
