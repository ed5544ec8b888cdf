/* Reports and commands to the state role. */
#ifndef NODE_REPORT_H
#define NODE_REPORT_H

#include "node/node.h"

void report_send(struct node_role *n, struct local *l, const struct node_report *r);
void report_exec(struct node_role *n, struct local *l, const struct exec *x);
void report_probe(struct node_role *n, struct local *l, int64_t exit_code);
void report_detach(struct node_role *n, struct local *l, struct str exec); /* "": from the container itself */
void report_again(struct node_role *n);               /* after a new channel to the state role */
void report_later(struct loop_timer *t);              /* n->report_timer */
typedef void command_done_fn(void *ctx, const struct err *e, struct str payload);
void node_command(struct node_role *n, struct str account, int cmd, const struct field *f, const void *in, command_done_fn *done, void *ctx);

#endif
