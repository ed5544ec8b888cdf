/* The serial of the public DNS zone: cluster.serial_base plus the revision. A restore or a recovery
 * takes the revision back, and secondaries ignore a serial that is not higher (RFC 1982), so both
 * raise the base by more than the revisions that can have been lost. Pure. */
#ifndef MODEL_SERIAL_H
#define MODEL_SERIAL_H

#include "model/image/image.h"

#define SERIAL_RECOVERY_STEP (1 << 22)
#define SERIAL_RESTORE_STEP  (1 << 24) /* covers recoveries since the backup */
#define SERIAL_PER_SECOND    64        /* of a backup's age: a second restore of it goes higher */
#define SERIAL_STEP_MAX      (INT32_MAX - SERIAL_RESTORE_STEP) /* more would compare as lower */

static inline uint32_t serial_of(const struct cluster *dc, int64_t revision)
{
	return (uint32_t)(dc->serial_base + revision);
}

static inline int64_t serial_restore_step(int64_t age_s)
{
	int64_t step = SERIAL_RESTORE_STEP + (age_s > 0 ? age_s : 0) * SERIAL_PER_SECOND;

	return step < SERIAL_STEP_MAX ? step : SERIAL_STEP_MAX;
}

#endif
