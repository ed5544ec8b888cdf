/* Who is calling on a container's /var/run/docker.sock: the creator of that container, without an
 * operator's rights. */
#include "docker/docker.h"

#include "api/auth/access.h"
#include "api/auth/revocation.h"
#include "base/find.h"
#include "model/volume/binds.h"

#include <errno.h>

/* The records are read for each request: an open connection does not outlive its rights. */
static int by_container(struct req *r, struct principal *p, struct err *e)
{
	auto_view t = { 0 };
	struct arena *a = &r->arena;
	struct credential creator = { 0 };
	struct container c = { 0 };
	const struct mount_point *mount;

	if (api_view(r, &t, e) ||
	    view_get_raw(&t, a, key_make(a, KEY_CONTAINER_OWNER, r->origin), &creator.account, e) <
	            0 ||
	    view_get(&t, a, key_make(a, KEY_CONTAINER, creator.account, r->origin),
	             container_fields, &c, e) < 0)
		return -1;
	mount = FIND_BY(&c.mounts, type, STR("socket"));
	if (!mount)
		return err_set(e, EACCES, "the container of this socket was removed");
	creator.user = mount->name;
	if (api_authenticate(&t, a, &creator, p, e))
		return -1;
	p->operator_ = mount_is_operator_socket(mount) && str_is(c.account, OPERATOR_ACCOUNT);
	if (!str_eq(p->user_id, creator.user)) /* another user is named like that id */
		return err_set(e, EACCES, "the user who created this container was removed");
	return 0;
}

int authorize_guest(struct req *r, struct err *e)
{
	struct principal *p = arena_new(&r->arena, struct principal);

	r->principal = p;
	if (r->endpoint && r->endpoint->flags & PUBLIC)
		return version_check(r, e);
	if (api_fresh(api_of(r), &r->arena, e) || by_container(r, p, e) || version_check(r, e))
		return -1;
	if (!p->operator_ && r->endpoint &&
	    (str_starts(str_of(r->endpoint->path), STR("/triton/")) || r->endpoint->flags & ADMIN))
		return err_set(e, EPERM, "a container's socket serves only the Docker API");
	return api_admit(r, e) ? -1 : docker_authorize_user(r, e);
}
