/* The key that `triton setup -k KEY` was given: a private key file, a .pub file or a fingerprint whose private half is in
 * the ssh-agent. Asks for the passphrase on the terminal. Blocks. */
#ifndef TOOL_SETUP_KEY_H
#define TOOL_SETUP_KEY_H

#include "tool/agent.h"

struct setup_key {
	struct privkey priv;                          /* from a file, or */
	struct agent   agent;                         /* in the agent */
	struct signer  by;                            /* borrows from this struct: do not move it */
	struct str     shown;                         /* "SHA256:... (/home/me/.ssh/id_ed25519)" */
	struct str     file;                          /* absolute; empty: it is in the agent */
	bool           silent;                        /* fail with ENOKEY rather than ask for a passphrase */
};

/* `text` NULL: the first of the usual files in ~/.ssh, or else the agent's only key. Errors: one sentence for the user. */
int  setup_key_open(struct arena *a, const char *text, struct setup_key *k, struct err *e);
void setup_key_close(struct setup_key *k);

enum setup_key_state {
	SETUP_KEY_UNUSABLE,
	SETUP_KEY_HARDWARE,                           /* an sk- key, which signs only for SSH */
	SETUP_KEY_LOCKED,                             /* opening it asks for a passphrase */
	SETUP_KEY_READY,
};
enum setup_key_state setup_key_examine(const char *text); /* asks nothing */

const char *setup_key_usual_file(struct arena *a);    /* or NULL */
struct agent_keys setup_key_agent_keys(struct arena *a); /* none without an agent */

#endif
