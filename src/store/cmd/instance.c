/* Commands on the records of model/container/instance.h. */
#include "store/cmd.h"

#include "model/container/instance.h"
#include "model/container/vm.h"
#include "store/account/root_keys.h"

#include <errno.h>

#define TOMBSTONES_MAX 1000 /* of one account */

static struct str record_key(struct command_env *c, const struct container *ct)
{
	return key_make(c->a, KEY_INSTANCE, ct->account, ct->id);
}

static int load(struct command_env *c, struct str id, struct container *ct, struct instance *i,
                struct err *e)
{
	if (container_load(c, id, ct, e))
		return -1;
	return txn_get(c->t, c->a, record_key(c, ct), instance_fields, i, e) < 0 ? -1 : 0;
}

static int save(struct command_env *c, const struct container *ct, struct instance *i,
                const struct audit_entry *entry, struct err *e)
{
	struct audit_trail *trail = &i->audit;

	if (entry->action.n) {
		ARENA_APPEND(c->a, trail, *entry);
		if (trail->n > INSTANCE_AUDIT_MAX) {
			trail->v++;
			trail->n--;
		}
		if (!entry->failed)
			i->changed.ns = c->now_ns;
	}
	return txn_put(c->t, record_key(c, ct), instance_fields, i, e);
}

/* After the API's checks, which allow SYS_BOOT to no tenant. In a user namespace it only lets the
 * container reboot itself. */
static void make_system(struct arena *a, struct container *ct)
{
	size_t kept = 0;

	ct->is_system = true;
	ct->host.restart_policy.name = STR("unless-stopped");
	pairs_set(a, &ct->config.labels, STR(LABEL_SYSTEM), STR("true"));
	if (container_is_vm(ct))
		return;
	ct->path = STR("/sbin/init");
	ct->args.n = 0;
	ct->config.tty = true; /* its console */
	ct->config.healthcheck = (struct healthcheck){ 0 };
	ct->config.stop_timeout_json.json = STR("60");
	strs_add(a, &ct->host.cap_add, STR("SYS_BOOT"));
	for (size_t i = 0; i < ct->mounts.n; i++) /* an image's VOLUME would be in no snapshot */
		if (!str_is(ct->mounts.v[i].type, "volume") || ct->mounts.v[i].name.n)
			ct->mounts.v[kept++] = ct->mounts.v[i];
	ct->mounts.n = kept;
}

static int hostname_from_name(struct command_env *c, struct str id, struct err *e)
{
	struct container ct = { 0 };

	if (container_load(c, id, &ct, e))
		return -1;
	ct.config.hostname = str_head(ct.name, 63);
	return container_save(c, &ct, e);
}

COMMAND(cmd_instance_create)
{
	const struct str mark = STR("{{shortId}}");
	struct instance_create *q = in;
	struct container *ct = &q->container.c;
	struct instance i = { .provisioned = true, .protected = q->change.protected };
	ptrdiff_t at = str_find_str(q->name, mark);
	struct str unused;

	if (q->is_system)
		make_system(c->a, ct);
	i.booted = container_is_vm(ct); /* a guest does not report */
	q->container.name = at < 0 ? q->name : STR_NONE;
	if (instance_edit(c->a, &i, &ct->config.labels, &q->change, e) ||
	    cmd_container_create(c, &q->container, result, e))
		return -1;
	if (q->has_copied_keys)
		i.key_ties = root_keys_tie_all(c->a, root_keys_stated(c->a, ct, &i));
	else if (root_keys_note(c, ct, &i, e))
		return -1;
	if (save(c, ct, &i, &q->change.audit, e))
		return -1;
	if (at >= 0) {
		struct str before = str_head(q->name, (size_t)at);
		struct str after = str_drop(q->name, before.n + mark.n);
		struct container_rename to = { .id = ct->id };

		to.name = arena_printf(c->a, "%.*s%.8s%.*s", STR_ARG(before), ct->id.p,
		                       STR_ARG(after));
		if (cmd_container_rename(c, &to, &unused, e))
			return -1;
	}
	if (hostname_from_name(c, ct->id, e))
		return -1;
	return cmd_container_start(c, &(struct by_id){ ct->id }, &unused, e);
}

COMMAND(cmd_instance_edit)
{
	const struct instance_change *q = in;
	bool tags = q->tags.clear || q->tags.remove.n || q->tags.set.n;
	struct pair edited = { STR(INSTANCE_EDITED), str_of(tags ? "tags" : "customer_metadata") };
	struct container ct = { 0 };
	struct instance i = { 0 };
	struct str keys;

	if (load(c, q->id, &ct, &i, e))
		return -1;
	keys = root_keys_stated(c->a, &ct, &i);
	if (instance_edit(c->a, &i, &ct.config.labels, q, e) ||
	    (!str_eq(keys, root_keys_stated(c->a, &ct, &i)) && root_keys_note(c, &ct, &i, e)) ||
	    container_save(c, &ct, e) ||
	    event_container(c, &ct, "update", &(struct pairs){ &edited, 1 }, e))
		return -1;
	return save(c, &ct, &i, &q->audit, e);
}

