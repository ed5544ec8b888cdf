/* What else users and operators do, beside the services. None of it may harm a service or its data.
 * Most of these make something, use it and remove it, with the commands that the APIs send. */
#include "sim/year.h"

#include "codec/rec.h"
#include "model/command_list.h" /* for the payloads */
#include "model/volume/migration.h"

#define NEIGHBOUR "bob"
#define PLAIN     "plain" /* the name of a container that is no task */

#define OWNER_SENDS(...)    told(AS_OWNER(NULL, __VA_ARGS__))
#define OPERATOR_SENDS(...) told(AS_OPERATOR(NULL, __VA_ARGS__))

static struct str lasting(struct str s)
{
	return arena_str(&year.lasting, s);
}

static struct str network_create(const char *name)
{
	struct network n = { 0 };

	if (OWNER_SENDS(CMD_NETWORK_CREATE, network, { .name = str_of(name) }))
		RESULT(network, n);
	return lasting(n.id);
}

static struct str config_create(const char *name)
{
	struct by_id made = { 0 };

	if (OWNER_SENDS(CMD_SECRET_PUT, secret_put,
	                { .name = str_of(name), .is_config = true, .bytes = STR("first") }))
		RESULT(by_id, made);
	return lasting(made.id);
}

void chores_begin(void)
{
	for (int n = 3 + year_roll(2); n; n--)
		host_join();
	OPERATOR_SENDS(CMD_ACCOUNT_PUT, account_put, { .account.login = STR(OWNER) });
	OPERATOR_SENDS(
		CMD_DATACENTER_SET, datacenter_settings,
		{ .on_partition = year_roll(3) || year.without_options ? STR("keep") : STR("stop"),
	          .default_snapshot = year.host_count % 2 ? STR("40s") : STR("") });
	OWNER_SENDS(CMD_SWARM_SET, swarm_set, { true });
	year.network = network_create("backend");
	year.config = config_create("settings");
}

/* --- images --- */

static struct str image_put(int number)
{
	struct str id = arena_printf(&year.lasting, "sha256:f%063d", number);

	OWNER_SENDS(CMD_IMAGE_PUT, image_put, { .image.id = id });
	return id;
}

static struct str image_of(const struct app *app)
{
	return app_template(app).container.image_id;
}

static void tag_and_remove_image(struct target at)
{
	struct str id = image_of(at.app), ref = STR("app:latest");

	OWNER_SENDS(CMD_IMAGE_TAG, image_tag, { .ref = ref, .image_id = id });
	OWNER_SENDS(CMD_IMAGE_REMOVE, image_remove,
	            { .given = ref, .image_id = id, .ref = ref, .force = year_roll(2) });
}

static void build_image(struct target at)
{
	struct str id = image_put(1);

	OWNER_SENDS(CMD_IMAGE_PARENT, image_step,
	            { .id = id, .parent = image_of(at.app), .step = STR("RUN make") });
	OWNER_SENDS(CMD_IMAGE_EVENT, container_event, { .id = id, .action = STR("create") });
	OWNER_SENDS(CMD_IMAGE_REMOVE, image_remove, { .given = id, .image_id = id });
}

static void publish_image(struct target at)
{
	struct str id = arena_printf(&year.tick, "sha256:e%063lld", (long long)year_revision());
	struct image_clone q = { .owner = STR(OPERATOR_ACCOUNT), .image_id = id };
	struct str ref = arena_printf(&year.tick, "base:%lld", (long long)year_revision());

	(void)at;
	OPERATOR_SENDS(CMD_IMAGE_PUT, image_put, { .image.id = id });
	OPERATOR_SENDS(CMD_LISTING_PUT, listing_put,
	               { .listing = { .image_id = id, .ref = ref, .public = true } });
	told(year_send(NULL, OWNER, CMD_IMAGE_CLONE, image_clone_fields, &q));
	told(year_send(NULL, OPERATOR_ACCOUNT, CMD_LISTING_UNPUBLISH, image_clone_fields, &q));
}

static void tidy_disk(struct target at)
{
	struct str payer = STR(OWNER);

	if (host_is_working(at.host))
		told(AS_OPERATOR(at.host, CMD_REMOVED_TIDY, tidy,
		                 { .bytes = INT64_MAX, .payers = { &payer, 1 } }));
	for (int64_t stage = 0; stage < TIDY_STAGES && host_is_working(at.host); stage++)
		told(AS_OWNER(at.host, CMD_NODE_TIDY, tidy,
		              { .stage = stage, .bytes = INT64_MAX }));
}

