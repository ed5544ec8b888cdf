/* A volume with copies=2 is an ext4 on a DRBD device, which writes to a file on the volume's home
 * and to one on its standby. The record below is the arbiter between the two (sched/mirror.h). It
 * exists from when the volume has a home. Plain data. */
#ifndef MODEL_MIRROR_H
#define MODEL_MIRROR_H

#include "base/clock.h"
#include "model/image.h"
#include "model/mirror_ports.h"

#define KEY_MIRROR   "mirror"   /* /<account>/<volume>: struct volume_mirror */
#define KEY_UNMIRROR "unmirror" /* /<node>/<mirror id>: that node may delete its copy */

#define DRBD_READY "ready" /* node.drbd; anything else says what the node lacks */

#define MIRROR_SIZE_MIN    (INT64_C(16) << 20)
#define MIRRORS_OF_ACCOUNT 64
#define MIRROR_APART_NS    (10 * NS_PER_MINUTE) /* then another node becomes the standby */
#define MIRROR_RETRY_NS    NS_PER_MINUTE

struct volume_mirror {
	struct str account, volume;
	struct str id, secret; /* 32 hex digits each */
	int64_t slot, size;
	struct str home, standby; /* node ids. No standby: no node could be one */
	int64_t generation;       /* grows with each change of the nodes or of the next two */
	bool in_sync;             /* the standby has every write that was acknowledged */
	bool formatted;
	int64_t promoted; /* a generation; see mirror_is_offered() */
	/* The rest decides nothing about the data. */
	struct field_time apart; /* since when the two are not connected; 0: they are */
	int64_t percent;         /* of a resync */
	struct str home_error, standby_error;
	bool standby_restarted;  /* since it last saw the home, so it would decline a promotion */
	struct str stuck;        /* why the volume could not leave its lost or drained home */
	struct field_time tried; /* the last CMD_MIRROR_TEND */
	struct str unknown;
};
extern const struct field mirror_fields[];
extern const struct field mirror_public_fields[]; /* without the secret */

struct volume_mirrors {
	struct volume_mirror *v;
	size_t n;
};

enum mirror_verb {                   /* stored numbers */
	           MIRROR_REPORT,    /* either node: apart, restarted, percent, error */
	           MIRROR_ALONE,     /* either node: the standby may lack writes from here on */
	           MIRROR_IN_SYNC,   /* the home: it has seen both disks up to date */
	           MIRROR_FORMATTED, /* the home */
	           MIRROR_YIELD,     /* the home: its disk is of no use */
	           MIRROR_PROMOTE,   /* the leader: the roles are swapped */
	           MIRROR_DECLINE, /* the home: it undoes its promotion, since it may lack writes */
};

struct mirror_step {
	struct str volume, id;
	int64_t generation; /* of the record that the sender acted on */
	uint32_t verb;
	bool lease_over; /* MIRROR_PROMOTE: that of the lost home */
	bool apart, restarted;
	int64_t percent;
	struct str error;
};
extern const struct field mirror_step_fields[];

struct mirror_census {
	int64_t volumes, degraded; /* degraded: with only one current copy */
};
extern const struct field mirror_census_fields[];

struct str mirror_key(struct arena *a, struct str account, struct str volume);
struct mirror_step mirror_step_of(const struct volume_mirror *m, enum mirror_verb verb);
/* Whether the home is promoted, but has not taken over yet. The standby was the last to write. */
bool mirror_is_offered(const struct volume_mirror *m);
/* "in sync", "catching up 40%" or "alone". */
struct str mirror_state(struct arena *a, const struct volume_mirror *m);

bool volume_is_mirrored(const struct pairs *options);
/* `docker volume create -o copies=2,size=20g` sends one option. Makes two of it. */
void mirror_options_split(struct arena *a, struct pairs *options);
/* EINVAL. `size`: what that option says, or 0. */
int mirror_options_check(const struct pairs *options, int64_t size, struct err *e);

#endif
