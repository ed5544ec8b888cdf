/* `triton token`: what another machine needs to join this data center. */
#include "tool/admin.h"
#include "tool/commands.h"

#include "base/clock.h"
#include "codec/json.h"
#include "model/admin.h"
#include "model/node/group.h"

#include <errno.h>
#include <stdlib.h>

const char token_usage[] =
	"usage: triton token [--expires TIME] [--uses N] [--worker|--manager] [--group GROUP]\n"
	"\n"
	"Prints a token with which one machine, or N, can join this data center:\n"
	"triton serve --join HOST:PORT --token TOKEN\n"
	"\n"
	"It joins as a manager, unless it runs the system image and there are three managers.\n";

struct token_command { struct admin admin; const char *expires, *uses, *group; bool worker, manager; };

const struct option token_options[] = {
	OPTION_VALUE(token_command, expires, "expires", 0, "TIME", "how long it is good: 90s, 30m, 12h, 7d (default 1h)"),
	OPTION_VALUE(token_command, uses, "uses", 0, "N", "how many machines may join with it (default 1)"),
	OPTION_SWITCH(token_command, worker, "worker", 0, "they join as workers, which get no keys and do not vote"),
	OPTION_SWITCH(token_command, manager, "manager", 0, "they join as managers in any case"),
	OPTION_VALUE(token_command, group, "group", 0, "GROUP", "they join that group of nodes, as workers unless you give --manager"),
	ADMIN_TARGET_OPTIONS(token_command),
	OPTION_SWITCH(token_command, admin.json, "json", 0, "print JSON"),
	OPTION_END
};

static int seconds_of(const char *text, int64_t *out, struct err *e)
{
	if (clock_parse_span(str_of(text), out) && (*out /= 1000000000) > 0)
		return 0;
	return err_set(e, EINVAL, "--expires %s: a number and a unit, as in 90s, 1h30m, 7d", text);
}

static int make(struct token_command *c, struct err *e)
{
	struct token_answer t = { .uses = 1 };
	int64_t seconds = 3600, uses = 1;
	const char *role = c->worker ? "worker" : c->manager ? "manager" : "";
	struct str body;

	if (c->worker && c->manager)
		return err_set(e, EINVAL, "give --worker or --manager, not both");
	if (c->group && group_name_check(str_of(c->group), e))
		return -1;
	if (c->expires && seconds_of(c->expires, &seconds, e))
		return -1;
	if (c->uses && !str_to_i64(str_of(c->uses), &uses))
		return err_set(e, EINVAL, "--uses %s: a number of machines", c->uses);
	if (admin_call(&c->admin, "POST", STR("/triton/v1/tokens"),
	               arena_printf(&c->admin.arena, "{\"seconds\":%lld,\"uses\":%lld,\"role\":\"%s\"%s}", (long long)seconds, (long long)uses, role,
	                            c->group ? arena_printf(&c->admin.arena, ",\"group\":\"%s\"", c->group).p : ""), &body, e))
		return -1;
	if (json_decode(&c->admin.arena, body, token_answer_fields, &t, e))
		return -1;
	if (c->admin.json) {
		admin_puts(body);
		return 0;
	}
	printf("On %s, within %lld minutes (with systemd these flags go into /etc/default/triton before its first start):\n\n"
	       "  triton serve --join %.*s --token %.*s\n",
	       uses == 1 ? "the machine that is to join, once" : arena_printf(&c->admin.arena, "each of up to %s machines", c->uses).p,
	       (long long)(seconds + 59) / 60, STR_ARG(t.peer), STR_ARG(t.token));
	return 0;
}

int tool_token(int argc, char **argv)
{
	struct token_command c = { .admin = ADMIN_INIT };
	struct err e = { 0 };
	int words = options_parse(token_options, "token", argc, argv, &c, &e), rc;

	if (words > 0)
		err_set(&e, EINVAL, "%s is one word too many; `triton help token` shows how", argv[1]);
	if (words) {
		fprintf(stderr, "triton token: %s\n", e.msg);
		return 2;
	}
	rc = make(&c, &e);
	return admin_finish(&c.admin, "token", rc, &e);
}
