#include "store/gate/builds.h"

#include "codec/crypto/sha256.h"
#include "model/image/build.h"
#include "store/gate/project.h"
#include "store/project/read.h"

#include <errno.h>

struct str judge_confinement(const struct judge *j)
{
	return judge_is_limited_to_projects(j) ? j->user_id : STR_NONE;
}

struct str build_cache_prefix(struct arena *a, struct str confined_to)
{
	if (!confined_to.n)
		return STR(BUILD_CACHE_PREFIX);
	return arena_printf(a, BUILD_CACHE_PREFIX "%.12s-", sha256_hex(a, confined_to).p);
}

int judge_build_cache(const struct judge *j, struct str volume, struct err *e)
{
	if (!str_starts(volume, STR(BUILD_CACHE_PREFIX)) ||
	    str_starts(volume, build_cache_prefix(j->state.a, judge_confinement(j))))
		return 0;
	return err_set(e, EPERM,
	               "volume %.*s may be a cache of other projects' builds, and user %.*s is "
	               "limited to host names; use another name",
	               STR_ARG(str_head(volume, 100)), STR_ARG(j->request.user));
}

/* Anybody may begin a project, so one without a release counts as nobody's. */
static bool may_deploy(const struct judge *j, struct str project)
{
	struct project_record p;
	struct err refused;

	return project_get(j->state, j->account, project, &p, &refused) > 0 && p.current &&
	       judge_deploy(j, project, &refused) == 0;
}

int judge_image_name(const struct judge *sender, const struct image_tag *tag, struct str project,
                     struct err *e)
{
	struct judge giver = { .state = sender->state,
		               .account = sender->account,
		               .user_id = tag->confined_to,
		               .request = { .now_ns = sender->request.now_ns,
		                            .user = STR("(removed)") } };

	if (!tag->confined_to.n || str_eq(tag->confined_to, sender->user_id))
		return 0;
	if (judge_roles_read(&giver, NULL, e) == 0 && may_deploy(&giver, project))
		return 0;
	return err_set(e, EPERM,
	               "the image %.*s got its name from user %.*s, who is limited to host names; "
	               "pull it again, or accept it with `docker tag %.*s %.*s`",
	               STR_ARG(tag->ref), STR_ARG(giver.request.user),
	               STR_ARG(str_head(digest_hex(tag->image_id), 12)), STR_ARG(tag->ref));
}
