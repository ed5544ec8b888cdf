#include "model/account/rbac.h"

#include "base/find.h"

#include <errno.h>

const struct field rbac_entry_fields[] = {
	FIELD(1, rbac_entry, id, "id", 0),
	FIELD(2, rbac_entry, name, "name", 0),
	FIELD(3, rbac_entry, details, "details", FIELD_OMIT_EMPTY),
	FIELD(4, rbac_entry, created, "created", 0),
	FIELD(5, rbac_entry, updated, "updated", 0),
	FIELD(6, rbac_entry, roles, "roles", FIELD_OMIT_EMPTY),
	FIELD(7, rbac_entry, default_roles, "default_roles", FIELD_OMIT_EMPTY),
	FIELD(8, rbac_entry, policies, "policies", FIELD_OMIT_EMPTY),
	FIELD(9, rbac_entry, rules, "rules", FIELD_OMIT_EMPTY),
	FIELD_KEEP_UNKNOWN(rbac_entry, unknown),
	FIELD_END,
};

static const struct field list_fields[] = {
	FIELD(1, rbac_list, given, "given", 0),
	FIELD(2, rbac_list, items, "items", 0),
	FIELD_END,
};

const struct field rbac_change_fields[] = {
	FIELD(1, rbac_change, kind, "kind", 0),
	FIELD(2, rbac_change, id, "id", 0),
	FIELD(3, rbac_change, name, "name", 0),
	FIELD(4, rbac_change, details, "details", 0),
	FIELD_OBJ(5, rbac_change, members, "members", 0, list_fields),
	FIELD_OBJ(6, rbac_change, default_members, "default_members", 0, list_fields),
	FIELD_OBJ(7, rbac_change, policies, "policies", 0, list_fields),
	FIELD_OBJ(8, rbac_change, rules, "rules", 0, list_fields),
	FIELD_END,
};

const struct field role_tags_fields[] = {
	FIELD(1, role_tags, collection, "collection", 0),
	FIELD(2, role_tags, id, "id", 0),
	FIELD(3, role_tags, roles, "roles", 0),
	FIELD_END,
};

const struct field user_command_fields[] = {
	FIELD(1, user_command, cmd, "cmd", 0),
	FIELD(2, user_command, payload, "payload", 0),
	FIELD(3, user_command, roles, "roles", 0),
	FIELD(4, user_command, user, "user", 0),
	FIELD(5, user_command, source_ip, "source_ip", 0),
	FIELD(6, user_command, method, "method", 0),
	FIELD(7, user_command, user_agent, "user_agent", 0),
	FIELD(8, user_command, datacenter, "datacenter", 0),
	FIELD_END,
};

const struct rbac_entry *rbac_pick(const struct rbac_entries *all, const char *kind, struct str ref,
                                   struct err *e)
{
	const struct rbac_entry *found = FIND_BY(all, id, ref) ?: FIND_BY(all, name, ref);

	if (!found)
		err_set(e, ENOENT, "%s %.*s does not exist", kind,
		        STR_ARG(str_head(ref, RBAC_NAME_MAX)));
	return found;
}

struct str role_tags_key(struct arena *a, struct str account, struct str collection, struct str id)
{
	return arena_printf(a, KEY_ROLE_TAGS "/%.*s/%.*s/%.*s", STR_ARG(account),
	                    STR_ARG(collection), STR_ARG(id));
}
