/* Secrets and configs. A config is a secret whose bytes are not sealed and can be read back.
 * Plain data; nothing blocks. To seal and open, see model/service/secrets_key.h.
 *
 *     secret/<account>/<id>                     struct secret
 *     secret-data/<account>/<id>/<revision>     struct secret_data
 *
 * New bytes make a new revision. A container names the revisions that it gets, so a service that
 * rolls back returns to the old bytes. A revision goes when nothing names it any more. */
#ifndef MODEL_SECRET_H
#define MODEL_SECRET_H

#include "codec/field.h"
#include "model/service/secrets_key.h"

#define KEY_SECRET      "secret"
#define KEY_SECRET_DATA "secret-data"

#define SECRET_BYTES_MAX (500 << 10)
#define CONFIG_BYTES_MAX (1000 << 10)
#define SECRET_NAME_MAX  64

/* Secrets and configs count together. */
#define SECRETS_PER_ACCOUNT       1000
#define SECRETS_BYTES_PER_ACCOUNT (64 << 20) /* with former revisions */
#define SECRET_FILES_MAX          100        /* of one service */
#define SECRET_FILES_BYTES_MAX    (2 << 20)

struct secret {
	struct str id, account, name; /* a secret and a config may have the same name */
	bool is_config;
	bool is_template; /* for good (model/service/template.h) */
	struct pairs labels;
	int64_t version;  /* grows with each update */
	int64_t revision; /* grows when the bytes change */
	int64_t size;
	struct str fingerprint;
	struct field_time created, updated;
	struct str unknown;
};
extern const struct field secret_fields[];
DEFINE_LIST(secrets, struct secret);

struct secret_data {
	struct str bytes; /* sealed, unless of a config */
};
extern const struct field secret_data_fields[];

struct secret_put {
	struct str id;   /* empty: create */
	int64_t version; /* that the client has read */
	struct str name;
	bool is_config, is_template;
	struct pairs labels;
	struct str bytes, fingerprint; /* as they are stored; empty: they stay */
};
extern const struct field secret_put_fields[];

bool secret_name_is_valid(struct str name);

static inline const char *secret_noun(bool is_config)
{
	return is_config ? "config" : "secret";
}

static inline int secret_bytes_max(bool is_config)
{
	return is_config ? CONFIG_BYTES_MAX : SECRET_BYTES_MAX;
}

/* Of its fingerprint. */
struct str secret_scope(struct arena *a, struct str account, bool is_config, struct str name);

struct str secret_key(struct arena *a, struct str account, struct str id);
struct str secret_data_key(struct arena *a, struct str account, struct str id, int64_t revision);

#endif
