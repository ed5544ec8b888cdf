/* What waits until the node serves: the first account, the end of the installation, and the
 * confirmation of a new system. Every step can be repeated. */
#include "base/ip.h"
#include "base/version.h"
#include "boot/address.h"
#include "boot/command.h"
#include "boot/console.h"
#include "boot/files.h"
#include "boot/init.h"
#include "boot/install.h"
#include "boot/raid.h"
#include "boot/storage.h"
#include "model/node/group.h"
#include "model/node/system.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#define DEFAULT_PORT ":8443"

static const char *first_login(const struct conf *c)
{
	return *c->account ? c->account : "me";
}

static int add_account(struct arena *a, const struct conf *c, struct err *e)
{
	const char *login = first_login(c);
	const char *keys = arena_cstr(a, strs_join(a, &c->keys, '\n'));

	if (!command_check(a, ARGV(TRITON, "account", "add", login, "--operator", "--key", "-"),
	                   keys, e))
		return 0;
	if (RUN(a, NULL, TRITON, "account", "show", login))
		return -1;
	/* It was created before a power cut, perhaps without its keys. */
	command_check(a, ARGV(TRITON, "key", "add", login, "-"), keys, NULL);
	return 0;
}

/* The data center works without the pool, so a bad range does not hold up the installation. */
static void add_pool(struct arena *a, const struct conf *c, const struct lease *l)
{
	char subnet[IP_TEXT_MAX + 4] = "";
	struct cidr address;
	struct err e;

	if (cidr_parse(str_of(l->address), &address))
		cidr_format(cidr_network(address), subnet);
	if (RUN(a, NULL, TRITON, "network", "show", "lan") &&
	    RUN(a, &e, TRITON, "network", "add", "lan", "--subnet", subnet, "--range", c->pool))
		console_say("Warning: no address pool (%s). Add one with `triton network add`.",
		            e.msg);
}

/* Managers and operators that come later join that group by themselves. */
static int dedicate_managers(struct arena *a, const struct conf *c, struct err *e)
{
	const char *node = file_value(a, "/proc/sys/kernel/hostname");

	return RUN(a, e, TRITON, "account", "group", OPERATOR_ACCOUNT, GROUP_MANAGERS, "--yes") ?:
	       RUN(a, e, TRITON, "account", "group", first_login(c), GROUP_MANAGERS, "--yes") ?:
	       RUN(a, e, TRITON, "node", "group", node, GROUP_MANAGERS, "--yes");
}

static int add_settings(struct arena *a, const struct conf *c, struct err *e)
{
	if (!strcmp(c->tenants, "yes") && RUN(a, e, TRITON, "datacenter", "set", "tenants", "on"))
		return -1;
	if (!strcmp(c->dedicated_managers, "yes") && dedicate_managers(a, c, e))
		return -1;
	if (*c->price && (RUN(a, e, TRITON, "billing", "currency", c->currency) ||
	                  RUN(a, e, TRITON, "datacenter", "set", "price", c->price)))
		return -1;
	return 0;
}

static void mark_stick(struct arena *a, const struct conf *c, const struct lease *l)
{
	const char *fragment = strchr(file_value(a, URL_FILE), '#');
	struct err e;
	auto_mount dir = fat_mount(a, file_value(a, STICK_FILE), true, &e);

	if (!dir ||
	    stick_remember(a, dir, c->datacenter, lease_ip(a, l), fragment ? fragment + 1 : "", &e))
		console_say("Warning: cannot write to the stick (%s). For further machines, "
		            "replace datacenter in triton.conf by join = %s",
		            e.msg, lease_ip(a, l));
}

static int store_settings(struct arena *a, struct conf c, const struct lease *l, struct err *e)
{
	c.token = c.erase = c.disk = "";
	c.tenants = c.dedicated_managers = c.price = c.currency = ""; /* the state has them */
	c.encrypt = file_exists(CRYPT_DEVICE) ? "tpm"
	                                      : ""; /* an older system does not know the setting */
	c.name = file_value(a, "/proc/sys/kernel/hostname");
	if (!strcmp(c.address, "keep")) {
		c.address = l->address;
		c.gateway = l->gateway;
		c.dns = l->dns;
		c.ntp = l->ntp;
		c.mtu = l->mtu;
	}
	return file_store(STORED_CONF, conf_format(a, &c), e);
}

