/* Volumes that containers use from other nodes: served by their home (volume/share/share.h), or
 * NFS. */
#ifndef MODEL_SHARE_H
#define MODEL_SHARE_H

#include "codec/field.h"

/* Whoever asks a served volume for this attribute has its home call syncfs(2). */
#define SHARE_SYNC_XATTR "system.triton.sync"

#define DRIVER_SHARED "tritonnfs"

/* On a directory of a served volume: flock(LOCK_EX | LOCK_NB) on the home. FUSE keeps flock(2) of
 * a directory local. */
#define SHARE_IOCTL_FILL 0x74f1

#define SHARE_DIAL_MS 10000

struct share_call {
	struct str account, container, volume;
	int64_t created_ns; /* of the volume */
	uint64_t mount;     /* random; the same in all sessions of one mount */
	struct str
		keys; /* a struct share_keys; none: only ask whether the mount is still allowed */
	struct str node; /* of the client; older nodes do not say it */
	bool pausable;   /* its client and both nodes know handovers */
};
extern const struct field share_call_fields[];

bool volume_driver_known(struct str driver);            /* "" too */
struct str volume_type_of(const struct pairs *options); /* "": a directory on its home */
bool volume_is_nfs(const struct pairs *options);

#endif
