#include "store/gate/project.h"

#include "model/keys.h"
#include "model/volume/binds.h"
#include "model/volume/node_volume.h"
#include "store/project/data.h"

#include <errno.h>

/* A project without a host name is open only to those who have begun it or written a part of it,
 * since its first deploy creates the database before the site. A removed one still counts, as its
 * volumes can be undeleted and its snapshots stay. */
static int need_project(const struct judge *j, struct str name, struct err *e)
{
	struct stack_members members;
	struct strs hosts = { 0 };
	struct project_record p;
	bool exists, is_own;

	if (project_get_any(j->state, j->account, name, &p, e) < 0 ||
	    stack_members_read(j->state, j->account, name, &members, e))
		return -1;
	exists = p.name.n;
	is_own = str_eq(p.creator, j->user_id);
	for (const struct stack_member *m = members.v; m < members.v + members.n; m++) {
		if (!service_project(&m->service.spec).n)
			continue;
		exists = true;
		is_own |= str_eq(m->template.author, j->user_id);
		container_hosts_add(j->state.a, &m->template, &hosts);
	}
	if (!hosts.n)
		hosts = p.hosts;
	for (size_t i = 0; i < hosts.n; i++)
		if (judge_host_name(j, hosts.v[i], e))
			return err_wrap(e, "project %.*s", STR_ARG(name));
	if (hosts.n || !exists || is_own)
		return 0;
	return err_set(e, EPERM,
	               "project %.*s has none of the host names to which user %.*s is limited; use "
	               "another key, or another project with -p",
	               STR_ARG(name), STR_ARG(j->request.user));
}

int judge_project_within(const struct judge *j, const struct policy_request *q, struct str name,
                         struct err *e)
{
	return project_name_is_valid(name) && judge_is_limited_to_hosts(j, q)
	               ? need_project(j, name, e)
	               : 0;
}

static struct policy_request request_to_deploy(const struct judge *j)
{
	struct policy_request q = j->request;

	q.action = STR("updateservice");
	q.resource = (struct policy_resource){
		.path = arena_printf(j->state.a, "/%.*s/services", STR_ARG(j->account)),
	};
	return q;
}

bool judge_is_limited_to_projects(const struct judge *j)
{
	struct policy_request q = request_to_deploy(j);

	return judge_is_limited_to_hosts(j, &q);
}

int judge_project(const struct judge *j, struct str name, struct err *e)
{
	struct policy_request q = request_to_deploy(j);

	return judge_project_within(j, &q, name, e);
}

static int need_owners(const struct judge *j, const struct volume *v, const struct volume *whole,
                       struct err *e)
{
	struct strs owners;

	if (volume_owners_read(j->state, v, whole->name.n ? whole : v, &owners, e))
		return -1;
	for (size_t i = 0; i < owners.n; i++)
		if (project_name_is_valid(owners.v[i]) && need_project(j, owners.v[i], e))
			return -1;
	return 0;
}

static int volume_read(const struct judge *j, struct str name, struct volume *out, struct err *e)
{
	*out = (struct volume){ 0 };
	return name.n ? state_get(j->state, key_make(j->state.a, KEY_VOLUME, j->account, name),
	                          volume_fields, out, e)
	              : 0;
}

int judge_volume_owners(const struct judge *j, const struct policy_request *q, struct str name,
                        struct err *e)
{
	struct volume v, whole;
	int found;

	if (!(q ? judge_is_limited_to_hosts(j, q) : judge_is_limited_to_projects(j)))
		return 0;
	if ((found = volume_read(j, name, &v, e)) <= 0)
		return found;
	if (volume_read(j, pairs_value(&v.options, OPTION_NODE_VOLUME_OF), &whole, e) < 0)
		return -1;
	return need_owners(j, &v, &whole, e);
}

int judge_removed_volume_owners(const struct judge *j, const struct removed_volume *it,
                                struct err *e)
{
	return judge_is_limited_to_projects(j) ? need_owners(j, &it->volume, &it->whole, e) : 0;
}

/* A placeholder in the path of a template may come to mean any project. */
int judge_tree_path(const struct judge *j, struct str path, struct err *e)
{
	struct policy_request q = request_to_deploy(j);
	struct str below;

	if ((tree_path_has_projects(path) || str_contains(path, "{{")) &&
	    judge_is_limited_to_hosts(j, &q))
		return err_set(
			e, EPERM,
			"%.*s may hold the files of any project, and user %.*s is limited to "
			"host names; name a path below it",
			STR_ARG(str_head(path, 100)), STR_ARG(j->request.user));
	return judge_project_within(j, &q, tree_path_project(path, &below), e);
}

int judge_deploy(const struct judge *j, struct str name, struct err *e)
{
	struct stack_members members;

	if (judge_project(j, name, e) ||
	    stack_members_read(j->state, j->account, name, &members, e))
		return -1;
	for (size_t i = 0; i < members.n; i++)
		if (judge_service(j, "updateservice", &members.v[i].service, e))
			return -1;
	return 0;
}

bool judge_has_made_copy(const struct judge *j, struct str name)
{
	struct project_record p;
	struct err unknown;

	return project_get(j->state, j->account, name, &p, &unknown) > 0 && p.copy_of.project.n &&
	       str_eq(p.creator, j->user_id);
}

int judge_project_removal(const struct judge *j, struct str name, struct err *e)
{
	if (!judge_has_made_copy(j, name) && judge_collection(j, "deletevolume", "volumes", e))
		return err_wrap(e, "%.*s is no copy that this key has made", STR_ARG(name));
	return judge_deploy(j, name, e);
}