/* --- containers that are no tasks --- */

static struct container container_describe(const char *image)
{
	return (struct container){ .image_id = image_put(0), .config.image = str_of(image) };
}

static struct container container_create(const char *name, struct container c)
{
	struct container made = { 0 };

	if (OWNER_SENDS(CMD_CONTAINER_CREATE, container_create, { c, str_of(name) }))
		RESULT(container, made);
	rec_copy(&year.lasting, container_fields, &made, &made);
	return made;
}

static void container_remove(struct str id)
{
	OWNER_SENDS(CMD_CONTAINER_REMOVE, container_remove, { id, .force = true, .volumes = true });
}

/* One container stays until the next such event. It may use the volume of a service. */
static void run_or_remove_plain(struct target at)
{
	struct pairs named = year_scan(STR(KEY_CONTAINER_NAME "/" OWNER "/" PLAIN));
	struct container c = container_describe(year_roll(4) ? "sound" : "crashing");
	enum storage_kind storage = at.app->file.storage;

	if (named.n) {
		year_trace("docker rm -f " PLAIN);
		return container_remove(named.v[0].val);
	}
	c.host.restart_policy.name = STR("always");
	if (year_roll(2) && storage >= LOCAL && storage < BIND_READ)
		ARENA_APPEND(&year.tick, &c.mounts, app_mount(at.app));
	year_trace("docker run --restart always --name " PLAIN " %s, with %d volumes",
	           c.config.image.p, (int)c.mounts.n);
	if (c.mounts.n)
		c.mounts.v[0].options.n = 0;
	if (c.mounts.n && !volume_named(c.mounts.v[0].name).name.n)
		return;
	OWNER_SENDS(CMD_CONTAINER_START, by_id, { container_create(PLAIN, c).id });
}

static void exec_in(const struct container *c)
{
	struct exec x = { .container = c->id };

	strs_add(&year.tick, &x.config.cmd, STR("sh"));
	if (!told(year_send(NULL, OWNER, CMD_EXEC_CREATE, exec_fields, &x)))
		return;
	x = (struct exec){ 0 };
	RESULT(exec, x);
	x.exited = true;
	told(year_send(host_named(c->node), OWNER, CMD_EXEC_REPORT, exec_fields, &x));
}

static void resize(struct str id)
{
	struct container_updated done = { 0 };

	if (!OWNER_SENDS(CMD_CONTAINER_UPDATE, container_update, { id, .host.memory = 512 << 20 }))
		return;
	RESULT(container_updated, done);
	done.id = id;
	told(year_send(NULL, OWNER, CMD_CONTAINER_UPDATED, container_updated_fields, &done));
}

static void use_container(const struct container *c)
{
	const struct host *h = host_named(c->node);

	exec_in(c);
	resize(c->id);
	OWNER_SENDS(CMD_CONTAINER_EVENT, container_event, { c->id, .action = STR("top") });
	OWNER_SENDS(CMD_COMMIT_PERMIT, commit_permit, { .container = c->id, .ref = STR("saved") });
	OWNER_SENDS(CMD_FIREWALL_SET, firewall_set, { c->id, false });
	told(AS_OWNER(h, CMD_CONTAINER_PROBE, container_probe, { c->id, STR(OWNER), 0 }));
	if (c->task.id.n)
		told(AS_OWNER(h, CMD_TASK_LISTENS, by_id, { c->id }));
	if (!OWNER_SENDS(CMD_CONTAINER_PAUSE, container_pause, { .id = c->id }))
		return;
	year_wait(3);
	OWNER_SENDS(CMD_CONTAINER_UNPAUSE, by_id, { c->id });
}

static void use_task(struct target at)
{
	struct service s = service_of(at.app);
	struct tasks all = tasks_of(&s);
	struct container plain = compose_container(at.app);

	if (host_is_working(host_named(plain.node))) {
		rec_copy(&year.lasting, container_fields, &plain, &plain);
		return use_container(&plain);
	}
	EACH_IN (t, all) {
		struct container c = container_with(t->container);

		if (!c.id.n || !host_is_working(host_named(c.node)))
			continue;
		OWNER_SENDS(CMD_TASK_LOG_ERROR, task_log_error, { s.id, t->id, STR("try again") });
		OWNER_SENDS(CMD_TASK_LOG_ERROR, task_log_error, { s.id, t->id, STR_NONE });
		rec_copy(&year.lasting, container_fields, &c, &c);
		return use_container(&c);
	}
}