static int finish_installation(struct arena *a, struct err *e)
{
	struct lease l = lease_load(a);
	bool first = !file_exists(STORED_CONF);
	struct conf c;

	if (conf_load(a, CONF_FILE, &c, e))
		return -1;
	if (first && !file_exists(DATA_DIR "/joined")) {
		if (add_account(a, &c, e) || add_settings(a, &c, e))
			return -1;
		if (*c.pool)
			add_pool(a, &c, &l);
		if (*c.datacenter && file_exists(STICK_FILE))
			mark_stick(a, &c, &l);
	}
	if ((first || *kernel_option(a, "triton.reconfigure")) && store_settings(a, c, &l, e))
		return -1;
	/* By DHCP the machine may have moved to another network. That counts if the others are
	 * there. */
	if (first || (!strchr(c.address, '/') && !address_was_on(a, l.link) &&
	              !RUN(a, NULL, TRITON, "status")))
		address_remember(a);
	unlink(FIRST_CONF);
	return 0;
}

/* `triton status` succeeds when all roles respond and the node has a quorum. */
static int confirm_trial(struct arena *a, struct err *e)
{
	if (RUN(a, NULL, TRITON, "status"))
		return err_set(e, EAGAIN,
		               "the new system stays on trial until `triton status` succeeds");
	if (loader_select(a, installed_disks(a), file_value(a, SLOT_FILE), "", e))
		return -1;
	unlink(TRIAL_FILE);
	unlink(RUN_DIR "/" SYSTEM_RECORDS);
	if (strtol(file_value(a, STORED_RECORDS), NULL, 10) != triton_records)
		serve_end(SIGTERM, NULL); /* its next start announces the new record format */
	console_statusf("medium", "Running slot %s", file_value(a, SLOT_FILE));
	return 0;
}

/* The slot may carry system images, which stay out of RAM this way. */
static void add_image(struct arena *a, const char *disk, const char *name, const char *what)
{
	struct err e;
	auto_mount dir = fat_mount(a, slot_path(a, disk, file_value(a, SLOT_FILE)), false, &e);
	const char *file = dir ? arena_printf(a, "%s/%s", dir, name).p : NULL;

	if (file && !file_exists(file))
		return;
	if (file && RUN(a, &e, TRITON, "system", "add", file) == 0)
		console_say("Installed %s.", what);
	else
		console_say("Warning: cannot install %s (%s). Use `triton system add`.", what,
		            e.msg);
}

/* The URL is too long to type from a screen. `triton setup` shows the fingerprint if it gets none.
 */
static void welcome(struct arena *a)
{
	const char *url = file_value(a, URL_FILE);
	struct str address, fingerprint;

	str_cut(str_drop(str_of(url), strlen("https://")), '#', &address, &fingerprint);
	if (str_ends(address, STR(DEFAULT_PORT)))
		address.n -= strlen(DEFAULT_PORT);
	console_statusf("welcome",
	                "Node %s is ready. On your laptop, run:\n  triton setup %.*s\n"
	                "and compare the fingerprint that it shows with\n  %.*s\n"
	                "Or paste:\n  triton setup '%s'",
	                file_value(a, "/proc/sys/kernel/hostname"), STR_ARG(address),
	                STR_ARG(fingerprint), url);
}

int ready_service(struct arena *a, struct err *e)
{
	const char *disk = installed_disks(a).v[0].p;
	bool first = !file_exists(STORED_CONF), founder = first && !file_exists(DATA_DIR "/joined");
	bool trial = file_exists(TRIAL_FILE);

	if (finish_installation(a, e) || (trial && confirm_trial(a, e)) || loader_maintain(a, e) ||
	    file_store(READY_FILE, STR(""), e))
		return -1;
	if (first)
		console_say("Installed. This machine now boots from its disk.");
	welcome(a);
	if (founder || trial) {
		add_image(a, disk, "vmm", "qemu for virtual machines");
		add_image(a, disk, "door", "HAProxy for the door");
		add_image(a, disk, "backup", "restic for backups");
	}
	return 0;
}
