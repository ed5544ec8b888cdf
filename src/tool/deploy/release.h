/* The pure half of `triton deploy`: from Compose's resolved file to a release (deploy/spec.h). */
#ifndef TOOL_DEPLOY_RELEASE_H
#define TOOL_DEPLOY_RELEASE_H

#include "deploy/plan.h"

#define RANGE_CHOSEN "x-triton-range" /* marks a subnet whose ip_range is not from the file */

enum source_kind {
	SOURCE_FOREIGN, /* no part of the project: the path means what it does in any bind */
	SOURCE_SECRET,
	SOURCE_CONFIG,
	SOURCE_VERSION, /* a read-only copy */
	SOURCE_LIVE,    /* a path in the tree to which containers write */
};

/* What stands behind a bind, a secret or a config. */
struct source_file {
	struct str key; /* a bind's path, "secrets/NAME" or "configs/NAME" */
	enum source_kind kind;
	const char *shown;
	const char *name;    /* of the secret or config; or a path to bind, but a version */
	const char *version; /* the path of its copy, or NULL */
	uint32_t mode, uid, gid;
	struct str bytes; /* of the secret or config */
	bool is_template;
	bool has_owner;        /* its files get `uid` and `gid` */
	bool has_one_user;     /* so those that are there get them too */
	bool is_pristine;      /* a writable file that is no data yet, so two tasks may have it */
	const char *tool;      /* the service that binds it, if no deployed one has it as data */
	bool is_there;         /* the path of a tool's source exists in the data center */
	struct folder *folder; /* folder.h; NULL if nothing is sent */
};

struct project {
	const char *name;
	struct json *compose;
	struct json
		*images; /* by the file's service: the image, with its lasting name in "Pinned" */
	struct json *users; /* by the file's service: "uid" and "gid", where files need them */
	struct strs hosts;  /* as given to --host */
	struct strs only;   /* the services of the file to deploy; none: all */
	struct strs publish, unpublish; /* as given to those flags */
	struct json *inputs;            /* that the deploy will leave (inputs.c) */
	const struct json *base; /* the model without an override file that no -f names, or NULL */
	bool keeps_hosts;        /* of services that this deploy leaves out */
	bool is_copy, online;
	const char *password_secret; /* for those routes of a copy that have none; or NULL */
	LIST_OF(struct source_file) sources;
};

static inline bool project_deploys(const struct project *p, const char *key)
{
	return !p->only.n || strs_has(&p->only, str_of(key));
}

/* Sentences for the user, each once. */
struct findings {
	struct arena *a;
	struct strs refusals, notes;
};
__attribute__((format(printf, 2, 3))) void refuse(struct findings *f, const char *format, ...);
__attribute__((format(printf, 2, 3))) void note(struct findings *f, const char *format, ...);

/* --- keys.c --- */

enum key_fate { KEY_HONOURED, KEY_NOTED, KEY_REFUSED };

struct compose_keys {
	const char *section; /* '*' stands for any name; the items of a list are in its section */
	enum key_fate fate;
	const char *keys; /* with spaces between them */
	const char *remark;
};
extern const struct compose_keys compose_keys[]; /* ends with the section NULL */

void keys_review(const struct json *compose, struct findings *f);

/* --- ports.c; `port` is an item of a service's `ports` --- */

const char *port_name(struct arena *a, const struct json *port);
bool port_is_for_one_address(const struct json *port);
/* Gives `inputs` the choices of the `last` ones, and the ports that were open before there was a
 * choice. */
void ports_recall(struct arena *a, const struct stack *s, const struct json *last,
                  struct json *inputs);
/* --unpublish outlasts a return to a release (store/project/port_choices.h). */
void ports_note_closed(const struct json *last, const struct json *of_release, struct findings *f);
void ports_choose(const struct project *p, struct findings *f); /* adds the flags to p->inputs */
/* A clause, or NULL if the port is to be open. `hosts` are those of --host. */
const char *port_why_private(struct arena *a, const struct project *p, const struct json *hosts,
                             const char *key, const struct json *port);

/* --- translate_copy.c --- */

/* Gives a copy volumes and networks of its own in p->compose. */
void copy_model_fit(struct project *p, struct findings *f);
/* By the name of each volume of the release: that of `volumes`, as `triton project show` lists
 * them, which has its data. */
struct json *copy_volumes_match(const struct project *p, const struct json *release,
                                const struct json *volumes, struct findings *f);

/* --- release.c --- */

struct json *release_make(const struct project *p, const struct stack *s, struct findings *f);
/* The specs of the services, and the released one of each that was removed by hand or by an
 * interrupted deploy. The guards compare with these, so that they hold after `docker stack rm`. */
struct json *stack_last_specs(struct arena *a, const struct stack *s);
const struct json *stack_last_spec(const struct stack *s, const char *key); /* or NULL */

#endif
