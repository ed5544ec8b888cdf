/* The parts of the original CloudAPI that do not exist here, so that clients are told why. */
#include "cloud/cloud.h"

#include <errno.h>

static const struct {
	const char *path; /* a glob, below the account */
	const char *what, *instead;
} missing[] = {
	{ "accesskeys/*", "changes to access keys", NULL },
	{ "volumes/*", "updates of a volume", NULL },
	{ "fabrics/*/networks/*", "updates of a network", "delete it and create it again" },
	{ "foreigndatacenters", "foreign data centers", NULL },
	{ "machines/*/exec", "commands in an instance", "use docker exec" },
};

int cloud_check_implemented(struct req *r, struct err *e)
{
	struct str account, path;

	str_cut(str_drop(r->head.path, 1), '/', &account, &path);
	for (size_t i = 0; i < sizeof missing / sizeof *missing; i++) {
		const char *instead = missing[i].instead;

		if (str_glob(str_of(missing[i].path), path))
			return err_set(e, ENOTSUP, "%s are not implemented%s%s", missing[i].what,
			               instead ? "; " : "", instead ? instead : "");
	}
	return 0;
}
