/* Dockerfile instructions that change only a configuration: CMD, ENTRYPOINT, ENV, EXPOSE, HEALTHCHECK, LABEL, MAINTAINER, ONBUILD, SHELL,
 * STOPSIGNAL, USER, VOLUME, WORKDIR. For `docker build`, import --change and commit --change. Pure; results live in the arena. */
#ifndef IMAGE_CHANGE_H
#define IMAGE_CHANGE_H

#include "image/dockerfile.h"
#include "model/container/container.h"
#include "model/container/env.h"

struct config_change {
	struct container_config *config;
	const struct pairs *args;                     /* of a build: variables after the configuration's own. May be NULL */
	bool args_first;                              /* before them instead */
	char escape;
	bool cmd_set;                                 /* a CMD came before: ENTRYPOINT keeps it */
	struct str author;                            /* MAINTAINER */
};

bool config_changes(const struct instruction *i);     /* is it one of these? */

/* EINVAL in Docker's words; then the configuration may be half changed. `*line` (may be NULL) is the instruction with its variables
 * replaced, as history shows it: "ENV A=b". */
int config_apply(struct arena *a, struct config_change *c, const struct instruction *i, struct str *line, struct err *e);

/* One line of --change; all that clients send as one, empty ones left out. */
int image_config_change(struct arena *a, struct container_config *c, struct str line, struct err *e);
int image_config_changes(struct arena *a, struct container_config *c, struct str lines, struct err *e);

/* `l` with `more` in it, which replaces or follows: a new list, as copies of the configuration may hold the old one. Takes no longer
 * than reading both. */
struct pairs pairs_merge(struct arena *a, const struct pairs *l, const struct pairs *more);

/* "/a/./b/../c//" -> "/a/c", "/" -> "". *above: it tried to leave the root. */
struct str path_clean(struct arena *a, struct str path, bool *above);

/* What runs a command in shell form: SHELL, or /bin/sh -c; then the command. */
struct strs shell_command(struct arena *a, const struct container_config *c, struct str command);

/* Rewrites ranges ("8000-8010/tcp") and "53/UDP" as EXPOSE would. A set with an invalid entry stays as it is. */
void change_expand_ports(struct arena *a, struct pairs *exposed);

#endif
