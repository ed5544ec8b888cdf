/* Role tags in the state (model/account/rbac.h), and the commands of users. */
#include "store/cmd.h"

#include "model/account/rbac.h"
#include "model/network/firewall.h"
#include "model/service/secret.h"
#include "model/service/service.h"

#include <errno.h>

static const struct kind {
	const char *event_type, *collection, *key;
} kinds[] = {
	{ "container", "machines", KEY_CONTAINER },
	{ "image", "images", KEY_IMAGE },
	{ "network", "networks", KEY_NETWORK },
	{ "volume", "volumes", KEY_VOLUME },
	{ "service", "services", KEY_SERVICE },
	{ "fwrule", "fwrules", KEY_FWRULE },
	{ "secret", "secrets", KEY_SECRET },
	{ "config", "configs", KEY_SECRET },
	{ KEY_USER, "users", KEY_USER },
	{ KEY_ROLE, "roles", KEY_ROLE },
	{ KEY_POLICY, "policies", KEY_POLICY },
	{ NULL, NULL, NULL },
};

static int save(struct command_env *c, struct str account, const struct role_tags *tags,
                struct err *e)
{
	struct str key = role_tags_key(c->a, account, tags->collection, tags->id);

	if (tags->roles.n > USER_ROLES_MAX)
		return err_set(e, EINVAL, "a resource has at most %d role tags", USER_ROLES_MAX);
	return tags->roles.n ? txn_put(c->t, key, role_tags_fields, tags, e)
	                     : txn_del(c->t, key, e);
}

int role_tags_follow(struct command_env *c, const struct event *ev, struct err *e)
{
	/* A build also announces an image that it found in the cache. */
	bool created = c->roles.n && str_is(ev->action, "create") && !str_is(ev->type, "image");
	struct role_tags tags = { .id = ev->id };
	const struct kind *kind = kinds;

	if (created)
		tags.roles = c->roles;
	else if (!str_is(ev->action, "destroy") && !str_is(ev->action, "delete") &&
	         !str_is(ev->action, "remove"))
		return 0;
	while (kind->key && !str_is(ev->type, kind->event_type))
		kind++;
	tags.collection = str_of(kind->collection);
	return kind->key && ev->id.n ? save(c, ev->account, &tags, e) : 0;
}

COMMAND(cmd_role_tags_set)
{
	const struct role_tags *tags = in;
	const struct kind *kind = kinds;

	while (kind->key && !str_is(tags->collection, kind->collection))
		kind++;
	if (tags->id.n &&
	    (!kind->key || !txn_has(c->t, key_make(c->a, kind->key, c->account, tags->id))))
		return err_set(e, ENOENT, "%.*s does not exist", STR_ARG(str_head(tags->id, 80)));
	return account_there(c, e) ?: save(c, c->account, tags, e);
}

COMMAND(cmd_as_user)
{
	const struct user_command *q = in;
	struct command_env inner = *c;

	if (q->cmd == CMD_AS_USER)
		return err_set(e, EINVAL, "a user's command cannot contain another");
	/* The tree is the whole account's, whoever needs it first. */
	if (q->cmd != CMD_BIND_TREE_ENSURE && q->cmd != CMD_PROJECT_VOLUME_ENSURE)
		inner.roles = q->roles;
	inner.caller = q;
	inner.operator_ = inner.from_node = inner.nested = false;
	return command_run(&inner, (int)q->cmd, q->payload, result, e);
}