COMMAND(cmd_instance_protect)
{
	const struct instance_change *q = in;
	struct container ct = { 0 };
	struct instance i = { 0 };

	if (load(c, q->id, &ct, &i, e))
		return -1;
	/* In both cases its node removes the files without asking again. */
	if (q->protected && (ct.host.auto_remove || ct.want == WANT_REMOVED))
		return err_set(e, EINVAL, "instance %.*s cannot be protected: it %s",
		               STR_ARG(ct.name),
		               ct.host.auto_remove ? "was created with --rm" : "is being removed");
	i.protected = q->protected;
	return save(c, &ct, &i, &q->audit, e);
}

COMMAND(cmd_instance_audit)
{
	const struct instance_change *q = in;
	struct container ct = { 0 };
	struct instance i = { 0 };

	return load(c, q->id, &ct, &i, e) ? -1 : save(c, &ct, &i, &q->audit, e);
}

COMMAND(cmd_instance_booted)
{
	struct pair edited = { STR(INSTANCE_EDITED), STR("state") };
	struct container ct = { 0 };
	struct instance i = { 0 };

	if (load(c, ((struct by_id *)in)->id, &ct, &i, e) ||
	    event_container(c, &ct, "update", &(struct pairs){ &edited, 1 }, e))
		return -1;
	i.booted = true;
	return txn_put(c->t, record_key(c, &ct), instance_fields, &i, e);
}

static int snapshot_add(struct command_env *c, const struct container *ct, struct instance *i,
                        struct str name, struct err *e)
{
	struct instance_snapshots *all = &i->snapshots;

	if (!i->provisioned && !container_is_vm(ct)) /* it may be rescheduled without its files */
		return err_set(
			e, EINVAL,
			"%.*s is a Docker container and has no snapshots; create an image from it",
			STR_ARG(ct->name));
	if (ct->host.auto_remove)
		return err_set(e, EINVAL,
		               "%.*s was created with --rm, so a return to a snapshot would delete "
		               "it; create it without --rm",
		               STR_ARG(ct->name));
	if (snapshot_name_check(name, e))
		return -1;
	if (instance_snapshot_find(i, name, NULL))
		return err_set(e, EEXIST, "snapshot %.*s exists", STR_ARG(name));
	if (all->n >= INSTANCE_SNAPSHOTS_MAX)
		return err_set(e, EINVAL, "an instance can have %d snapshots; delete one",
		               INSTANCE_SNAPSHOTS_MAX);
	ARENA_APPEND(c->a, all,
	             (struct instance_snapshot){ .name = name, .created.ns = c->now_ns });
	return 0;
}

COMMAND(cmd_instance_snapshot)
{
	const struct snapshot_change *q = in;
	struct container ct = { 0 };
	struct instance i = { 0 };
	struct instance_snapshot *s;

	if (load(c, q->id, &ct, &i, e) ||
	    (str_is(q->state, "queued") && snapshot_add(c, &ct, &i, q->name, e)))
		return -1;
	s = instance_snapshot_find(&i, q->name, e);
	if (!s)
		return -1;
	s->state = q->state;
	s->updated.ns = c->now_ns;
	if (str_is(q->state, "deleted")) {
		i.snapshots.n--;
		memmove(s, s + 1, (size_t)(i.snapshots.v + i.snapshots.n - s) * sizeof *s);
	}
	return txn_put(c->t, record_key(c, &ct), instance_fields, &i, e);
}

int instance_check_removable(struct command_env *c, const struct container *ct, struct err *e)
{
	struct instance i = { 0 };

	if (txn_get(c->t, c->a, record_key(c, ct), instance_fields, &i, e) < 0)
		return -1;
	if (!i.protected)
		return 0;
	return err_set(e, EBUSY,
	               INSTANCE_PROTECTED
	               "; first run: triton instance disable-deletion-protection %.*s",
	               STR_ARG(ct->name));
}

/* Makes room for one more. */
static int tombstones_trim(struct command_env *c, struct str account, struct err *e)
{
	auto_scan s = scan_readable(c, key_prefix(c->a, KEY_TOMBSTONE, account),
	                            container_listed_fields, e);
	struct str oldest = STR_NONE;
	int64_t oldest_ns = 0;
	struct container ct;
	size_t n = 0;

	for (; SCAN_NEXT(&s, &ct); n++)
		if (n == 0 || ct.finished.ns < oldest_ns) {
			oldest = arena_str(c->a, s.key);
			oldest_ns = ct.finished.ns;
		}
	return s.rc || n < TOMBSTONES_MAX ? s.rc : txn_del(c->t, oldest, e);
}

int instance_forget(struct command_env *c, const struct container *ct, struct err *e)
{
	const struct container tombstone = {
		.id = ct->id,
		.name = ct->name,
		.account = ct->account,
		.node = ct->node,
		.created = ct->created,
		.finished.ns = c->now_ns,
		.image_id = ct->image_id,
		.is_system = ct->is_system,
		.vm.machine = ct->vm.machine,
		.resources.package = ct->resources.package,
		.resources.memory = ct->resources.memory,
		.resources.disk = ct->resources.disk,
	};

	if (!txn_has(c->t, record_key(c, ct)))
		return 0;
	if (tombstones_trim(c, ct->account, e) || txn_del(c->t, record_key(c, ct), e))
		return -1;
	return txn_put(c->t, key_make(c->a, KEY_TOMBSTONE, ct->account, ct->id), container_fields,
	               &tombstone, e);
}
