/* An account's users, roles and policies, and the role tags of its resources. Plain data.
 *
 *     user/<account>/<id>, role/..., policy/...     struct rbac_entry
 *     userkey/<account>/<md5 fingerprint>           struct account_key
 *     roletag/<account>/<collection>/[<id>]         struct role_tags
 *
 * References are ids, which are never reused; readers skip those whose target is gone. */
#ifndef MODEL_RBAC_H
#define MODEL_RBAC_H

#include "codec/field.h"

#define KEY_USER      "user"
#define KEY_ROLE      "role"
#define KEY_POLICY    "policy"
#define KEY_USER_KEY  "userkey"
#define KEY_ROLE_TAGS "roletag"

#define RBAC_ENTRIES_MAX  256 /* of each kind in an account */
#define RBAC_NAME_MAX     64
#define USER_KEYS_MAX     512 /* of all users of an account */
#define USER_ROLES_MAX    32  /* of a user, and as tags of a resource */
#define ROLE_POLICIES_MAX 16
#define POLICY_RULES_MAX  64
#define POLICY_BYTES_MAX  (16 << 10)

struct rbac_entry {
	struct str id, name;
	struct pairs details; /* email, description... */
	struct field_time created, updated;
	struct strs roles, default_roles; /* of a user */
	struct strs policies;             /* of a role */
	struct strs rules;                /* of a policy */
	struct str unknown;
};
extern const struct field rbac_entry_fields[];

DEFINE_LIST(rbac_entries, struct rbac_entry);

struct rbac_list {
	bool given; /* otherwise it stays as it is */
	struct strs items;
};

struct rbac_change {
	struct str kind;      /* KEY_USER, KEY_ROLE or KEY_POLICY */
	struct str id;        /* empty: create */
	struct str name;      /* empty: unchanged */
	struct pairs details; /* an empty value removes the field */
	struct rbac_list members, default_members, policies, rules;
};
extern const struct field rbac_change_fields[];

struct role_tags {
	struct str collection, id;
	struct strs roles;
};
extern const struct field role_tags_fields[];

/* A user's command. The gate judges it by the active `roles`, and what it creates is tagged with
 * them. */
struct user_command {
	uint32_t cmd;
	struct str payload;
	struct strs roles;
	struct str user;                                      /* the id */
	struct str source_ip, method, user_agent, datacenter; /* of the request, for conditions */
};
extern const struct field user_command_fields[];

/* By id, or else by name. NULL with ENOENT. */
const struct rbac_entry *rbac_pick(const struct rbac_entries *all, const char *kind, struct str ref,
                                   struct err *e);
struct str role_tags_key(struct arena *a, struct str account, struct str collection, struct str id);

#endif
