/* `triton netboot`. */
#include "base/clock.h"
#include "codec/json_format.h"
#include "model/admin.h"
#include "model/node/system.h"
#include "tool/commands.h"
#include "tool/request.h"

#include <errno.h>

#define PREPARE_MS 600000

const char netboot_usage[] =
	"usage: triton netboot on [--for TIME] [--dhcp FIRST-LAST] [--accept-all] [--node NODE]\n"
	"       triton netboot off [--node NODE]\n"
	"\n"
	"A node that runs triton's system image serves it by UEFI HTTP boot and PXE.\n"
	"@on\n"
	"A machine\n"
	"that boots from it installs itself on its blank disk and waits for\n"
	"`triton node accept`.\n";

struct netboot {
	struct admin admin;
	const char *span, *dhcp, *node;
	bool accept_all;
};

const struct option netboot_options[] = {
	OPTION_VALUE(netboot, span, "for", 0, "TIME",
	             "on: turn off after this time (default 1h, at most 24h)"),
	OPTION_VALUE(netboot, dhcp, "dhcp", 0, "FIRST-LAST",
	             "on: be the DHCP server; new machines keep these addresses"),
	OPTION_SWITCH(
		netboot, accept_all, "accept-all", 0,
		"on: admit every machine: anyone on that network can take over the data center"),
	OPTION_VALUE(netboot, node, "node", 0, "NODE",
	             "the node that serves (default: the one that is asked)"),
	OPTION_SWITCH(netboot, admin.json, "json", 0, "print JSON"),
	ADMIN_TARGET_OPTIONS(netboot),
	OPTION_END,
};

static int prepare(struct netboot *n, struct system_request *q, struct err *e)
{
	struct admin *c = &n->admin;
	struct token_answer made = { 0 };
	struct str body;
	int64_t ns;

	n->span = n->span ?: "1h";
	if (!clock_parse_span(str_of(n->span), &ns) || (q->seconds = ns / NS_PER_SECOND) < 1 ||
	    q->seconds > 86400)
		return err_set(e, EINVAL, "--for %s: give a time from 1s to 24h, such as 30m",
		               n->span);
	q->dhcp = str_of(n->dhcp);
	if (!n->accept_all)
		return 0;
	body = json_format(&c->arena, "{'seconds':%lld,'uses':1000}", (long long)q->seconds);
	if (admin_call(c, "POST", STR("/triton/v1/tokens"), body, &c->answer, e) ||
	    admin_decode(c, token_answer_fields, &made, e))
		return -1;
	q->token = made.token;
	return 0;
}

static void explain(const struct netboot *n, const char *ip)
{
	printf("Network boot is on at %s for %s.\n", ip, n->span);
	if (!n->dhcp)
		printf("Set the boot file in your DHCP server:\n"
		       "  UEFI HTTP  http://%s:8069/boot.img, with option 60 HTTPClient\n"
		       "  UEFI PXE   shimx64.efi, next server %s\n"
		       "  BIOS PXE   grub.pxe, next server %s\n",
		       ip, ip, ip);
	if (!n->accept_all)
		puts("`triton node accept` lists the machines that wait to join.");
}

static int turn(struct netboot *n, bool on, struct err *e)
{
	struct admin *c = &n->admin;
	struct str path = n->node ? admin_path(c, "/triton/v1/nodes/", n->node, "/netboot")
	                          : STR("/triton/v1/netboot");
	struct system_request q = { 0 };
	struct system_reply reply = { 0 };

	c->http.stall_ms = PREPARE_MS;
	if (on && prepare(n, &q, e))
		return -1;
	if (on)
		fputs("Preparing the boot files\n", stderr);
	if (admin_send(c, "POST", path, system_request_fields, &q, e) ||
	    admin_decode(c, system_reply_fields, &reply, e))
		return -1;
	if (on && !c->json)
		explain(n, arena_cstr(&c->arena, reply.address));
	else
		admin_report(c, "Network boot is off.");
	return 0;
}

int tool_netboot(int argc, char **argv)
{
	struct netboot n = { .admin = ADMIN_INIT };
	struct err e = { 0 };
	int words = options_parse(netboot_options, "netboot", argc, argv, &n, &e);
	bool on = words == 1 && !strcmp(argv[1], "on");
	bool off = words == 1 && !strcmp(argv[1], "off") && !n.span && !n.dhcp && !n.accept_all;

	if (on || off)
		return admin_finish(&n.admin, "netboot", turn(&n, on, &e), &e);
	if (words < 0)
		return admin_misuse("netboot", e.msg);
	return usage_error("netboot", "say on, or off without the flags of on");
}
