/* Commands as root on another machine, through the system's ssh. A machine is logged in to once,
 * and all commands share that connection, which ends with this process. Everything blocks. */
#ifndef TOOL_INSTALL_REMOTE_H
#define TOOL_INSTALL_REMOTE_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"

#include <sys/types.h>

#define REMOTE_OUTPUT_MAX (64 << 20)

/* A command that runs until its input is closed. */
struct held_command {
	pid_t pid; /* 0: none */
	int input;
};

struct remote {
	const char *target; /* USER@HOST, as it was typed */
	const char *socket; /* of the shared connection */
	const char *sudo;   /* what goes before a command; empty for root */
	struct buf password;
	struct held_command login;
	struct str host;  /* the name or address that ssh connects to */
	int64_t ssh_port; /* on which sshd listens there */
};

/* `key` is a file for ssh's -i, or NULL. ssh and sudo may ask on the terminal. */
int remote_open(struct arena *a, struct remote *r, const char *key, struct err *e);
void remote_close(struct remote *r);

/* Runs `command`, a line that means the same in every shell, on `input` followed by the contents of
 * `file`, unless that is -1. If it fails, `e` has the end of what it wrote to stderr. */
int remote_run(struct arena *a, struct remote *r, const char *command, struct str input, int file,
               struct str *output, struct err *e);

/* Starts `command`, and returns when it has printed a line that begins with "ready". */
int remote_hold(struct arena *a, struct remote *r, const char *command, struct held_command *out,
                struct err *e);
void remote_release(struct held_command *c);

#endif
