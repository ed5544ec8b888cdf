#include "door/protocol.h"

static const struct field door_server_fields[] = {
	FIELD(1, door_server, port, "port", 0),
	FIELD(2, door_server, h2c, "h2c", 0),
	FIELD(77, door_server, tls, "tls", 0),
	FIELD_END,
};

static const struct field door_streams_end_fields[] = {
	FIELD(1, door_streams_end, port, "port", 0),
	FIELD(2, door_streams_end, serial, "serial", 0),
	FIELD_END,
};

const struct field door_site_fields[] = {
	FIELD(1, door_site, name, "name", 0),
	FIELD_LIST(2, door_site, servers, "servers", 0, door_server_fields, struct door_server),
	FIELD(3, door_site, version, "version", 0),
	FIELD(4, door_site, pem, "pem", FIELD_SECRET),
	FIELD(5, door_site, from_secret, "from_secret", 0),
	FIELD(20, door_site, host, "host", 0),
	FIELD(21, door_site, account, "account", 0),
	FIELD_OBJ(22, door_site, options, "options", 0, route_options_fields),
	FIELD(23, door_site, users_version, "users_version", 0),
	FIELD(24, door_site, users, "users", FIELD_SECRET),
	FIELD(25, door_site, h2c, "h2c", 0),
	FIELD(26, door_site, holds, "holds", 0),
	FIELD(27, door_site, measured, "measured", 0),
	FIELD(124, door_site, users_files, "users_files", FIELD_SECRET),
	FIELD_LIST(31, door_site, streams_ends, "streams_ends", FIELD_OMIT_EMPTY,
	           door_streams_end_fields, struct door_streams_end),
	FIELD(32, door_site, excluded, "excluded", FIELD_OMIT_EMPTY),
	FIELD_END,
};

static const struct field acme_order_fields[] = {
	FIELD(1, acme_order, name, "name", 0),
	FIELD(2, acme_order, directory, "directory", 0),
	FIELD(3, acme_order, ca, "ca", 0),
	FIELD(4, acme_order, email, "email", 0),
	FIELD(5, acme_order, account_key, "account_key", FIELD_SECRET),
	FIELD(6, acme_order, seal_for, "seal_for", 0),
	FIELD(7, acme_order, binding, "binding", FIELD_SECRET),
	FIELD(8, acme_order, former_keys, "former_keys", FIELD_SECRET),
	FIELD_END,
};

static const struct field acme_inquiry_fields[] = {
	FIELD(1, acme_inquiry, name, "name", 0),
	FIELD(2, acme_inquiry, directory, "directory", 0),
	FIELD(3, acme_inquiry, ca, "ca", 0),
	FIELD(4, acme_inquiry, chain, "chain", 0),
	FIELD(5, acme_inquiry, expires, "expires", 0),
	FIELD(6, acme_inquiry, next_order, "next_order", 0),
	FIELD_END,
};

const struct field door_plan_fields[] = {
	FIELD_LIST(1, door_plan, sites, "sites", 0, door_site_fields, struct door_site),
	FIELD(2, door_plan, partial, "partial", 0),
	FIELD(3, door_plan, thumbprint, "thumbprint", 0),
	FIELD_OBJ(4, door_plan, order, "order", 0, acme_order_fields),
	FIELD_OBJ(5, door_plan, inquiry, "inquiry", 0, acme_inquiry_fields),
	FIELD(6, door_plan, self_check, "self_check", 0),
	FIELD(77, door_plan, proxies, "proxies", 0),
	FIELD(78, door_plan, api_name, "api_name", 0),
	FIELD(124, door_plan, changes, "changes", 0),
	FIELD(125, door_plan, gone, "gone", 0),
	FIELD(126, door_plan, nodes, "nodes", 0),
	FIELD_END,
};

const struct field door_state_fields[] = {
	FIELD(1, door_state, planned, "planned", 0),
	FIELD(2, door_state, serving, "serving", 0),
	FIELD(3, door_state, ordering, "ordering", 0),
	FIELD(4, door_state, draining, "draining", 0),
	FIELD_LIST(5, door_state, reports, "reports", 0, door_report_fields, struct door_report),
	FIELD(6, door_state, inquires, "inquires", 0),
	FIELD(20, door_state, measures, "measures", 0),
	FIELD(21, door_state, open, "open", 0),
	FIELD(124, door_state, takes_changes, "takes_changes", 0),
	FIELD(125, door_state, hosts, "hosts", 0),
	FIELD(126, door_state, homeless, "homeless", 0),
	FIELD_LIST(127, door_state, answers, "answers", 0, door_report_fields, struct door_report),
	FIELD_END,
};
