/* Where init keeps things, and access to small files. The services of init share no memory: each
 * publishes its result as a file in INIT_DIR. */
#ifndef BOOT_FILES_H
#define BOOT_FILES_H

#include "boot/conf.h"
#include "boot/lease.h"

#define TRITON     "/usr/bin/triton"
#define LIB_DIR    "/usr/lib/triton"
#define RUN_DIR    "/run/triton"
#define DATA_DIR   "/var/lib/triton"
#define INIT_DIR   RUN_DIR "/init"
#define SYSTEM_DIR DATA_DIR "/system"

#define LOADING_FILE  INIT_DIR "/loading"     /* exists while drivers are being loaded */
#define MODULES_FILE  INIT_DIR "/modules"     /* those that serve needs are loaded */
#define CONF_FILE     INIT_DIR "/triton.conf" /* the settings in effect */
#define STICK_FILE    INIT_DIR "/stick"       /* the partition that they came from, if any */
#define DISKS_FILE    INIT_DIR "/disks" /* the disk that has the system, once the data is mounted */
#define SLOT_FILE     INIT_DIR "/slot"  /* the slot that an upgrade must leave alone */
#define LEASE_FILE    INIT_DIR "/lease"
#define CLOCK_FILE    INIT_DIR "/clock"    /* setting the time was tried */
#define URL_FILE      INIT_DIR "/url"      /* for `triton setup`, once serve is ready */
#define TRIAL_FILE    INIT_DIR "/trial"    /* exists until a new system is confirmed */
#define REPAIRED_FILE INIT_DIR "/repaired" /* this boot has repaired the file system */
#define READY_FILE    INIT_DIR "/ready"

#define STORED_CONF      SYSTEM_DIR "/triton.conf"
#define FIRST_CONF       SYSTEM_DIR "/first.conf" /* until then, if the installer was overwritten */
#define RECOVERY_KEY     SYSTEM_DIR "/recovery-key"  /* of the encrypted data partition */
#define STORED_OPERATORS SYSTEM_DIR "/operator-keys" /* the last known, for when serve is down */
#define STORED_MAC       SYSTEM_DIR "/mac"           /* of the link that last had the address */
#define STORED_ADDRESS   SYSTEM_DIR "/address"       /* that it had, with its prefix length */
#define STORED_RECORDS   SYSTEM_DIR "/records" /* the format of the system before an upgrade */

bool file_exists(const char *path);
int file_load(struct arena *a, const char *path, struct str *out,
              struct err *e); /* up to CONF_MAX */
int file_store(const char *path, struct str text,
               struct err *e);                                  /* atomic, durable, for root only */
int file_put(const char *path, struct str text, struct err *e); /* overwrites in place */

/* The text of a file without white space at its ends; "" if it cannot be read. */
const char *file_value(struct arena *a, const char *format, ...)
	__attribute__((format(printf, 2, 3)));
struct strs file_names(struct arena *a, const char *dir); /* sorted; none if it cannot be read */

/* The VALUE of the word KEY=VALUE in `text`, or "". */
const char *property(struct arena *a, const char *text, const char *key);
const char *kernel_option(struct arena *a, const char *key);

/* Upgrades, network boot and changes of the mirror exclude each other. Returns a descriptor that
 * holds the lock. EAGAIN: the node is not ready. EBUSY: somebody has held it for 20 s. */
int change_begin(struct err *e);

int conf_load(struct arena *a, const char *path, struct conf *c,
              struct err *e); /* for this machine */
struct lease lease_load(struct arena *a);
struct strs physical_links(struct arena *a);
const char *link_mac(struct arena *a, const char *link);

#endif
