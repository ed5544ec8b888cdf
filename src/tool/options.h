/* Command lines: long flags as `--name VALUE` and `--name=VALUE`, switches, and words, in any order; `--` ends the
 * flags. One table describes a command's flags, for reading them and for `triton help`. */
#ifndef TOOL_OPTIONS_H
#define TOOL_OPTIONS_H

#include "base/arena.h"
#include "base/err.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>

struct option {
	const char *name;                             /* without the dashes */
	char        letter;                           /* one-letter form (`-k`), 0: none */
	const char *value;                            /* what stands for the value in help: "DIR"; NULL: a switch */
	size_t      off;                              /* of a `const char *` (value) or a `bool` (switch) */
	const char *help;                             /* see tool/help_page.h */
	const char *verbs;                            /* the subcommands that take it, between spaces; NULL: all */
};

#define OPTION_VALUE(...)  OPTION_VALUE_OF(NULL, __VA_ARGS__)
#define OPTION_SWITCH(...) OPTION_SWITCH_OF(NULL, __VA_ARGS__)
#define OPTION_VALUE_OF(verbs_, type, member, name_, letter_, value_, help_) \
	{ (name_), (letter_), (value_), \
	  offsetof(struct type, member) + 0 * sizeof(((struct type *)0)->member == (const char *)0), (help_), (verbs_) }
#define OPTION_SWITCH_OF(verbs_, type, member, name_, letter_, help_) \
	{ (name_), (letter_), NULL, offsetof(struct type, member) + 0 * sizeof(&((struct type *)0)->member == (bool *)0), (help_), (verbs_) }
#define OPTION_END { 0 }

/* Reads argv[1..] into `out`, which holds the defaults; values are borrowed from argv. Words are moved to the front
 * of argv, from argv[1] on. Returns their number, or -1 (EINVAL) with a sentence that says what to look up: `command`
 * is the name for `triton help`. */
int options_parse(const struct option *table, const char *command, int argc, char **argv, void *out, struct err *e);

/* After options_parse() into `out`, which had no defaults: a flag that is set though `verb` does not take it, or NULL. */
const struct option *options_stray(const struct option *table, const void *out, const char *verb);

/* Whether the first word is `word`. If so, it is moved to argv[1], ahead of any flags. */
bool options_first_word_is(const struct option *table, const char *word, int argc, char **argv);

/* Takes every use of a flag out of argv, since options_parse() keeps one value only. */
struct strs options_take_repeated(struct arena *a, const char *flag, int *argc, char **argv);

/* Commands take docker's short forms too: ls and rm. */
struct str verb_long_form(struct str verb);

#endif
