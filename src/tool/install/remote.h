/* Commands as root on another machine, through the system's ssh. A machine is logged in to once,
 * and all commands share that connection, which ends with this process. They run one at a time,
 * since a hardened sshd allows only one session beside the login. Everything blocks. */
#ifndef TOOL_INSTALL_REMOTE_H
#define TOOL_INSTALL_REMOTE_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"

#include <sys/types.h>

#define REMOTE_OUTPUT_MAX (64 << 20)

struct remote {
	const char *target; /* USER@HOST, as it was typed */
	const char *socket; /* of the shared connection */
	const char *sudo;   /* what goes before a command; empty for root */
	struct buf password;
	pid_t ssh;             /* which holds the connection; 0: none */
	int ssh_input;         /* it ends when this is closed */
	struct str login_pid;  /* of a process there that ends with it */
	struct str client;     /* this machine's address, as sshd sees it */
	struct pairs settings; /* as `ssh -G` prints them */
	struct str host;       /* the name or address that ssh connects to */
	int64_t ssh_port;      /* on which sshd listens there */
};

/* `key` is a file for ssh's -i, or NULL. ssh and sudo may ask on the terminal. */
int remote_open(struct arena *a, struct remote *r, const char *key, struct err *e);
void remote_close(struct remote *r);

/* Runs `command`, a line that means the same in every shell, on `input` followed by the contents of
 * `file`, unless that is -1. If it fails, `e` has the end of what it wrote to stderr. */
int remote_run(struct arena *a, struct remote *r, const char *command, struct str input, int file,
               struct str *output, struct err *e);

#endif
