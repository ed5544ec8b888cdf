/* Seeds from DRBD_VOLUME_SEEDS on: one volume with two copies. The arbiter and the nodes' plan
 * (sched/drbd_volume.h) are the program's. DRBD, the disks and the log are models.
 *
 * Nothing has a time. The leader promotes whenever it likes; views, commands and actions are late
 * by any amount; commands are repeated; roles and machines crash, and lose what was not flushed; a
 * standby's disk fails. The home must have every acknowledged write, and once the faults end both
 * copies must be in sync. Then the volume is removed with a write in flight. */
#ifndef SIM_DRBD_VOLUME_H
#define SIM_DRBD_VOLUME_H

#include <stdbool.h>
#include <stdint.h>

#define DRBD_VOLUME_SEEDS 2000000

bool drbd_volume_run_seed(uint64_t seed);

#endif
