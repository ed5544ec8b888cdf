#include "model/network/firewall.h"

#include "model/container/container.h"

#include <errno.h>

static const struct field target_fields[] = {
	FIELD(1, fw_target, kind, "kind", 0),
	FIELD(2, fw_target, name, "name", 0),
	FIELD(3, fw_target, value, "value", 0),
	FIELD(4, fw_target, has_value, "has_value", 0),
	FIELD_END,
};

static const struct field port_fields[] = {
	FIELD(1, fw_port, first, "first", 0),
	FIELD(2, fw_port, last, "last", 0),
	FIELD(3, fw_port, range, "range", 0),
	FIELD_END,
};

static const struct field match_fields[] = {
	FIELD_LIST(1, fw_match, from, "from", 0, target_fields, struct fw_target),
	FIELD_LIST(2, fw_match, to, "to", 0, target_fields, struct fw_target),
	FIELD_LIST(3, fw_match, ports, "ports", 0, port_fields, struct fw_port),
	FIELD(4, fw_match, protocol, "protocol", 0),
	FIELD(5, fw_match, priority, "priority", 0),
	FIELD(6, fw_match, allow, "allow", 0),
	FIELD_END,
};

const struct field fwrule_fields[] = {
	FIELD(1, fwrule, id, "id", 0),
	FIELD(2, fwrule, text, "rule", 0),
	FIELD(3, fwrule, enabled, "enabled", 0),
	FIELD(4, fwrule, description, "description", FIELD_OMIT_EMPTY),
	FIELD_OBJ(5, fwrule, match, "match", FIELD_NO_JSON, match_fields),
	FIELD(6, fwrule, log, "log", 0),
	FIELD_KEEP_UNKNOWN(fwrule, unknown),
	FIELD_END,
};

const struct field fwrule_put_fields[] = {
	FIELD(1, fwrule_put, id, "id", FIELD_NO_JSON),
	FIELD(2, fwrule_put, text, "rule", FIELD_REQUIRED),
	FIELD(3, fwrule_put, enabled, "enabled", 0),
	FIELD(4, fwrule_put, description, "description", 0),
	FIELD(5, fwrule_put, set_enabled, "set_enabled", FIELD_NO_JSON),
	FIELD(6, fwrule_put, set_description, "set_description", FIELD_NO_JSON),
	FIELD(7, fwrule_put, log, "log", 0),
	FIELD(8, fwrule_put, set_log, "set_log", FIELD_NO_JSON),
	FIELD_END,
};

const struct field firewall_set_fields[] = {
	FIELD(1, firewall_set, id, "id", 0),
	FIELD(2, firewall_set, enabled, "enabled", 0),
	FIELD_END,
};

const struct field guarded_container_fields[] = {
	FIELD(1, guarded_container, id, "id", 0),
	FIELD(2, guarded_container, name, "name", 0),
	FIELD_END,
};

static const struct field flow_fields[] = {
	FIELD(1, fw_flow, last, "last", 0),         FIELD(2, fw_flow, rule, "rule", 0),
	FIELD(3, fw_flow, action, "action", 0),     FIELD(4, fw_flow, direction, "direction", 0),
	FIELD(5, fw_flow, protocol, "protocol", 0), FIELD(6, fw_flow, from, "source", 0),
	FIELD(7, fw_flow, to, "destination", 0),    FIELD(8, fw_flow, port, "port", 0),
	FIELD(9, fw_flow, packets, "packets", 0),   FIELD(10, fw_flow, network, "network", 0),
	FIELD(11, fw_flow, node, "node", 0),        FIELD_END,
};

const struct field fw_log_fields[] = {
	FIELD_LIST(1, fw_log, flows, "flows", 0, flow_fields, struct fw_flow),
	FIELD(2, fw_log, truncated, "truncated", 0),
	FIELD(3, fw_log, full, "full", 0),
	FIELD(4, fw_log, missing, "missing", 0),
	FIELD_END,
};

const struct field fw_log_call_fields[] = {
	FIELD(1, fw_log_call, account, "account", 0),
	FIELD(2, fw_log_call, rule, "rule", 0),
	FIELD_END,
};

static const struct field label_fields[] = {
	FIELD(22, container_config, labels, "Labels", 0),
	FIELD_END,
};

static const struct field own_fields[] = {
	FIELD(2, own_address, ip, "ip", 0),
	FIELD(3, own_address, ip6, "ip6", 0),
	FIELD_END,
};

const struct field container_firewall_fields[] = {
	FIELD(1, container, id, "id", 0),
	FIELD(2, container, name, "name", 0),
	FIELD(4, container, node, "node", 0),
	FIELD_OBJ(6, container, config, "config", 0, label_fields),
	FIELD_LIST(13, container, endpoints, "endpoints", 0, endpoint_settings_fields,
	           struct endpoint_settings),
	FIELD_LIST(14, container, ports, "ports", 0, published_port_fields, struct published_port),
	FIELD_LIST(38, container, leaving, "leaving", 0, endpoint_settings_fields,
	           struct endpoint_settings),
	FIELD_OBJ(95, container, own, "own", 0, own_fields),
	FIELD_OBJ(224, container, task, "task", 0, container_task_fields),
	FIELD_END,
};

/* YAML 1.1 turns an unquoted `on` into true. */
int firewall_label_parse(struct str value, bool *guarded, struct err *e)
{
	*guarded = str_is(value, "on") || str_eq_nocase(value, STR("true"));
	if (*guarded || str_is(value, "off") || str_eq_nocase(value, STR("false")))
		return 0;
	return err_set(e, EINVAL, "it is \"%.*s\"; use on or off", STR_ARG(str_head(value, 40)));
}
