/* The account's changes of snapshots through Manta and S3. */
#include "manta/manta.h"

#include "api/volume/volume_snapshots.h"
#include "object/reserved.h"

int manta_snapshot_release(struct req *r, struct objects o, struct object_name name, struct err *e)
{
	struct volume_snapshot s = { 0 };
	struct object_path path;
	struct object existing;
	struct err absent;

	if (o.for_client || !str_contains(name.path, SNAPSHOTS_BUCKET) ||
	    object_path_parse(o.a, name.path, &path, &absent) ||
	    !path_names_a_snapshot(&path, &s.volume) ||
	    object_stat_name(o, name, &existing, &absent))
		return 0;
	if (str_is(r->head.method, "PUT"))
		reply_header(r, "Warning",
		             STR("299 triton \"This changes a snapshot of a volume\""));
	s.name = path.names.v[path.names.n - 1];
	s.path = path.text;
	return api_volume_snapshot_release(r, &s, e);
}
