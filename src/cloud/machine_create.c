/* POST /:account/machines: translates CloudAPI's parameters into a request for a container. */
#include "cloud/machine.h"

#include "api/auth/access.h"
#include "api/container/create.h"
#include "cloud/fabrics.h"
#include "model/network/firewall.h"
#include "sched/rules.h"

#include <errno.h>

static void instance_rule_add(struct arena *a, struct strs *env, bool apart, bool soft,
                              struct str instance)
{
	struct str digits = uuid_digits(a, instance), value = digits.n ? digits : instance;

	strs_add(a, env,
	         arena_printf(a, "affinity:container%s%s%.*s", apart ? "!=" : "==", soft ? "~" : "",
	                      STR_ARG(value)));
}

int cloud_affinity_read(struct params *p, struct strs *env, struct err *e)
{
	struct strs rules = param_list(p, "affinity");

	for (size_t i = 0; i < rules.n; i++) {
		struct str text = scalar_text(p->a, rules.v[i]);
		struct rule rule;

		if (rule_parse(p->a, text, &rule, e))
			return -1;
		if (str_is(rule.key, "instance") || str_is(rule.key, "inst") ||
		    str_is(rule.key, "container"))
			instance_rule_add(p->a, env, rule.not_, rule.soft, rule.value);
		else
			strs_add(p->a, env, arena_printf(p->a, "affinity:%.*s", STR_ARG(text)));
	}
	return 0;
}

static int locality_read(struct params *p, struct strs *env, struct err *e)
{
	struct params hints;

	if (params_of_json(p->a, param_json(p, "locality"), &hints, e))
		return err_wrap(e, "locality");
	for (int apart = 0; apart < 2; apart++) {
		struct strs ids = param_list(&hints, apart ? "far" : "near");

		for (size_t i = 0; i < ids.n; i++)
			instance_rule_add(p->a, env, apart, !param_bool(&hints, "strict"),
			                  scalar_text(p->a, ids.v[i]));
	}
	return params_check(&hints, e);
}

/* An instance that names its networks has an address of its own only if one of them is a pool.
 * Takes that one out of `list`. */
static int pool_read(struct req *r, struct strs *list, struct pairs *labels, struct err *e)
{
	struct pools pools;
	struct arena *a = &r->arena;

	pairs_set(a, labels, STR(LABEL_POOL), str_of(list->n ? "none" : ""));
	if (cloud_pools_read(r, &pools, e))
		return -1;
	for (size_t i = 0; i < list->n; i++) {
		struct str id = scalar_text(a, list->v[i]);
		struct params nic;

		if (id.n && id.p[0] == '{' && params_of_json(a, id, &nic, e) == 0 &&
		    !param_list(&nic, "ipv4_ips").n)
			id = param_text(&nic, "ipv4_uuid");
		for (size_t k = 0; k < pools.n; k++)
			if (str_eq(id, pools.v[k].id)) {
				pairs_set(a, labels, STR(LABEL_POOL), pools.v[k].name);
				list->n--;
				memmove(list->v + i, list->v + i + 1,
				        (list->n - i) * sizeof *list->v);
				return 0;
			}
	}
	return 0;
}

static int networks_read(struct req *r, struct params *p, struct create_request *q, struct err *e)
{
	struct strs list = param_list(p, "networks");
	struct endpoint_config *v = arena_new_n(p->a, struct endpoint_config, list.n);

	if (pool_read(r, &list, &q->config.labels, e))
		return -1;
	for (size_t i = 0; i < list.n; i++) {
		if (cloud_nic_parse(r, list.v[i], &v[i], e))
			return -1;
		for (size_t k = 0; k < i; k++)
			if (str_eq(v[k].key, v[i].key))
				return err_set(e, EINVAL, "network %.*s is named twice",
				               STR_ARG(v[i].key));
	}
	if (list.n) {
		v[0].gw_priority = 1; /* the first is the primary one */
		q->host.network_mode = v[0].key;
		q->net.endpoints = (struct endpoint_configs){ v, list.n };
	}
	return 0;
}

static int package_read(struct req *r, struct params *p, struct pairs *labels, struct err *e)
{
	struct str ref = param_text(p, "package");
	struct package package;

	if (cloud_package_find(r, ref.n ? ref : STR(PACKAGE_DEFAULT), &package, e))
		return cloud_bad_reference(e);
	pairs_set(p->a, labels, STR(PACKAGE_LABEL), package.name);
	return 0;
}

