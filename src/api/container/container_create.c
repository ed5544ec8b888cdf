/* Creating a container: the request is merged with its image and with the volumes, networks and containers that it names, and checked. */
#include "api/api.h"

#include "api/container/create_steps.h"
#include "api/container/create.h"
#include "api/container/image_labels.h"
#include "api/container/labels.h"
#include "api/network/ports.h"
#include "api/auth/resource.h"
#include "api/project/folder_binds.h"
#include "api/service/compose_run.h"
#include "base/size.h"
#include "image/manifest.h"
#include "model/account/author.h"
#include "model/billing/package.h"
#include "model/network/cns.h"
#include "model/door/door.h"
#include "model/network/firewall.h"
#include "model/account/grant.h"
#include "model/container/instance.h"
#include "os/caps.h"
#include "store/gate/judge.h"
#include "store/backup/restored.h"

#include <errno.h>

/* --volumes-from X[:ro|rw]; of several with one destination the last one's counts. */
static int volumes_from(struct req *r, struct view_txn *t, const struct host_config *h, struct mount_points *m, struct err *e)
{
	for (size_t i = h->volumes_from.n; i-- > 0;) {
		struct container from = { 0 };
		struct str ref, mode, word;
		bool read_only = false;

		str_cut(h->volumes_from.v[i], ':', &ref, &mode);
		for (struct str rest = mode; str_next(&rest, ',', &word);) {
			if (!str_is(word, "ro") && !str_is(word, "rw") && !str_is(word, "z") && !str_is(word, "Z"))
				return err_set(e, EINVAL, "invalid mode: %.*s", STR_ARG(str_head(mode, 20)));
			read_only = read_only || str_is(word, "ro");
		}
		if (container_find(r, t, ref, &from, e) || mounts_from(&from, read_only, m, e))
			return -1;
	}
	return 0;
}

/* What the references of --mount type=image mean now. They are not pulled: only the container's own image is. */
static int image_mounts(struct req *r, struct view_txn *t, struct mount_points *m, bool never_runs, struct err *e)
{
	for (size_t i = 0; i < m->n; i++) {
		struct image image = { 0 };

		if (!str_is(m->v[i].type, "image") || m->v[i].image_id.n)
			continue;
		if (image_find(r, t, m->v[i].source, &image, e) || (!never_runs && restored_image_check(t, image.account, image.id, m->v[i].source, e)))
			return err_wrap(e, "mount %.*s", STR_ARG(m->v[i].destination));
		m->v[i].image_id = image.id;
		m->v[i].layers = image.layers;
	}
	return 0;
}

/* Containers that share a namespace share their user namespace. One that administers it could enter
 * the other's mount namespace, where nothing is locked, and which starts as a copy of the node's. */
static int nesting_refuse(const struct container *c, const struct container *other, struct err *e)
{
	if (!c->nesting && !other->nesting)
		return 0;
	return err_set(e, EINVAL,
	               "cannot join container %.*s, because %s uses the grant " GRANT_NESTING
	               "; connect the two by a network or a volume instead",
	               STR_ARG(other->name), c->nesting ? "this container" : "it");
}

/* "container:X" in a mode becomes "container:<id>", so that renaming X later does no harm. */
static int mode_resolve(struct req *r, struct view_txn *t, const struct container *c, struct str *mode, struct err *e)
{
	struct container other = { 0 };

	if (!str_starts(*mode, STR("container:")))
		return 0;
	if (container_find(r, t, str_drop(*mode, 10), &other, e))
		return e->code != ENOENT ? -1 : err_set(e, ENOENT, "No such container: %.*s; create that one first, since this one goes to its node",
							STR_ARG(str_head(str_drop(*mode, 10), 128)));
	if (vm_refuse(&other, "another container", e) || nesting_refuse(c, &other, e))
		return -1;
	*mode = arena_printf(&r->arena, "container:%.*s", STR_ARG(other.id));
	return 0;
}

