#include "model/project/project.h"

#include "model/image/image.h"
#include "model/keys.h"
#include "model/node/failover.h"
#include "model/project/deploy.h"
#include "model/volume/binds.h"
#include "model/volume/node_volume.h"

const struct field release_entry_fields[] = {
	FIELD(1, release_entry, number, "number", 0),
	FIELD(2, release_entry, author, "author", 0),
	FIELD(3, release_entry, created, "created", 0),
	FIELD(4, release_entry, commit, "commit", 0),
	FIELD(5, release_entry, kept, "kept", 0),
	FIELD_END,
};

static const struct field release_period_fields[] = {
	FIELD(1, release_period, number, "number", 0),
	FIELD(2, release_period, since, "since", 0),
	FIELD(3, release_period, began, "began", 0),
	FIELD_END,
};

const struct field project_snapshot_fields[] = {
	FIELD(1, project_snapshot, label, "label", 0),
	FIELD(2, project_snapshot, author, "author", 0),
	FIELD(3, project_snapshot, created, "created", 0),
	FIELD(4, project_snapshot, release, "release", 0),
	FIELD(5, project_snapshot, volumes, "volumes", 0),
	FIELD(40, project_snapshot, lacks_migrations, "lacks_migrations", FIELD_NO_JSON),
	FIELD(41, project_snapshot, copy_of, "copy_of", FIELD_NO_JSON),
	FIELD_END,
};

const struct field project_origin_fields[] = {
	FIELD(1, project_origin, project, "project", 0),
	FIELD(2, project_origin, snapshot, "snapshot", 0),
	FIELD(3, project_origin, online, "online", 0),
	FIELD(4, project_origin, filled, "filled", 0),
	FIELD_END,
};

const struct field project_layout_fields[] = {
	FIELD(1, project_layout, is_made, "is_made", 0),
	FIELD(2, project_layout, homes, "homes", 0),
	FIELD(3, project_layout, memory, "memory", 0),
	FIELD_END,
};

static const struct field waiter_fields[] = {
	FIELD(1, project_waiter, holder, "holder", 0),
	FIELD(2, project_waiter, renewed, "renewed", 0),
	FIELD_END,
};

const struct field project_record_fields[] = {
	FIELD(1, project_record, account, "account", 0),
	FIELD(2, project_record, name, "name", 0),
	FIELD(3, project_record, creator, "creator", 0),
	FIELD(4, project_record, hosts, "hosts", 0),
	FIELD(5, project_record, lock_holder, "lock_holder", 0),
	FIELD(6, project_record, lock_version, "lock_version", 0),
	FIELD(7, project_record, lock_renewed, "lock_renewed", FIELD_OMIT_EMPTY),
	FIELD_LIST(8, project_record, releases, "releases", 0, release_entry_fields,
	           struct release_entry),
	FIELD(9, project_record, current, "current", 0),
	FIELD(10, project_record, previous, "previous", 0),
	FIELD(11, project_record, specs_digest, "specs_digest", FIELD_NO_JSON),
	FIELD(12, project_record, code_digest, "code_digest", FIELD_NO_JSON),
	FIELD(13, project_record, has_volume, "has_volume", 0),
	FIELD(14, project_record, left_tree, "left_tree", FIELD_OMIT_EMPTY),
	FIELD(15, project_record, last_inputs, "last_inputs", FIELD_OMIT_EMPTY),
	FIELD(16, project_record, former_services, "former_services", FIELD_NO_JSON),
	FIELD_LIST(17, project_record, periods, "periods", FIELD_NO_JSON, release_period_fields,
	           struct release_period),
	FIELD_LIST(18, project_record, snapshots, "snapshots", 0, project_snapshot_fields,
	           struct project_snapshot),
	FIELD_OBJ(19, project_record, copy_of, "copy_of", 0, project_origin_fields),
	FIELD(20, project_record, removing, "removing", FIELD_OMIT_EMPTY),
	FIELD(21, project_record, removed, "removed", FIELD_OMIT_EMPTY),
	FIELD(22, project_record, removed_volumes, "removed_volumes", FIELD_OMIT_EMPTY),
	FIELD(23, project_record, deploy_began, "deploy_began", FIELD_NO_JSON),
	FIELD(24, project_record, folder, "folder", FIELD_OMIT_EMPTY),
	FIELD(25, project_record, has_former_release, "has_former_release", FIELD_OMIT_EMPTY),
	FIELD_OBJ(26, project_record, layout, "layout", FIELD_NO_JSON, project_layout_fields),
	FIELD(27, project_record, operation, "operation", FIELD_OMIT_EMPTY),
	FIELD_LIST(28, project_record, waiting, "waiting", FIELD_OMIT_EMPTY, waiter_fields,
	           struct project_waiter),
	FIELD(30, project_record, first_has_failed, "first_has_failed", FIELD_OMIT_EMPTY),
	FIELD(31, project_record, failover, "failover", FIELD_OMIT_EMPTY),
	FIELD(40, project_record, restored, "restored", FIELD_NO_JSON),
	FIELD(41, project_record, data_release, "data_release", FIELD_NO_JSON),
	FIELD_KEEP_UNKNOWN(project_record, unknown),
	FIELD_END,
};

