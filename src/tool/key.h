/* What `triton account add` shares with `triton key add`. */
#ifndef TOOL_KEY_H
#define TOOL_KEY_H

#include "model/admin.h"
#include "tool/admin.h"

/* A public key file as UTF-8, for the api role to parse. A private key is rejected, never sent. */
int key_file_read(struct admin *c, const char *path, struct str *text, struct err *e);

/* The keys that the response says were added. Prints its warnings to stderr. */
int key_response_read(struct admin *c, struct str response, struct account_keys *added,
                      struct err *e);

#endif
