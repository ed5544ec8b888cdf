#include "model/account/sealed_credential.h"

#include "codec/rec.h"
#include "model/alert.h"

#include <errno.h>

const struct field sealed_credential_fields[] = {
	FIELD(1, sealed_credential, key, "key", 0),
	FIELD(2, sealed_credential, sealed, "sealed", FIELD_SECRET),
	FIELD_END,
};

int credential_decode(struct arena *a, struct str key, struct str val,
                      struct credential_record *out, struct err *e)
{
	struct accesskey *k = arena_new(a, struct accesskey);
	struct bucket *b = arena_new(a, struct bucket);
	struct alert_receiver *to = arena_new(a, struct alert_receiver);

	*out = (struct credential_record){ accesskey_fields, k, &k->secret, &k->sealed };
	if (str_starts(key, STR(KEY_BUCKET "/")))
		*out = (struct credential_record){ bucket_fields, b, &b->secret, &b->sealed };
	else if (str_starts(key, STR(KEY_ALERT_RECEIVER "/")))
		*out = (struct credential_record){ alert_receiver_fields, to, &to->url,
			                           &to->sealed };
	else if (!str_starts(key, STR(KEY_ACCESSKEY "/")))
		return err_set(e, EINVAL, "this record holds no credential");
	return rec_decode(a, val, out->fields, out->record, e);
}
