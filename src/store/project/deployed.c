#include "store/project/deployed.h"

#include "model/project/deploy.h"
#include "model/service/service.h"
#include "store/service/service.h"

#include <errno.h>

static int refuse(const struct service *s, struct str project, struct err *e)
{
	if (s->removed)
		return err_set(
			e, EBUSY,
			"service %.*s is still stopping; try again when its tasks have ended",
			STR_ARG(s->spec.name));
	return err_set(e, EBUSY,
	               "`triton deploy` already runs this as service %.*s, and a second copy would "
	               "share its data; use `triton deploy` or `docker compose run --no-deps`, or "
	               "first run `docker stack rm %.*s`",
	               STR_ARG(s->spec.name), STR_ARG(project));
}

static int check_services(struct command_env *c, struct str project, struct str name, struct err *e)
{
	auto_scan all =
		scan_readable(c, key_prefix(c->a, KEY_SERVICE, c->account), service_fields, e);
	struct service s;

	while (SCAN_NEXT(&all, &s))
		if (str_eq(pairs_value(&s.spec.labels, LABEL_STACK), project) &&
		    str_eq(pairs_value(&s.spec.labels, LABEL_DEPLOY_SERVICE), name))
			return refuse(&s, project, e);
	return all.rc;
}

int deployed_refuse_copy(struct command_env *c, const struct container *ct, struct err *e)
{
	struct pairs labels = service_labels_of(c->a, ct);

	/* A task has Compose's labels too if its image was committed from such a container. */
	if (!labels.n || pairs_get(&ct->config.labels, STR(LABEL_STACK)))
		return 0;
	return check_services(c, pairs_value(&labels, LABEL_COMPOSE_PROJECT),
	                      pairs_value(&labels, LABEL_COMPOSE_SERVICE), e);
}