static void copy_files_into(const struct container *c)
{
	struct initial_chunk chunk = { .id = c->id,
		                       .node = c->node,
		                       .archive = STR("0123456789abcdef"),
		                       .last = true,
		                       .data = STR("tar") };

	told(year_send(NULL, OWNER, CMD_INITIAL_FILES_ADD, initial_chunk_fields, &chunk));
	told(year_send(NULL, OWNER, CMD_INITIAL_FILES_TIE, initial_chunk_fields, &chunk));
}

static void life_of_container(struct target at)
{
	struct container wanted = container_describe("sound"), c;

	(void)at;
	strs_add(&year.tick, &wanted.host.links, STR("missing:db"));
	c = container_create("", wanted);
	if (!c.id.n)
		return;
	copy_files_into(&c);
	OWNER_SENDS(CMD_START_REFUSED, start_refused, { c.id, STR("its link is missing") });
	OWNER_SENDS(CMD_LINK_REMOVE, link_remove, { c.id, STR("db") });
	OWNER_SENDS(CMD_CONTAINER_START, by_id, { c.id });
	OWNER_SENDS(CMD_CONTAINER_RENAME, container_rename, { c.id, str_head(c.id, 20) });
	year_wait(2);
	OWNER_SENDS(CMD_NETWORK_CONNECT, network_join, { .id = c.id, .network = year.network });
	if (host_is_working(host_named(c.node)))
		use_container(&c);
	OWNER_SENDS(CMD_NETWORK_DISCONNECT, network_leave, { c.id, year.network });
	OWNER_SENDS(CMD_CONTAINER_RESTART, container_stop, { .id = c.id });
	container_remove(c.id);
}

static void life_of_instance(struct target at)
{
	struct container c = { 0 };

	(void)at;
	if (!OWNER_SENDS(CMD_INSTANCE_CREATE, instance_create,
	                 { .container.c = container_describe("sound"), .is_system = true }))
		return;
	RESULT(container, c);
	OWNER_SENDS(CMD_INSTANCE_BOOTED, by_id, { c.id });
	OWNER_SENDS(CMD_INSTANCE_EDIT, instance_change, { .id = c.id, .tags.clear = true });
	OWNER_SENDS(CMD_INSTANCE_AUDIT, instance_change,
	            { .id = c.id, .audit.action = STR("start") });
	OWNER_SENDS(CMD_INSTANCE_SNAPSHOT, snapshot_change, { c.id, STR("first"), STR("queued") });
	OWNER_SENDS(CMD_INSTANCE_PROTECT, instance_change, { .id = c.id, .protected = true });
	OWNER_SENDS(CMD_INSTANCE_PROTECT, instance_change, { .id = c.id });
	container_remove(c.id);
}

/* --- volumes, networks and configs --- */

/* As for `docker volume create -o from=SNAPSHOT`. */
static void life_of_volume(struct target at)
{
	struct volume v = { .name = STR("scratch"),
		            .node = at.host->id,
		            .hold = STR(HOLD_RESTORE) };

	if (!told(year_send(NULL, OWNER, CMD_VOLUME_CREATE, volume_fields, &v)))
		return;
	OWNER_SENDS(CMD_VOLUME_RESTORED, volume,
	            { .name = v.name, .created = volume_named(v.name).created });
	OWNER_SENDS(CMD_VOLUME_REMOVE, by_name, { v.name });
}

static bool anything_is_attached(void)
{
	EACH_APP (app) {
		if (app->attached)
			return true;
	}
	return false;
}

static void change_networks(struct target at)
{
	struct str id = network_create("scratch");

	if (anything_is_attached() && OWNER_SENDS(CMD_NETWORK_REMOVE, by_id, { year.network }))
		year_fail("the network of a service could be removed");
	if (host_is_working(at.host))
		told(AS_OWNER(at.host, CMD_NETWORK_SELF, by_id, { year.network }));
	OWNER_SENDS(CMD_ADDRESS_RESERVE, reservation, { id, STR("172.19.0.9"), true });
	OWNER_SENDS(CMD_NETWORK_REMOVE, by_id, { id });
	OWNER_SENDS(CMD_VLAN_PUT, vlan_put,
	            { .vlan = { .id = 7, .name = STR("lan") }, .create = true });
	OWNER_SENDS(CMD_VLAN_REMOVE, fabric_vlan, { .id = 7 });
}

