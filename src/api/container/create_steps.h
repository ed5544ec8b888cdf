/* The steps of creating a container that api/container/create.h leaves out, since most need the
 * state or a node, and what later requests use of each. */
#ifndef API_CREATE_STEPS_H
#define API_CREATE_STEPS_H

#include "api/api.h"
#include "model/container/initial_files.h"
#include "model/container/vm.h"

/* --- alternates.c --- */

/* Replaces `image` by its alternate for `platform` ("": this node's), if it has one. */
int image_take_alternate(struct req *r, struct view_txn *t, struct str platform,
                         struct image *image, struct err *e);

/* --- binds.c --- */

/* Replaces every mount of type "bind". Pure. Errors: EINVAL; EPERM for shared propagation. */
int binds_confine(struct arena *a, struct mount_points *mounts, struct err *e);

/* Replaces every mount of a volume that only names a path in the tree by a bind of that path,
 * and every bind of a volume's Mountpoint by a mount of that volume. */
int bind_volumes_resolve(struct req *r, struct view_txn *t, struct mount_points *mounts,
                         struct err *e);

/* Before `c` is created: gives its sockets the caller's identity, and looks for its sources in the
 * tree. One that is missing is a warning if it is made on demand, else EINVAL. Blocks. */
int binds_prepare(struct req *r, struct container *c, struct create_request *q, struct err *e);

/* The tree is one resource without role tags: a rule with the action is enough. EPERM. */
int bind_tree_authorize(struct req *r, const char *action, struct err *e);

/* After binds_confine(): with the grant net-admin, a bind of /dev/net/tun becomes that device.
 * Without it there is only a warning, since such programs often fall back to user space. */
void tun_bind_convert(struct req *r, struct container *c, struct strs *warnings);

/* --- clamp.c --- */

/* Lowers max-file, then max-size, until the log fits LOG_TOTAL_MAX. The options have passed
 * create_check(); they are copied, not changed in place. */
void log_clamp(struct arena *a, struct log_config *log);

/* Adds a sentence for each way in which the new container `c` gets less than `asked`. May ask its
 * node. */
void clamp_warnings(struct req *r, const struct host_config *asked, const struct container *c,
                    struct strs *warnings);

/* Those about its package. */
void size_warnings(struct req *r, const struct host_config *asked, const struct container *c,
                   struct strs *warnings);

/* The same for the template of a service, in which a large reservation becomes the limit. */
void template_size(struct req *r, struct container *template, struct strs *warnings);

/* One of those: a volume's size holds only with disk quotas. `node` is asked if the volume has no
 * home yet. */
void volume_size_warn(struct req *r, const struct mount_point *m, struct str node,
                      struct strs *warnings);

/* --- container_files.c; both calls block --- */

int container_fetch_images(struct req *r, const struct container *c, struct err *e);

/* Fills the volumes of the containers that `h` names in --volumes-from from their own images. */
int volumes_from_fill(struct req *r, const struct host_config *h, struct err *e);

/* --- initial_files.c --- */

/* `node` has unpacked `tar`, which has overflowed if it is too large. A container whose archive
 * cannot be kept is tied to its node; for an exceeded limit that is no error. Blocks. */
int initial_files_keep(struct req *r, const struct archive_call *call, struct str node,
                       const struct buf *tar, struct err *e);

/* --- links.c --- */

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

/* --- served.c --- */

/* Volume name -> the name of its home. */
struct pairs served_volumes(struct req *r, struct view_txn *t, const struct container *c);
void served_warnings(struct req *r, const struct container *c, struct strs *warnings);

/* Brings idle `local` volumes to the container's node, after a create and before a start. Where
 * that is not quick, they stay served, so nothing fails. Blocks while a volume is copied. */
void volumes_gather(struct req *r, const struct container *c);

/* Waits for such moves of its volumes that other requests began. False: none is on record. */
bool volumes_gather_wait(struct req *r, const struct container *c);

/* --- start_move.c --- */

/* If `c` holds no room and its node has too little for its start, or if it awaits the network of a
 * container on another node, moves it with its files and its idle volumes, and reads it again.
 * Blocks while they are copied. Returns 1 if it has moved, 0 if there was no need, or -1. */
int start_move(struct req *r, struct container *c, struct err *e);

/* --- vm.c --- */

/* Before create_plan(). Refuses the options that a VM cannot have, rewrites the request and the
 * image's configuration to run the VMM on a suitable node, and fills in c->vm. */
int vm_plan(struct req *r, struct view_txn *t, struct create_request *q, struct image *image,
            struct container *c, struct err *e);

struct str vm_disk_id_new(struct arena *a);

/* --- service/door.c --- */

/* Checks the labels triton.http.* of a container that is about to be created, and that its account
 * may claim the names. EINVAL, EPERM. */
int door_route_check(struct req *r, const struct container *c, struct strs *warnings,
                     struct err *e);

#endif
