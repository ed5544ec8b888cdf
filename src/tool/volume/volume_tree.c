/* A restore of the account's tree takes the bound data of all its projects back. */
#include "tool/volume/volume.h"

#include "model/volume/binds.h"
#include "model/volume/volume_restore.h"
#include "tool/deploy/deploy.h"
#include "tool/tty.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

static const struct json *list_read(struct admin *c, struct str target)
{
	struct err older;

	return volume_request(c, "GET", target, NULL, NULL, &older)
	               ? NULL
	               : json_parse(&c->arena, c->answer, NULL);
}

/* Adds the projects that write to the tree itself. */
static void writers_add(struct admin *c, struct strs *projects)
{
	const struct json *volumes = list_read(c, STR(VOLUMES));

	JSON_EACH (service, c->owner ? NULL : list_read(c, STR("/services"))) {
		struct str project = str_of(json_text(service, "Spec/Labels/" STACK_LABEL));
		const char *own = project_volume_name(&c->arena, project).p;
		const struct stack s = { .bound_volume =
			                         json_find(volumes, "name", own) ? own : NULL };

		JSON_EACH (mount, json_at(service, "Spec/" CONTAINER "Mounts"))
			if (project.n && mount_holds_data(mount) && !strs_has(projects, project) &&
			    strcmp(volume_behind(&s, mount), BIND_TREE) == 0)
				strs_add(&c->arena, projects, project);
	}
}

int tree_restore_confirm(struct admin *c, const char *volume, const char *label, struct strs *parts,
                         struct err *e)
{
	struct strs projects = { 0 };

	if (strcmp(volume, BIND_TREE) != 0)
		return 0;
	JSON_EACH (part, list_read(c, admin_query(c, STR(VOLUMES "/" BIND_TREE "/parts"),
	                                          "snapshot", label))) {
		strs_add(&c->arena, parts, str_of(json_text(part, "volume")));
		strs_add(&c->arena, &projects, volume_name_project(parts->v[parts->n - 1]));
	}
	writers_add(c, &projects);
	if (!projects.n || c->if_down)
		return 0;
	qsort(projects.v, projects.n, sizeof *projects.v, str_order);
	fprintf(stderr,
	        "This takes the bound data of these projects back: %s.\n"
	        "For one project alone, use `triton project restore`, or restore its "
	        "volume " BIND_TREE ".PROJECT.\n",
	        table_clean(&c->arena, str_of(words_join(&c->arena, projects))).p);
	if (!c->json && isatty(STDIN_FILENO) && tty_confirm("Restore them all?", e) == 0)
		return err_set(e, ECANCELED, "nothing has changed");
	return 0;
}

int volumes_await_restores(struct admin *c, struct strs volumes, struct err *e)
{
	for (size_t i = 0; i < volumes.n; i++) {
		struct volume_restore r = { 0 };

		if (volume_poll(c, admin_path(c, VOLUMES "/", volumes.v[i].p, "/restore"), true,
		                volume_restore_fields, &r, e) ||
		    volume_await_restore(c, &r, e))
			return -1;
		if (!r.installed)
			return err_set(e, EIO, "cannot restore %s: %.*s", volumes.v[i].p,
			               STR_ARG(r.error));
	}
	return 0;
}