static void change_firewall(struct target at)
{
	struct fwrule rule = { 0 };

	(void)at;
	if (!OWNER_SENDS(CMD_FWRULE_PUT, fwrule_put,
	                 { .text = STR("FROM any TO all vms ALLOW tcp PORT 80") }))
		return;
	RESULT(fwrule, rule);
	OWNER_SENDS(CMD_FWRULE_REMOVE, by_id, { rule.id });
}

/* New bytes roll the services that have it. A config differs from a secret only in not being
 * sealed. */
static void change_config(struct target at)
{
	struct secrets all;

	(void)at;
	if (anything_is_attached() && OWNER_SENDS(CMD_SECRET_REMOVE, by_id, { year.config }))
		year_fail("the config of a service could be removed");
	OWNER_SENDS(CMD_SECRET_REMOVE, by_id, { config_create("scratch") });
	if (year_roll(3))
		return;
	year_trace("the config gets new bytes");
	EACH_APP (app) {
		if (app->attached)
			data_give_up_anonymous(app);
	}
	READ_ALL(KEY_SECRET, secret, all);
	OWNER_SENDS(CMD_SECRET_PUT, secret_put,
	            { .id = year.config,
	              .version = all.v[0].version,
	              .name = all.v[0].name,
	              .is_config = true,
	              .bytes = STR("later") });
}

/* --- accounts --- */

static struct account_key key_of(const char *login)
{
	return (struct account_key){
		.account = str_of(login),
		.fingerprint = STR("00:11:22:33:44:55:66:77:88:99:aa:bb:cc:dd:ee:ff"),
		.line = STR("ssh-ed25519 AAAA"),
	};
}

static void administer_owner(struct target at)
{
	struct account_key key = key_of(OWNER);

	(void)at;
	OPERATOR_SENDS(CMD_ACCOUNT_DISABLE, by_name, { STR(OWNER) });
	year_wait(year_roll(3));
	OPERATOR_SENDS(CMD_ACCOUNT_ENABLE, by_name, { STR(OWNER) });
	OPERATOR_SENDS(CMD_ACCOUNT_PROMOTE, by_name, { STR(OWNER) });
	OPERATOR_SENDS(CMD_ACCOUNT_DEMOTE, by_name, { STR(OWNER) });
	OPERATOR_SENDS(
		CMD_ACCOUNT_GRANT, grant_change,
		{ .login = STR(OWNER), .grant = STR(GRANT_NET_ADMIN), .allow = year_roll(2) });
	OPERATOR_SENDS(
		CMD_ACCOUNT_GRANT, grant_change,
		{ .login = STR(OWNER), .grant = STR(GRANT_OVERCOMMIT), .allow = year_roll(2) });
	OPERATOR_SENDS(CMD_ACCOUNT_LIMIT, account_limit, { STR(OWNER), { .containers = 100 } });
	OPERATOR_SENDS(CMD_DATACENTER_SET, datacenter_settings,
	               { .tenants = STR("on"), .price = STR("0.02") });
	/* These nodes have no quotas, which would be a problem that lasts. */
	OPERATOR_SENDS(CMD_DATACENTER_SET, datacenter_settings, { .tenants = STR("off") });
	OWNER_SENDS(CMD_ACCOUNT_UPDATE, account_update, { .default_network = year.network });
	told(year_send(NULL, OWNER, CMD_KEY_ADD, account_key_fields, &key));
	told(year_send(NULL, OWNER, CMD_KEY_RM, account_key_fields, &key));
	if (!year.plain && OPERATOR_SENDS(CMD_ACCOUNT_RM, by_name, { STR(OWNER) }))
		year_fail("an account with services could be removed");
}

/* The neighbour's volume has the name of the owner's. */
static void life_of_account(struct target at)
{
	struct volume namesake = { .name = at.app->file.volume };
	struct removal left = { true };

	OPERATOR_SENDS(CMD_ACCOUNT_PUT, account_put, { .account.login = STR(NEIGHBOUR) });
	told(year_send(NULL, NEIGHBOUR, CMD_VOLUME_CREATE, volume_fields, &namesake));
	while (left.more && OPERATOR_SENDS(CMD_ACCOUNT_RM, by_name, { STR(NEIGHBOUR) })) {
		left.more = false;
		RESULT(removal, left);
	}
}