/* On another's network a container is that host: its name, as Docker has it. One that is not there yet is looked for at the start, which somebody
 * else may ask for, so a user must have the right to any. */
static int network_resolve(struct req *r, struct view_txn *t, bool may_wait, struct container *c, struct err *e)
{
	struct container other = { 0 };

	if (mode_resolve(r, t, c, &c->host.network_mode, e)) {
		if (e->code != ENOENT || !may_wait || container_name_check(str_drop(c->host.network_mode, 10), &(struct err){ 0 }))
			return -1;
		c->asked.network_mode = c->host.network_mode;
		c->host.network_mode = STR("none");
		return 0;
	}
	if (!str_starts(c->host.network_mode, STR("container:")))
		return links_bind(r, t, c, e);
	if (container_find(r, t, str_drop(c->host.network_mode, 10), &other, e))
		return -1;
	c->config.hostname = other.config.hostname.n ? other.config.hostname : str_head(other.id, 12);
	c->config.domainname = other.config.domainname;
	return 0;
}

/* The CLI takes every 404 of a create for a missing image, pulls it and tries again. */
static int not_the_image(struct err *e)
{
	if (e->code == ENOENT)
		e->code = EINVAL;
	return -1;
}

void container_warnings(struct req *r, struct str node, const struct host_config *h, struct strs *warnings)
{
	int64_t n;
	bool swappiness = str_to_i64(h->memory_swappiness.json, &n) && n >= 0, oom = str_is(h->oom_kill_disable.json, "true");
	struct node_info ni = { 0 };
	struct err ignored;

	if (str_is(h->network_mode, "host") && h->port_bindings.json.n > 2) /* {} */
		strs_add(&r->arena, warnings, STR("Published ports are discarded when using host network mode"));
	if (h->cpu_count || h->cpu_percent)
		strs_add(&r->arena, warnings, STR("--cpu-count and --cpu-percent have no effect on Linux; use --cpus"));
	if ((!swappiness && !oom && h->memory_reservation <= 0) ||
	    api_on(r, node, OP_NODE_INFO, NULL, NULL, node_info_fields, &ni, NULL, 0, NULL, NULL, 2000, &ignored))
		return;
	if (h->memory_reservation > 0 && ni.no_soft_limit && !(who(r)->account && who(r)->account->overcommit))
		strs_add(&r->arena, warnings, STR("--memory-reservation has no effect: the node's kernel has it only with control groups of version 2"));
	if (!str_is(ni.cgroup_version, "2"))
		return;
	if (swappiness)
		strs_add(&r->arena, warnings, STR("Your kernel does not support memory swappiness capabilities or the cgroup is not mounted. "
						  "Memory swappiness discarded."));
	if (oom)
		strs_add(&r->arena, warnings, STR("Your kernel does not support OomKillDisable. OomKillDisable discarded."));
}

/* --storage-opt size=: how much of the package's disk. Checked already, but for whether this machine can. */
static int storage_size(struct req *r, const struct host_config *h, int64_t *disk, struct err *e)
{
	const struct str *size = pairs_get(&h->storage_opt, STR("size"));
	struct node_info ni = { 0 };

	if (!size)
		return 0;
	if (api_node(r, OP_NODE_INFO, NULL, NULL, node_info_fields, &ni, NULL, 0, NULL, NULL, 2000, e))
		return -1;
	if (!ni.quotas)
		return err_set(e, EINVAL, "--storage-opt is supported only where the data directory lies on ext4 or XFS mounted with prjquota");
	return size_parse(*size, disk, e);
}

/* volume-opt: what the plan made of it is as much a host path as -v with one. */
static int mounts_allowed(struct req *r, const struct mount_points *mounts, struct err *e)
{
	for (size_t i = 0; i < mounts->n; i++) {
		if (!who(r)->operator_ && volume_is_host_path(&mounts->v[i].options))
			return err_set(e, EPERM, "a volume that is NFS or a path of the node reaches into the machine itself and is for operator accounts only");
	}
	return 0;
}

