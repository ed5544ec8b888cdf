/* Operations on the caller's secrets and configs, and their files in a service's tasks. */
#include "api/service/services.h"

#include "api/auth/resource.h"
#include "api/client_release.h"
#include "api/handler.h"
#include "base/find.h"
#include "model/project/project.h"
#include "model/service/template.h"

#include <errno.h>

static int bytes_prepare(struct req *r, struct secret_put *put, struct str plain, struct err *e)
{
	struct arena *a = &r->arena;
	const struct sealer *sealer = api_of(r)->sealer;
	struct str scope = secret_scope(a, who(r)->login, put->is_config, put->name);
	int rc;

	put->fingerprint = secret_fingerprint_with_id(a, sealer, scope, plain);
	put->bytes = plain;
	if (put->is_config)
		return 0;
	rc = secret_seal(a, sealer, plain, &put->bytes, e);
	secret_wipe((char *)plain.p, plain.n);
	return rc;
}

static int file_authorize(struct req *r, const struct secret_file *f, struct err *e)
{
	return resource_authorize(r, f->is_config ? "getserviceconfig" : "usesecret",
	                          str_of(secret_collection(f->is_config)), f->id, e);
}

/* A new text of a template can print every file of the services that have it, so a user needs the
 * same rights to those as for an update of these services. */
static int neighbours_authorize(struct req *r, struct str id, struct err *e)
{
	LIST_OF(struct task_template) all = { 0 };

	if (api_list(r, key_prefix(&r->arena, KEY_TASK_TEMPLATE, who(r)->login),
	             task_template_fields, sizeof *all.v, &all, e))
		return -1;
	for (size_t i = 0; i < all.n; i++) {
		const struct secret_files *files = &all.v[i].container.secrets;
		bool has_it = FIND_BY(files, id, id);

		for (size_t k = 0; has_it && k < files->n; k++)
			if (!str_eq(files->v[k].id, id) && file_authorize(r, &files->v[k], e) &&
			    e->code != ENOENT)
				return -1;
	}
	return 0;
}

static int template_prepare(struct req *r, const struct secret_put *put, struct str plain,
                            struct err *e)
{
	if (template_check_file(plain, e))
		return err_wrap(e, "%s %.*s", secret_noun(put->is_config), STR_ARG(put->name));
	return put->id.n && who(r)->user.n ? neighbours_authorize(r, put->id, e) : 0;
}

int api_secret_put(struct req *r, struct secret_put *put, struct str plain, struct str *id,
                   struct err *e)
{
	const char *noun = secret_noun(put->is_config);
	int most = secret_bytes_max(put->is_config);
	struct by_id done = { 0 };

	if (!secret_name_is_valid(put->name))
		return err_set(
			e, EINVAL,
			"invalid %s name \"%.*s\": use up to %d letters, digits, \"-\", \"_\" "
			"and \".\", with a letter or digit at each end",
			noun, STR_ARG(str_head(put->name, SECRET_NAME_MAX)), SECRET_NAME_MAX);
	if (plain.n > (size_t)most || (!plain.n && !put->id.n))
		return err_set(e, EINVAL, "%s %.*s has %zu bytes; it must have 1 to %d", noun,
		               STR_ARG(put->name), plain.n, most);
	if (put->is_config && str_ends(put->name, STR(CONFIG_OF_LOCK)))
		return api_refuse_client(r, e);
	if (plain.n && put->is_template && template_prepare(r, put, plain, e))
		return -1;
	if ((plain.n && bytes_prepare(r, put, plain, e)) ||
	    api_command(r, CMD_SECRET_PUT, secret_put_fields, put, by_id_fields, &done, e))
		return -1;
	*id = done.id;
	return 0;
}

/* The id and the name must each match in full: a short name may begin another secret's id. */
static int reference_find(struct req *r, struct view_txn *t, const struct secret_file *f,
                          struct secret *out, struct err *e)
{
	struct str ref = f->id.n ? f->id : f->name;

	if (secret_find(t, &r->arena, who(r)->login, f->is_config, ref, out, e)) {
		if (e->code != ENOENT && e->code != EINVAL)
			return -1;
	} else if ((!f->id.n || str_eq(f->id, out->id)) &&
	           (!f->name.n || str_eq(f->name, out->name))) {
		return 0;
	}
	return err_set(e, EINVAL, "%s not found: %.*s", secret_noun(f->is_config),
	               STR_ARG(str_head(f->name.n ? f->name : f->id, 100)));
}

static int file_resolve(struct req *r, struct secret_file *f, struct err *e)
{
	auto_view t = { 0 };
	struct secret s;

	if (api_view(r, &t, e) || reference_find(r, &t, f, &s, e))
		return -1;
	view_end(&t);
	f->id = s.id;
	f->name = s.name;
	return 0;
}

int secret_files_plan(struct req *r, const struct service_request *q, struct container *c,
                      struct err *e)
{
	if (secret_files_decode(&r->arena, q->secrets, false, &c->secrets, e) ||
	    secret_files_decode(&r->arena, q->configs, true, &c->secrets, e))
		return -1;
	for (size_t i = 0; i < c->secrets.n; i++) {
		struct secret_file *f = &c->secrets.v[i];

		if (file_resolve(r, f, e))
			return -1;
		if (FIND_BY(&c->mounts, destination, f->target))
			return err_set(e, EINVAL, "%s %.*s: its target %.*s is a mount's too",
			               secret_noun(f->is_config), STR_ARG(f->name),
			               STR_ARG(str_head(f->target, 100)));
	}
	return 0;
}
