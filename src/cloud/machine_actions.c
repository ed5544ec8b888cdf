/* POST and DELETE on a machine. Each answers when its node has done the work, so that a failure
 * reaches the client as an error and not as a wait that never ends. */
#include "cloud/machine.h"

#include "api/firewall.h"

#include <errno.h>

static int start(struct req *r, struct machine *m, struct str unused, struct err *e)
{
	(void)unused;
	return api_container_start(r, &m->c, e) && e->code != EALREADY ? -1 : 0;
}

static int stop(struct req *r, struct machine *m, struct str unused, struct err *e)
{
	const struct container_stop in = { .id = m->c.id };

	(void)unused;
	return api_container_stop(r, &m->c, &in, e) && e->code != EALREADY ? -1 : 0;
}

static int restart(struct req *r, struct machine *m, struct str unused, struct err *e)
{
	(void)unused;
	return api_container_restart(r, &m->c, &(struct container_stop){ .id = m->c.id }, e);
}

static int set_name(struct req *r, struct machine *m, struct str name, struct err *e)
{
	return str_eq(name, m->c.name) ? 0 : api_container_rename(r, &m->c, name, e);
}

static int resize(struct req *r, struct machine *m, struct str ref, struct err *e)
{
	struct package package;

	if (cloud_package_find(r, ref, &package, e))
		return cloud_bad_reference(e);
	return api_container_resize(r, &m->c, &package, e);
}

static const struct action {
	const char *name, *parameter;
	int (*run)(struct req *r, struct machine *m, struct str argument, struct err *e);
} actions[] = {
	{ "start", NULL, start },        { "stop", NULL, stop },
	{ "reboot", NULL, restart },     { "rename", "name", set_name },
	{ "resize", "package", resize }, { 0 },
};

static int act(struct req *r, struct machine *m, struct params *p, struct err *e)
{
	struct str name = param_required(p, "action");
	const struct action *a = actions;
	struct instance_change change = { .id = m->c.id };
	struct str argument;

	while (a->name && !str_is(name, a->name))
		a++;
	argument = a->parameter ? param_required(p, a->parameter) : STR_NONE;
	if (params_check(p, e))
		return -1;
	if (a->run)
		return machine_audit(r, m, a->name, a->run(r, m, argument, e));
	change.protected = str_is(name, "enable_deletion_protection");
	if (change.protected || str_is(name, "disable_deletion_protection")) {
		change.audit = audit_entry_of(r, arena_cstr(p->a, name));
		return cloud_command(r, CMD_INSTANCE_PROTECT, instance_change_fields, &change, e);
	}
	if (str_is(name, "enable_firewall") || str_is(name, "disable_firewall"))
		return machine_audit(
			r, m, arena_cstr(p->a, name),
			api_firewall_set(r, &m->c, str_is(name, "enable_firewall"), e));
	return err_set(e, EINVAL, "%.*s is not a valid action", STR_ARG(str_head(name, 64)));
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
