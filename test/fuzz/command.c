/* Any commands from a broken node, a line each: "node.report {JSON}", with the ids of parts/datacenter.h. Other lines are requests of root's, or
 * after a '.' of bob's. Neither the leader nor who reads the state afterwards crashes, and a refused command spoils nobody else's. */
#include "fuzz/parts/datacenter.h"

#include "codec/json.h"
#include "store/commands.h"

static void run(struct str line)
{
	struct str name, json;
	struct err e;

	str_cut(line, ' ', &name, &json);
	for (int cmd = 1; cmd < CMD_MAX; cmd++) {
		const struct command_def *d = name.n && str_is(name, command_name(cmd)) ? command_find(cmd) : NULL;
		void *in = d ? arena_alloc(&dc.a, d->in_size) : NULL;

		if (!d)
			continue;
		if ((json_decode(&dc.a, json, d->in, in, &e) || dc_command(STR("node1"), "bob", cmd, d->in, in, &e)) && getenv("FUZZ_SHOW"))
			fprintf(stderr, "- %.*s: %s\n", STR_ARG(name), e.msg);
		return;
	}
	if (str_starts(line, STR(".")))
		dc_request("bob", str_drop(line, 1));
	else
		dc_request(OPERATOR_ACCOUNT, line);
}

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
	struct str rest = str_make(p, n), line;

	dc_begin();
	dc.slow = true;
	for (int i = 0; i < DC_LINES_MAX && rest.n && str_next(&rest, '\n', &line); i++)
		run(dc_expand(line));
	return 0;
}