static enum label_place place_of(const struct create_request *q)
{
	return str_is(q->host.runtime, VM_RUNTIME) ? ON_VM : ON_CONTAINER;
}

/* Whoever runs an image may be unable to change it, so its labels are no reason to refuse. */
static void image_labels_warn(struct arena *a, const struct image *image, struct create_request *q)
{
	struct pairs inherited = pairs_except(a, &image->config.labels, &q->config.labels);
	struct strs found = { 0 };

	labels_warn(a, &inherited, place_of(q), &found);
	for (size_t i = 0; i < found.n; i++)
		strs_add(a, &q->warnings, arena_printf(a, "%.*s (it comes from the image)", STR_ARG(found.v[i])));
}

int api_container_plan(struct req *r, struct str name, struct str platform, struct create_request *q, struct container_create *out, struct err *e)
{
	struct compose_tool tool = { 0 };
	struct folder_binds in_folders = { 0 };
	auto_view t = { 0 };
	struct container_create in = { .name = name };
	struct image image = { 0 };
	struct str withheld;
	bool imported = http_header(&r->head, "Triton-Unprivileged").n;
	bool may_wait = q->is_from_docker && str_starts(q->host.network_mode, STR("container:")) && resource_allows(r, "execmachine", "machines", STR_NONE);

	if (str_starts(in.name, STR("/")))
		in.name = str_drop(in.name, 1);
	/* `triton import` passes on requests from another machine, which must not get an operator's rights.
	 * It is to report a container that would lose its privileges. */
	if (imported)
		((struct principal *)r->principal)->operator_ = false;
	if (!who(r)->operator_ && !imported && !str_is(q->host.runtime, VM_RUNTIME))
		privileges_confine(&r->arena, q, &in.c);
	if (!q->account)
		q->account = who(r)->account;
	q->nesting = in.c.nesting = !who(r)->operator_ && uses_nesting(q, &in.c);
	in.c.author = q->author.n ? q->author : author_of(who(r)->user_id);
	if (api_view(r, &t, e) || default_network_apply(r, &t, q, e) || create_check(q, who(r)->operator_, node_cpus(r, &t), e))
		return -1;
	if (in.name.n && container_name_check(in.name, e))
		return -1;
	if (q->config.image.n == 0)
		return err_set(e, EINVAL, "no image specified: give Image in the request");
	if (!q->without_image && image_find(r, &t, q->config.image, &image, e))
		return -1;
	if (platform.n && image.alternates.n)
		in.c.named_image = image.id;
	if ((platform.n && image_take_alternate(r, &t, platform, &image, e)) || image_check_platform(&r->arena, platform, q->config.image, &image, e))
		return -1;
	in.c.keeps_image = platform.n || str_is(q->host.runtime, VM_RUNTIME);
	if (image.restored_on.n && !q->never_runs && restored_image_check(&t, image.account, image.id, q->config.image, e))
		return -1;
	if (q->no_traffic)
		image.config.labels = labels_without_traffic(&r->arena, &image.config.labels);
	image.config.labels = image_labels_admit(&r->arena, &image, &q->config.labels, &q->former_labels, &q->warnings);
	image_labels_warn(&r->arena, &image, q);
	q->node_paths = who(r)->operator_;
	if (str_is(q->host.runtime, VM_RUNTIME) && vm_plan(r, &t, q, &image, &in.c, e))
		return -1;
	if (security_profile(&r->arena, &q->host, who(r)->operator_, &in.c.seccomp, e) || create_plan(&r->arena, q, &image, &in, e) ||
	    (q->is_from_docker && !imported && folder_binds_find(r, &t, &in.c, &in_folders, e)) ||
	    bind_volumes_resolve(r, &t, &in.c.mounts, e) || compose_run_mounts(r, &t, &in.c, &tool, e) ||
	    volumes_from(r, &t, &q->host, &in.c.mounts, e) || image_mounts(r, &t, &in.c.mounts, q->never_runs, e) ||
	    network_resolve(r, &t, may_wait, &in.c, e) || mode_resolve(r, &t, &in.c, &in.c.host.pid_mode, e) ||
	    mode_resolve(r, &t, &in.c, &in.c.host.ipc_mode, e))
		return not_the_image(e);
	view_end(&t);
	withheld = grant_withheld(&r->arena, &in.c, who(r)->login);
	if (withheld.n)
		strs_add(&r->arena, &q->warnings, withheld);
	tun_bind_convert(r, &in.c, &q->warnings);
	in.c.net_admin = !who(r)->operator_ && !in.c.nesting && uses_net_admin(&in.c.host);
	if (mounts_allowed(r, &in.c.mounts, e) || storage_size(r, &q->host, &in.c.resources.disk, e))
		return -1;
	if (labels_require_known(&in.c.config.labels, LABEL_HTTP, e) || door_route_check(r, &in.c, &q->warnings, e))
		return -1;
	if (compose_tool_binds(r, &tool, &in.c, e) || folder_binds_apply(r, &in_folders, &in.c, &q->warnings, e) ||
	    binds_prepare(r, &in.c, q, e))
		return not_the_image(e);
	if (caps_choose(CAPS_DEFAULT, &q->host.cap_add, &q->host.cap_drop, &(uint64_t){ 0 }, e) || volumes_from_fill(r, &q->host, e))
		return not_the_image(e);
	*out = in;
	return 0;
}

