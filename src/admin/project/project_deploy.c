#include "admin/project/projects.h"

#include "admin/project/deploy.h"
#include "api/auth/variables.h"
#include "api/client_release.h"
#include "api/container/create_steps.h"
#include "api/handler.h"
#include "api/object/blobs.h"
#include "api/project/operations.h"
#include "api/project/projects.h"
#include "api/project/tree.h"
#include "api/service/services.h"
#include "base/agreed_time.h"
#include "codec/json_format.h"
#include "deploy/state.h"
#include "model/account/rbac.h"
#include "model/volume/binds.h"
#include "model/volume/volume_restore.h"
#include "store/backup/restored.h"
#include "store/project/port_choices.h"
#include "store/project/tree_paths.h"

#include <errno.h>

int admin_project_named(struct req *r, struct str *name, struct err *e)
{
	auto_view t = { 0 };

	*name = req_var(r, "project");
	if (!project_name_is_valid(*name))
		return err_set(e, EINVAL,
		               "a project's name has up to %d letters, digits, '-' and '_'",
		               PROJECT_NAME_MAX);
	return api_view(r, &t, e) ?: project_authorize(r, &t, *name, e);
}

/* --- reading --- */

/* As project_folder_check(), which cannot see the files whose place the folder would take. */
static int folder_check(struct req *r, struct str project, struct str folder, struct err *e)
{
	struct str files =
		arena_printf(&r->arena, PROJECTS_PATH "/%.*s/" PROJECT_FILES, STR_ARG(project));
	auto_tree_session s = { .r = r };
	struct project_record p;
	auto_view t = { 0 };
	uint32_t mode;

	if (bind_tree_authorize(r, "syncfiles", e) || api_project_get(r, project, &p, e) < 0)
		return -1;
	if (p.has_volume)
		return str_eq(p.folder, folder)
		               ? 0
		               : err_set(e, EBUSY, "the project has had bound data of its own");
	if (tree_mode_read(&s, files, &mode, e))
		return -1;
	if (mode)
		return err_set(e, EBUSY, "the project has other data in %s", files.p);
	return api_view(r, &t, e)
	               ?: project_folder_check(object_tree_of(&t, &r->arena), who(r)->login,
	                                       project, folder, e);
}

static int lost_volumes_read(struct req *r, struct view_txn *t, struct pairs *out, struct err *e)
{
	struct volumes all = { 0 };
	struct nodes nodes = { 0 };

	if (view_nodes(t, &r->arena, &nodes, e))
		return -1;
	for (const struct node *n = nodes.v; n < nodes.v + nodes.n; n++) {
		if (node_is_lost(n) && !all.n && volumes_read(r, t, &all, e))
			return -1;
		for (size_t i = 0; node_is_lost(n) && i < all.n; i++)
			if (str_eq(all.v[i].node, n->id))
				pairs_add(&r->arena, out, all.v[i].name, n->name);
	}
	return 0;
}

static int details_read(struct req *r, struct view_txn *t, struct str name,
                        struct deploy_state *out, struct err *e)
{
	struct object_tree state = object_tree_of(t, &r->arena);
	struct project_change change;
	struct operation op;

	if (project_change_get(state, &out->record, &change, e) ||
	    operation_get(state, who(r)->login, name, 0, operation_head_fields, &op, e) < 0)
		return -1;
	out->change = (struct deploy_change){ change.has_begun, change.has_switched };
	if (op.number)
		out->operation.json = operation_describe(r, t, &op, 0);
	return lost_volumes_read(r, t, &out->lost_volumes, e);
}

