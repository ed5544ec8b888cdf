/* Operations on an account's volumes. */
#include "api/api.h"

#include "api/network/ports.h"
#include "api/auth/users.h"
#include "api/volume/volume_snapshots.h"
#include "model/volume/binds.h"
#include "model/volume/drbd_volume.h"
#include "model/messages.h"
#include "model/volume/share.h"

#include <errno.h>

int volumes_read(struct req *r, struct view_txn *t, struct volumes *all, struct err *e)
{
	return view_list(t, &r->arena, key_prefix(&r->arena, "v", who(r)->login, STR_NONE), volume_fields, sizeof(*all->v), all, e);
}

int users_read(struct req *r, struct view_txn *t, struct users *users, struct err *e)
{
	struct containers all = { 0 };

	if (view_list(t, &r->arena, key_prefix(&r->arena, "c", who(r)->login, STR_NONE), container_brief_fields, sizeof(*all.v), &all, e))
		return -1;
	users_count(users, &all);
	return 0;
}

static int no_volume(struct str name, struct err *e)
{
	return err_set(e, ENOENT, "get %.*s" MSG_NO_SUCH_VOLUME, STR_ARG(str_head(name, 128)));
}

/* -1: not known, as Docker says of volumes whose files are elsewhere: memory, a host path, a node that is lost. */
int64_t volume_bytes(struct req *r, const struct volume *v)
{
	struct volume_call q = { who(r)->login, v->name };
	struct err ignored;
	int64_t bytes;

	if (v->node.n == 0)
		return 0;                             /* nothing has mounted it yet */
	if (pairs_get(&v->options, STR("type")) || api_count(r, v->node, OP_VOLUME_SIZE, volume_call_fields, &q, &bytes, &ignored))
		return -1;
	return bytes;
}

int api_volume_find(struct req *r, struct str name, struct volume *v, struct err *e)
{
	auto_view t = { 0 };
	struct err bad;
	int found;

	if (volume_name_check(name, &bad))
		return no_volume(name, e);
	if (api_view(r, &t, e))
		return -1;
	found = view_get(&t, &r->arena, key_make(&r->arena, "v", who(r)->login, name, STR_NONE), volume_fields, v, e);
	return found == 0 ? no_volume(name, e) : found < 0 ? -1 : 0;
}

/* For an ordinary account, o=bind means a path in its tree (model/volume/binds.h). */
static int host_path_confine(struct volume *v, struct err *e)
{
	if (volume_is_nfs(&v->options))
		return err_set(e, EPERM, "a volume that is NFS reaches into the machine itself and is for operator accounts only");
	if (volume_holds_binds(v->name))
		return err_set(e, EINVAL, "volume %.*s holds bind mounts and cannot have a type", STR_ARG(v->name));
	if (str_is(v->driver, DRIVER_SHARED))
		return err_set(e, EINVAL, "the option type is for the driver local");
	v->bind = v->options;
	v->options = (struct pairs){ 0 };
	return 0;
}

int api_volume_create(struct req *r, struct volume *in, struct volume *out, struct err *e)
{
	drbd_volume_options_split(&r->arena, &in->options);
	if (volume_options_check(&r->arena, &in->options, &in->size, &in->mode, e))
		return -1;
	if (volume_is_host_path(&in->options) && !who(r)->operator_ && host_path_confine(in, e))
		return -1;
	if (in->name.n && volume_name_check(in->name, e))
		return -1;
	if (pairs_get(&in->options, STR("from")))
		return api_volume_restore(r, in, out, e);
	if (api_command(r, CMD_VOLUME_CREATE, volume_fields, in, volume_fields, out, e))
		return -1;
	return 0;
}
