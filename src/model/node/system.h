/* The protocol of `triton init`'s control socket, which the node role opens for the API. A client
 * sends one request, for an upgrade the image after it, and shuts its side down; init replies. */
#ifndef MODEL_SYSTEM_H
#define MODEL_SYSTEM_H

#include "model/node/disks.h"

#define SYSTEM_OS     "triton system" /* how node.os begins under init */
#define SYSTEM_SOCKET "init/control"  /* in the run directory */
#define SYSTEM_RECORDS                                                             \
	"init/records" /* during a trial: the record format of the fallback system \
	                */
#define SYSTEM_SLOT_BYTES  (256 << 20)
#define SYSTEM_TRAILER     512 /* an image ends with the digest of all before, padded to this size */
#define SYSTEM_MESSAGE_MAX (64 << 10)

enum system_action {
	SYSTEM_SHOW = 1,
	SYSTEM_REBOOT,
	SYSTEM_POWEROFF,
	SYSTEM_UPGRADE,
	SYSTEM_NETBOOT,
	SYSTEM_DISKS,
	SYSTEM_REPLACE_DISK,
	SYSTEM_RECOVERY_KEY,
};

struct system_request {
	int64_t action;
	int64_t seconds;        /* of network boot; 0 turns it off */
	struct str dhcp, token; /* of network boot, optional */
	struct str disk;        /* that goes into the mirror */
	bool erase;             /* it may hold data */
};
extern const struct field system_request_fields[];

struct system_reply {
	struct str slot, image, version, boot_id; /* of the running system; image is a digest */
	bool trial;                               /* it is new and not confirmed yet */
	struct str address;
	struct machine_disks disks; /* only for the two requests about them */
	struct str recovery_key;    /* likewise */
	int64_t error;              /* an errno value */
	struct str message;
};
extern const struct field system_reply_fields[];

/* One record with its length before it. Both block. */
int system_send(int fd, const struct field *f, const void *in, struct err *e);
int system_receive(struct arena *a, int fd, const struct field *f, void *out, struct err *e);

#endif
