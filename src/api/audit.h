/* Which requests go into the audit log, and what it says about them (docs/access/security.md). Only
 * what is listed here is recorded: never a body, a header with credentials, or an error message,
 * which may quote the body. */
#ifndef API_AUDIT_H
#define API_AUDIT_H

#include "api/api.h"
#include "audit/files.h"
#include "audit/line.h"

/* `triton ssh-command` names its client in this header: "ACCOUNT KEY ADDRESS", each "-" if it is
 * not known. Only root on the local socket is believed. */
#define AUDIT_SSH_HEADER    "Triton-Ssh"
#define AUDIT_SSH_ROUTE     "/triton/v1/audit/ssh"
#define SSH_HAND_OVER_ROUTE "/triton/v1/access/hand-over"

/* Call it once r->status is set, before the client can see that. `api` names the protocol. */
void audit_request(struct req *r, const char *api);

/* The state has accepted a command. Takes ids and names from its result (`of` may be NULL) and its
 * payload. */
void audit_command(struct req *r, int cmd, const struct field *f, const void *in,
                   const struct field *of, const void *out);

/* For a request whose path names only an exec. */
void audit_container(struct req *r, struct str id);

/* --- audit_writer.c --- */

void audit_writer_start(struct ipc_client *serve); /* before any request */

/* Sets the entry's time. Refusals without an account are rate-limited. Blocks on the disk. */
void audit_write(struct arena *a, enum audit_log log, struct audit_line *entry);

#endif
