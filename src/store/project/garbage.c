/* Removes what only the releases needed that a project has given up, or a failed deploy. */
#include "store/project/project.h"

#include "model/project/deploy.h"
#include "store/service/images.h"
#include "store/service/task.h"

static void name_add(struct arena *a, const struct service_spec *spec, struct strs *out)
{
	struct str name = pairs_value(&spec->labels, LABEL_DEPLOY_SERVICE);

	if (name.n && name.n <= UINT8_MAX && !strs_has(out, name))
		strs_add(a, out, arena_str(a, name));
}

int project_service_names(struct command_env *c, struct str project, struct strs *out,
                          struct err *e)
{
	auto_scan all = scan_all(c, key_prefix(c->a, KEY_RELEASE, c->account, project),
	                         release_record_fields, e);
	struct stack_members members;
	struct release_record r;

	*out = (struct strs){ 0 };
	if (stack_members_read(command_state(c), c->account, project, &members, e))
		return -1;
	for (size_t i = 0; i < members.n; i++)
		name_add(c->a, &members.v[i].service.spec, out);
	while (SCAN_NEXT(&all, &r))
		for (size_t i = 0; i < r.services.n; i++)
			name_add(c->a, &r.services.v[i].spec, out);
	return all.rc;
}

/* Those of the previous specs stay for `docker service rollback`. */
static int secrets_in_use(struct command_env *c, struct str project, struct strs *out,
                          struct err *e)
{
	struct stack_members members;

	if (stack_members_read(command_state(c), c->account, project, &members, e))
		return -1;
	for (const struct stack_member *m = members.v; m < members.v + members.n; m++) {
		struct container before;

		if (template_container_get(command_state(c), &m->service,
		                           m->service.previous.template, &before, e))
			return -1;
		for (size_t i = 0; i < before.secrets.n; i++)
			strs_add(c->a, out, before.secrets.v[i].id);
		for (size_t i = 0; i < m->template.secrets.n; i++)
			strs_add(c->a, out, m->template.secrets.v[i].id);
	}
	return 0;
}

/* The command refuses those that a release or another stack needs. */
static int secrets_remove(struct command_env *c, struct str project, struct err *e)
{
	auto_scan all = scan_copies(c, key_prefix(c->a, KEY_SECRET, c->account), secret_fields, e);
	struct strs used = { 0 };
	struct err needed;
	struct secret s;

	if (secrets_in_use(c, project, &used, e))
		return -1;
	while (SCAN_NEXT(&all, &s))
		if (pairs_get(&s.labels, STR(LABEL_DEPLOY_CONTENT)) &&
		    str_eq(labels_project(&s.labels), project) && !strs_has(&used, s.id))
			command_nest(c, CMD_SECRET_REMOVE, by_id_fields, &(struct by_id){ s.id },
			             NULL, &needed);
	return all.rc;
}

static bool is_pinned(const struct image_tag *tag, struct str start)
{
	return str_eq(str_drop(tag->ref, start.n),
	              str_head(str_drop(tag->image_id, strlen("sha256:")), PINNED_DIGITS));
}

/* The images that they were built from stay, as the cache of the next build. */
static int tags_remove(struct command_env *c, struct str start, const struct pairs *needed,
                       struct err *e)
{
	auto_scan all = scan_copies(c, key_make(c->a, KEY_IMAGE_TAG, c->account, start),
	                            image_tag_fields, e);
	struct image_tag tag;

	while (SCAN_NEXT(&all, &tag)) {
		const struct image_remove q = {
			.image_id = tag.image_id, .ref = tag.ref, .force = true, .no_prune = true
		};

		if (is_pinned(&tag, start) && !pairs_get(needed, tag.image_id) &&
		    command_nest(c, CMD_IMAGE_REMOVE, image_remove_fields, &q, NULL, e))
			return -1;
	}
	return all.rc;
}

