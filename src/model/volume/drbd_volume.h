/* A volume with copies=2 is an ext4 on a DRBD device, which writes to a file on the volume's home
 * and to one on its standby. The record below is the arbiter between the two (sched/drbd_volume.h).
 * It exists from when the volume has a home. Plain data. */
#ifndef MODEL_DRBD_VOLUME_H
#define MODEL_DRBD_VOLUME_H

#include "base/clock.h"
#include "model/image/image.h"
#include "model/volume/drbd_ports.h"

#define KEY_DRBD_VOLUME  "mirror"   /* /<account>/<volume>: struct drbd_volume */
#define KEY_DRBD_DISCARD "unmirror" /* /<node>/<DRBD volume id>: that node may delete its copy */

#define DRBD_READY "ready" /* node.drbd; anything else says what the node lacks */

#define DRBD_VOLUME_SIZE_MIN    (INT64_C(16) << 20)
#define DRBD_VOLUMES_OF_ACCOUNT 64
#define DRBD_VOLUME_APART_NS    (10 * NS_PER_MINUTE) /* then another node becomes the standby */
#define DRBD_VOLUME_RETRY_NS    NS_PER_MINUTE

struct drbd_volume {
	struct str account, volume;
	struct str id, secret; /* 32 hex digits each */
	int64_t slot, size;
	struct str home, standby; /* node ids. No standby: no node could be one */
	int64_t generation;       /* grows with each change of the nodes or of the next two */
	bool in_sync;             /* the standby has every write that was acknowledged */
	bool formatted;
	int64_t promoted; /* a generation; see drbd_volume_is_offered() */
	/* The rest decides nothing about the data. */
	struct field_time apart; /* since when the two are not connected; 0: they are */
	int64_t percent;         /* of a resync */
	struct str home_error, standby_error;
	bool standby_restarted;  /* since it last saw the home, so it would decline a promotion */
	struct str stuck;        /* why the volume could not leave its lost or drained home */
	struct field_time tried; /* the last CMD_DRBD_VOLUME_TEND */
	struct str unknown;
};
extern const struct field drbd_volume_fields[];
extern const struct field drbd_volume_public_fields[]; /* without the secret */

DEFINE_LIST(drbd_volumes, struct drbd_volume);

/* These numbers are stored. */
enum drbd_volume_verb {
	DRBD_VOLUME_REPORT,    /* either node: apart, restarted, percent, error */
	DRBD_VOLUME_ALONE,     /* either node: the standby may lack writes from here on */
	DRBD_VOLUME_IN_SYNC,   /* the home: it has seen both disks up to date */
	DRBD_VOLUME_FORMATTED, /* the home */
	DRBD_VOLUME_YIELD,     /* the home: its disk is of no use */
	DRBD_VOLUME_PROMOTE,   /* the leader: the roles are swapped */
	DRBD_VOLUME_DECLINE,   /* the home: it undoes its promotion, since it may lack writes */
};

struct drbd_volume_step {
	struct str volume, id;
	int64_t generation; /* of the record that the sender acted on */
	uint32_t verb;
	bool lease_over; /* DRBD_VOLUME_PROMOTE: that of the lost home */
	bool apart, restarted;
	int64_t percent;
	struct str error;
};
extern const struct field drbd_volume_step_fields[];

struct drbd_volume_census {
	int64_t volumes, degraded; /* degraded: with only one current copy */
};
extern const struct field drbd_volume_census_fields[];

struct str drbd_volume_key(struct arena *a, struct str account, struct str volume);
struct drbd_volume_step drbd_volume_step_of(const struct drbd_volume *m,
                                            enum drbd_volume_verb verb);
/* Whether the home is promoted, but has not taken over yet. The standby was the last to write. */
bool drbd_volume_is_offered(const struct drbd_volume *m);
/* "in sync", "catching up 40%" or "alone". */
struct str drbd_volume_state(struct arena *a, const struct drbd_volume *m);

bool volume_has_two_copies(const struct pairs *options);
/* `docker volume create -o copies=2,size=20g` sends one option. Makes two of it. */
void drbd_volume_options_split(struct arena *a, struct pairs *options);
/* EINVAL. `size`: what that option says, or 0. */
int drbd_volume_options_check(const struct pairs *options, int64_t size, struct err *e);

/* What a volume takes of its account's disk limit without being measured: both copies of one that
 * has two, or the snapshot that fills it. Otherwise 0. */
struct volume;
int64_t volume_booked_bytes(const struct volume *v);

#endif