/* A program that makes a container anew sends the labels that inspect has shown. */
static void copied_package_drop(struct arena *a, struct pairs *labels)
{
	struct pair chosen = { STR(CHOSEN_PACKAGE_LABEL), pairs_value(labels, CHOSEN_PACKAGE_LABEL) };

	if (!chosen.val.n)
		return;
	if (str_eq(chosen.val, pairs_value(labels, PACKAGE_LABEL)))
		*labels = labels_without_package(a, labels);
	*labels = pairs_except(a, labels, &(struct pairs){ &chosen, 1 });
}

/* Not part of the plan, since the hashes of services' stored templates include that. */
static void asked_note(const struct host_config *sent, const struct host_config *checked, struct container *c)
{
	if (c->asked_unconfined)
		c->asked.security_opt = sent->security_opt;
	if (!c->host.userns_mode.n)
		c->asked.userns_mode = sent->userns_mode;
	if (c->host.log_config.config.v != sent->log_config.config.v)
		c->asked.log_options = sent->log_config.config;
	c->asked.bound_devices = (int64_t)(c->host.devices.n - checked->devices.n);
}

int api_container_create(struct req *r, struct str name, struct str platform, struct create_request *q, struct container *out, struct err *e)
{
	const struct host_config sent = q->host;
	struct container_create in;

	copied_package_drop(&r->arena, &q->config.labels);
	/* No record shows whether this container replaces one with the same labels, so they are not refused. */
	labels_warn(&r->arena, &q->config.labels, place_of(q), &q->warnings);
	/* Not for a service, where a user's update would take away what another has given it. */
	q->privileges_withheld = (q->host.privileged || q->host.security_opt.n) &&
	                         !resource_allows(r, ACTION_NESTING, "machines", STR_NONE);
	if (api_container_plan(r, name, platform, q, &in, e))
		return -1;
	asked_note(&sent, &q->host, &in.c);
	if (q->instance) {
		q->instance->container = in;
		return api_command(r, CMD_INSTANCE_CREATE, instance_create_fields, q->instance, container_fields, out, e);
	}
	for (int tries = 3; api_command(r, CMD_CONTAINER_CREATE, container_create_fields, &in, container_fields, out, e);)
		if (e->code != EBUSY || --tries == 0 || !volumes_gather_wait(r, &in.c))
			return not_the_image(e);
	volumes_gather(r, out);
	return 0;
}