/* Whoever writes a service chooses its name, and "shop" with "api-web" spells the same repository
 * as "shop-api" with "web". A project that cannot be read may have any service. */
static bool is_also_of_another(struct command_env *c, struct str project, struct str repository)
{
	for (size_t at = 1; at < repository.n && at <= PROJECT_NAME_MAX; at++) {
		struct err damaged;
		struct strs names;

		if (repository.p[at] != '-' || at == project.n ||
		    !project_name_is_valid(str_head(repository, at)))
			continue;
		if (project_service_names(c, str_head(repository, at), &names, &damaged))
			return true;
		for (size_t i = 0; i < names.n; i++)
			if (str_eq_nocase(names.v[i], str_drop(repository, at + 1)))
				return true;
	}
	return false;
}

/* How the names of its pinned images begin. */
static struct strs pinned_starts(struct command_env *c, struct str project,
                                 const struct strs *names)
{
	struct arena *a = c->a;
	struct strs all = { 0 };

	for (size_t i = 0; i < names->n; i++) {
		struct str repository = arena_lower(
			a, arena_printf(a, "%.*s-%.*s", STR_ARG(project), STR_ARG(names->v[i])));

		if (!is_also_of_another(c, project, repository))
			strs_add(a, &all, arena_printf(a, "%.*s:" PINNED_TAG, STR_ARG(repository)));
	}
	strs_add(a, &all, arena_printf(a, FILES_REPOSITORY ":%.*s.", STR_ARG(project)));
	return all;
}

/* The services of a failed first deploy are in no release, and the next plan compares the folder
 * with their versions. */
static int versions_in_use(struct command_env *c, struct str project, struct pairs *needed,
                           struct err *e)
{
	struct stack_members members;
	struct strs images = { 0 };

	if (stack_members_read(command_state(c), c->account, project, &members, e))
		return -1;
	for (size_t i = 0; i < members.n; i++)
		versions_need(c->a, &members.v[i].template, &images);
	for (size_t i = 0; i < images.n; i++)
		pairs_add(c->a, needed, images.v[i], STR(""));
	return 0;
}

int project_collect_garbage(struct command_env *c, struct str project, const struct strs *names,
                            struct err *e)
{
	struct strs starts = pinned_starts(c, project, names);
	struct pairs needed = { 0 };

	if (secrets_remove(c, project, e) || versions_in_use(c, project, &needed, e) ||
	    service_images_txn(c->t, c->a, c->account, &needed, e))
		return -1;
	for (size_t i = 0; i < starts.n; i++)
		if (tags_remove(c, starts.v[i], &needed, e))
			return -1;
	return 0;
}

/* The command refuses the last name of an image that is in use, and a name that another image has.
 */
static int names_remove(struct command_env *c, struct str start, struct err *e)
{
	auto_scan all = scan_copies(c, key_make(c->a, KEY_IMAGE_TAG, c->account, start),
	                            image_tag_fields, e);
	struct str latest = arena_printf(c->a, "%.*s:latest", (int)str_find(start, ':'), start.p);
	struct image_tag tag;
	struct err stays;

	while (SCAN_NEXT(&all, &tag)) {
		struct image_remove q = { .image_id = tag.image_id, .ref = latest };

		if (!is_pinned(&tag, start))
			continue;
		command_nest(c, CMD_IMAGE_REMOVE, image_remove_fields, &q, NULL, &stays);
		q.ref = tag.ref;
		command_nest(c, CMD_IMAGE_REMOVE, image_remove_fields, &q, NULL, &stays);
	}
	return all.rc;
}

int project_remove_images(struct command_env *c, const struct project_record *p, struct err *e)
{
	struct strs starts = pinned_starts(c, p->name, &p->former_services);

	for (size_t i = 0; i < starts.n; i++)
		if (names_remove(c, starts.v[i], e))
			return -1;
	return secrets_remove(c, p->name, e);
}