int admin_deploy_state(struct req *r, struct err *e)
{
	struct deploy_state out = { .has_tree = !who(r)->operator_ };
	auto_view t = { 0 };
	struct object_tree state = object_tree_of(&t, &r->arena);
	struct str name, folder = req_query(r, "folder");

	out.supported = out.has_operations = true;
	if (admin_project_named(r, &name, e) || api_view(r, &t, e) ||
	    project_get(state, who(r)->login, name, &out.record, e) < 0 ||
	    (!req_query_bool(r, "brief") && details_read(r, &t, name, &out, e)))
		return -1;
	out.locked = project_lock_holds(&out.record, agreed_now_ns());
	out.has_users = view_count(&t, key_prefix(&r->arena, KEY_USER, who(r)->login)) > 0;
	view_end(&t);
	if (folder.n && folder_check(r, name, folder, e)) {
		if (e->code != EBUSY)
			return -1;
		out.folder_obstacle = arena_str(&r->arena, str_of(e->msg));
	}
	return reply(r, 200, deploy_state_fields, &out, e);
}

static int release_number(struct req *r, int64_t *number, struct err *e)
{
	if (str_to_i64(req_var(r, "release"), number) && *number > 0)
		return 0;
	return err_set(e, EINVAL, "releases have numbers, which count from 1");
}

/* A removed project counts as absent, so the gate would let any key read its variables. */
static int former_check(struct req *r, struct str name, struct err *e)
{
	struct project_record p;

	if (api_project_get(r, name, &p, e) < 0)
		return -1;
	if (!p.has_former_release)
		return err_set(e, ENOENT, "%.*s has no former release", STR_ARG(name));
	return 0;
}

/* The services whose image, or an image that they mount, has no content. */
static struct strs services_lost(struct req *r, struct view_txn *t,
                                 const struct release_record *release)
{
	struct strs names = { 0 };

	for (size_t i = 0; i < release->images.n; i++) {
		struct str id = release->images.v[i];

		if (!restored_image_node(t, &r->arena, who(r)->login, id).n)
			continue;
		for (const struct release_service *s = release->services.v;
		     s < release->services.v + release->services.n; s++)
			if ((str_eq(s->image_id, id) || str_find_str(s->spec.json.json, id) >= 0) &&
			    !strs_has(&names, s->name))
				strs_add(&r->arena, &names, s->name);
	}
	return names;
}

static struct raw spec_to_return_to(struct arena *a, const struct service_spec *stored,
                                    const struct port_choices *ports)
{
	struct raw spec = service_read_back(a, stored, false);
	struct json *tree =
		stored->ports.n && ports->unpublish.n ? json_parse(a, spec.json, NULL) : NULL;

	port_choices_apply(a, ports, tree);
	return tree ? (struct raw){ json_print(a, tree) } : spec;
}

int admin_release_show(struct req *r, struct err *e)
{
	auto_buf b = BUF_INIT(8 * RELEASE_SPECS_MAX);
	struct release_record release;
	struct port_choices ports;
	auto_view t = { 0 };
	struct str name;
	int64_t number = RELEASE_FORMER;

	if (admin_project_named(r, &name, e) ||
	    (str_is(req_var(r, "release"), "former") ? former_check(r, name, e)
	                                             : release_number(r, &number, e)) ||
	    api_view(r, &t, e) ||
	    release_get(object_tree_of(&t, &r->arena), who(r)->login, name, number, &release, e))
		return -1;
	ports = port_choices_read(object_tree_of(&t, &r->arena), who(r)->login, name);
	json_printf(&b, "{'lost':%s,'inputs':",
	            json_strings(&r->arena, services_lost(r, &t, &release)).p);
	buf_str(&b, release.inputs.json.n ? release.inputs.json : STR("null"));
	json_printf(&b, ",'services':[");
	for (const struct release_service *s = release.services.v;
	     s < release.services.v + release.services.n; s++) {
		struct raw spec = spec_to_return_to(&r->arena, &s->spec, &ports);

		buf_puts(&b, s == release.services.v ? "" : ",");
		buf_str(&b, service_variables_conceal(r, &t, &r->arena, s->name, spec).json);
	}
	view_end(&t);
	buf_puts(&b, "]}");
	return reply_json(r, 200, &b, e);
}

