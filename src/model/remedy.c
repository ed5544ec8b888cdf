#include "model/remedy.h"

static bool is_local(struct str command)
{
	static const char *const names[] = { "check",   "env",   "help", "install",
		                             "recover", "serve", "setup" };
	struct str program, name, rest;

	str_cut(command, ' ', &program, &rest);
	str_cut(rest, ' ', &name, &rest);
	for (size_t i = 0; i < sizeof names / sizeof *names; i++)
		if (str_is(name, names[i]))
			return true;
	return false;
}

/* Returns the flag by which an operator's command reaches another account, or NULL. Only its owner
 * has the files to sync. */
static const char *account_flag(struct str command)
{
	static const struct {
		const char *prefix, *flag;
	} flags[] = {
		{ "triton volume ", "--account" },
		{ "triton sync ", "--as" },
		{ "triton deploy ", "--act-as" },
		{ "triton project ", "--act-as" },
	};

	for (size_t i = 0; i < sizeof flags / sizeof *flags; i++)
		if (str_starts(command, str_of(flags[i].prefix)))
			return flags[i].flag;
	return NULL;
}

static struct str with_flag(struct arena *a, struct str command, const char *flag, struct str value)
{
	return value.n ? arena_printf(a, "%.*s %s %.*s", STR_ARG(command), flag, STR_ARG(value))
	               : command;
}

struct str remedy_command(struct arena *a, struct remedy r)
{
	const char *flag = account_flag(r.command);

	return flag ? with_flag(a, r.command, flag, r.account) : r.command;
}

/* Prose and commands alternate in the result, which begins and ends with prose. */
static struct strs text_split(struct arena *a, struct str text)
{
	struct str prose, command, rest;
	struct strs parts = { 0 };

	while (str_cut(text, '`', &prose, &rest) && str_cut(rest, '`', &command, &rest)) {
		strs_add(a, &parts, prose);
		strs_add(a, &parts, command);
		text = rest;
	}
	strs_add(a, &parts, text);
	return parts;
}

/* A refusal that the text quotes may name the account already. */
struct str remedy_text_for(struct arena *a, struct str text, struct str account)
{
	struct strs parts = text_split(a, text);

	for (size_t i = 1; i < parts.n; i += 2) {
		const char *flag = account_flag(parts.v[i]);

		if (flag && !str_contains(parts.v[i], flag))
			parts.v[i] = remedy_command(a, (struct remedy){ parts.v[i], account });
	}
	return strs_join(a, &parts, '`');
}

struct str remedy_add_flag(struct arena *a, struct str text, const char *prefix, const char *flag,
                           struct str value)
{
	struct strs parts = text_split(a, text);

	for (size_t i = 1; i < parts.n; i += 2)
		if (str_starts(parts.v[i], str_of(prefix)) && !str_contains(parts.v[i], flag) &&
		    !is_local(parts.v[i]))
			parts.v[i] = with_flag(a, parts.v[i], flag, value);
	return strs_join(a, &parts, '`');
}