static struct str rbac_create(const char *kind, const char *name)
{
	struct rbac_entry made = { 0 };

	if (OWNER_SENDS(CMD_RBAC_PUT, rbac_change, { .kind = str_of(kind), .name = str_of(name) }))
		RESULT(rbac_entry, made);
	return made.id;
}

static void life_of_user(struct target at)
{
	struct str user = rbac_create(KEY_USER, "dev"), role = rbac_create(KEY_ROLE, "deploy");
	struct by_id service = { service_of(at.app).id };
	struct account_key key = key_of(OWNER);
	struct strs roles = { &role, 1 };

	key.user = user;
	told(year_send(NULL, OWNER, CMD_USER_KEY_ADD, account_key_fields, &key));
	OWNER_SENDS(CMD_ROLE_TAGS_SET, role_tags, { STR("services"), service.id, roles });
	OWNER_SENDS(CMD_AS_USER, user_command,
	            { .cmd = CMD_SERVICE_TRIGGER,
	              .payload = rec_encode_arena(&year.tick, by_id_fields, &service),
	              .roles = roles });
	told(year_send(NULL, OWNER, CMD_USER_KEY_REMOVE, account_key_fields, &key));
	OWNER_SENDS(CMD_RBAC_REMOVE, rbac_change, { .kind = STR(KEY_ROLE), .id = role });
	OWNER_SENDS(CMD_RBAC_REMOVE, rbac_change, { .kind = STR(KEY_USER), .id = user });
}

/* --- the data center --- */

static void change_packages(struct target at)
{
	(void)at;
	OPERATOR_SENDS(CMD_PACKAGE_ADD, package, { .name = STR("odd"), .memory = 3ll << 30 });
	OPERATOR_SENDS(CMD_PACKAGE_REMOVE, by_name, { STR("odd") });
}

static void change_pools(struct target at)
{
	OPERATOR_SENDS(CMD_POOL_ADD, pool,
	               { .name = STR("lan"),
	                 .subnet = STR("192.0.2.0/24"),
	                 .gateway = STR("192.0.2.1"),
	                 .range = STR("192.0.2.10-192.0.2.20") });
	if (host_is_working(at.host))
		told(AS_OPERATOR(at.host, CMD_POOL_REPORT, pool_report, { .pool = STR("lan") }));
	OPERATOR_SENDS(CMD_POOL_REMOVE, by_name, { STR("lan") });
}

static void change_door(struct target at)
{
	struct domain_change domain = { STR(OWNER), STR("example.com"), false };

	(void)at;
	OPERATOR_SENDS(CMD_DOOR_SET, door, { .enabled = year_roll(2) });
	told(year_send(NULL, OPERATOR_ACCOUNT, CMD_DOMAIN_CHANGE, domain_change_fields, &domain));
	domain.remove = true;
	told(year_send(NULL, OPERATOR_ACCOUNT, CMD_DOMAIN_CHANGE, domain_change_fields, &domain));
}

static void demote_and_promote(struct target at)
{
	OPERATOR_SENDS(CMD_NODE_KIND, node_kind_change, { at.host->id, true });
	OPERATOR_SENDS(CMD_NODE_KIND, node_kind_change, { at.host->id, false });
}

const struct year_event year_chores[] = {
	YEAR_EVENT(tag_and_remove_image, ON_APP), YEAR_EVENT(build_image, ON_APP),
	YEAR_EVENT(publish_image, ON_ALL),        YEAR_EVENT(tidy_disk, ON_HOST),
	YEAR_EVENT(run_or_remove_plain, ON_APP),  YEAR_EVENT(use_task, ON_APP),
	YEAR_EVENT(life_of_container, ON_ALL),    YEAR_EVENT(life_of_instance, ON_ALL),
	YEAR_EVENT(life_of_volume, ON_HOST),      YEAR_EVENT(change_networks, ON_ALL),
	YEAR_EVENT(change_firewall, ON_ALL),      YEAR_EVENT(change_config, ON_ALL),
	YEAR_EVENT(administer_owner, ON_ALL),     YEAR_EVENT(life_of_account, ON_APP),
	YEAR_EVENT(life_of_user, ON_APP),         YEAR_EVENT(change_packages, ON_ALL),
	YEAR_EVENT(change_pools, ON_ALL),         YEAR_EVENT(change_door, ON_ALL),
	YEAR_EVENT(demote_and_promote, ON_HOST),  { 0 },
};
