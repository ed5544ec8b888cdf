/* `triton fwrule`: an account's firewall rules, and which containers they guard. */
#include "base/clock.h"
#include "codec/uuid.h"
#include "model/network/firewall.h"
#include "tool/commands.h"
#include "tool/request.h"

#include <errno.h>
#include <stdlib.h>

#define RULES      "/triton/v1/firewall/rules"
#define LOG        "/triton/v1/firewall/log"
#define CONTAINERS "/triton/v1/firewall/containers"

const char fwrule_usage[] =
	"usage: triton fwrule add [--log] 'RULE' [DESCRIPTION]\n"
	"       triton fwrule list\n"
	"       triton fwrule remove ID\n"
	"       triton fwrule disable ID\n"
	"       triton fwrule enable ID\n"
	"       triton fwrule guard CONTAINER      turn its firewall on\n"
	"       triton fwrule unguard CONTAINER    turn it off\n"
	"       triton fwrule containers [ID]      guarded containers, or those of one rule\n"
	"       triton fwrule log [ID]             what rules with --log saw in the last day\n"
	"\n"
	"Rules apply to guarded containers: docker run --label " LABEL_FIREWALL "=on.\n"
	"These accept only ping, their published ports and what a rule allows.\n"
	"@add\n"
	"A tag is a label. For example:\n"
	"\n"
	"  FROM tag web TO tag role = db ALLOW tcp PORT 5432\n"
	"  FROM subnet 192.0.2.0/24 TO all vms ALLOW udp PORTS 53, 8000-8100\n"
	"  FROM all vms TO any BLOCK tcp PORT 25 PRIORITY 10\n";

const struct option fwrule_options[] = {
	ADMIN_TARGET_AT(admin, run_dir, as),
	ACT_AS_OPTION(admin, act_as),
	OPTION_VALUE(admin, owner, "account", 0, "LOGIN", "for operators: act on this account"),
	OPTION_SWITCH_OF("add", admin, log, "log", 0,
	                 "add: log the connections that the rule decides"),
	OPTION_SWITCH(admin, json, "json", 0, "print JSON"),
	OPTION_END,
};

/* With --json, also prints the answer. */
static int call(struct admin *c, const char *method, struct str path, const struct fwrule_put *body,
                struct err *e)
{
	if (c->owner)
		path = admin_query(c, path, "account", c->owner);
	if (admin_send(c, method, path, fwrule_put_fields, body, e))
		return -1;
	if (c->json)
		admin_puts(c->answer);
	return 0;
}

static int guarded(struct admin *c, const char *rule, struct guarded_containers *out, struct err *e)
{
	struct str path = rule ? admin_path(c, CONTAINERS "?rule=", rule, "") : STR(CONTAINERS);

	return call(c, "GET", path, NULL, e)
	               ?: admin_decode_list(c, guarded_container_fields, out, e);
}

static int add(struct admin *c, char **word, struct err *e)
{
	struct fwrule_put q = { .text = str_of(word[0]),
		                .description = str_of(word[1]),
		                .enabled = true,
		                .log = c->log };
	struct guarded_containers named = { 0 };
	struct fwrule rule = { 0 };

	if (call(c, "POST", STR(RULES), &q, e) || admin_decode(c, fwrule_fields, &rule, e))
		return -1;
	if (c->json)
		return 0;
	admin_puts(table_clean(&c->arena, rule.id));
	if (guarded(c, arena_cstr(&c->arena, rule.id), &named, e) == 0 && !named.n)
		fputs("triton fwrule: the rule names no guarded container yet; use docker run "
		      "--label " LABEL_FIREWALL "=on, or triton fwrule guard CONTAINER\n",
		      stderr);
	return 0;
}

static int by_text(const void *x, const void *y)
{
	return str_cmp(((const struct fwrule *)x)->text, ((const struct fwrule *)y)->text);
}

static int list(struct admin *c, char **word, struct err *e)
{
	struct table t = table_make(&c->arena, "ID|ENABLED|LOG|RULE|DESCRIPTION");
	struct fwrules all = { 0 };

	(void)word;
	if (call(c, "GET", STR(RULES), NULL, e) || admin_decode_list(c, fwrule_fields, &all, e))
		return -1;
	if (all.n)
		qsort(all.v, all.n, sizeof *all.v, by_text);
	for (size_t i = 0; i < all.n; i++)
		table_row(&t, str_head(all.v[i].id, 8), all.v[i].enabled ? STR("yes") : STR("no"),
		          all.v[i].log ? STR("yes") : STR("no"), all.v[i].text,
		          all.v[i].description);
	if (!c->json)
		table_print(&t, stdout);
	return 0;
}

