#include "model/intent.h"

#include "model/keys.h"

const struct field intent_fields[] = {
	FIELD(1, intent, kind, "kind", 0),
	FIELD(2, intent, name, "name", 0),
	FIELD(3, intent, id, "id", 0),
	FIELD(4, intent, force, "force", 0),
	FIELD(5, intent, gives_up_objects, "gives_up_objects", 0),
	FIELD(6, intent, node_was_lost, "node_was_lost", 0),
	FIELD(7, intent, given_up, "given_up", 0),
	FIELD(8, intent, move, "move", 0),
	FIELD(9, intent, account, "account", 0),
	FIELD(10, intent, number, "number", 0),
	FIELD(11, intent, driver, "driver", 0),
	FIELD(12, intent, error, "error", 0),
	FIELD(13, intent, failed, "failed", FIELD_OMIT_EMPTY),
	FIELD_KEEP_UNKNOWN(intent, unknown),
	FIELD_END,
};

static const struct {
	const char *subject, *command;
} kinds[INTENT_KINDS] = {
	[INTENT_SUSPEND] = { "account", "account suspend" },
	[INTENT_RESUME] = { "account", "account resume" },
	[INTENT_REMOVE_ACCOUNT] = { "account", "account rm" },
	[INTENT_REMOVE_NODE] = { "node", "node remove" },
	[INTENT_GATHER] = { "project", "volume gather" },
};

struct str intent_key(struct arena *a, const struct intent *it)
{
	return key_make(a, KEY_INTENT, it->account,
	                arena_printf(a, "%s.%.*s", kinds[it->kind].subject, STR_ARG(it->name)));
}

struct str intent_command(struct arena *a, const struct intent *it)
{
	return arena_printf(a, "triton %s %.*s%s", kinds[it->kind].command, STR_ARG(it->name),
	                    it->force ? " --force" : "");
}
