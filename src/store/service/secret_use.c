#include "store/service/secret_use.h"

#include "base/find.h"
#include "base/map_values.h"
#include "codec/crypto/pubkey.h"
#include "codec/rec.h"

#include <errno.h>

/* `docker stack deploy` sends the services after their secrets. One rollout does for both. */
#define SETTLE_NS NS_PER_SECOND

int secret_load(struct command_env *c, struct str id, struct secret *out, struct err *e)
{
	id = str_head(id, 64);
	return record_load(c, secret_key(c->a, c->account, id), secret_fields, out, e,
	                   "secret or config %.*s not found", STR_ARG(id));
}

static struct secret_file *file_of(const struct task_template *t, struct str id)
{
	return FIND_BY(&t->container.secrets, id, id);
}

static int gone(const struct secret_file *f, struct err *e)
{
	return err_set(e, EINVAL, "%s %.*s has been removed", secret_noun(f->is_config),
	               STR_ARG(f->name));
}

/* Files without a revision get the newest. */
static int template_pin(struct command_env *c, struct task_template *t, struct err *e)
{
	struct secret_files *files = &t->container.secrets;
	struct str base = t->hash, rest, revisions = STR_NONE;
	int64_t bytes = 0;

	for (struct secret_file *f = files->v; f < files->v + files->n; f++) {
		struct secret s = { 0 };

		if (secret_load(c, f->id, &s, e))
			return e->code == ENOENT ? gone(f, e) : -1;
		f->revision = f->revision ?: s.revision;
		revisions =
			arena_printf(c->a, "%.*s %lld", STR_ARG(revisions), (long long)f->revision);
		bytes += s.size;
	}
	if (bytes > SECRET_FILES_BYTES_MAX)
		return err_set(e, EINVAL, "a service has at most %d MiB of secrets and configs",
		               SECRET_FILES_BYTES_MAX >> 20);
	str_cut(t->hash, '+', &base, &rest);
	t->hash =
		arena_printf(c->a, "%.*s+%.16s", STR_ARG(base), hash_sha256_hex(c->a, revisions).p);
	return 0;
}

/* A service has older revisions only after a rollback, which an update must not undo. */
static void revisions_keep(struct secret_files *files, const struct secret_files *old)
{
	for (struct secret_file *f = files->v; f < files->v + files->n; f++) {
		const struct secret_file *before = FIND_BY(old, id, f->id);

		if (before)
			f->revision = before->revision;
	}
}

int secrets_pin(struct command_env *c, struct service_put *q, struct err *e)
{
	struct secret_files *files = &q->template.container.secrets;
	struct task_template old = { 0 };
	struct service s = { 0 };

	if (!files->n)
		return 0;
	if (files->n > SECRET_FILES_MAX)
		return err_set(e, EINVAL, "too many secrets and configs");
	if (q->keep_revisions &&
	    (service_load(c, q->id, &s, e) || template_get(c, &s, s.spec.template, &old, e) < 0))
		return -1;
	if (str_starts(old.hash, arena_printf(c->a, "%.*s+", STR_ARG(q->template.hash))))
		*files = old.container.secrets;
	else if (!mode_is_job(q->spec.mode))
		revisions_keep(files, &old.container.secrets);
	if (template_pin(c, &q->template, e))
		return -1;
	q->spec.template = q->template.hash;
	return 0;
}

int secrets_check_present(struct command_env *c, const struct container *ct, struct err *e)
{
	for (const struct secret_file *f = ct->secrets.v; f < ct->secrets.v + ct->secrets.n; f++)
		if (!txn_has(c->t, secret_data_key(c->a, c->account, f->id, f->revision)))
			return gone(f, e);
	return 0;
}

/* --- the services of one secret --- */

typedef int service_fn(struct command_env *c, struct service *s, const struct secret *secret,
                       struct err *e);

static int services_each(struct command_env *c, service_fn *fn, const struct secret *secret,
                         struct err *e)
{
	auto_scan all =
		scan_copies(c, key_prefix(c->a, KEY_SERVICE, c->account), service_fields, e);
	struct service s;

	while (SCAN_NEXT(&all, &s))
		if (!s.removed && fn(c, &s, secret, e))
			return err_wrap(e, "service %.*s", STR_ARG(s.spec.name));
	return all.rc;
}

static int roll(struct command_env *c, struct service *s, const struct secret *secret,
                struct err *e)
{
	struct task_template t = { 0 };

