/* A machine's two maps, tags and metadata. POST merges, PUT replaces, DELETE removes one or all. */
#include "cloud/machine.h"
#include "model/container/vm.h"

#include <errno.h>

int metadata_check(const struct pairs *metadata, bool is_system, bool is_vm, struct err *e)
{
	for (size_t i = 0; i < metadata->n; i++) {
		struct str key = str_head(metadata->v[i].key, 64);

		if (str_is(key, "credentials") || str_starts(key, STR("sdc:")))
			return err_set(e, EINVAL, "the metadata key %.*s is reserved",
			               STR_ARG(key));
		if (!is_vm && str_is(key, VM_USER_DATA))
			return err_set(e, EINVAL, "containers run no cloud-init; use user-script");
		if (!is_system && !is_vm &&
		    (str_is(key, "user-script") || str_is(key, "root_authorized_keys")))
			return err_set(e, EINVAL,
			               "metadata %.*s has no effect on a Docker container",
			               STR_ARG(key));
	}
	return 0;
}

static int edit_read(struct req *r, struct map_edit *edit, struct err *e)
{
	struct params p;

	if (str_is(r->head.method, "DELETE")) {
		edit->remove = req_var(r, "key");
		edit->clear = !edit->remove.n;
		return 0;
	}
	if (params_read(r, &p, e))
		return -1;
	edit->clear = str_is(r->head.method, "PUT");
	edit->set = p.all;
	return 0;
}

/* Reads the machine again afterwards. */
static int edit_run(struct req *r, struct machine *m, bool tags, struct err *e)
{
	struct instance_change in = { .id = m->c.id };
	struct map_edit *edit = tags ? &in.tags : &in.metadata;
	const char *verb;

	if (edit_read(r, edit, e) ||
	    metadata_check(&in.metadata.set, m->c.is_system, container_is_vm(&m->c), e))
		return -1;
	if (in.tags.clear && !m->i.provisioned)
		return err_set(e, EINVAL,
		               "instance %.*s has read-only tags from Docker; set or delete the "
		               "others by name",
		               STR_ARG(m->c.name));
	verb = edit->clear ? "replace" : edit->remove.n ? "remove" : "set";
	in.audit = audit_entry_of(
		r, arena_printf(&r->arena, "%s_%s", verb, tags ? "tags" : "metadata").p);
	if (cloud_command(r, CMD_INSTANCE_EDIT, instance_change_fields, &in, e))
		return -1;
	return machine_find(r, in.id, m, e);
}

static int serve(struct req *r, bool tags, struct err *e)
{
	struct arena *a = &r->arena;
	struct str key = req_var(r, "key");
	const struct str *value;
	struct machine m;
	struct pairs map;

	if (machine_of(r, &m, e) || (!cloud_is_read(r) && edit_run(r, &m, tags, e)))
		return -1;
	if (str_is(r->head.method, "DELETE"))
		return reply_empty(r, 204, e);
	map = tags ? machine_tags(a, &m)
	           : machine_metadata(a, &m, req_query_bool(r, "credentials"));
	if (!key.n)
		return cloud_reply(r, 200, scalars_encode(a, &map), e);
	value = pairs_get(&map, key);
	if (!value)
		return err_set(e, ENOENT, "%s %.*s does not exist", tags ? "tag" : "metadata",
		               STR_ARG(str_head(key, 64)));
	if (str_starts(req_header(r, "Accept"), STR("text/plain")))
		return reply_text(r, 200, "text/plain", scalar_text(a, *value), e);
	return cloud_reply(r, 200, *value, e);
}

int cloud_tags(struct req *r, struct err *e)
{
	return serve(r, true, e);
}

int cloud_metadata(struct req *r, struct err *e)
{
	return serve(r, false, e);
}
