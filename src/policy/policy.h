/* The language of access rules, and the decision that every API asks for. Pure.
 *
 *     rule = [list] CAN list [list] [(WHEN | IF | WHERE) expr]      users, actions, resources
 *     list = item {("," | AND | "," AND) item}
 *     item = glob | "quoted glob" | /regex/[i]::regex | ALL | EVERYTHING | ANYTHING
 *     expr = test | NOT expr | expr AND expr | expr OR expr | "(" expr ")"
 *     test = name["::" type] (operator value | IN "(" value {"," value} ")")
 */
#ifndef POLICY_POLICY_H
#define POLICY_POLICY_H

#include "base/arena.h"
#include "base/err.h"

#define POLICY_RULE_MAX    4096 /* bytes */
#define POLICY_DEPTH_MAX   16   /* of parentheses and NOT */
#define ROLE_ADMINISTRATOR "administrator"

struct policy_role {
	struct str id, name;
	struct strs rules; /* of all its policies */
};

DEFINE_LIST(policy_roles, struct policy_role);

struct strs policy_role_ids(struct arena *a, const struct policy_roles *roles);

struct policy_resource {
	struct str path;       /* "/ACCOUNT/machines/UUID"; empty asks: is there any resource? */
	struct str alias;      /* the same by name; may be empty */
	struct strs role_tags; /* role ids */
	struct pairs tags;     /* of an instance */
	struct str ip;         /* of an instance */
};

struct policy_request {
	struct str user, action;
	struct policy_resource resource;
	struct str source_ip, method, user_agent, datacenter; /* empty: not known */
	int64_t now_ns;
	bool is_past; /* it was allowed then, so a test of what is no longer known passes */
};

/* May a user with these active roles do this? */
bool policy_allows(const struct policy_roles *roles, const struct policy_request *q);

/* The same, but EPERM says which action is missing on what, and why. */
int policy_authorize(const struct policy_roles *roles, const struct policy_request *q,
                     struct err *e);

/* Does a rule of the role spell this action out? A wildcard that matches it does not count. */
bool policy_role_names(const struct policy_role *role, struct str action);

/* EINVAL, with the column and what was expected there. */
int policy_rule_check(struct str rule, struct err *e);

#endif
