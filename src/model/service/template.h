/* The part of Go's text/template that Swarm's users write in variables, host names, configs and
 * secrets: fields, literals, pipelines, comments, "{{-", if, and the functions in template.c. It
 * has no loops and no variables, and what a function returns is never rendered again. Pure.
 *
 * An error is EINVAL with the line's number. It quotes nothing, since a template or a value may be
 * secret, and the error of a task is not. */
#ifndef MODEL_TEMPLATE_H
#define MODEL_TEMPLATE_H

#include "base/buf.h"
#include "model/service/placeholder.h"

#define TEMPLATE_DEPTH_MAX 16 /* of parentheses and ifs */
/* The bytes that all templates of a task may produce, compare and search. */
#define TEMPLATE_SPEC_WORK  (1 << 20)
#define TEMPLATE_FILES_WORK (16 << 20)

struct template_context {
	struct pairs fields, labels; /* of placeholder_fields(); the service's labels */
	size_t work;                 /* what is left; rendering uses it up */
	bool unplaced;               /* fields may stand for themselves, so none can be tested */
	bool in_file;                /* the functions env, secret and config exist */
	struct strs env;
	struct pairs secrets, configs; /* from a file's absolute path to its bytes */
};

/* Checks the syntax and the names of a secret or config, and copies none of it. */
int template_check_file(struct str text, struct err *e);

int template_write(struct str text, struct template_context *c, struct buf *out, struct err *e);

/* Replaces `*text`. */
int template_render(struct arena *a, struct str *text, struct template_context *c, struct err *e);

/* Replaces the host name and the environment. */
struct container_config;
int template_render_config(struct arena *a, struct container_config *config,
                           struct template_context *c, struct err *e);

#endif
