#include "store/project/claims.h"

#include "model/door/route_labels.h"
#include "model/volume/binds.h"

#include <errno.h>

#define VOLUME_REMEDY "give the volume another `name`, or mark it as `external` to share it"
#define HOST_REMEDY   "choose another name, or first end it there with `triton deploy --host NAME=`"

/* Pairs of a claim, in the words of a message, and the way to do without it. The mount of an
 * external volume has no labels. */
static struct pairs claims_of(struct arena *a, const struct container *ct)
{
	struct route_requests routes;
	struct pairs all = { 0 };

	for (const struct mount_point *m = ct->mounts.v; m < ct->mounts.v + ct->mounts.n; m++)
		if (str_is(m->type, "volume") && m->name.n && m->rw && !mount_in_tree(m) &&
		    labels_project(&m->labels).n)
			pairs_add(a, &all, arena_printf(a, "the volume %.*s", STR_ARG(m->name)),
			          STR(VOLUME_REMEDY));
	route_labels_parse(a, &ct->config, &routes, NULL);
	for (size_t i = 0; i < routes.n; i++) {
		struct strs hosts = route_request_hosts(a, &routes.v[i]);
		struct str path = routes.v[i].options.path;

		for (size_t k = 0; k < hosts.n; k++)
			pairs_add(a, &all,
			          arena_printf(a, "the host name %.*s%.*s", STR_ARG(hosts.v[k]),
			                       STR_ARG(path.n > 1 ? path : STR(""))),
			          STR(HOST_REMEDY));
	}
	return all;
}

/* For each of the wanted claims: whether the project has it already, and which other one has. */
struct holders {
	bool own;
	struct str other;
};

static void holders_note(const struct stack_member *m, struct str project,
                         const struct pairs *wanted, struct holders *holders)
{
	auto_arena a = ARENA_INIT;
	struct pairs held = claims_of(&a, &m->template);

	for (size_t i = 0; i < wanted->n; i++) {
		if (!pairs_get(&held, wanted->v[i].key))
			continue;
		if (str_eq(labels_project(&m->service.spec.labels), project))
			holders[i].own = true;
		else if (!holders[i].other.n)
			holders[i].other = service_project(&m->service.spec);
	}
}

int project_claims_check(struct object_tree state, struct str account,
                         const struct service_spec *spec, const struct container *ct,
                         struct strs *notes, struct err *e)
{
	struct str project = service_project(spec);
	struct pairs wanted = project.n ? claims_of(state.a, ct) : (struct pairs){ 0 };
	struct stack_members all;
	struct holders *holders;

	if (!wanted.n)
		return 0;
	if (stack_members_read(state, account, STR(""), &all, e))
		return -1;
	holders = arena_new_n(state.a, struct holders, wanted.n);
	for (size_t i = 0; i < all.n; i++)
		holders_note(&all.v[i], project, &wanted, holders);
	for (size_t i = 0; i < wanted.n; i++) {
		struct str other = holders[i].other;

		if (!project_name_is_valid(other))
			continue;
		if (!holders[i].own)
			return err_set(
				e, EEXIST,
				"%.200s belongs to project %.*s. If that is this application, "
				"deploy it with `-p %.*s`; otherwise %s",
				wanted.v[i].key.p, STR_ARG(other), STR_ARG(other),
				wanted.v[i].val.p);
		strs_add(state.a, notes,
		         arena_printf(state.a, "It shares %s with project %.*s", wanted.v[i].key.p,
		                      STR_ARG(other)));
	}
	return 0;
}
