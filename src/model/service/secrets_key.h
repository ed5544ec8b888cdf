/* The data center's secrets key, a P-256 key that is derived from the CA's (HKDF-SHA256). So every
 * manager has it, and joins, backups and restores carry it, but it is in no record and no file.
 * Root opens what is sealed; the api role gets only a sealer. Each operation takes about 2 ms.
 *
 * A stored value begins with the id of its key, so that a rotation can be followed and checked
 * without opening anything (store/sealed.h). A bare result of seal() opens as well. */
#ifndef MODEL_SECRETS_KEY_H
#define MODEL_SECRETS_KEY_H

#include "codec/crypto/seal.h"

struct sealer { /* plain bytes: serve hands it over as a file */
	char point[SEAL_POINT];
	char fingerprint_key[32];
};

struct secrets_key {
	struct privkey key; /* its public half is in the arena */
	struct sealer sealer;
	struct privkey former; /* during a rotation */
	bool has_former;
};

void secrets_key_derive(struct arena *a, const struct privkey *ca, struct secrets_key *out);

/* From ca/key.pem in the data directory, which only root can read. A worker gets its own key, for
 * which managers seal again what its containers need. */
int secrets_key_load(struct arena *a, int data_dir, struct secrets_key *out, struct err *e);

void secrets_key_wipe(struct secrets_key *k);
#define auto_secrets_key __attribute__((cleanup(secrets_key_wipe))) struct secrets_key

int secret_seal(struct arena *a, const struct sealer *s, struct str plain, struct str *sealed,
                struct err *e);

/* Of its plain text; 0 if it is too short to have one. */
size_t sealed_size(struct str sealed);

/* 16 hex digits; empty for a bare value. */
struct str sealer_key_id(struct arena *a, const struct sealer *s);
struct str sealed_key_id(struct arena *a, struct str sealed);
struct str sealed_relabel(struct arena *a, const struct sealer *s, struct str sealed);

/* `plain` is in the arena, and the caller wipes it. EBADMSG: damaged. EAGAIN: for another key. */
int secret_open(struct arena *a, const struct secrets_key *k, struct str sealed, struct str *plain,
                struct err *e);

/* Returns a file in memory with the plain texts, one after the other, to be read from its start.
 * A child loads the key, so nothing that the caller forks later can find it. Blocks; for processes
 * with one thread. */
int secrets_open_to_file(int data_dir, const struct strs *sealed, struct err *e);

/* 64 hex digits that are equal for equal bytes in the same `scope`. The hash is keyed, so a reader
 * of the state cannot check a guess against it. */
struct str secret_fingerprint(struct arena *a, const struct sealer *s, struct str scope,
                              struct str plain);
/* As it is stored: after the key's id. */
struct str secret_fingerprint_with_id(struct arena *a, const struct sealer *s, struct str scope,
                                      struct str plain);

#endif
