/* `triton help [COMMAND [SUBCOMMAND]]`, printed from the applet table. */
#include "tool/applet.h"

#include "base/str.h"
#include "tool/help_page.h"

#include <string.h>

const struct applet *applet_find(const struct applet *table, const char *name)
{
	for (; table->name; table++)
		if (table->run && strcmp(table->name, name) == 0)
			return table;
	return NULL;
}

void help_list(const struct applet *table, FILE *to)
{
	fputs("triton makes Linux machines into one Docker host.\n", to);
	for (const struct applet *a = table; a->name; a++)
		if (!a->run)
			fprintf(to, "\n%s:\n", a->summary);
		else if (!a->hidden)
			fprintf(to, "  triton %-10s %s\n", a->name, a->summary);
	fputs("\n`triton help COMMAND` says more. Containers are run with the docker command:\nsee `triton help setup`.\n", to);
}

const struct applet *help_applets;

void help_synopsis(const char *command, const char *verb, FILE *to)
{
	const struct applet *a = help_applets ? applet_find(help_applets, command) : NULL;

	if (a && a->usage)
		help_page_print_usage(a, verb, to);
}

int help_main(const struct applet *table, int argc, char **argv)
{
	const struct applet *a;

	if (argc < 2) {
		help_list(table, stdout);
		return 0;
	}
	a = applet_find(table, argv[1]);
	if (!a) {
		fprintf(stderr, "triton help: there is no command %s; `triton help` lists all\n", argv[1]);
		return 2;
	}
	if (a->usage)
		help_page_print(a, argc - 2, argv + 2, stdout);
	else
		printf("triton %s: %s\n", a->name, a->summary);
	return 0;
}
