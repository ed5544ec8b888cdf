/* The node's part in volumes with two copies: it observes each DRBD device and does what
 * drbd_volume_plan() says (sched/drbd_volume.h). The home mounts the device on the volume's _data.
 * Devices and mounts outlive this role.
 *
 *   <data>/fs/mirrors/<id>/   data, meta; volume, which names it for people
 *   <run>/mirrors/<slot>/     id; attached; peers; a lock for each lane
 *
 * Whatever touches a frozen device blocks, so every action is a child process. */
#ifndef NODE_VOLUME_DRBD_VOLUMES_H
#define NODE_VOLUME_DRBD_VOLUMES_H

#include "model/volume/migration.h"
#include "node/node.h"
#include "sched/drbd_volume.h"

#define DRBD_VOLUMES_DIR "fs/mirrors"

struct str drbd_volumes_capability(void); /* for node.drbd. The first call loads the module */
void drbd_volumes_sync(struct node_role *n, struct view_txn *t); /* the state has changed */

/* Before the files of a volume are used here. EAGAIN: they are not mounted yet. EIO: they could not
 * be set up, and why. */
int drbd_volumes_check(struct node_role *n, struct view_txn *t, struct str account,
                       struct str volume, struct err *e);
int drbd_volumes_check_container(struct node_role *n, struct view_txn *t, const struct container *c,
                                 struct err *e);
bool drbd_volumes_has(struct view_txn *t, struct str account, struct str volume);

/* Unmounts the held volumes of a move or restore. True: that is done. */
bool drbd_volumes_release(const struct migration *m);
/* Takes all devices down, once the containers have stopped. True: done, or given up. */
bool drbd_volumes_close(struct node_role *n);

/* --- node/volume/drbd_volume_jobs.c --- */

struct drbd_volume_job {
	enum drbd_volume_action action;
	int minor;
	int run;                          /* the slot's directory */
	const struct drbd_volume *record; /* NULL for what takes a device down */
	int64_t created_ns;               /* of the volume */
	struct drbd_peers peers;
	uid_t copy_uid; /* for DO_FORMAT, as in struct copy_worker */
	bool operator_;
};
/* blocks */
int drbd_volume_job_run(struct runtime *rt, const struct drbd_volume_job *j, struct err *e);
bool drbd_volume_peers_read(int run, struct drbd_peers *out); /* of the last DO_CONNECT */
/* Deletes the copies that the state has given up, and sets aside those that it does not know.
 * `in_use`: ids. */
void drbd_volume_files_sweep(struct node_role *n, struct view_txn *t, const struct strs *in_use);
/* Closes each port to all but its peer. */
int drbd_ports_guard(const char *instance, const struct drbd_peers *all, size_t n, struct err *e);

#endif
