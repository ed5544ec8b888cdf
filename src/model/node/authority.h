/* Rotation of the CA and of the secrets key, which is derived from it (docs/access/security.md). A
 * data center that has its first CA has none of these records. Plain data; nothing blocks.
 *
 *     authority/current         struct authority
 *     authority/certificates    (PEM) the CA's, then its cross-certificates
 * (codec/crypto/ca_bundle.h) authority/keys/<node>     its key and the former CA, sealed for that
 * manager's own key
 *
 * One command writes them all, so a manager that has applied it can open whatever comes after it
 * in the log, whichever nodes have failed since. */
#ifndef MODEL_AUTHORITY_H
#define MODEL_AUTHORITY_H

#include "codec/field.h"

#define KEY_AUTHORITY              "authority/current"
#define KEY_AUTHORITY_CERTIFICATES "authority/certificates"
#define KEY_AUTHORITY_KEYS         "authority/keys"

/* In a manager's data directory, until the rotation is finished. The APIs' certificate is still of
 * this CA, so that clients have time to get the new one. */
#define FORMER_CA_FILE "ca/former.pem"

#define AUTHORITY_FORMER_MAX 32
#define AUTHORITY_KEYS_MAX   256 /* further managers ask one of these, as workers do */

struct authority {
	struct str fingerprint;   /* of the certificate */
	struct str key_id;        /* of the secrets key (model/service/secrets_key.h) */
	struct str former_key_id; /* empty if that is the first key */
	int64_t number;           /* the first CA is 1 */
	struct strs former;       /* fingerprints, newest first */
	struct field_time began;
	bool unfinished; /* records may be sealed for the former key; the APIs show its CA */
	struct str unknown;
};
extern const struct field authority_fields[];

/* --- between roles, and payloads of commands --- */

/* The api role fills in `replaces`, `number` and, in `keys`, each manager's public key. serve
 * returns the rest, which is then the command's payload. */
struct authority_rotation {
	struct str replaces, fingerprint, key_id, certificates;
	int64_t number;
	struct pairs keys; /* by node id */
};
extern const struct field authority_rotation_fields[];

struct authority_files {
	struct str fingerprint;
	struct str keys, certificates; /* as in the state; empty: delete the former key */
};
extern const struct field authority_files_fields[];

struct resealing {
	struct str key;   /* of the record */
	struct str was;   /* the beginning of the value that it replaces */
	struct str value; /* empty: the record needs none */
};
extern const struct field resealing_fields[];

/* --- `triton datacenter rotate` --- */

struct authority_named {
	struct str fingerprint;
	struct str acme_key, acme_thumbprint; /* in CMD_AUTHORITY_FINISH: the door's next account */
};
extern const struct field authority_named_fields[];

struct authority_status {
	struct str fingerprint, ca_pem;
	struct str cloudapi; /* URL, for `triton setup` */
	struct field_time began;
	bool unfinished;
	int64_t to_reseal;         /* records */
	struct strs waiting, down; /* names of the nodes that have not taken the last step */
};
extern const struct field authority_status_fields[];

#endif
