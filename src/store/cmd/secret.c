/* Commands on secrets and configs. What follows for services is in store/service/secret_use.c. */
#include "codec/rec.h"
#include "store/project/project.h"
#include "store/record.h"
#include "store/service/backend.h"
#include "store/service/secret_use.h"

#include <errno.h>

static int secret_event(struct command_env *c, const struct secret *s, const char *action,
                        struct err *e)
{
	struct pair name = { STR("name"), s->name };

	return event_add(c, secret_noun(s->is_config), action, s->id, STR_NONE,
	                 &(struct pairs){ &name, 1 }, e);
}

static int create(struct command_env *c, const struct secret_put *q, struct secret *s,
                  struct err *e)
{
	/* Each of the others may have a thousand labels. */
	static const struct field name_fields[] = {
		FIELD(3, secret, name, "name", 0),
		FIELD(4, secret, is_config, "is_config", 0),
		FIELD_END,
	};
	auto_scan all = scan_readable(c, key_prefix(c->a, KEY_SECRET, c->account), name_fields, e);
	struct secret other;
	size_t count = 0;

	for (; SCAN_NEXT(&all, &other); count++)
		if (other.is_config == q->is_config && str_eq(other.name, q->name))
			return err_set(e, EEXIST, "%s %.*s already exists",
			               secret_noun(q->is_config), STR_ARG(q->name));
	if (all.rc)
		return -1;
	if (!secret_name_is_valid(q->name) || !q->bytes.n)
		return err_set(e, EINVAL, "a %s needs a name and data", secret_noun(q->is_config));
	if (count >= SECRETS_PER_ACCOUNT)
		return err_set(
			e, EPERM,
			"account %.*s has %d secrets and configs, which is the limit; remove one",
			STR_ARG(c->account), SECRETS_PER_ACCOUNT);
	*s = (struct secret){
		.id = alloc_service_id(c),
		.account = c->account,
		.name = q->name,
		.is_config = q->is_config,
		.is_template = q->is_template,
		.created = { c->now_ns },
	};
	return 0;
}

static int update(struct command_env *c, const struct secret_put *q, struct secret *s,
                  struct err *e)
{
	if (secret_load(c, q->id, s, e))
		return -1;
	if (!str_eq(q->name, s->name) || q->is_config != s->is_config)
		return err_set(e, EINVAL, "%s %.*s cannot be renamed", secret_noun(s->is_config),
		               STR_ARG(s->name));
	if ((q->bytes.n || q->is_template) && q->is_template != s->is_template)
		return err_set(e, EINVAL,
		               "the template driver of %s %.*s cannot change; use a new name",
		               secret_noun(s->is_config), STR_ARG(s->name));
	if (q->version != s->version)
		return err_set(e, EBUSY, "update out of sequence: %s %.*s has changed; try again",
		               secret_noun(s->is_config), STR_ARG(s->name));
	return 0;
}

static int revision_add(struct command_env *c, const struct secret_put *q, struct secret *s,
                        struct err *e)
{
	s->revision++;
	s->fingerprint = q->fingerprint;
	s->size = (int64_t)(s->is_config ? q->bytes.n : sealed_size(q->bytes));
	if (s->size <= 0 || s->size > secret_bytes_max(s->is_config))
		return err_set(e, EINVAL, "malformed data of a %s", secret_noun(s->is_config));
	return txn_put(c->t, secret_data_key(c->a, s->account, s->id, s->revision),
	               secret_data_fields, &(struct secret_data){ q->bytes }, e);
}

static int weigh(struct command_env *c, const char *kind, size_t *bytes, struct err *e)
{
	auto_scan s = scan_keys(c->t, key_prefix(c->a, kind, c->account), e);

	while (scan_keys_next(&s))
		*bytes += s.val.n > TXN_WEIGHT_MIN ? s.val.n : TXN_WEIGHT_MIN;
	return s.rc;
}

static int held_bytes(struct command_env *c, size_t *bytes, struct err *e)
{
	*bytes = 0;
	return weigh(c, KEY_SECRET, bytes, e) ?: weigh(c, KEY_SECRET_DATA, bytes, e);
}

/* Its name has the hash of its bytes, and its labels say which project's rules protect it. */
static int content_check(const struct secret *was, const struct secret_put *q, bool new_bytes,
                         struct err *e)
{
	if (!pairs_get(&was->labels, STR(LABEL_DEPLOY_CONTENT)) ||
	    (!new_bytes && pairs_get(&q->labels, STR(LABEL_DEPLOY_CONTENT)) &&
	     str_eq(labels_project(&was->labels), labels_project(&q->labels))))
		return 0;
	return err_set(e, EINVAL,
	               "%s %.*s is a part of a release, which never changes; change the project's "
	               "file, and run `triton deploy`",
	               secret_noun(was->is_config), STR_ARG(was->name));
}

COMMAND(cmd_secret_put)
{
	const struct secret_put *q = in;
	struct secret s = { 0 };
	size_t before, after;
	bool new_bytes;

	if (account_there(c, e) || attributes_check("labels", &q->labels, e) ||
	    held_bytes(c, &before, e) || (q->id.n ? update : create)(c, q, &s, e))
		return -1;
	/* The stored fingerprint may lack the key's id. */
	new_bytes = q->bytes.n && !(s.fingerprint.n && str_ends(q->fingerprint, s.fingerprint));
	if (content_check(&s, q, new_bytes, e))
		return -1;
	s.labels = q->labels;
	s.version++;
	s.updated.ns = c->now_ns;
	if ((new_bytes && revision_add(c, q, &s, e)) ||
	    txn_put(c->t, secret_key(c->a, s.account, s.id), secret_fields, &s, e) ||
	    secret_event(c, &s, q->id.n ? "update" : "create", e) ||
	    (new_bytes && q->id.n && (secret_roll_services(c, &s, e) || secrets_collect(c, e))) ||
	    held_bytes(c, &after, e))
		return -1;
	if (after > SECRETS_BYTES_PER_ACCOUNT && after > before)
		return err_set(
			e, EPERM,
			"account %.*s would have more than %d MiB of secrets and configs, which "
			"is the limit; remove one",
			STR_ARG(c->account), SECRETS_BYTES_PER_ACCOUNT >> 20);
	*result = rec_encode_arena(c->a, by_id_fields, &(struct by_id){ s.id });
	return 0;
}

COMMAND(cmd_secret_remove)
{
	struct secret s = { 0 };

	if (secret_load(c, ((struct by_id *)in)->id, &s, e) || secret_check_unused(c, &s, e) ||
	    releases_check_secret(c, &s, e) ||
	    (!s.is_config && door_secret_check_unused(c, s.name, e)) ||
	    (!s.is_config && txn_del(c->t, htpasswd_problem_key(c->a, s.account, s.name), e)) ||
	    txn_del_all(c->t, key_prefix(c->a, KEY_SECRET_DATA, s.account, s.id), e) ||
	    txn_del(c->t, secret_key(c->a, s.account, s.id), e))
		return -1;
	return secret_event(c, &s, "remove", e);
}
