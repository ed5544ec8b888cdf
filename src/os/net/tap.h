/* Tap devices for virtual machines. */
#ifndef OS_NET_TAP_H
#define OS_NET_TAP_H

#include "base/err.h"

#include <sys/types.h>

/* Creates the persistent tap `name` in `netns`, which `owner` may open without capabilities, and
 * redirects frames between it and `link` with tc. DHCP requests stay on the tap. Root only. */
int tap_join(int netns, const char *name, const char *link, uid_t owner, struct err *e);

#endif
