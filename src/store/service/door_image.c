#include "store/service/door_image.h"

#include "model/command.h"
#include "model/image/image.h"
#include "model/keys.h"
#include "model/service/service.h"
#include "store/view_records.h"

#define TAGS KEY_IMAGE_TAG "/" OPERATOR_ACCOUNT "/"

/* 1 if there is a door, 0 or -1. */
static int template_read(struct view_txn *t, struct arena *a, struct task_template *out,
                         struct err *e)
{
	auto_records all =
		view_records(t, STR(KEY_SERVICE "/" OPERATOR_ACCOUNT "/"), service_fields, e);
	struct service s;

	while (RECORDS_NEXT(&all, &s))
		if (str_is(s.spec.name, DOOR_NAME) && !s.removed)
			return view_get(t, a, task_template_key(a, &s, s.spec.template),
			                task_template_fields, out, e);
	return all.failed ? -1 : 0;
}

int door_image_read(struct view_txn *t, struct arena *a, struct door_image *out, struct err *e)
{
	struct image_tag latest = { 0 }, bundled = { 0 };
	struct task_template door = { 0 };
	struct image image = { 0 };
	int found = template_read(t, a, &door, e);

	*out = (struct door_image){ 0 };
	if (found <= 0)
		return found;
	if (view_get(t, a, key_make(a, KEY_IMAGE, STR(OPERATOR_ACCOUNT), door.container.image_id),
	             image_fields, &image, e) < 0 ||
	    view_get(t, a, STR(TAGS DOOR_IMAGE), image_tag_fields, &latest, e) < 0 ||
	    view_get(t, a, STR(TAGS DOOR_IMAGE_BUNDLED), image_tag_fields, &bundled, e) < 0)
		return -1;
	out->architecture = image.architecture;
	out->built = image.created;
	out->own = !str_eq(latest.image_id, bundled.image_id);
	return 0;
}
