/* What the files that turn one service of a Compose file into a ServiceSpec share. Pure. */
#ifndef TOOL_DEPLOY_TRANSLATE_H
#define TOOL_DEPLOY_TRANSLATE_H

#include "tool/deploy/release.h"

struct translation {
	struct arena *a;
	const struct project *project;
	const struct stack *stack;
	struct findings *findings;
	const char *key, *name;     /* in the file; in the data center */
	const struct json *from;    /* the file's service */
	const struct json *image;   /* NULL before it is built or pulled */
	const struct json *present; /* the spec that runs, or NULL */
	const struct json *hosts;   /* of the whole project: by name, "service" and "port" */
	struct json *spec;
};

/* These take a format of json_format(). */
#define SPEC_PUT(t, path, ...) json_put((t)->a, (t)->spec, path, json_make((t)->a, __VA_ARGS__))
#define SPEC_ADD(t, path, ...) json_append((t)->a, (t)->spec, path, json_make((t)->a, __VA_ARGS__))

/* Adds to a label that is a list with commas. */
void list_extend(struct translation *t, const char *path, const char *item);

/* Whether another service depends on this one; with `condition` NULL, in any way. */
bool is_depended_on(const struct translation *t, const char *condition);

/* After translate_mounts(): whether two of its tasks must not run at once. */
bool translation_writes_data(const struct translation *t);

struct json *hosts_resolve(const struct project *p, const struct stack *s, struct findings *f);

/* `wanted` is the file's network, and `present` the data center's of that name. */
void network_changes_note(struct translation *t, const struct json *wanted,
                          const struct json *present);

/* In this order. */
void translate_container(struct translation *t);
void translate_mode(struct translation *t);
void translate_mounts(struct translation *t);
void translate_networks(struct translation *t);
void translate_copy(struct translation *t);
void translate_ports(struct translation *t);
void translate_copy_password(struct translation *t);
void translate_policies(struct translation *t);
void translate_rules(struct translation *t);

#endif
