/* The kernel's DRBD 8.4, set up by drbdsetup and drbdmeta of drbd-utils. A device is one resource
 * with one volume, named by its minor number. What takes an `err` blocks, so it is for a child
 * process; drbd_status() does not. */
#ifndef OS_DRBD_H
#define OS_DRBD_H

#include "base/arena.h"
#include "base/err.h"
#include "base/ip.h"

#define DRBD_MAJOR 147

enum drbd_link { DRBD_STANDALONE, DRBD_CONNECTING, DRBD_RESYNC, DRBD_CONNECTED };
enum drbd_disk {
	DRBD_DISKLESS, /* or failed */
	DRBD_STALE,    /* inconsistent, outdated or not known */
	DRBD_CONSISTENT,
	DRBD_UP_TO_DATE,
};

struct drbd_status {
	bool exists, primary;
	bool frozen; /* it has lost its peer, and completes no I/O until drbd_resume() */
	bool paused, paused_by_peer; /* its resync */
	enum drbd_link link;
	enum drbd_disk disk, peer_disk;
	int64_t unsynced; /* bytes */
};

/* `proc`: the text of /proc/drbd. */
struct drbd_status drbd_status(struct str proc, int minor);
int drbd_proc_read(struct arena *a, struct str *proc, struct err *e); /* empty without the module */

/* Loads the module. ENOTSUP says what this machine lacks, or that it has a device outside the
 * given minors. */
int drbd_probe(int first_minor, int last_minor, struct err *e);

/* Attaches the files "data" and "meta" in `dir`, which are made if they are not there. `direct`:
 * the data bypasses the page cache, which it cannot on a disk with sectors of 4096 bytes. */
int drbd_attach(int minor, int dir, int64_t size, bool *direct, struct err *e);

struct drbd_peers {
	struct ip self, other;
	uint16_t port;
};
/* Where the two have diverged, the secondary drops its own writes. */
int drbd_connect(int minor, const struct drbd_peers *p, struct str secret, struct err *e);
/* Without a word to the peer, so that a primary there freezes. */
int drbd_disconnect(const struct drbd_peers *p, struct err *e);
/* The secondary's disk becomes stale, and the primary does not freeze. If the peer does not agree,
 * it is as drbd_disconnect(). */
int drbd_part(const struct drbd_peers *p, struct err *e);
int drbd_pause_sync(int minor, struct err *e);
int drbd_resume_sync(int minor, struct err *e);

int drbd_primary(int minor, struct err *e); /* by force: whatever its disk holds */
int drbd_secondary(int minor, struct err *e);
int drbd_resume(int minor, struct err *e);
int drbd_down(int minor, struct err *e);

/* --- the ext4 on it --- */

int drbd_format(int minor, struct err *e); /* returns a detached mount of the empty file system */
int drbd_mount(int minor, int dir, const char *name, struct err *e);
/* Resumes the device and shuts the file system down, which fails all further I/O. A write that is
 * frozen may still succeed, though the peer lacks it. */
int drbd_abort(int minor, struct err *e);
/* Syncs and detaches each of its mounts, wherever they are, and removes the mount points. */
int drbd_unmount(int minor, struct err *e);

#endif