const struct field project_folder_fields[] = {
	FIELD(2, project_record, name, "name", 0),
	FIELD(24, project_record, folder, "folder", 0),
	FIELD_END,
};

static const struct field release_service_fields[] = {
	FIELD(1, release_service, name, "name", 0),
	FIELD(2, release_service, author, "author", 0),
	FIELD(3, release_service, image_id, "image_id", 0),
	FIELD_OBJ(4, release_service, spec, "spec", 0, service_spec_fields),
	FIELD_END,
};

#define RELEASE_NEEDS                                            \
	FIELD(1, release_record, project, "project", 0),         \
		FIELD(2, release_record, number, "number", 0),   \
		FIELD(3, release_record, images, "images", 0),   \
		FIELD(4, release_record, secrets, "secrets", 0), \
		FIELD(5, release_record, networks, "networks", 0)

const struct field release_needs_fields[] = { RELEASE_NEEDS, FIELD_END };

const struct field release_record_fields[] = {
	RELEASE_NEEDS,
	FIELD_LIST(6, release_record, services, "services", 0, release_service_fields,
	           struct release_service),
	FIELD(7, release_record, inputs, "inputs", 0),
	FIELD_KEEP_UNKNOWN(release_record, unknown),
	FIELD_END,
};

const struct field project_lock_fields[] = {
	FIELD(1, project_lock, project, "project", FIELD_NO_JSON),
	FIELD(2, project_lock, holder, "holder", 0),
	FIELD(3, project_lock, version, "version", 0),
	FIELD(4, project_lock, waits, "waits", 0),
	FIELD(5, project_lock, leaves, "leaves", 0),
	FIELD_END,
};

const struct field deploy_begin_fields[] = {
	FIELD(1, deploy_begin, project, "project", FIELD_NO_JSON),
	FIELD(2, deploy_begin, holder, "holder", 0),
	FIELD(3, deploy_begin, goal, "goal", 0),
	FIELD(4, deploy_begin, inputs, "inputs", 0),
	FIELD(5, deploy_begin, commit, "commit", 0),
	FIELD(6, deploy_begin, release, "release", 0),
	FIELD(7, deploy_begin, as_before, "as_before", FIELD_OMIT_EMPTY),
	FIELD(8, deploy_begin, as_now, "as_now", FIELD_OMIT_EMPTY),
	FIELD(9, deploy_begin, author, "author", 0),
	FIELD(10, deploy_begin, snapshot, "snapshot", FIELD_OMIT_EMPTY),
	FIELD(11, deploy_begin, restored, "restored", FIELD_OMIT_EMPTY),
	FIELD(12, deploy_begin, stops, "stops", FIELD_OMIT_EMPTY),
	FIELD_END,
};

const struct field deploy_end_fields[] = {
	FIELD(1, deploy_end, project, "project", FIELD_NO_JSON),
	FIELD(2, deploy_end, holder, "holder", 0),
	FIELD(3, deploy_end, succeeded, "succeeded", 0),
	FIELD(4, deploy_end, changed, "changed", 0),
	FIELD_END,
};

const struct field release_apply_fields[] = {
	FIELD(1, release_apply, project, "project", 0),
	FIELD(2, release_apply, holder, "holder", 0),
	FIELD(3, release_apply, release, "release", 0),
	FIELD_OBJ(4, release_apply, put, "put", 0, service_put_fields),
	FIELD_END,
};

const struct field project_volume_ensure_fields[] = {
	FIELD(1, project_volume_ensure, project, "project", 0),
	FIELD(2, project_volume_ensure, holder, "holder", 0),
	FIELD(3, project_volume_ensure, in_tree, "in_tree", 0),
	FIELD_OBJ(4, project_volume_ensure, writer, "writer", 0, container_fields),
	FIELD(5, project_volume_ensure, folder, "folder", 0),
	FIELD_END,
};

const struct field project_layout_set_fields[] = {
	FIELD(1, project_layout_set, project, "project", 0),
	FIELD(2, project_layout_set, holder, "holder", 0),
	FIELD_OBJ(3, project_layout_set, layout, "layout", 0, project_layout_fields),
	FIELD_END,
};

