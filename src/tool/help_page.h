/* Lays out the help of a command, or of one of its subcommands, in 80 columns.
 *
 * A usage text begins with its synopses, each on a line of its own from the eighth column on, and
 * perhaps with a description after two spaces. They define the subcommands. After an empty line,
 * paragraphs are filled anew. An indented line stays as it is, except for a description after two
 * spaces, which goes on in the lines that are aligned with it.
 *
 * A line such as "@add, set price" is not printed. It says which subcommands show the text up to
 * the next such line; "@" means all, and "@-" none. A flag belongs to all subcommands, unless its
 * description begins with such a line, or names some of them, as in "add, limit: ...". */
#ifndef TOOL_HELP_PAGE_H
#define TOOL_HELP_PAGE_H

#include "tool/applet.h"

/* The subcommand is the longest that `words` name, or none. */
void help_page_print(const struct applet *command, int count, char **words, FILE *to);
/* Only the synopses; with "", those of all subcommands. */
void help_page_print_usage(const struct applet *command, const char *subcommand, FILE *to);

#endif
