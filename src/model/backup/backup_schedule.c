#include "model/backup/backup_schedule.h"

const struct field backup_access_fields[] = {
	FIELD(0, backup_access, key, "key", 0),
	FIELD(0, backup_access, ca, "ca", 0),
	FIELD(0, backup_access, env, "env", 0),
	FIELD_END,
};

const struct field backup_schedule_fields[] = {
	FIELD(0, backup_schedule, enabled, "enabled", 0),
	FIELD(0, backup_schedule, paused, "paused", FIELD_OMIT_EMPTY),
	FIELD(0, backup_schedule, dest, "dest", FIELD_OMIT_EMPTY),
	FIELD(0, backup_schedule, every, "every", FIELD_OMIT_EMPTY),
	FIELD(0, backup_schedule, keep, "keep", FIELD_OMIT_EMPTY),
	FIELD_OBJ(0, backup_schedule, access, "access", FIELD_OMIT_EMPTY, backup_access_fields),
	FIELD(0, backup_schedule, nodes, "nodes", FIELD_OMIT_EMPTY),
	FIELD(0, backup_schedule, job.state, "state", FIELD_OMIT_EMPTY),
	FIELD(0, backup_schedule, job.last_run, "last_run", FIELD_OMIT_EMPTY),
	FIELD(0, backup_schedule, job.next_run, "next_run", FIELD_OMIT_EMPTY),
	FIELD(0, backup_schedule, last_good, "last_good", FIELD_OMIT_EMPTY),
	FIELD(0, backup_schedule, error, "error", FIELD_OMIT_EMPTY),
	FIELD(0, backup_schedule, endpoint, "endpoint", FIELD_OMIT_EMPTY),
	FIELD(0, backup_schedule, verified, "verified", FIELD_OMIT_EMPTY),
	FIELD(0, backup_schedule, versioned, "versioned", FIELD_OMIT_EMPTY),
	FIELD(0, backup_schedule, former, "former", FIELD_OMIT_EMPTY),
	FIELD(0, backup_schedule, former_good, "former_good", FIELD_OMIT_EMPTY),
	FIELD(0, backup_schedule, exclusive, "exclusive", FIELD_OMIT_EMPTY),
	FIELD(0, backup_schedule, matches, "matches", FIELD_OMIT_EMPTY),
	FIELD_END,
};

const struct field lost_blobs_fields[] = {
	FIELD(1, lost_blobs, ids, "ids", 0),
	FIELD_END,
};

const struct field images_restored_fields[] = {
	FIELD(1, images_restored, lost, "lost", 0),
	FIELD(2, images_restored, restored, "restored", 0),
	FIELD_END,
};

const struct field backup_finding_fields[] = {
	FIELD(0, backup_finding, repository, "repository", FIELD_REQUIRED),
	FIELD(0, backup_finding, clusters, "clusters", 0),
	FIELD(0, backup_finding, versioned, "versioned", 0),
	FIELD_END,
};

struct str backup_endpoint(struct str dest, const struct pairs *env)
{
	const struct str *url = pairs_get(env, STR("AWS_ENDPOINT_URL_S3"))
	                                ?: pairs_get(env, STR("AWS_ENDPOINT_URL"));

	if (!str_starts(dest, STR("s3://")))
		return STR_NONE;
	return url && url->n ? str_head(*url, url->n - str_ends(*url, STR("/")))
	                     : STR(BACKUP_AMAZON);
}
