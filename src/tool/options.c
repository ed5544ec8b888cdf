#include "tool/options.h"

#include "base/find.h"
#include "model/messages.h"

#include <errno.h>
#include <string.h>

static const struct option *by_name(const struct option *table, const char *name, size_t n)
{
	for (; table->name; table++)
		if (strlen(table->name) == n && memcmp(table->name, name, n) == 0)
			return table;
	return NULL;
}

static const struct option *by_letter(const struct option *table, char c)
{
	for (; table->name; table++)
		if (table->letter == c)
			return table;
	return NULL;
}

static int set(const struct option *o, const char *command, const char *value, void *out, struct err *e)
{
	if (o->value) {
		*(const char **)((char *)out + o->off) = value;
		return 0;
	}
	if (!str_to_switch(str_of(value ?: "on"), (bool *)((char *)out + o->off)))
		return err_set(e, EINVAL, "--%s takes no value but true or false; `triton help %s` lists all flags", o->name, command);
	return 0;
}

/* `arg` begins with a dash. `*value` is what is joined to it, as in --key=FILE or -kFILE. */
static const struct option *by_argument(const struct option *table, const char *arg, const char **value)
{
	size_t n = strcspn(arg + 2, "=");

	if (arg[1] != '-') {
		*value = arg[2] ? arg + 2 : NULL;
		return by_letter(table, arg[1]);
	}
	*value = arg[2 + n] ? arg + 2 + n + 1 : NULL;
	return by_name(table, arg + 2, n);
}

bool options_first_word_is(const struct option *table, const char *word, int argc, char **argv)
{
	char *first;
	int i = 1;

	while (i < argc && argv[i][0] == '-' && argv[i][1]) {
		const char *value;
		const struct option *o = by_argument(table, argv[i], &value);

		if (!o)
			return false;
		i += o->value && !value ? 2 : 1;
	}
	if (i >= argc || strcmp(argv[i], word) != 0)
		return false;
	first = argv[i];
	memmove(argv + 2, argv + 1, (size_t)(i - 1) * sizeof *argv);
	argv[1] = first;
	return true;
}

/* A script may append a flag to override an earlier one, so this is no error. */
static void warn_if_overridden(struct arena *a, struct pairs *given, const struct option *o, const char *value)
{
	const struct str *earlier = pairs_get(given, str_of(o->name));

	if (earlier && !str_is(*earlier, value))
		fprintf(stderr, "triton: warning: --%s is given more than once, and only the last counts\n", o->name);
	pairs_set(a, given, str_of(o->name), str_of(value));
}

int options_parse(const struct option *table, const char *command, int argc, char **argv, void *out, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct pairs given = { 0 };
	int words = 0;

	for (int i = 1; i < argc; i++) {
		const char *arg = argv[i], *value = NULL;
		const struct option *o;

		if (arg[0] != '-' || !arg[1]) {
			argv[++words] = argv[i];
			continue;
		}
		if (strcmp(arg, "--") == 0) {
			while (++i < argc)
				argv[++words] = argv[i];
			break;
		}
		o = by_argument(table, arg, &value);
		if (!o)
			return err_set(e, EINVAL, MSG_UNKNOWN_FLAG "%s; `triton help %s` lists all flags", arg, command);
		if (o->value && !value) {
			if (i + 1 == argc)
				return err_set(e, EINVAL, "%s needs a value (%s); `triton help %s` explains it", arg, o->value, command);
			value = argv[++i];
		}
		if (set(o, command, value, out, e))
			return -1;
		warn_if_overridden(&a, &given, o, value);
	}
	return words;
}

struct strs options_take_repeated(struct arena *a, const char *flag, int *argc, char **argv)
{
	struct strs values = { 0 };
	bool in_flags = true;
	int kept = 1;

	for (int i = 1; i < *argc; i++) {
		struct str name, value;
		bool joined = str_cut(str_of(argv[i]), '=', &name, &value);

		in_flags = in_flags && strcmp(argv[i], "--") != 0;
		if (in_flags && str_is(name, flag) && (joined || i + 1 < *argc))
			strs_add(a, &values, joined ? value : str_of(argv[++i]));
		else
			argv[kept++] = argv[i];
	}
	*argc = kept;
	argv[kept] = NULL;
	return values;
}

struct str verb_long_form(struct str verb)
{
	return str_is(verb, "ls") ? STR("list") : str_is(verb, "rm") ? STR("remove") : verb;
}

const struct option *options_stray(const struct option *table, const void *out, const char *verb)
{
	for (const struct option *o = table; o->name; o++) {
		const void *member = (const char *)out + o->off;
		bool is_set = o->value ? *(const char *const *)member != NULL : *(const bool *)member;

		if (is_set && o->verbs && !str_lists(str_of(o->verbs), ' ', str_of(verb)))
			return o;
	}
	return NULL;
}
