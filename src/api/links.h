/* Legacy links (model/link.h) as the API takes and shows them. */
#ifndef API_LINKS_H
#define API_LINKS_H

#include "api/api.h"

/* At create: fills c->link_ids. EINVAL when a target does not exist or cannot be linked to. */
int links_bind(struct req *r, struct view_txn *t, struct container *c, struct err *e);

/* The target of the link "web/db". ENOENT. */
int link_find_target(struct req *r, struct view_txn *t, struct str path, struct container *out,
                     struct err *e);

/* For inspect: c->host.links get the names that their targets have now. */
void links_update_names(struct req *r, struct view_txn *t, struct container *c);

/* For lists: adds target id -> "/web/db" for each link in this container record. */
int links_collect(struct arena *a, struct str record, struct pairs *names, struct err *e);

/* `docker rm --link web/db`. Blocks until the node has done it. */
int api_link_remove(struct req *r, struct str path, struct err *e);

#endif
