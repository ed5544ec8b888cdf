/* The steps of `triton setup` that `triton metrics setup` and `triton install` share. */
#ifndef TOOL_SETUP_H
#define TOOL_SETUP_H

#include "tool/cloudapi.h"
#include "tool/profile.h"
#include "tool/setup_key.h"

struct setup_flags {
	const char *key, *account, *days, *dir, *invite;
	bool yes, quiet, json;
};

struct setup {
	struct arena arena;
	struct setup_flags flags;
	int64_t days;
	struct setup_key key;
	struct cloudapi api;
	struct str other_nodes; /* the rest of a URL with several addresses */
	struct profile profile;
	struct str key_pem, cert_pem;
	struct buf secret; /* holds key_pem */
};

#define SETUP_INIT ((struct setup){ .key.agent.fd = -1, .secret = BUF_INIT(8192) })

/* Opens the key unless it is open, trusts the data center at argv[1] and finds the account. */
int setup_sign_in(struct setup *s, int words, char **argv, struct err *e);
int setup_certificate(struct setup *s, unsigned purpose, struct err *e); /* an EKU_ bit */
int setup_profile(struct setup *s, const char *url, struct err *e);      /* all steps */
void setup_release(struct setup *s);

#endif