/* --- changing --- */

int admin_project_pass(struct req *r, int cmd, const struct field *f, void *payload,
                       struct str *project, struct err *e)
{
	struct str body;

	if (req_body(r, 2 * RELEASE_SPECS_MAX, &body, e) ||
	    json_decode(&r->arena, body, f, payload, e) || admin_project_named(r, project, e) ||
	    api_command(r, cmd, f, payload, NULL, NULL, e))
		return -1;
	return reply_empty(r, 204, e);
}

int admin_project_lock(struct req *r, struct err *e)
{
	struct project_lock q = { 0 };

	if (admin_project_pass(r, CMD_PROJECT_LOCK, project_lock_fields, &q, &q.project, e) == 0)
		return 0;
	return e->code == ENOTSUP ? api_refuse_client(r, e) : -1;
}

int admin_deploy_begin(struct req *r, struct err *e)
{
	struct deploy_begin q = { 0 };

	return admin_project_pass(r, CMD_DEPLOY_BEGIN, deploy_begin_fields, &q, &q.project, e);
}

int admin_deploy_end(struct req *r, struct err *e)
{
	struct deploy_end q = { 0 };

	return admin_project_pass(r, CMD_DEPLOY_END, deploy_end_fields, &q, &q.project, e);
}

int admin_release_apply(struct req *r, struct err *e)
{
	static const struct field fields[] = {
		FIELD(0, release_return, holder, "holder", FIELD_REQUIRED),
		FIELD(0, release_return, service, "service", FIELD_REQUIRED),
		FIELD(0, release_return, restart, "restart", 0),
		FIELD(0, release_return, idle, "idle", 0),
		FIELD(0, release_return, stopped, "stopped", 0),
		FIELD(0, release_return, keeps_routes, "keeps_routes", 0),
		FIELD(0, release_return, keeps_networks, "keeps_networks", 0),
		FIELD_END,
	};
	struct service_stored done = { 0 };
	struct release_return q = { 0 };

	if (req_json(r, fields, &q, e) || admin_project_named(r, &q.project, e) ||
	    release_number(r, &q.release, e) || api_release_apply(r, &q, &done.warnings, e))
		return -1;
	return reply(r, 200, service_stored_fields, &done, e);
}

static int is_in_tree(struct req *r, struct str project, bool *found, struct err *e)
{
	auto_tree_session s = { .r = r };
	struct project_record p;
	uint32_t mode = 0;

	if (api_project_get(r, project, &p, e) < 0 ||
	    (!p.has_volume &&
	     tree_mode_read(&s, arena_printf(&r->arena, PROJECTS_PATH "/%.*s", STR_ARG(project)),
	                    &mode, e)))
		return -1;
	*found = mode != 0;
	return 0;
}

int admin_project_volume_ensure(struct req *r, struct err *e)
{
	struct project_volume_ensure q = { .holder = req_query(r, "holder"),
		                           .folder = req_query(r, "folder") };
	struct volume_restore move = { 0 };
	struct service_request writer;
	struct str body;

	if (admin_project_named(r, &q.project, e) || tree_check_account(r, e) ||
	    bind_tree_authorize(r, "syncfiles", e) || req_body(r, REQ_JSON_MAX, &body, e) ||
	    service_decode(&r->arena, body, &writer, e) || service_roles_relax(r, &writer, e) ||
	    admin_spec_plan(r, &writer, &q.writer, e) || is_in_tree(r, q.project, &q.in_tree, e) ||
	    (q.folder.n && folder_check(r, q.project, q.folder, e)) ||
	    api_command(r, CMD_PROJECT_VOLUME_ENSURE, project_volume_ensure_fields, &q,
	                volume_restore_fields, &move, e))
		return -1;
	return reply(r, 200, volume_restore_fields, &move, e);
}
