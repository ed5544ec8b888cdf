/* `triton portal`. */
#include "model/account/session.h"
#include "os/subprocess.h"
#include "tool/account/act_as.h"
#include "tool/commands.h"
#include "tool/request.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#ifdef __APPLE__
#define OPENER      "open"
#define HAS_DESKTOP (!getenv("SSH_CONNECTION"))
#else
#define OPENER      "xdg-open"
#define HAS_DESKTOP (getenv("DISPLAY") || getenv("WAYLAND_DISPLAY"))
#endif

const char portal_usage[] =
	"usage: triton portal [--as LOGIN] [--act-as LOGIN] [--no-open] [--seconds N]\n"
	"       triton portal [--as LOGIN] --sign-out\n"
	"\n"
	"Prints a link that signs one browser tab in to the web portal for 12 hours, and\n"
	"opens it with $BROWSER or " OPENER ". The session has the rights of your key.\n";

struct portal_command {
	struct admin admin;
	const char *seconds;
	bool no_open, sign_out;
};

const struct option portal_options[] = {
	OPTION_SWITCH(portal_command, no_open, "no-open", 0, "only print the link"),
	OPTION_VALUE(portal_command, seconds, "seconds", 0, "N",
	             "how long the link is valid (default 60, at most 600)"),
	OPTION_SWITCH(portal_command, sign_out, "sign-out", 0, "end all sessions of this key"),
	ADMIN_TARGET_AT(portal_command, admin.run_dir, admin.as),
	ACT_AS_OPTION(portal_command, admin.act_as),
	OPTION_SWITCH(portal_command, admin.json, "json", 0, "print JSON, and open nothing"),
	OPTION_END,
};

/* Does not wait: the program may be the browser itself. */
static void open_browser(char *url)
{
	const char *browser = getenv("BROWSER") ?: HAS_DESKTOP ? OPENER : NULL;
	struct subprocess p = { ARGV(browser, url), .in = DEV_NULL, .out = DEV_NULL,
		                .errors = DEV_NULL };
	struct err e;

	if (browser && subprocess_start(&p, &e) < 0)
		fprintf(stderr, "Cannot run %s (%s); open the link yourself.\n", browser,
		        strerror(e.code));
}

/* The session is the operator's own, and the page asks to act as the account with each request. */
static const char *act_as_take(struct admin *c)
{
	const char *login;

	act_as_choose(c);
	login = c->act_as;
	c->act_as = NULL;
	return login;
}

static int act_as_check(struct admin *c, const char *login, struct err *e)
{
	if (admin_choose(c, e))
		return -1;
	if (!c->as)
		return err_set(e, EPERM,
		               "--act-as needs the SSH key of an operator's account; run `triton "
		               "setup` with one, and choose it with --as");
	return admin_do(c, "GET", admin_path(c, "/triton/v1/accounts/", login, ""), e);
}

static int sign_in(struct portal_command *c, const char *act_as, struct err *e)
{
	struct arena *a = &c->admin.arena;
	struct str path = admin_path(&c->admin, "/triton/v1/portal?seconds=", c->seconds, "");
	struct portal_link link = { 0 };

	if ((act_as && act_as_check(&c->admin, act_as, e)) ||
	    admin_ask(&c->admin, "POST", path, portal_link_fields, &link, e))
		return -1;
	if (!str_starts(link.url, STR("https://")))
		return err_set(e, EPROTO, "the node's response has no https link");
	if (act_as) {
		link.url = arena_printf(a, "%.*s~%s", STR_ARG(link.url), act_as);
		link.account = str_of(act_as);
	}
	if (c->admin.json)
		admin_print_json(portal_link_fields, &link);
	else
		admin_puts(table_clean(a, link.url));
	fflush(stdout);
	if (c->admin.json)
		return 0;
	fprintf(stderr,
	        "This link signs in to account %.*s, once, within %lld seconds.\n"
	        "If the browser warns, check that the certificate's fingerprint is\n  %.*s\n",
	        STR_ARG(table_clean(a, link.account)), (long long)link.seconds,
	        STR_ARG(table_clean(a, link.certificate)));
	if (!c->no_open)
		open_browser(arena_cstr(a, link.url));
	return 0;
}

static int sign_out(struct admin *c, struct err *e)
{
	if (admin_do(c, "DELETE", STR("/triton/v1/portal"), e))
		return -1;
	puts(c->json ? "{}" : "Your portal sessions have ended.");
	return 0;
}

int tool_portal(int argc, char **argv)
{
	struct portal_command c = { .admin = ADMIN_INIT };
	struct err e = { 0 };
	int words = options_parse(portal_options, "portal", argc, argv, &c, &e);
	const char *act_as;

	if (words)
		return admin_misuse("portal",
		                    words < 0 ? e.msg
		                              : "it takes no arguments; see `triton help portal`");
	act_as = act_as_take(&c.admin);
	return admin_finish(&c.admin, "portal",
	                    c.sign_out ? sign_out(&c.admin, &e) : sign_in(&c, act_as, &e), &e);
}
