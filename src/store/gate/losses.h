/* The gate's record of what a command has cost an account that did not send it
 * (model/account/loss.h). It compares the records before and after, so no command can forget to
 * report a loss.
 *
 * What a service replaces by design is no loss: a task, its files and its anonymous volumes. Nor is
 * what an account has ordered in advance, such as --rm, a lifecycle rule or a snapshot's expiry.
 * Three losses change no record of their owner, and are recorded where they happen: objects that go
 * with a node (store/object/lost_objects.c), a restore of the data center, and a recovery. */
#ifndef STORE_GATE_LOSSES_H
#define STORE_GATE_LOSSES_H

#include "store/commands.h"

/* `c` is as the sender has given it, `in` the command's payload, and `mark` from before it ran. It
 * also has the files of a rescheduled container kept as a removed volume. */
int gate_record_losses(struct command_env *c, int cmd, const void *in, struct txn_mark mark,
                       struct err *e);

#endif
