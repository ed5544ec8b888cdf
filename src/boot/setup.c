/* From power-on to settings and a mounted data partition. Installs on a new machine, and asks at
 * the console for what the settings leave open. */
#include "base/clock.h"
#include "base/fd.h"
#include "boot/command.h"
#include "boot/console.h"
#include "boot/files.h"
#include "boot/install.h"
#include "boot/services.h"
#include "boot/stick.h"

#include <errno.h>
#include <fcntl.h>
#include <strings.h>

#define SETTLE_MS     5000
#define DOWNLOAD_FILE INIT_DIR "/download"
#define RESCUED_FILE  INIT_DIR "/rescued"

struct setup {
	struct disks all;
	struct disk_choice data;
	const char *stick;  /* the disk, if the machine booted from one */
	const char *server; /* a URL if it booted from the network, else "" */
	struct conf conf;
};

static int scan(struct arena *a, struct setup *s, int quiet_ms, struct err *e)
{
	disks_settle(quiet_ms);
	s->all = disks_scan(a);
	for (size_t i = 0; i < s->all.n; i++)
		if (s->all.v[i].booted && s->all.v[i].content == DISK_STICK)
			s->stick = s->all.v[i].name;
	return disks_with_data(s->all, &s->data, e);
}

/* No further disk is worth waiting for. */
static bool is_complete(struct disk_choice data)
{
	if (data.n == 2)
		return data.v[0]->booted || data.v[1]->booted;
	return data.n && data.v[0]->booted && !*data.v[0]->array;
}

static int mount_existing(struct arena *a, struct setup *s, struct err *e)
{
	bool installed = *kernel_option(a, "triton.slot");

	if (installed && scan(a, s, 100, e))
		return -1;
	if (!is_complete(s->data) && scan(a, s, SETTLE_MS, e))
		return -1;
	if (installed && !s->data.n)
		return err_set(e, ENODEV, "waiting for the disk that this machine booted from");
	return s->data.n ? install_mount(a, s->data, e) : 0;
}

