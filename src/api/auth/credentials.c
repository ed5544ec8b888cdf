/* Sealing and opening the secrets of access keys and buckets (model/account/sealed_credential.h).
 */
#include "api/auth/credentials.h"

#include "base/clock.h"
#include "base/cond.h"
#include "base/map.h"
#include "model/service/secrets_key.h"
#include "store/view_records.h"

#define OPENED_MAX 4096 /* then all are forgotten */
#define RESCAN_MS  60000
#define RETRY_MS   1000

static struct {
	pthread_mutex_t lock;
	struct map secrets; /* sealed bytes -> struct str, in `arena` */
	struct arena arena;
} opened = { .lock = PTHREAD_MUTEX_INITIALIZER };

int credential_seal(struct req *r, struct str *secret, struct str *sealed, struct err *e)
{
	auto_view t = { 0 };

	if (api_view(r, &t, e))
		return -1;
	if (!secret->n)
		return 0;
	if (secret_seal(&r->arena, api_of(r)->sealer, *secret, sealed, e))
		return -1;
	*secret = STR_NONE;
	return 0;
}

static bool recall(struct arena *a, struct str sealed, struct str *secret)
{
	const struct str *known;

	LOCK_GUARD(&opened.lock);
	known = map_get(&opened.secrets, sealed);
	if (known)
		*secret = arena_str(a, *known);
	return known;
}

static void remember(struct str sealed, struct str secret)
{
	struct str *kept;

	LOCK_GUARD(&opened.lock);
	if (opened.secrets.n >= OPENED_MAX) {
		map_release(&opened.secrets);
		arena_release(&opened.arena);
	}
	kept = arena_new(&opened.arena, struct str);
	*kept = arena_str(&opened.arena, secret);
	map_put(&opened.secrets, sealed, kept);
}

int credential_open(struct api *api, struct arena *a, struct str key, struct str sealed,
                    struct str *secret, struct err *e)
{
	struct text_reply out = { 0 };
	struct ipc_call call = { .op = OP_CREDENTIAL_OPEN,
		                 .in_fields = sealed_credential_fields,
		                 .in = &(struct sealed_credential){ key, sealed },
		                 .out_fields = text_reply_fields,
		                 .out = &out,
		                 .timeout_ms = NODE_TIMEOUT_MS };

	if (!sealed.n || recall(a, sealed, secret))
		return 0;
	if (ipc_call(api->node, a, &call, e))
		return -1;
	remember(sealed, out.text);
	*secret = out.text;
	return 0;
}

static int seal_stored(struct req *r, struct str key, struct err *e)
{
	struct sealed_credential q = { .key = key };
	struct credential_record it;
	auto_view t = { 0 };
	struct str val;
	int found = api_view(r, &t, e) ?: view_get_raw(&t, &r->arena, key, &val, e);

	view_end(&t);
	if (found <= 0)
		return found;
	if (credential_decode(&r->arena, key, val, &it, e) ||
	    credential_seal(r, it.secret, &q.sealed, e))
		return -1;
	((struct principal *)r->principal)->operator_ = true;
	return api_command(r, CMD_CREDENTIAL_SEAL, sealed_credential_fields, &q, NULL, NULL, e);
}

static void seal_task(struct req *r, struct str key)
{
	struct err e;

	if (seal_stored(r, key, &e))
		clock_sleep_ms(RETRY_MS);
}

/* Returns whether there are any. */
static bool scan_plain(struct api *api, struct view_txn *t, struct str prefix)
{
	auto_records all = view_keys(t, prefix, NULL);
	struct credential_record it;
	bool any = all.failed;

	while (view_keys_next(&all)) {
		if (credential_decode(&all.a, all.key, all.val, &it, NULL) || !it.secret->n)
			continue;
		background_run(api, seal_task, STR(OPERATOR_ACCOUNT), all.key);
		any = true;
	}
	return any;
}

void credentials_scan(struct api *api, struct view_txn *t)
{
	static int64_t next_ms;

	if (clock_mono_ms() >= next_ms && !scan_plain(api, t, STR(KEY_BUCKET "/")) &&
	    !scan_plain(api, t, STR(KEY_ACCESSKEY "/")))
		next_ms = clock_mono_ms() + RESCAN_MS;
}
