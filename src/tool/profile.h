/* What `triton setup` leaves in the home directory: ~/.triton/docker/<account>/{key,cert,ca}.pem, env.sh, setup.json, and
 * ~/.triton/current, which names the account set up last. Blocks on the disk. */
#ifndef TOOL_PROFILE_H
#define TOOL_PROFILE_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"

struct profile {
	struct str account, cloudapi, docker_host, key;    /* key: fingerprint of the SSH key that signed */
	struct str key_file;                          /* where that key was, unless in the agent (tool/account/act_as.h) */
	struct str dir;                               /* not stored: where the files are */
	struct str manta;                             /* URL; empty: the data center named none */
	struct strs managers;                         /* their Docker endpoints, for when `docker_host` is down (tool/managers.h) */
};

/* Whole or not at all: a new directory takes the place of the old one. `key_pem` is secret: mode 0600, like the others. Fills p->dir. */
int profile_save(struct arena *a, struct profile *p, struct str key_pem, struct str cert_pem, struct str ca_pem, struct err *e);

/* `account` NULL: the current one. Errors: ENOENT with a sentence that says what to do. */
int profile_load(struct arena *a, const char *account, struct profile *p, struct err *e);

/* Of one that was loaded: writes env.sh and setup.json again, each whole or not at all; and says how long ago that was last done. */
int profile_update(struct arena *a, const struct profile *p, struct err *e);
int profile_file_replace(struct arena *a, const struct profile *p, const char *name, struct str text, struct err *e); /* in p->dir */
int64_t profile_age_s(struct arena *a, const struct profile *p);

struct strs profile_list(struct arena *a);            /* the logins that are set up, sorted, NUL-terminated */

/* The client certificate, which the caller frees, and the CA's. */
struct tls_identity *profile_identity(struct arena *a, const struct profile *p, struct str *ca_pem, struct err *e);

/* The authority that an earlier setup of this account trusted, or STR_NONE. */
struct str profile_ca(struct arena *a, struct str account);

/* Replaces it, whole or not at all. */
int profile_set_ca(struct arena *a, struct str account, struct str ca_pem, struct err *e);

enum shell { SHELL_SH, SHELL_FISH, SHELL_CSH, SHELL_POWERSHELL };
bool shell_by_name(struct str name, enum shell *out); /* "sh", "bash", "zsh", ..., "fish", "csh", "tcsh"; a path's last part */
struct str shell_quote(struct arena *a, struct str word); /* as one word of sh */

/* The lines that set (or, with `unset`, remove) the environment. DOCKER_CERT_PATH is not set while p->dir is empty. */
void profile_env(const struct profile *p, enum shell shell, bool unset, struct buf *b);

#endif