static int download(struct arena *a, const struct setup *s, const char *name, struct err *e)
{
	const char *url = arena_printf(a, "%s/%s", s->server, name).p;
	auto_fd file = open(DOWNLOAD_FILE, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	struct command wget = { .argv = ARGV("timeout", "900", "wget", "-qO-", url),
		                .out = file,
		                .uid = UID_DOWNLOAD };

	if (!file_exists(CONF_FILE) && file_store(CONF_FILE, STR(""), e)) /* starts DHCP */
		return -1;
	while (!file_exists(LEASE_FILE))
		clock_sleep_ms(100);
	if (command_wait(command_start(&wget, e)))
		return err_set(e, EIO, "cannot download %s; is `triton netboot` still on?", url);
	return 0;
}

static int read_settings(struct arena *a, struct setup *s, struct err *e)
{
	if (file_exists(STORED_CONF) && !*kernel_option(a, "triton.reconfigure"))
		return conf_load(a, STORED_CONF, &s->conf, e);
	if (*s->server)
		return download(a, s, "triton.conf", e) ? -1
		                                        : conf_load(a, DOWNLOAD_FILE, &s->conf, e);
	if (!s->stick)
		return err_set(e, ENODEV, "waiting for the stick that this machine booted from");

	const char *device = partition_path(a, s->stick, PART_CONF);
	auto_mount dir = fat_mount(a, device, false, e);

	return !dir || stick_read(a, dir, &s->conf, e) ? -1
	                                               : file_store(STICK_FILE, str_of(device), e);
}

/* New settings do not change which node this is. */
static void keep_identity(struct arena *a, struct conf *c)
{
	struct conf stored;
	struct err ignored;

	if (conf_load(a, STORED_CONF, &stored, &ignored))
		return;
	c->datacenter = stored.datacenter;
	c->join = stored.join;
	c->name = stored.name;
}

static void ask_membership(struct arena *a, struct conf *c)
{
	struct str verb, value;
	struct err e;

	while (!*c->datacenter && !*c->join) {
		const char *answer = console_ask(a, "Type `new NAME` to create a data center, or "
		                                    "`join ADDRESS` with the address of a node:");

		str_cut(str_of(answer), ' ', &verb, &value);
		if ((str_eq_nocase(verb, STR("new")) &&
		     conf_set(a, c, STR("datacenter"), value, &e)) ||
		    (str_eq_nocase(verb, STR("join")) && conf_set(a, c, verb, value, &e)))
			console_say("%s", e.msg);
	}
	while (*c->datacenter && !c->keys.n) {
		const char *answer =
			console_ask(a, "A new data center needs your SSH public key. Paste it, or "
		                       "copy the .pub file to the stick and boot again:");

		if (conf_add_keys(a, c, str_of(answer), &e))
			console_say("%s", e.msg);
	}
}

/* Hours may pass before an answer, so the disks are scanned again after each. */
static int choose_disks(struct arena *a, struct setup *s, struct disk_choice *chosen, struct err *e)
{
	struct conf c = s->conf;
	struct err why;

	while (scan(a, s, 0, e) == 0) {
		if (s->data.n)
			return err_set(e, EAGAIN, "a disk with a node's data has appeared");
		if (disks_to_install(a, s->all, &c, chosen, &why) == 0)
			return 0;
		c.disk = console_ask(
			a, arena_printf(a,
		                        "Cannot choose a disk: %s.\n%s"
		                        "Type the first column of a disk, or of two for a mirror.\n"
		                        "To DESTROY the data on them, type `erase` first:",
		                        why.msg, disks_describe(a, s->all))
				   .p);
		c.erase = s->conf.erase;
		if (!strncasecmp(c.disk, "erase ", 6))
			c.erase = c.disk += 6;
	}
	return -1;
}

static int install(struct arena *a, struct setup *s, struct err *e)
{
	struct disk_choice chosen;

	if ((*s->server && download(a, s, "triton-system.img", e)) ||
	    choose_disks(a, s, &chosen, e))
		return -1;

	auto_fd image = open(*s->server ? DOWNLOAD_FILE : slot_path(a, s->stick, "a"),
	                     O_RDONLY | O_CLOEXEC);

	if (image < 0)
		return err_sys(e, "open the system image");
	unlink(DOWNLOAD_FILE);
	if (install_disks(a, chosen, image, e) || scan(a, s, 0, e))
		return -1;
	return s->data.n ? install_mount(a, s->data, e)
	                 : err_set(e, EIO, "the new data partition has not appeared");
}

static int publish(struct arena *a, const struct setup *s, struct err *e)
{
	const char *first = s->data.v[0]->name, *slot = kernel_option(a, "triton.slot");

	if (*slot)
		console_status("medium", arena_printf(a, "Running slot %s%s", slot,
		                                      file_exists(TRIAL_FILE) ? " on trial" : "")
		                                 .p);
	else if (install_is_bootable(a, first))
		console_status("medium", "Warning: not running the installed system; add the disk "
		                         "to the firmware's boot order");
	if ((!*slot && !(slot = install_selected(a, first, e))) ||
	    file_store(SLOT_FILE, str_of(slot), e))
		return -1;
	return file_store(DISKS_FILE,
	                  arena_printf(a, "%s %s", first, s->data.n == 2 ? s->data.v[1]->name : ""),
	                  e);
}

int setup_service(struct arena *a, struct err *e)
{
	struct setup s = { .server = kernel_option(a, "triton.server") };
	int rc = mount_existing(a, &s, e);

	if (*kernel_option(a, "triton.shell") && !file_exists(RESCUED_FILE)) {
		console_say("%s", rc ? e->msg : disks_describe(a, s.all));
		rc = rescue_shell(a, e) || file_store(RESCUED_FILE, STR(""), e) ||
		     mount_existing(a, &s, e);
	}
	if (rc || read_settings(a, &s, e))
		return -1;
	if (file_exists(DATA_DIR "/ca/cert.pem"))
		keep_identity(a, &s.conf);
	else
		ask_membership(a, &s.conf);
	if (file_store(CONF_FILE, conf_format(a, &s.conf), e) || (!s.data.n && install(a, &s, e)))
		return -1;
	return publish(a, &s, e);
}
