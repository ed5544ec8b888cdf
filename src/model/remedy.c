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

struct str remedy_add_flag(struct arena *a, struct str text, const char *prefix, const char *flag,
                           struct str value)
{
	struct str prose, command, rest;
	struct strs parts = { 0 };

	while (value.n && str_cut(text, '`', &prose, &rest) &&
	       str_cut(rest, '`', &command, &rest)) {
		if (str_starts(command, str_of(prefix)) && !str_contains(command, flag) &&
		    !is_local(command))
			command = arena_printf(a, "%.*s %s %.*s", STR_ARG(command), flag,
			                       STR_ARG(value));
		strs_add(a, &parts, prose);
		strs_add(a, &parts, command);
		text = rest;
	}
	strs_add(a, &parts, text);
	return strs_join(a, &parts, '`');
}
