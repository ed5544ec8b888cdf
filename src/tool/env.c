/* `triton env`: the environment that points docker at the account set up last, for eval. */
#include "tool/account/act_as.h"
#include "tool/commands.h"
#include "tool/managers.h"
#include "tool/request.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

const char env_usage[] =
	"usage: triton env [sh|fish|csh] [FLAGS]\n"
	"\n"
	"Prints what `triton setup` remembered, for your shell ($SHELL where none is named):\n"
	"  eval \"$(triton env)\"          sh, bash, zsh\n"
	"  triton env fish | source      fish\n"
	"  eval `triton env csh`         csh, tcsh\n"
	"If that node is down, it names another manager.\n"
	"With --act-as, an operator's docker and triton work as another account, until the next eval.\n"
	"\n";

struct env_flags {
	const char *account, *act_as, *key;
	bool        unset;
};

const struct option env_options[] = {
	OPTION_VALUE(env_flags, account, "account", 'a', "LOGIN", "of this account instead of the one set up last"),
	ACT_AS_OPTION(env_flags, act_as),
	OPTION_VALUE(env_flags, key, "key", 'k', "KEY", "with --act-as: the operator's SSH key, if it is not found"),
	OPTION_SWITCH(env_flags, unset, "unset", 'u', "take the variables out of the environment again"),
	OPTION_END
};

static enum shell shell_of_user(void)
{
	const char *path = getenv("SHELL");
	enum shell shell;

	return path && shell_by_name(str_of(path), &shell) ? shell : SHELL_SH;
}

/* The data center is asked, so that a mistake shows here and not in each command of docker. */
static int act_as(struct arena *a, const struct env_flags *flags, struct profile *p, struct err *e)
{
	struct admin c = { .as = flags->account, .act_as = flags->act_as };
	int rc;

	act_as_choose(&c);
	rc = profile_load(a, c.as, p, e);
	if (rc == 0) {
		c.as = arena_cstr(a, p->account);
		managers_choose(a, p);
		rc = act_as_profile(a, p, flags->act_as, flags->key, e) ?: admin_do(&c, "GET", STR("/containers/json?limit=1"), e);
	}
	p->account = str_of(flags->act_as);           /* for Manta */
	admin_finish(&c, "env", 0, e);
	return rc;
}

int tool_env(int argc, char **argv)
{
	auto_arena a = ARENA_INIT;
	auto_buf text = BUF_INIT(64 << 10);
	struct env_flags flags = { 0 };
	struct profile p = { 0 };
	struct err e = { 0 };
	enum shell shell = shell_of_user();
	int words = options_parse(env_options, "env", argc, argv, &flags, &e);

	if (words > 1 || (words == 1 && !shell_by_name(str_of(argv[1]), &shell)))
		words = err_set(&e, EINVAL, "the shell must be sh, fish or csh");
	if (words >= 0 && flags.key && !flags.act_as)
		words = err_set(&e, EINVAL, "--key goes with --act-as");
	if (words < 0) {
		fprintf(stderr, "triton env: %s\n", e.msg);
		return 2;
	}
	if (!flags.unset && (flags.act_as ? act_as(&a, &flags, &p, &e) : profile_load(&a, flags.account, &p, &e))) {
		fprintf(stderr, "triton env: %s\n", e.msg);
		return 1;
	}
	if (!flags.act_as)
		managers_choose(&a, &p);
	profile_env(&p, shell, flags.unset, &text);
	fwrite(text.p, 1, text.n, stdout);
	return fflush(stdout) ? 1 : 0;
}
