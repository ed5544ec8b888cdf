/* The parts of commands that live in files of their own, or that another command borrows. */
#ifndef TOOL_VERBS_H
#define TOOL_VERBS_H

#include "model/admin.h"
#include "tool/admin.h"

int node_disk(struct admin *c, char **word, struct err *e);         /* disks.c */
int node_df(struct admin *c, char **word, struct err *e);           /* node_df.c */
int node_report_write(struct admin *c, char **word, struct err *e); /* node_report.c */
int datacenter_rotate(struct admin *c, char **word, struct err *e); /* rotate.c */

/* system.c: for nodes that run triton's system image. */
int node_reboot(struct admin *c, char **word, struct err *e);
int node_poweroff(struct admin *c, char **word, struct err *e);
int node_upgrade(struct admin *c, char **word, struct err *e);

/* volume.c: `drain --move-data`, and a line for each thing that a drain leaves on the node. */
int node_evacuate(struct admin *c, const char *node, struct err *e);
int node_print_staying(struct admin *c, const char *node, struct err *e);

/* --- what `triton account add` shares with `triton key add` (key.c) --- */

/* A public key file as UTF-8, for the api role to parse. A private key is rejected, never sent. */
int key_file_read(struct admin *c, const char *path, struct str *text, struct err *e);

/* The keys that the response says were added. Prints its warnings to stderr. */
int key_response_read(struct admin *c, struct str response, struct account_keys *added,
                      struct err *e);

/* --- tenants.c: warnings of what will not hold. They never fail a command that has worked --- */

void tenant_problems_warn(struct admin *c);
void missing_quotas_warn(struct admin *c);
void missing_prices_warn(struct admin *c);

/* --- io_weights.c --- */

/* One line for each cause. Silent about nodes that did not report. */
void io_weights_warn(struct arena *a, const struct node_statuses *nodes, FILE *out);

/* --- storage.c and its verbs --- */

void storage_health_print(struct arena *a, const struct storage_health *h);

/* service.c: follows the migrations that a restore of the volume has made due. */
int migrations_await(struct admin *c, struct str volume, struct err *e);

/* storage_adopt.c: brings the blob files below `from` into the local node's directory. */
int storage_import(struct admin *c, const char *from, struct err *e);
int storage_bucket_set(struct admin *c, struct str url, struct err *e); /* or "off" */

/* --- door.c --- */

/* Moves a door that is on to the newest image, and waits for that. */
int door_update(struct admin *c, struct err *e);

/* `triton account domain ...`; argv[0] is "domain". */
int account_domain_main(int argc, char **argv);

/* `triton datacenter set certificate NAME`. Waits for the certificate. */
int door_certificate_set(struct admin *c, const char *name, struct err *e);

#endif
