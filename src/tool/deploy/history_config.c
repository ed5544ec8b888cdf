/* In a data center that knows no projects, a stack's history and its lock are configs, as the
 * client of 0.6.0 has them. An update of a config names the version that it has read, which makes
 * it a compare-and-swap. There the client also removes what no rollback needs. */
#include "tool/deploy/deploy.h"

#include "codec/base64.h"

#include <errno.h>

static const char *config_name(struct deploy *d, const char *kind)
{
	return arena_printf(d->a, "%s%s", d->project.name, kind).p;
}

struct json *config_find(struct deploy *d, const char *kind, struct err *e)
{
	struct str filters = json_format(d->a, "{'names':['%s']}", config_name(d, kind));
	struct json *list = deploy_get(d, d->a, target_filtered(d->a, "/configs", filters), e);

	return list ? list->first ?: json_make(d->a, "null") : NULL;
}

int config_put(struct deploy *d, const char *kind, const struct json *was, const char *holder,
               struct str data, struct err *e)
{
	struct json *spec = json_make(
		d->a, "{'Name':'%s','Labels':{'" STACK_LABEL "':'%s'},'Data':'%.*s'}",
		config_name(d, kind), d->project.name, STR_ARG(base64_encode(d->a, data)));
	struct str target = STR("/configs/create");

	if (holder)
		json_put(d->a, spec, "Labels/" LABEL_LOCK_HOLDER, json_string(d->a, holder));
	if (json_has(was, "ID"))
		target = arena_printf(d->a, "/configs/%s/update?version=%s", json_text(was, "ID"),
		                      json_text(was, "Version/Index"));
	return deploy_send(d, "POST", target, spec, e) ? 0 : -1;
}

struct json *config_history_read(struct deploy *d, struct err *e)
{
	struct json *config = config_find(d, CONFIG_OF_HISTORY, e), *history;
	struct str text;

	if (!json_has(config, "ID"))
		return config ? json_make(d->a, "{}") : NULL;
	config = deploy_get(d, d->a,
	                    admin_path(&d->admin, "/configs/", json_text(config, "ID"), ""), e);
	if (!config)
		return NULL;
	if (base64_decode(d->a, str_of(json_text(config, "Spec/Data")), &text) &&
	    (history = json_parse(d->a, text, e)) && history->type == JSON_OBJECT)
		return history;
	return err_set_null(e, EINVAL, "the stack's history is damaged; run `docker config rm %s`",
	                    config_name(d, CONFIG_OF_HISTORY));
}

int config_history_write(struct deploy *d, struct err *e)
{
	const struct json *was = config_find(d, CONFIG_OF_HISTORY, e);

	if (!was || stack_lock_check(d, e))
		return -1;
	return config_put(d, CONFIG_OF_HISTORY, was, NULL, json_print(d->a, d->history), e);
}

static void contents_tidy(struct deploy *d, const char *path, const struct json *all,
                          const char *in_use)
{
	struct err ignored;

	JSON_EACH (it, all)
		if (json_has(it, "Spec/Labels/" LABEL_DEPLOY_CONTENT) &&
		    !strstr(in_use, json_text(it, "Spec/Name")))
			deploy_send(d, "DELETE",
			            admin_path(&d->admin, path, json_text(it, "Spec/Name"), ""),
			            NULL, &ignored);
}

/* Each of these names has a hash in it, so it is in use if its text occurs anywhere. */
void deploy_tidy(struct deploy *d)
{
	const char *in_use = d->has_record ? NULL : history_in_use(d);

	tree_versions_tidy(d);
	if (!in_use)
		return;
	contents_tidy(d, "/secrets/", d->stack.secrets, in_use);
	contents_tidy(d, "/configs/", d->stack.configs, in_use);
	images_tidy(d, in_use);
}