static int containers(struct admin *c, char **word, struct err *e)
{
	struct table t = table_make(&c->arena, "NAME|UUID");
	struct guarded_containers all = { 0 };

	if (guarded(c, word[0], &all, e))
		return -1;
	for (size_t i = 0; i < all.n; i++)
		table_row(&t, all.v[i].name, uuid_of_id(&c->arena, all.v[i].id));
	if (!c->json)
		table_print(&t, stdout);
	return 0;
}

static void warn_each(struct admin *c, const struct strs *names, const char *kind, const char *text)
{
	for (size_t i = 0; i < names->n; i++)
		fprintf(stderr, "triton fwrule: %s %.*s %s\n", kind,
		        STR_ARG(table_clean(&c->arena, names->v[i])), text);
}

static int show_log(struct admin *c, char **word, struct err *e)
{
	struct table t = table_make(&c->arena, "LAST SEEN|RULE|ACTION|PROTOCOL|SOURCE|DESTINATION|"
	                                       "PORT|>PACKETS|NETWORK|NODE");
	struct str path = word[0] ? admin_path(c, LOG "?rule=", word[0], "") : STR(LOG);
	char date[RFC3339_MAX];
	struct fw_log log = { 0 };

	if (call(c, "GET", path, NULL, e) || admin_decode(c, fw_log_fields, &log, e))
		return -1;
	if (c->json)
		return 0;
	for (size_t i = 0; i < log.flows.n; i++) {
		const struct fw_flow *f = &log.flows.v[i];

		table_cellf(&t, "%.19sZ", clock_rfc3339(f->last.ns, date).p);
		table_cell(&t, str_head(f->rule, 8));
		table_cellf(&t, "%.*s %.*s", STR_ARG(f->action), STR_ARG(f->direction));
		table_row(&t, f->protocol, f->from, f->to, f->port, table_number(&t, f->packets),
		          f->network, f->node);
	}
	table_print(&t, stdout);
	warn_each(c, &log.full, "the log of network", "is full and takes no new flows; log less");
	warn_each(c, &log.missing, "node", "did not answer; its flows are missing");
	if (log.truncated)
		fputs("triton fwrule: these are only the latest flows\n", stderr);
	return 0;
}

/* Prints the name on success, as docker does. */
static int change(struct admin *c, const char *method, const char *prefix, const char *name,
                  const char *suffix, struct err *e)
{
	if (!*name)
		return err_set(e, EINVAL, "the id or name is empty");
	if (call(c, method, admin_path(c, prefix, name, suffix), NULL, e))
		return -1;
	if (!c->json)
		puts(name);
	return 0;
}

static int remove_rule(struct admin *c, char **word, struct err *e)
{
	return change(c, "DELETE", RULES "/", word[0], "", e);
}

static int enable(struct admin *c, char **word, struct err *e)
{
	return change(c, "PUT", RULES "/", word[0], "/enabled", e);
}

static int disable(struct admin *c, char **word, struct err *e)
{
	return change(c, "DELETE", RULES "/", word[0], "/enabled", e);
}

static int guard(struct admin *c, char **word, struct err *e)
{
	if (change(c, "PUT", CONTAINERS "/", word[0], "", e))
		return -1;
	if (!c->json)
		fputs("triton fwrule: the guard stays with a service, also one of Compose. A "
		      "container that "
		      "you remove and make again needs the label " LABEL_FIREWALL "=on\n",
		      stderr);
	return 0;
}

static int unguard(struct admin *c, char **word, struct err *e)
{
	return change(c, "DELETE", CONTAINERS "/", word[0], "", e);
}

int tool_fwrule(int argc, char **argv)
{
	static const struct admin_verb verbs[] = {
		{ "add", 1, add, ADMIN_OPTIONAL_WORD },
		{ "list", 0, list, 0 },
		{ "remove", 1, remove_rule, 0 },
		{ "enable", 1, enable, 0 },
		{ "disable", 1, disable, 0 },
		{ "guard", 1, guard, 0 },
		{ "unguard", 1, unguard, 0 },
		{ "containers", 0, containers, ADMIN_OPTIONAL_WORD },
		{ "log", 0, show_log, ADMIN_OPTIONAL_WORD },
		{ 0 },
	};

	return admin_verbs("fwrule", fwrule_options, verbs, argc, argv);
}
