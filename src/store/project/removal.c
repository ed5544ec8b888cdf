/* Removes a project in two steps: its services, and the rest when their containers have gone. */
#include "store/project/project.h"

#include "codec/rec.h"
#include "model/volume/removed_volume.h"
#include "store/backup/restored.h"
#include "store/project/data.h"
#include "store/service/service.h"
#include "store/service/task.h"

#include <errno.h>

/* Only the volumes that the plan has named go, and only while nobody else has come to use them. */
static int volumes_condemn(struct command_env *c, struct project_record *p,
                           const struct strs *named, struct err *e)
{
	struct project_volumes all;

	if (project_volumes_get(command_state(c), p, &all, e))
		return -1;
	p->removed_volumes = (struct strs){ 0 };
	for (const struct project_volume *it = all.v; it < all.v + all.n; it++) {
		if (it->is_own != strs_has(named, it->volume.name))
			return err_set(
				e, EBUSY,
				"the use of volume %.*s has changed since the plan was made; "
				"try again",
				STR_ARG(it->volume.name));
		if (it->is_own)
			strs_add(c->a, &p->removed_volumes, it->volume.name);
	}
	p->removing = true;
	return 0;
}

static int services_remove(struct command_env *c, struct project_record *p, struct err *e)
{
	struct stack_members members;

	if (stack_members_read(command_state(c), c->account, p->name, &members, e) ||
	    project_retire(c, p, e) || releases_drop(c, p, e))
		return -1;
	for (size_t i = 0; i < members.n; i++)
		if (command_nest(c, CMD_SERVICE_REMOVE, by_id_fields,
		                 &(struct by_id){ members.v[i].service.id }, NULL, e))
			return -1;
	return 0;
}

static bool mounts_any(const struct container *ct, const struct strs *volumes)
{
	for (size_t i = 0; i < ct->mounts.n; i++)
		if (strs_has(volumes, ct->mounts.v[i].name))
			return true;
	return false;
}

/* Removes those of `triton service run` and `docker compose run`. Returns how many have yet to go
 * from nodes that are up. */
static int containers_remove(struct command_env *c, const struct project_record *p, struct err *e)
{
	auto_scan all =
		scan_all(c, key_prefix(c->a, KEY_CONTAINER, c->account), container_fields, e);
	struct strs runs = { 0 };
	struct container ct;
	int left = 0;

	while (SCAN_NEXT(&all, &ct)) {
		bool is_own = (ct.task.service.n || container_is_compose_run(&ct)) &&
		              str_eq(labels_project(&ct.config.labels), p->name);

		if (is_own && !ct.task.id.n && ct.want != WANT_REMOVED)
			strs_add(c->a, &runs, arena_str(c->a, ct.id));
		left += (is_own ||
		         (container_is_running(&ct) && mounts_any(&ct, &p->removed_volumes))) &&
		        !place_lost(c, ct.node);
	}
	for (size_t i = 0; !all.rc && i < runs.n; i++)
		if (command_nest(c, CMD_CONTAINER_REMOVE, container_remove_fields,
		                 &(struct container_remove){ runs.v[i], .force = true }, NULL, e))
			return -1;
	return all.rc ?: left;
}

/* The command refuses one that somebody else has joined. */
static int networks_remove(struct command_env *c, struct str project, struct err *e)
{
	auto_scan all =
		scan_copies(c, key_prefix(c->a, KEY_NETWORK, c->account), network_fields, e);
	struct err joined;
	struct network n;

	while (SCAN_NEXT(&all, &n))
		if (str_eq(labels_project(&n.labels), project))
			command_nest(c, CMD_NETWORK_REMOVE, by_id_fields, &(struct by_id){ n.id },
			             NULL, &joined);
	return all.rc;
}

/* 1 while one of its volumes is back, or can be undeleted. */
static int may_return(struct command_env *c, const struct project_record *p, struct err *e)
{
	auto_scan all =
		scan_all(c, key_prefix(c->a, KEY_REMOVED, p->account), removed_volume_fields, e);
	struct project_record back;
	struct removed_volume it;

	while (SCAN_NEXT(&all, &it))
		if (strs_has(&p->removed_volumes, it.volume.name))
			return 1;
	return all.rc ?: project_get(command_state(c), p->account, p->name, &back, e);
}

/* The release is only emptied, since the gate lets no user's command change the project's record.
 */