const struct field project_snapshot_set_fields[] = {
	FIELD(1, project_snapshot_set, project, "project", FIELD_NO_JSON),
	FIELD(2, project_snapshot_set, holder, "holder", 0),
	FIELD(3, project_snapshot_set, label, "label", 0),
	FIELD(4, project_snapshot_set, forget, "forget", FIELD_NO_JSON),
	FIELD_END,
};

const struct field project_restore_fields[] = {
	FIELD(1, project_restore, project, "project", FIELD_NO_JSON),
	FIELD(2, project_restore, holder, "holder", 0),
	FIELD(3, project_restore, snapshot, "snapshot", 0),
	FIELD(4, project_restore, taken, "taken", 0),
	FIELD(5, project_restore, volumes, "volumes", 0),
	FIELD(6, project_restore, undo, "undo", 0),
	FIELD_END,
};

const struct field project_copy_fields[] = {
	FIELD(1, project_copy, project, "project", FIELD_NO_JSON),
	FIELD(2, project_copy, holder, "holder", 0),
	FIELD_OBJ(3, project_copy, of, "of", 0, project_origin_fields),
	FIELD(4, project_copy, volumes, "volumes", 0),
	FIELD_END,
};

const struct field project_failover_fields[] = {
	FIELD(1, project_failover, project, "project", FIELD_NO_JSON),
	FIELD(2, project_failover, holder, "holder", 0),
	FIELD(3, project_failover, on, "on", 0),
	FIELD_END,
};

const struct field project_remove_fields[] = {
	FIELD(1, project_remove, project, "project", FIELD_NO_JSON),
	FIELD(2, project_remove, holder, "holder", FIELD_OMIT_EMPTY),
	FIELD(3, project_remove, volumes, "volumes", 0),
	FIELD(4, project_remove, done, "done", 0),
	FIELD_END,
};

bool project_name_is_valid(struct str name)
{
	return str_is_name(name, 1, PROJECT_NAME_MAX);
}

struct str project_rescue_command(struct arena *a, struct str project, struct str label)
{
	const size_t digits = strlen("0103112233"), room = PROJECT_NAME_MAX - strlen("rescue--");
	struct str time = str_drop(label, label.n > digits ? label.n - digits : 0);

	return arena_printf(a, "triton deploy -p rescue-%.*s-%.*s --from %.*s@%.*s",
	                    STR_ARG(str_head(project, room - digits)), STR_ARG(time),
	                    STR_ARG(project), STR_ARG(label));
}

struct str project_key(struct arena *a, struct str account, struct str name)
{
	return key_make(a, KEY_PROJECT, account, name);
}

struct str release_key(struct arena *a, struct str account, struct str project, int64_t number)
{
	return key_make(a, KEY_RELEASE, account, project,
	                arena_printf(a, "%lld", (long long)number));
}

struct str service_project(const struct service_spec *spec)
{
	if (!pairs_value(&spec->labels, LABEL_DEPLOY_SERVICE).n)
		return STR("");
	return pairs_value(&spec->labels, LABEL_STACK);
}

struct str labels_project(const struct pairs *labels)
{
	struct str stack = pairs_value(labels, LABEL_STACK);

	return stack.n ? stack : pairs_value(labels, "com.docker.compose.project");
}

struct str volume_project(const struct volume *v)
{
	struct str named = volume_name_project(v->name);

	return named.n ? named : labels_project(&v->labels);
}

bool volume_fails_over_with_project(const struct volume *v)
{
	return volume_fails_over(&v->options) && volume_project(v).n;
}

/* An undelete under another name takes the project's labels away, which makes it ordinary data.
 * A node volume never has those, and loses this one instead. */
bool volume_is_of_copy(const struct volume *v)
{
	struct str copy = pairs_value(&v->labels, LABEL_COPY);

	return copy.n && (str_eq(copy, volume_project(v)) ||
	                  pairs_get(&v->options, STR(OPTION_NODE_VOLUME_OF)));
}

bool release_is_kept(const struct project_record *p, int64_t number)
{
	for (size_t i = 0; i < p->releases.n; i++)
		if (p->releases.v[i].number == number)
			return p->releases.v[i].kept;
	return false;
}

int64_t release_current_at(const struct project_record *p, int64_t ns)
{
	for (size_t i = p->periods.n; i-- > 0;)
		if (p->periods.v[i].since.ns <= ns)
			return p->periods.v[i].number;
	return 0;
}

int64_t release_deployed_during(const struct project_record *p, int64_t from_ns, int64_t to_ns)
{
	for (const struct release_period *it = p->periods.v; it < p->periods.v + p->periods.n; it++)
		if (it->number && it->since.ns > from_ns && (it->began.ns ?: it->since.ns) <= to_ns)
			return it->number;
	return 0;
}
