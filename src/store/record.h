/* How a command reads records. Private to store/; cmd.h includes it. */
#ifndef STORE_RECORD_H
#define STORE_RECORD_H

#include "store/commands.h"
#include "store/scan.h"

struct service;
struct task_template;

/* These return 1 if it is there, 0 if not, or -1. `out` holds the defaults. */
int node_get(struct command_env *c, struct str id, struct node *out, struct err *e);
int account_get(struct command_env *c, struct str login, struct account *out, struct err *e);
int template_get(struct command_env *c, const struct service *s, struct str hash,
                 struct task_template *out, struct err *e);

/* A record that must be there: ENOENT with the sentence `missing` if it is not. */
int record_load(struct command_env *c, struct str key, const struct field *f, void *out,
                struct err *e, const char *missing, ...) __attribute__((format(printf, 6, 7)));

/* All records with a prefix, into a struct { type *v; size_t n; } with elements of `size` bytes. */
int record_list(struct command_env *c, struct str prefix, const struct field *f, size_t size,
                void *list, struct err *e);

/* Deletes at most `max` of the keys with a prefix. 1: there may be more. */
int records_delete_some(struct command_env *c, struct str prefix, size_t max, struct err *e);

/* EPERM unless every node knows that record format. The message begins with `what`. */
int records_require(struct command_env *c, int64_t records, const char *what, struct err *e);
/* The same with ENOTSUP, for requests whose clients expect that status. */
int records_support(struct command_env *c, int64_t records, const char *what, struct err *e);

/* Keys whose value is a decimal number. */
int64_t number_get(struct command_env *c, struct str key, int64_t otherwise);
int number_put(struct command_env *c, struct str key, int64_t n, struct err *e);

#endif
