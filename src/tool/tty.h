/* Asking the person at the terminal, even when stdin and stdout are something else: always /dev/tty. Blocks. */
#ifndef TOOL_TTY_H
#define TOOL_TTY_H

#include "base/buf.h"
#include "base/err.h"

/* A line without echo, into `out` (caller uses buf_wipe). Errors: ENOTTY "there is no terminal", EINTR at Ctrl-C or end of file. */
int tty_secret(const char *prompt, struct buf *out, struct err *e);

/* "... [y/N] ": 1 yes, 0 no. Errors: ENOTTY. */
int tty_confirm(const char *question, struct err *e);

/* Before a file is written whose name, without '/' or '.', may be a word that was meant otherwise: asks whether `what` is to go there.
 * It asks only if both stdin and stdout are a terminal, so a program may use any name. Errors: ECANCELED. */
int tty_confirm_file(const char *name, const char *what, struct err *e);

/* From now on, SIGINT and SIGTERM print `advice`, which must stay valid, and end the process. NULL: they end it silently again. */
void tty_on_interruption(const char *advice);
void tty_leave_signals(void); /* for a role: from now on that does nothing */

#endif
