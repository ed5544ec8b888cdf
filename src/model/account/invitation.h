/* An invitation lets whoever has its code create an ordinary account. Plain data.
 *
 *     invitation/<id>    struct account_invitation
 *
 * The state has only the SHA-256 of the code. The id is the beginning of that, and is no secret. */
#ifndef MODEL_INVITATION_H
#define MODEL_INVITATION_H

#include "model/account/account.h"

#define KEY_INVITATION "invitation"

#define INVITATION_CODE_DIGITS 32
#define INVITATION_ID_DIGITS   12
#define INVITATION_USES_MAX    10000
#define INVITATIONS_MAX        1000 /* that can still be used */
#define INVITATION_DAYS        7    /* by default */
#define INVITATION_DAYS_MAX    366

#define INVITATION_PATH "/--invitations/" /* of CloudAPI; the id follows */

struct account_invitation {
	struct str id, hash;
	struct str by; /* the operator's login */
	struct field_time created, expires;
	int64_t uses, used;
	struct limits limits; /* negative: the data center's default at the time of the use */
	struct str group;     /* of its accounts */
	struct str unknown;
};
extern const struct field account_invitation_fields[];
DEFINE_LIST(account_invitations, struct account_invitation);

/* People paste it, so blanks around it and capitals do not count. */
struct str invitation_hash(struct arena *a, struct str code);

/* Names that would pass for the provider's, as an account or below the door's domain. */
bool login_is_reserved(struct str login);

/* The body of a POST to INVITATION_PATH. `signature` is an Authorization header, made with `key`
 * over that request's target and Date. */
struct invitation_answer {
	struct str code, login, key, signature;
};
extern const struct field invitation_answer_fields[];

/* CMD_INVITATION_USE. The API has checked that the sender holds the key. */
struct invitation_use {
	struct str hash;
	struct str login;
	struct account_key key;
};
extern const struct field invitation_use_fields[];

#endif
