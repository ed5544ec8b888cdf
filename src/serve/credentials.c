/* What lets a node in: the CA's key for a manager, a certificate for a worker. serve issues them to
 * machines that the leader has admitted, and changes its own role when it is given new ones. */
#include "serve/parts.h"

#include "base/clock.h"
#include "base/log.h"
#include "codec/crypto/seal.h"
#include "model/node/join.h"
#include "model/op.h"
#include "serve/ca_files.h"
#include "serve/datadir.h"

#include <errno.h>

#define JOINED_MS 60000 /* that long after the leader's answer */

/* The state role says whose key the leader has admitted, and as what. */
int serve_joined(struct ipc_req *r, void *in, struct err *e)
{
	struct serve *s = ((struct child *)r->ctx)->serve;
	const struct joined_key *q = in;
	struct joined *j;

	if (q->key.n >= sizeof j->text || q->worker.n >= sizeof j->worker)
		return err_set(e, EBADMSG, "a hash of %zu digits, an id of %zu", q->key.n,
		               q->worker.n);
	for (j = s->joined; j < s->joined + JOINED_MAX; j++)
		if (str_eq(j->key, q->key)) /* it may have been demoted since */
			*j = (struct joined){ 0 };
	j = &s->joined[s->joined_n++ % JOINED_MAX];
	*j = (struct joined){ .key = str_make(j->text, q->key.n), .at_ms = clock_mono_ms() };
	bytes_copy(j->text, q->key.p, q->key.n);
	bytes_copy(j->worker, q->worker.p, q->worker.n);
	return 0;
}

static const struct joined *joined_find(const struct serve *s, struct arena *a, struct str point)
{
	const struct pubkey k = { .kind = PUBKEY_ECDSA, .curve = CURVE_P256, .q = point };
	struct str key;

	if (point.n != SEAL_POINT)
		return NULL;
	key = hash_sha256_hex(a, pubkey_spki(a, &k));
	for (const struct joined *j = s->joined; j < s->joined + JOINED_MAX; j++)
		if (str_eq(j->key, key) && clock_mono_ms() - j->at_ms < JOINED_MS)
			return j;
	return NULL;
}

int serve_credentials_issue(struct ipc_req *r, void *in, struct err *e)
{
	struct serve *s = ((struct child *)r->ctx)->serve;
	struct str point = ((struct ca_seal *)in)->point;
	const struct joined *j = joined_find(s, r->arena, point);
	struct credentials out = { 0 };

	if (!j)
		return err_set(e, EPERM, "no machine with this key has joined just now");
	if (j->worker[0] ? datadir_certify_worker(r->arena, &s->data, str_of(j->worker), point,
	                                          &out.certificate, e)
	                 : datadir_seal_authority(r->arena, &s->data, point, &out.sealed, e))
		return -1;
	return ipc_reply(r, credentials_fields, &out, NULL, 0);
}

/* These two return 1 if they have changed the files, else 0 or -1. */
static int become_manager(struct serve *s, struct arena *a, struct str sealed, struct err *e)
{
	int changed = ca_file_install(a, &s->data, sealed, STR_NONE, e);
	struct err why;

	if (changed < 0 || !s->data.worker)
		return changed;
	if (worker_files_leave(&s->data, e))
		return -1;
	log_info("this node is promoted to a manager");
	if (serve_apis_listen(s, &why))
		log_failed("an API is off until serve is restarted", &why);
	return 1;
}

static int become_worker(struct serve *s, struct arena *a, struct str certificate, struct err *e)
{
	bool was_worker = s->data.worker;

	if (worker_files_enter(a, &s->data, certificate, s->data.ca_pem, e))
		return -1;
	log_info(was_worker ? "a manager has renewed this node's certificate"
	                    : "this node is demoted to a worker, and wipes the keys");
	serve_apis_close(s);
	return 1;
}

int serve_credentials_take(struct ipc_req *r, void *in, struct err *e)
{
	struct serve *s = ((struct child *)r->ctx)->serve;
	const struct credentials *got = in;
	int changed;

	if (s->stopping)
		return 0;
	changed = got->certificate.n ? become_worker(s, r->arena, got->certificate, e)
	                             : become_manager(s, r->arena, got->sealed, e);
	return changed < 0 ? -1 : changed || s->uncertified ? serve_authority_changed(s, e) : 0;
}
