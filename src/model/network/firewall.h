/* Firewall rules as the state holds them. A record has the rule's text and its parsed form, so the
 * node role, which is root, never parses the language. */
#ifndef MODEL_FIREWALL_H
#define MODEL_FIREWALL_H

#include "codec/field.h"

#define LABEL_FIREWALL "com.triton.firewall" /* "on" or "off": the setting at create */
#define KEY_FWRULE     "fr"
#define KEY_GUARDED    "fg"

#define FWRULES_MAX            1000 /* of an account */
#define FWRULE_DESCRIPTION_MAX 255

/* Stored numbers, and the order of targets in a rule's text. */
enum fw_target_kind { FW_ANY, FW_ALL_VMS, FW_IP, FW_SUBNET, FW_TAG, FW_VM };

struct fw_target {
	uint32_t kind;
	struct str name; /* address, subnet, tag or UUID */
	struct str value;
	bool has_value;
};
DEFINE_LIST(fw_targets, struct fw_target);

struct fw_port {
	uint32_t first, last; /* ICMP: type << 8 | code */
	bool range;           /* written as one; ICMP: written without a code */
};
DEFINE_LIST(fw_ports, struct fw_port);

struct fw_match {
	struct fw_targets from, to;
	struct fw_ports ports; /* empty: all */
	uint32_t protocol;     /* IPPROTO_... */
	uint32_t priority;
	bool allow;
};

struct fwrule {
	struct str id, text, description;
	bool enabled, log;
	struct fw_match match;
	struct str unknown;
};
DEFINE_LIST(fwrules, struct fwrule);
extern const struct field fwrule_fields[];

/* Without an id, a new rule. With one, an empty text keeps the old one. */
struct fwrule_put {
	struct str id, text, description;
	bool enabled, log, set_enabled, set_log, set_description;
};
extern const struct field fwrule_put_fields[];

struct firewall_set {
	struct str id; /* of a container */
	bool enabled;
};
extern const struct field firewall_set_fields[];

/* An entry of GET /triton/v1/firewall/containers. */
struct guarded_container {
	struct str id, name;
};
DEFINE_LIST(guarded_containers, struct guarded_container);
extern const struct field guarded_container_fields[];

/* The packets of one source to one port that a rule with `log` has decided on. */
struct fw_flow {
	struct field_time last;
	struct str rule, action, direction; /* "allow", "block"; "in", "out" */
	struct str protocol, from, to;
	struct str port; /* ICMP: "TYPE:CODE" */
	int64_t packets;
	struct str network, node; /* names */
};

/* GET /triton/v1/firewall/log, and a node's part of that. */
struct fw_log {
	LIST_OF(struct fw_flow) flows;
	bool truncated;
	struct strs full;    /* networks in which new flows are not logged */
	struct strs missing; /* nodes that did not answer */
};
extern const struct field fw_log_fields[];

struct fw_log_call {
	struct str account, rule; /* an id; empty: all */
};
extern const struct field fw_log_call_fields[];

extern const struct field container_firewall_fields[]; /* what rules need of struct container */

/* Reads the value of LABEL_FIREWALL. EINVAL. */
int firewall_label_parse(struct str value, bool *guarded, struct err *e);

#endif
