/* The files of this program's release: the programs and packages for both architectures, and the
 * images that come with them. `arch` is what `uname -m` prints. */
#ifndef TOOL_INSTALL_RELEASE_H
#define TOOL_INSTALL_RELEASE_H

#include "base/arena.h"

#define LABEL_RELEASE  "org.opencontainers.image.version" /* of its images: release_name() */
#define RELEASE_IMAGES "door", "backup"

/* Each returns a path, or NULL if there is no such file. They look in `dir`, or if that is NULL,
 * beside this program and then in its PREFIX/lib/triton. */
const char *release_program(struct arena *a, const char *dir, struct str arch);
const char *release_package(struct arena *a, const char *dir, struct str arch);
const char *release_image(struct arena *a, const char *dir, const char *image, struct str arch);

const char *release_library(struct arena *a); /* PREFIX/lib/triton, whether it exists or not */
struct str release_arch(void);                /* of this program */
struct str release_debian_arch(struct str arch);
struct str release_name(struct arena *a); /* as `triton version` prints it: "triton 0.5.0 (...)" */

struct str release_hash(struct arena *a, const char *path); /* SHA-256; empty if unreadable */

/* Compares the version numbers in two such names, as strcmp() would. Pure. */
int release_compare(struct str one, struct str other);

/* The program for this machine in `dir` if it is another one than this, or NULL. */
const char *release_other_program(struct arena *a, const char *dir);

#endif
