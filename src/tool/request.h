/* Requests with JSON both ways, and the printing of their results. Each request blocks, and leaves
 * the body of its answer in c->answer, which is what --json prints. */
#ifndef TOOL_REQUEST_H
#define TOOL_REQUEST_H

#include "codec/json.h"
#include "tool/admin.h"
#include "tool/table.h"

/* `target` with one more parameter. The value NULL is sent as an empty one. */
struct str admin_query(struct admin *c, struct str target, const char *name, const char *value);

/* The body is `in`, or empty if that is NULL. */
int admin_send(struct admin *c, const char *method, struct str target, const struct field *f,
               const void *in, struct err *e);
int admin_do(struct admin *c, const char *method, struct str target, struct err *e); /* no body */
int admin_decode(struct admin *c, const struct field *f, void *out, struct err *e);
#define admin_decode_list(c, f, list, e) \
	json_decode_list(&(c)->arena, (c)->answer, f, sizeof *(list)->v, list, e)
/* admin_do(), and then admin_decode(). */
int admin_ask(struct admin *c, const char *method, struct str target, const struct field *f,
              void *out, struct err *e);
#define admin_get_list(c, target, f, list, e) \
	(admin_do(c, "GET", target, e) ?: admin_decode_list(c, f, list, e))

/* With --json, these print the answer instead. */
__attribute__((format(printf, 2, 3))) void admin_report(struct admin *c, const char *format, ...);
void admin_report_table(struct admin *c, const struct table *t);

/* Prints what is wrong with the command line, and returns the exit status for that. */
int admin_misuse(const char *command, const char *what);
int usage_error(const char *command, const char *what); /* also points to `triton help` */

#endif
