/* Initial files: what was copied into a container before its first start, as Compose does with
 * secrets and configs. The state keeps the archives, sealed, and a node unpacks
 * them again into the empty writable layer of a rescheduled container. Nothing blocks.
 *
 *  f/<account>/<container id>/<archive>/<index>    struct initial_chunk
 *
 * An archive counts once the container's record lists it, which its last chunk does. */
#ifndef MODEL_INITIAL_FILES_H
#define MODEL_INITIAL_FILES_H

#include "model/container/container.h"

#define INITIAL_BYTES_MAX    (4 << 20) /* of all archives of a container */
#define INITIAL_ARCHIVES_MAX 256
#define INITIAL_CHUNK_BYTES  (256 << 10) /* a command must fit in a message */
#define INITIAL_ID_DIGITS    16
#define LABEL_INITIAL_FILES  "com.triton.initial-files" /* shows `node_only` */

struct initial_chunk {
	struct str id, node; /* the container, and the node that has unpacked the archive */
	struct str archive;  /* random hex digits */
	int64_t index;
	bool last;
	struct str path; /* this and the flags: as in struct archive_call */
	bool no_overwrite_dir_non_dir, copy_uid_gid;
	struct str data;
	bool sealed; /* `data` is (model/service/secrets_key.h) */
};
extern const struct field initial_chunk_fields[];

struct str initial_chunk_key(struct arena *a, const struct container *c, struct str archive,
                             int64_t index);

/* Is an archive that is copied to `path` now to be kept? Not one for a volume, nor for a container
 * that could never leave a lost node. Its restart policy does not count, since that can be updated,
 * and neither do its volumes, since they can be restored elsewhere. */
bool initial_files_wanted(const struct container *c, struct str path);

#endif
