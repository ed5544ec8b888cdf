#include "door/renewal_info.h"

#include "base/clock.h"
#include "codec/base64.h"
#include "codec/json.h"
#include "door/fetch.h"

#include <errno.h>

struct directory {
	struct str renewal_info;
};

static const struct field directory_fields[] = {
	FIELD(0, directory, renewal_info, "renewalInfo", 0),
	FIELD_END,
};

struct window {
	struct str start, end;
};

static const struct field window_fields[] = {
	FIELD(0, window, start, "start", 0),
	FIELD(0, window, end, "end", 0),
	FIELD_END,
};

struct renewal_info {
	struct window window;
};

static const struct field renewal_info_fields[] = {
	FIELD_OBJ(0, renewal_info, window, "suggestedWindow", 0, window_fields),
	FIELD_END,
};

struct str renewal_info_id(struct arena *a, const struct x509 *leaf)
{
	if (!leaf->authority_key_id.n)
		return STR_NONE;
	return arena_printf(a, "%s.%s", base64_encode_url(a, leaf->authority_key_id).p,
	                    base64_encode_url(a, leaf->serial).p);
}

int renewal_info_time(struct arena *a, struct str answer, struct str id, int64_t *wall_ns,
                      struct err *e)
{
	struct renewal_info info = { 0 };
	uint8_t digest[HASH_MAX];
	int64_t start_ns, end_ns;
	uint64_t random;

	if (json_decode(a, answer, renewal_info_fields, &info, e))
		return -1;
	if (!clock_parse(info.window.start, &start_ns) || !clock_parse(info.window.end, &end_ns) ||
	    start_ns < 0 || end_ns <= start_ns)
		return err_set(e, EINVAL, "the CA suggests no valid window");
	hash_bytes(HASH_SHA256, id, digest);
	memcpy(&random, digest, sizeof random);
	*wall_ns = start_ns + (int64_t)(random % (uint64_t)(end_ns - start_ns));
	return 0;
}

static int get(struct arena *a, struct str address, struct str trusted_cas, struct str *body,
               struct err *e)
{
	int status = door_fetch(a, address, (struct tls_trust){ .ca_pem = trusted_cas },
	                        RENEWAL_INFO_MAX, body, e);

	if (status < 0)
		return -1;
	return status == 200
	               ? 0
	               : err_set(e, EIO, "%.*s answered with status %d", STR_ARG(address), status);
}

int renewal_info_ask(struct arena *a, struct str directory, struct str trusted_cas,
                     struct str chain, int64_t *wall_ns, struct err *e)
{
	struct directory services = { 0 };
	struct str der, id, answer, address;
	struct x509 leaf;

	if (x509_from_pem(a, chain, &der, e) || x509_parse(a, der, &leaf, e) ||
	    get(a, directory, trusted_cas, &answer, e) ||
	    json_decode(a, answer, directory_fields, &services, e))
		return -1;
	id = renewal_info_id(a, &leaf);
	if (!id.n || !services.renewal_info.n)
		return 0;
	address = arena_printf(a, "%.*s%s%s", STR_ARG(services.renewal_info),
	                       str_ends(services.renewal_info, STR("/")) ? "" : "/", id.p);
	if (get(a, address, trusted_cas, &answer, e) ||
	    renewal_info_time(a, answer, id, wall_ns, e))
		return -1;
	return 1;
}