/* A listing keeps its name when the Docker tag moves on. */
static struct str image_name(struct req *r, const struct listing *l)
{
	auto_view t = { 0 };
	struct image tagged = { 0 };
	struct err e;

	if (api_view(r, &t, &e) || image_find(r, &t, l->ref, &tagged, &e))
		return l->image_id;
	return str_eq(tagged.id, l->image_id) ? l->ref : l->image_id;
}

/* Another account's image is copied, so that the instance does not depend on its owner. */
static int image_take(struct req *r, struct params *p, struct create_request *q, struct err *e)
{
	struct str ref = param_required(p, "image");
	bool allow_shared = param_bool(p, "allow_shared_images");
	struct listing l;
	struct image image;

	if (params_check(p, e) || cloud_image_find(r, ref, &image, &l, e))
		return cloud_bad_reference(e);
	if (cloud_vm_request(p, &image, q, e) ||
	    metadata_check(&q->instance->change.metadata.set, true, q->host.runtime.n > 0, e))
		return -1;
	q->config.image = image_name(r, &l);
	if (!q->host.runtime.n && !image.config.cmd.n) /* a container needs one, though unused */
		strs_add(p->a, &q->config.cmd, STR("/bin/sh"));
	if (str_eq(l.account, who(r)->login))
		return 0;
	if (!l.public && !allow_shared)
		return err_set(e, EINVAL,
		               "image %.*s is shared by account %.*s; if you trust it, clone it or "
		               "use --allow-shared-images",
		               STR_ARG(l.ref), STR_ARG(l.account));
	return cloud_command(r, CMD_IMAGE_CLONE, image_clone_fields,
	                     &(struct image_clone){ .owner = l.account, .image_id = image.id }, e);
}

static int ssh_keys_add(struct req *r, struct instance_create *in, struct err *e)
{
	struct pairs *metadata = &in->change.metadata.set;
	auto_view t = { 0 };
	struct arena *a = &r->arena;
	struct account_keys keys = { 0 };
	const struct credential caller = { .account = who(r)->login,
		                           .user = who(r)->user_id,
		                           .key = who(r)->key };
	struct account_key own;
	struct strs lines = { 0 };

	if (pairs_get(metadata, STR("root_authorized_keys")))
		return 0;
	if (api_view(r, &t, e) || cloud_keys(r, &t, who(r)->login, &keys, e))
		return -1;
	for (size_t i = 0; i < keys.n; i++)
		strs_add(a, &lines, keys.v[i].line);
	if (caller.user.n && api_key_find(&t, a, &caller, &own, e) == 1)
		strs_add(a, &lines, own.line);
	in->has_copied_keys = true;
	pairs_add(a, metadata, STR("root_authorized_keys"),
	          scalar_quote(a, strs_join(a, &lines, '\n')));
	return 0;
}

int cloud_machine_create(struct req *r, struct err *e)
{
	struct instance_create in = { .is_system = true,
		                      .change.audit = audit_entry_of(r, "provision") };
	struct create_request q = { .config.open_stdin = true, .instance = &in };
	struct container made = { 0 };
	struct machine m;
	struct params p;

	if (params_read(r, &p, e))
		return -1;
	params_unsupported(&p, "delegate_dataset encrypted");
	in.name = param_text(&p, "name");
	if (!in.name.n)
		in.name = STR("{{shortId}}");
	in.change.tags.set = params_prefixed(&p, "tag.");
	in.change.metadata.set = params_prefixed(&p, "metadata.");
	in.change.protected = param_bool(&p, "deletion_protection");
	if (param_bool(&p, "firewall_enabled"))
		pairs_set(p.a, &q.config.labels, STR(LABEL_FIREWALL), STR("on"));
	if (package_read(r, &p, &q.config.labels, e) || networks_read(r, &p, &q, e) ||
	    cloud_affinity_read(&p, &q.config.env, e) || locality_read(&p, &q.config.env, e) ||
	    cloud_volumes_read(&p, &q.host, e) || ssh_keys_add(r, &in, e) ||
	    image_take(r, &p, &q, e))
		return -1;
	if (api_container_create(r, STR_NONE, STR_NONE, &q, &made, e) ||
	    machine_find(r, made.id, &m, e))
		return -1;
	reply_header(r, "Location",
	             arena_printf(p.a, "/%.*s/machines/%s", STR_ARG(who(r)->login),
	                          uuid_of_id(p.a, made.id).p));
	return machine_reply(r, 201, &m, e);
}