	if (template_get(c, s, s->spec.template, &t, e) < 0)
		return -1;
	if (mode_is_job(s->spec.mode) || !file_of(&t, secret->id))
		return 0;
	for (size_t i = 0; i < t.container.secrets.n; i++)
		if (str_eq(t.container.secrets.v[i].id, secret->id))
			t.container.secrets.v[i].revision = 0;
	if (template_pin(c, &t, e))
		return -1;
	if (!service_rolls_for_secret(s))
		s->previous = s->spec;
	s->spec.template = t.hash;
	s->version++;
	s->updated.ns = c->now_ns;
	rollout_begin(s, UPDATE_RUNNING,
	              arena_printf(c->a, "update in progress: %s %.*s has changed",
	                           secret_noun(secret->is_config), STR_ARG(secret->name)),
	              c->now_ns);
	s->status.for_secret = true;
	if (txn_put(c->t, task_template_key(c->a, s, t.hash), task_template_fields, &t, e) ||
	    txn_put(c->t, service_key(c->a, s->account, s->id), service_fields, s, e) ||
	    service_event(c, s, "update", e))
		return -1;
	return service_due(c, s->account, s->id, c->now_ns + SETTLE_NS, e);
}

int secret_roll_services(struct command_env *c, const struct secret *s, struct err *e)
{
	return services_each(c, roll, s, e);
}

void secret_rollout_continue(struct command_env *c, struct service *s,
                             const struct service_spec *next)
{
	if (s->status.state == UPDATE_PAUSED || !str_eq(s->spec.template, next->template))
		rollout_begin(s, UPDATE_RUNNING, STR("update in progress"), c->now_ns);
	s->status.for_secret = true;
	s->spec = *next;
}

static int refuse_if_used(struct command_env *c, struct service *s, const struct secret *secret,
                          struct err *e)
{
	const char *noun = secret_noun(secret->is_config);
	struct task_template now = { 0 }, before = { 0 };

	if (template_get(c, s, s->spec.template, &now, e) < 0 ||
	    template_get(c, s, s->previous.template, &before, e) < 0)
		return -1;
	if (file_of(&now, secret->id))
		return err_set(e, EINVAL, "%s '%.*s' is in use; update or remove the service first",
		               noun, STR_ARG(secret->name));
	if (s->status.state == UPDATE_RUNNING && file_of(&before, secret->id))
		return err_set(e, EINVAL, "%s '%.*s' is in use until the update has ended", noun,
		               STR_ARG(secret->name));
	return 0;
}

int secret_check_unused(struct command_env *c, const struct secret *s, struct err *e)
{
	return services_each(c, refuse_if_used, s, e);
}

/* --- former revisions --- */

/* These two take keys of secret_data out of `unused`. */
static int keep_newest(struct command_env *c, struct map *unused, struct err *e)
{
	auto_scan all = scan_all(c, key_prefix(c->a, KEY_SECRET, c->account), secret_fields, e);
	struct secret s;

	while (SCAN_NEXT(&all, &s))
		map_del(unused, secret_data_key(&all.scratch, c->account, s.id, s.revision));
	return all.rc;
}

static int keep_named(struct command_env *c, struct map *unused, struct err *e)
{
	auto_scan all = scan_keys(c->t, key_prefix(c->a, KEY_TASK_TEMPLATE, c->account), e);

	while (unused->n && scan_keys_next(&all)) {
		auto_arena a = ARENA_INIT;
		struct task_template t = { 0 };
		const struct secret_files *files = &t.container.secrets;

		if (template_has_secrets(all.key) &&
		    rec_decode(&a, all.val, task_template_fields, &t, e))
			return -1;
		for (const struct secret_file *f = files->v; f < files->v + files->n; f++)
			map_del(unused, secret_data_key(&a, c->account, f->id, f->revision));
	}
	return all.rc;
}

int secrets_collect(struct command_env *c, struct err *e)
{
	auto_map unused = { 0 };
	struct strs keys;

	if (txn_keys(c->t, c->a, key_prefix(c->a, KEY_SECRET_DATA, c->account), SIZE_MAX, &keys, e))
		return -1;
	for (size_t i = 0; i < keys.n; i++)
		map_put(&unused, keys.v[i], &keys);
	if (keep_newest(c, &unused, e) || keep_named(c, &unused, e))
		return -1;
	for (size_t i = 0; i < keys.n; i++)
		if (map_get(&unused, keys.v[i]) && txn_del(c->t, keys.v[i], e))
			return -1;
	return 0;
}
