/* The account's tree as clients see it (model/volume/binds.h). It is made of several parts, each
 * with a worker of its own on some node:
 *
 *     /                             the volume BIND_TREE
 *     /deploy/PROJECT               that project's volume, if it has one
 *     a project's folder            /files in its volume (store/project/tree_paths.h)
 *     /deploy/PROJECT/images/HEX    the files of an image, read-only and in no listing above it
 *
 * Everything here blocks. */
#ifndef API_PROJECT_TREE_H
#define API_PROJECT_TREE_H

#include "api/api.h"
#include "model/project/project.h"
#include "volume/sync/protocol.h"

#define TREE_PARTS_OPEN 4

struct tree_part {
	struct arena a;
	struct str volume, image; /* one of them; neither: the slot is free */
	int fd;
	struct sync_stream stream;
	bool changed; /* since its last answer */
	int64_t used;
};

struct tree_session { /* zeroed, but for `r` */
	struct req *r;
	struct tree_part parts[TREE_PARTS_OPEN];
	char project[PROJECT_NAME_MAX + 1]; /* that was last authorized */
	bool project_has_volume;
	struct arena a; /* of the folders, which are read again after each flush */
	struct pairs folders;
	bool knows_folders;
	int64_t uses;
	int64_t checked_revision; /* at which the caller could change `checked` */
	char checked[PROJECT_NAME_MAX + 1];
	int64_t pruned; /* as the parts have reported */
};
void tree_session_end(struct tree_session *s);
#define auto_tree_session __attribute__((cleanup(tree_session_end))) struct tree_session

struct tree_route {
	struct tree_part *part; /* NULL: nothing is there. It outlasts the next route */
	struct str top, below;  /* the part's path, empty for "/", and the path in the part */
	size_t inner;           /* so much of `below` is the directory to which `top` leads */
	char buffer[SYNC_PATH_MAX];
};

int tree_folders_read(struct tree_session *s, struct err *e); /* into s->folders */

/* Opens the part that has `path`, and with `create` makes its volume. EPERM if the path is of a
 * project that the caller may not touch. */
int tree_route(struct tree_session *s, struct str path, bool create, struct tree_route *out,
               struct err *e);
/* Waits for the changes so far, and fails with the first error among them. */
int tree_flush(struct tree_session *s, struct err *e);
int tree_mode_read(struct tree_session *s, struct str path, uint32_t *mode,
                   struct err *e); /* 0: absent */
/* Whether anything but directories is at or below the path. 1, 0, -1. */
int tree_has_files(struct req *r, struct str path, struct err *e);

/* EINVAL for an operator, who has no tree. */
int tree_check_account(struct req *r, struct err *e);
/* Removes what BIND_TREE itself has of a project whose files have left it. */
int tree_remove_project(struct req *r, struct str project, struct str folder, struct err *e);

/* --- tree_relay.c --- */

/* Serves a client's session of volume/sync/protocol.h until it ends. */
int tree_relay(struct tree_session *s, struct sync_stream *client, struct err *e);

#endif
