#include "model/backup/backup_rotation.h"

#include <sys/param.h>

int64_t backup_parts_due(const struct scheduled_backups *s, int64_t now_ns, int64_t every_ns)
{
	const struct backup_part *part = s->parts.v;
	int64_t due = 0, latest_ns = 0, days;

	if (s->parts.n != BACKUP_PARTS || s->damage.n)
		return BACKUP_WHOLE;
	for (int i = 0; i < BACKUP_PARTS; i++)
		latest_ns = MAX(latest_ns, part[i].read.ns);
	days = now_ns / NS_PER_DAY - latest_ns / NS_PER_DAY;
	if (days < 0) /* the time was set back */
		return BACKUP_WHOLE;
	for (int count = 0; count < BACKUP_PARTS / 2; count++) {
		int oldest = -1;

		for (int i = 0; i < BACKUP_PARTS; i++)
			if (!(due >> i & 1) &&
			    (oldest < 0 || part[i].read.ns < part[oldest].read.ns))
				oldest = i;
		if (count >= days && now_ns + every_ns - part[oldest].read.ns <= BACKUP_ROTATION_NS)
			return due;
		due |= INT64_C(1) << oldest;
	}
	return BACKUP_WHOLE; /* each part takes a run of restic, and the whole only one */
}

void backup_parts_note(struct arena *a, struct scheduled_backups *s, int64_t parts, int64_t now_ns)
{
	if (parts == BACKUP_WHOLE) {
		s->parts.v = arena_new_n(a, struct backup_part, BACKUP_PARTS);
		s->parts.n = BACKUP_PARTS;
		s->damage = STR_NONE;
	}
	if (s->parts.n != BACKUP_PARTS)
		return;
	s->verified.ns = now_ns;
	for (int i = 0; i < BACKUP_PARTS; i++) {
		if (parts >> i & 1)
			s->parts.v[i].read.ns = now_ns;
		s->verified.ns = MIN(s->verified.ns, s->parts.v[i].read.ns);
	}
}
