/* Tells the operator on which nodes the packages' I/O weights have no effect. */
#include "tool/verbs.h"

#include "tool/table.h"

void io_weights_warn(struct arena *a, const struct node_statuses *nodes, FILE *out)
{
	struct strs told = { 0 };

	for (size_t i = 0; i < nodes->n; i++) {
		struct str problem = nodes->v[i].io_problem;

		if (!problem.n || strs_has(&told, problem))
			continue;
		strs_add(a, &told, problem);
		fputs("I/O weights have no effect on", out);
		for (size_t k = i; k < nodes->n; k++)
			if (str_eq(nodes->v[k].io_problem, problem))
				fprintf(out, "%s %.*s", k > i ? "," : "",
				        STR_ARG(table_clean(a, nodes->v[k].name)));
		fprintf(out, ": %.*s (see \"I/O shares\" in docs/setup/install.md)\n",
		        STR_ARG(table_clean(a, problem)));
	}
}
