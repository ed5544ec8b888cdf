/* POST and DELETE on a machine. Each answers when its node has done the work, so that a failure
 * reaches the client as an error and not as a wait that never ends. */
#include "cloud/machine.h"

#include "api/network/firewall.h"

#include <errno.h>

static int resize(struct req *r, struct machine *m, struct str ref, struct err *e)
{
	struct package package;

	if (cloud_package_find(r, ref, &package, e))
		return cloud_bad_reference(e);
	return api_container_resize(r, &m->c, &package, e);
}

static int act(struct req *r, struct machine *m, struct params *p, struct err *e)
{
	const struct container_stop stop = { .id = m->c.id };
	struct instance_change change = { .id = m->c.id };
	struct str action = param_required(p, "action");
	struct str name = str_is(action, "rename") ? param_required(p, "name") : STR_NONE;
	struct str package = str_is(action, "resize") ? param_required(p, "package") : STR_NONE;
	int rc;

	if (params_check(p, e))
		return -1;
	change.protected = str_is(action, "enable_deletion_protection");
	if (change.protected || str_is(action, "disable_deletion_protection")) {
		change.audit = audit_entry_of(r, arena_cstr(p->a, action));
		return cloud_command(r, CMD_INSTANCE_PROTECT, instance_change_fields, &change, e);
	}
	if (str_is(action, "start"))
		rc = api_container_start(r, &m->c, e) && e->code != EALREADY ? -1 : 0;
	else if (str_is(action, "stop"))
		rc = api_container_stop(r, &m->c, &stop, e) && e->code != EALREADY ? -1 : 0;
	else if (str_is(action, "reboot"))
		rc = api_container_restart(r, &m->c, &stop, e);
	else if (str_is(action, "rename"))
		rc = str_eq(name, m->c.name) ? 0 : api_container_rename(r, &m->c, name, e);
	else if (str_is(action, "resize"))
		rc = resize(r, m, package, e);
	else if (str_is(action, "enable_firewall") || str_is(action, "disable_firewall"))
		rc = api_firewall_set(r, &m->c, str_is(action, "enable_firewall"), e);
	else
		return err_set(e, EINVAL, "%.*s is not a valid action",
		               STR_ARG(str_head(action, 64)));
	return machine_audit(r, m, arena_cstr(p->a, action), rc);
}

int cloud_machine_action(struct req *r, struct err *e)
{
	struct machine m;
	struct params p;

	if (params_read(r, &p, e) || machine_of(r, &m, e) || act(r, &m, &p, e))
		return -1;
	return reply_empty(r, 202, e);
}

int cloud_machine_delete(struct req *r, struct err *e)
{
	struct machine m;

	if (machine_of(r, &m, e))
		return -1;
	if (!m.i.audit.n) /* only a container with an instance record leaves a tombstone */
		machine_audit(r, &m, "", 0);
	if (remove_and_wait(r, &m.c, true, true, e))
		return machine_audit(r, &m, "destroy", -1);
	return reply_empty(r, 204, e);
}
