#include "api/auth/confinement.h"

#include "api/handler.h"
#include "api/project/projects.h"
#include "image/reference.h"
#include "store/gate/builds.h"

struct str api_confinement(struct req *r)
{
	auto_arena a = ARENA_INIT;
	struct judge j;

	if (!who(r)->user.n)
		return STR_NONE;
	j = api_judge(r, &(struct view_txn){ 0 }, &a); /* only its roles are read */
	return judge_confinement(&j);
}

int image_name_authorize(struct req *r, struct view_txn *t, struct str name, struct str project,
                         struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct judge j = api_judge(r, t, &a);
	struct image_tag tag = { 0 };
	struct reference ref;

	if (str_starts(name, STR("sha256:")) || reference_parse(&a, name, &ref, NULL))
		return 0;
	reference_default_tag(&ref);
	if (view_get(t, &a, key_make(&a, KEY_IMAGE_TAG, j.account, reference_familiar(&a, &ref)),
	             image_tag_fields, &tag, e) < 0)
		return -1;
	return judge_image_name(&j, &tag, project, e);
}
