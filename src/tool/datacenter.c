/* `triton datacenter`: settings that apply to all nodes. */
#include "tool/admin.h"
#include "tool/commands.h"

#include "codec/json.h"
#include "model/failover.h"

#include <errno.h>

const char datacenter_usage[] =
	"usage: triton datacenter show\n"
	"       triton datacenter set on-partition keep|stop\n"
	"\n"
	"on-partition: what happens to reschedulable containers whose node has no leader.\n"
	"  keep   They keep running. Across a network partition, two instances may run.\n"
	"  stop   They stop after 15 s, also when serve is down. Each runs at most once.\n"
	"The label " LABEL_ON_PARTITION " overrides this for one container.\n"
	"A node that is unreachable applies a change when it is back.\n";

const struct option datacenter_options[] = { ADMIN_OPTIONS, OPTION_END };

static int call(struct admin *c, const char *method, struct str body, struct err *e)
{
	struct datacenter_settings now = { 0 };
	struct str answer;

	if (admin_call(c, method, STR("/triton/v1/datacenter"), body, &answer, e) ||
	    json_decode(&c->arena, answer, datacenter_settings_fields, &now, e))
		return -1;
	if (c->json)
		admin_puts(answer);
	else
		printf("on-partition  %.*s\n", STR_ARG(now.on_partition));
	return 0;
}

static int datacenter_show(struct admin *c, char **word, struct err *e)
{
	(void)word;
	return call(c, "GET", STR_NONE, e);
}

static int datacenter_set(struct admin *c, char **word, struct err *e)
{
	struct datacenter_settings in = { .on_partition = str_of(word[1]) };
	auto_buf body = BUF_INIT(4096);

	if (strcmp(word[0], "on-partition") != 0)
		return err_set(e, EINVAL, "there is no setting \"%.40s\"; use on-partition",
		               word[0]);
	if (on_partition_check(word[0], in.on_partition, e))
		return -1;
	json_encode(&body, datacenter_settings_fields, &in);
	return call(c, "POST", buf_as_str(&body), e);
}

int tool_datacenter(int argc, char **argv)
{
	static const struct admin_verb verbs[] = {
		{ "show", 0, datacenter_show, 0 },
		{ "set", 2, datacenter_set, 0 },
		{ 0 },
	};

	return admin_verbs("datacenter", datacenter_options, verbs, argc, argv);
}
