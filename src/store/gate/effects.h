/* What a container, or the template of a service, reaches beyond itself. Pure. */
#ifndef STORE_GATE_EFFECTS_H
#define STORE_GATE_EFFECTS_H

#include "model/container/container.h"

enum effect_kind {                      /* `object` is: */
	           EFFECT_VOLUME,       /* its name, which in a template may have placeholders */
	           EFFECT_BUILD_CACHE,  /* the name of the volume that a build's step mounts */
	           EFFECT_TREE,         /* a path in the account's tree (model/volume/binds.h) */
	           EFFECT_HOST_PATH,    /* a path of the node */
	           EFFECT_SOCKET,       /* empty */
	           EFFECT_NESTING,      /* empty */
	           EFFECT_SECRET,       /* its id */
	           EFFECT_CONFIG,       /* its id */
	           EFFECT_ROUTE,        /* the host name */
	           EFFECT_ROUTE_SECRET, /* the name of a certificate or a password file */
	           EFFECT_NAMESPACE, /* the id of the container whose network, processes or IPC it
	                                shares */
	           EFFECT_VOLUMES_FROM, /* a reference to a container, as the client gave it */
	           EFFECT_LINK,         /* the id of the container whose variables it gets */
};

struct effect {
	enum effect_kind kind;
	struct str object;
	struct str parameters; /* how it is used; if they differ, the effect has changed */
	struct str author;     /* of a socket or of nesting */
	int64_t revision;      /* of a secret or a config */
	bool anonymous;        /* a volume that was made for a container */
};
DEFINE_LIST(effects, struct effect);

struct effects effects_of(struct arena *a, const struct container *ct);

/* Those of `these` that `others` lacks, or has with other parameters. With `or_older`, also the
 * secrets of which `others` has a later revision. */
struct effects effects_missing(struct arena *a, const struct effects *these,
                               const struct effects *others, bool or_older);

#endif
