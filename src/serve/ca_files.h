/* A manager's ca/key.pem (codec/crypto/ca_bundle.h). Each change is one rename, and
 * datadir_certificates() then derives all other files from it. Blocks on the disk. */
#ifndef SERVE_CA_FILES_H
#define SERVE_CA_FILES_H

#include "codec/crypto/ca_bundle.h"
#include "serve/datadir.h"

#include <sys/types.h>

struct ca_file {
	struct str text;
	struct ca_bundle bundle; /* in `text`; of the first CA, `certificates` is ca/cert.pem */
};

int ca_file_read(struct arena *a, const struct datadir *d, struct ca_file *out, struct err *e);
void ca_file_wipe(struct ca_file *f);
#define auto_ca_file __attribute__((cleanup(ca_file_wipe))) struct ca_file

/* Installs what a manager has sealed for this node, followed by `certificates`. Returns 1, or 0 if
 * this node is a manager with that CA already. EPROTO unless the CA is ours or follows ours. */
int ca_file_install(struct arena *a, const struct datadir *d, struct str sealed,
                    struct str certificates, struct err *e);

/* Returns 1, or 0 if there is none. */
int ca_file_drop_former_key(struct arena *a, const struct datadir *d, struct err *e);

/* Writes the file, unless it has this text. */
int datadir_update(struct arena *a, const struct datadir *d, const char *directory,
                   const char *name, struct str text, mode_t mode, struct err *e);

#endif
