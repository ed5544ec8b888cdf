/* The gate judges a command by the records that it has written, whichever request sent it. It runs
 * on the leader after the command, which is undone if the gate refuses. Its work is in proportion
 * to those records.
 *
 *     gate.c          finds the containers, services and volumes that have changed
 *     effects.c       says what a container or a service's template reaches: its effects
 *     judge.c         says whether a user's roles allow an effect
 *     names.c         does both for the names that they take on a network
 *     project.c       keeps a user who is limited to host names within their projects
 *     builds.c        keeps that user's images and caches out of the others' builds
 *     author.c        judges an author who is not the sender
 *     route_book.c    counts routes against the limits of the door
 *     losses.c        records what the command has cost accounts that did not send it
 *
 * The API asks only for the action of a request's route, and for the rights to read.
 *
 * Authors. Every new container and template must name its author (model/account/author.h), who
 * needs the rights to all its effects, since their code gets them. If somebody else's command gives
 * that code an effect, both the sender and the author need the right to it. The tasks that follow
 * from a template are judged only for volumes that are newer than their service, and removing a
 * user stops no service. What continues to act with a user's rights is judged by the roles which
 * that user has at the time: the API socket, nesting, and the schedules that a rollback sets. */
#ifndef STORE_GATE_GATE_H
#define STORE_GATE_GATE_H

#include "store/commands.h"

/* Judges the writes since `mark`, if a user has sent the command or if it MAKES something. EPERM.
 */
int gate_check_rights(struct command_env *c, const struct command_def *d, struct txn_mark mark,
                      struct err *e);

/* Stops the containers whose authors have lost the right to nest by the writes since `mark`. */
int gate_follow_roles(struct command_env *c, struct txn_mark mark, struct err *e);

/* The id of the user who sent the command; empty for the account and for the data center. */
struct str gate_sender(const struct command_env *c);

/* These two judge an author by the roles that the user has now. They fail with EPERM, also if the
 * user has been removed. */
int author_check_nesting(struct command_env *c, const struct container *ct, struct err *e);
int author_check_schedule(struct command_env *c, struct str author, const struct volume *v,
                          struct err *e);

/* A template names its volumes, so a task could get one that somebody else has created since the
 * author was judged. `tags` are those of its service, which the tasks' own volumes have too. EPERM.
 */
int author_check_task(struct command_env *c, const struct container *ct, int64_t service_created_ns,
                      const struct strs *tags, struct err *e);

#endif
