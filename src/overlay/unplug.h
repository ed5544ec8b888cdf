/* Takes the namespace of an ended container off its networks without deleting a link. */
#ifndef OVERLAY_UNPLUG_H
#define OVERLAY_UNPLUG_H

#include <stdbool.h>

/* True: all its links are down, so that its addresses may be another's while it exists. False after
 * any failure, and for one that has many links or a socket, which may still have data to send. */
bool overlay_unplug(int netns);

#endif
