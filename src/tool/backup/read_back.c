/* A backup of the schedule counts when its job has read it back, with the key that the operator
 * has given (model/backup/backup_rotation.h). */
#include "tool/backup/backup.h"

#include "model/backup/backup_rotation.h"
#include "model/backup/backup_schedule.h"
#include "tool/request.h"

#include <errno.h>

int backup_report_damage(struct admin *c, struct str repository, struct err *e)
{
	const struct backup_step found = { STR("read"), STR(BACKUP_JOB), .error = str_of(e->msg),
		                           .place.repository = repository };

	if (backup_step(c, &found, NULL, &(struct err){ 0 }) == 0)
		e->code = EUCLEAN;
	return -1;
}

/* To restic, a file that it cannot fetch during an outage is damaged too. */
static bool is_damage(struct restic *repo, const struct err *why)
{
	return why->code == EBADMSG &&
	       restic_list(repo, &(struct stored){ 0 }, &(struct err){ 0 }) == 0;
}

void backup_diagnose(struct admin *c, struct restic *repo, struct err *e)
{
	struct err why;

	if (e->code != ECOMM || restic_list(repo, &(struct stored){ 0 }, &why) ||
	    restic_check(repo, 0, &why) == 0 || !is_damage(repo, &why))
		return;
	*e = why;
	backup_report_damage(c, repo->id, e);
}

int backup_read_back(struct admin *c, struct restic *repo, struct str name, struct err *e)
{
	struct backup_step done = { STR("read"), name, .place.repository = repo->id };
	struct backup_schedule schedule = { 0 };
	struct backup_status status = { 0 };
	int64_t every_ns;

	if (backup_status_get(c, &status, e) ||
	    admin_ask(c, "GET", STR(BACKUP_SCHEDULE_ROUTE), backup_schedule_fields, &schedule, e))
		return -1;
	if (!str_eq(status.scheduled.pending.name, name)) /* as until all nodes are upgraded */
		return 0;
	if (!clock_parse_span(schedule.every, &every_ns))
		every_ns = NS_PER_DAY;
	done.parts =
		backup_parts_due(&status.scheduled, status.scheduled.pending.started.ns, every_ns);
	if (backup_verify(repo, name, done.parts, &(struct backup_totals){ 0 }, e) == 0 ||
	    e->code == ENODATA) /* a partial backup is intact too */
		return backup_step(c, &done, NULL, e);
	if (is_damage(repo, e))
		return backup_report_damage(c, repo->id, e);
	err_wrap(e, "backup %.*s is stored, but was not read back", STR_ARG(name));
	backup_step(c, &(struct backup_step){ STR("end"), name, .error = str_of(e->msg) }, NULL,
	            &(struct err){ 0 });
	return -1;
}
