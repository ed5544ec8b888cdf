#include "admin/account/user_roles.h"

#include "model/door/route_labels.h"

#include <errno.h>

#define ROLE_DEPLOY "deploy"
#define HOST_RULE   "CAN usehostname /my/hostnames/"

static const struct {
	const char *role, *rule;
} rules_of_roles[] = {
	{ "admin", "CAN * everything" },

	{ "read-only", "CAN list* and get* everything" },

	{ ROLE_DEPLOY, "CAN listservices, *service and getservicelogs everything" },
	{ ROLE_DEPLOY,
	  "CAN listsecrets, *secret, listserviceconfigs and *serviceconfig everything" },
	{ ROLE_DEPLOY, "CAN listimages, getimage and createimage everything" },
	{ ROLE_DEPLOY, "CAN listnetworks, getnetwork and createfabricnetwork everything" },
	{ ROLE_DEPLOY,
	  "CAN listvolumes, getvolume, createvolume and createvolumesnapshot everything" },
	{ ROLE_DEPLOY, "CAN syncfiles and bindfiles everything" },
	{ ROLE_DEPLOY,
	  "CAN listmachines, getmachine, getmachinelogs and createmachine everything" },
	/* The containers of `triton service run`, and so of migrations. */
	{ ROLE_DEPLOY, "CAN *machine /my/machines/*.run.*" },
};

/* A host is read as the door reads its label, so nothing but a name gets into the rule. */
static int host_rules_add(struct arena *a, struct str host, struct strs *rules, struct err *e)
{
	struct pair label = { STR(LABEL_HTTP_HOST), host };
	const struct container_config config = { .labels = { &label, 1 } };
	struct route_requests routes;

	if (route_labels_parse(a, &config, &routes, NULL) || !routes.n || !routes.v[0].names.n)
		return err_set(e, EINVAL,
		               "\"%.*s\" is not a host name; give one such as shop.example.com or "
		               "*.example.com",
		               STR_ARG(str_head(host, 100)));
	for (size_t i = 0; i < routes.v[0].names.n; i++)
		strs_add(a, rules,
		         arena_printf(a, HOST_RULE "%.*s", STR_ARG(routes.v[0].names.v[i])));
	return 0;
}

int user_role_rules(struct arena *a, struct str role, const struct strs *hosts, struct strs *out,
                    struct err *e)
{
	*out = (struct strs){ 0 };
	for (size_t i = 0; i < sizeof rules_of_roles / sizeof *rules_of_roles; i++)
		if (str_is(role, rules_of_roles[i].role))
			strs_add(a, out, str_of(rules_of_roles[i].rule));
	if (!out->n)
		return err_set(e, EINVAL,
		               "there is no role \"%.*s\"; use admin, deploy or read-only",
		               STR_ARG(str_head(role, 64)));
	if (hosts->n && !str_is(role, ROLE_DEPLOY))
		return err_set(e, EINVAL,
		               "only the role " ROLE_DEPLOY " can be limited to host names");
	if (hosts->n > USER_HOSTS_MAX)
		return err_set(e, EINVAL, "a user can have at most %d host names; use a wildcard",
		               USER_HOSTS_MAX);
	for (size_t i = 0; i < hosts->n; i++)
		if (host_rules_add(a, hosts->v[i], out, e))
			return -1;
	return 0;
}

void user_role_hosts(struct arena *a, const struct strs *rules, struct strs *hosts)
{
	for (size_t i = 0; i < rules->n; i++)
		if (str_starts(rules->v[i], STR(HOST_RULE)))
			strs_add(a, hosts, str_drop(rules->v[i], strlen(HOST_RULE)));
}