static int specs_forget(struct command_env *c, const struct project_record *p, struct err *e)
{
	struct str key = release_key(c->a, p->account, p->name, RELEASE_FORMER);
	int stays = txn_has(c->t, key) ? may_return(c, p, e) : 1;

	if (stays)
		return stays < 0 ? -1 : 0;
	return txn_put(c->t, key, release_record_fields,
	               &(struct release_record){ p->name, .number = RELEASE_FORMER }, e);
}

int removed_projects_forget(struct command_env *c, const struct volume *gone, struct err *e)
{
	static const struct field brief_fields[] = {
		FIELD(1, project_record, account, "account", 0),
		FIELD(2, project_record, name, "name", 0),
		FIELD(21, project_record, removed, "removed", 0),
		FIELD(22, project_record, removed_volumes, "removed_volumes", 0),
		FIELD_END,
	};
	auto_scan all = scan_readable(
		c, gone ? key_prefix(c->a, KEY_PROJECT, gone->account) : STR(KEY_PROJECT "/"),
		brief_fields, e);
	LIST_OF(struct project_record) removed = { 0 };
	struct project_record p;

	while (SCAN_NEXT(&all, &p)) {
		if (!p.removed || (gone && !strs_has(&p.removed_volumes, gone->name)))
			continue;
		rec_copy(c->a, brief_fields, &p, &p);
		ARENA_APPEND(c->a, &removed, p);
	}
	for (size_t i = 0; !all.rc && i < removed.n; i++)
		if (specs_forget(c, &removed.v[i], e))
			return -1;
	return all.rc;
}

/* A node volume goes before its volume with scope=node. What stays of the record is what a deploy
 * onto undeleted data needs. */
static int rest_remove(struct command_env *c, struct project_record *p, struct err *e)
{
	for (size_t i = p->removed_volumes.n; i-- > 0;)
		if (volume_drop(c, c->account, p->removed_volumes.v[i], e))
			return -1;
	if (networks_remove(c, p->name, e) || project_remove_images(c, p, e) ||
	    project_configs_remove(c, p->name, e))
		return -1;
	p->removing = p->failover = false;
	p->removed = true;
	p->lock_holder = STR_NONE;
	p->lock_version++;
	p->operation = 0;
	p->waiting.n = 0;
	if (p->removed_volumes.n ? project_save(c, p, e) || specs_forget(c, p, e)
	                         : project_delete(c, p, e))
		return -1;
	return operation_follow_removal(c, p->name, e);
}

COMMAND(cmd_project_remove)
{
	const struct project_remove *q = in;
	struct project_record p;
	int left;

	if (project_load_locked(c, q->project, q->holder, &p, e) ||
	    volumes_condemn(c, &p, &q->volumes, e) || services_remove(c, &p, e) ||
	    (left = containers_remove(c, &p, e)) < 0)
		return -1;
	*result = rec_encode_arena(
		c->a, project_remove_fields,
		&(struct project_remove){ .volumes = p.removed_volumes, .done = !left });
	return left ? project_save(c, &p, e) : rest_remove(c, &p, e);
}

/* Nothing can run on its volumes, so no container is awaited. */
static int copy_remove_if_lost(struct command_env *c, struct project_record *p, struct err *e)
{
	struct project_volumes all;
	struct strs own = { 0 };

	if (project_volumes_get(command_state(c), p, &all, e))
		return -1;
	for (const struct project_volume *it = all.v; it < all.v + all.n; it++) {
		if (it->volume.node.n && !pairs_get(&it->volume.labels, STR(LABEL_CONTENT)))
			return 0;
		if (it->is_own)
			strs_add(c->a, &own, it->volume.name);
	}
	if (!own.n)
		return 0;
	p->lock_holder = STR("restore"); /* so that the record does not follow its last service */
	p->lock_renewed.ns = c->now_ns;
	if (project_save(c, p, e) || volumes_condemn(c, p, &own, e) || services_remove(c, p, e) ||
	    containers_remove(c, p, e) < 0)
		return -1;
	return rest_remove(c, p, e);
}

int copies_remove_unrestored(struct command_env *c, struct err *e)
{
	auto_scan all = scan_copies(c, STR(KEY_PROJECT "/"), project_record_fields, e);
	struct command_env owner = *c;
	struct project_record p;

	while (SCAN_NEXT(&all, &p)) {
		owner.account = p.account;
		if (p.copy_of.project.n && copy_remove_if_lost(&owner, &p, e))
			return err_wrap(e, "the copy %.*s/%.*s", STR_ARG(p.account),
			                STR_ARG(p.name));
	}
	return all.rc;
}
