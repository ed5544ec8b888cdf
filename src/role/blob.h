/* The blob role: the only process that opens the files of the object store. It has its own uid,
 * that directory as its root, no network and no view of the state. One thread serves each session.
 *
 *     triton-blob DATA_DIR UID */
#ifndef ROLE_BLOB_H
#define ROLE_BLOB_H

int role_blob(int argc, char **argv);

#endif
