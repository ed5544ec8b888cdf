/* From power-on to settings and a mounted data partition. Installs on a new machine, and asks at
 * the console for what the settings leave open. */
#include "base/clock.h"
#include "base/fd.h"
#include "boot/address.h"
#include "boot/command.h"
#include "boot/console.h"
#include "boot/files.h"
#include "boot/init.h"
#include "boot/install.h"
#include "boot/raid.h"
#include "boot/slot.h"
#include "boot/storage.h"

#include <errno.h>
#include <fcntl.h>
#include <strings.h>
#include <sys/mman.h>

#define SETTLE_MS     5000
#define OTHER_HALF_MS 30000 /* a disk may be slow to spin up */
#define DOWNLOAD_FILE INIT_DIR "/download"
#define RESCUED_FILE  INIT_DIR "/rescued"

struct setup {
	struct disks all;
	struct disk_choice data;
	const char *stick;  /* the disk, if the machine booted from one */
	bool consumed;      /* that disk is built in, and was installed on */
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

static const struct disk *booted_disk(struct disk_choice data)
{
	for (size_t i = 0; i < data.n; i++)
		if (data.v[i]->booted)
			return data.v[i];
	return NULL;
}

/* No further disk is worth waiting for. */
static bool is_complete(struct disk_choice data)
{
	return booted_disk(data) && (data.n > 1 || !*data.v[0]->array);
}

/* The half that is here may be the outdated one, and would diverge from the other by running. */
static int await_other_half(struct arena *a, struct setup *s, struct err *e)
{
	if (file_exists(SYSTEM_DIR) || s->data.n != 1 || !*s->data.v[0]->array ||
	    raid_ran_alone(a, s->data.v[0]))
		return 0;
	console_say("Waiting for the other disk of the mirror");
	for (int64_t end = clock_mono_ms() + OTHER_HALF_MS;
	     s->data.n == 1 && clock_mono_ms() < end;)
		if (scan(a, s, 2000, e))
			return -1;
	return 0;
}

static int mount_existing(struct arena *a, struct setup *s, struct err *e)
{
	bool installed = *kernel_option(a, "triton.slot");

	if (installed && scan(a, s, 100, e))
		return -1;
	if ((!is_complete(s->data) && scan(a, s, SETTLE_MS, e)) || await_other_half(a, s, e))
		return -1;
	if (installed && !s->data.n)
		return err_set(e, ENODEV, "waiting for the disk that this machine booted from");
	return s->data.n ? install_mount(a, s->data, e) : 0;
}

static int become_downloader(struct err *e)
{
	return command_become(UID_DOWNLOAD, 0, e);
}

static int download(struct arena *a, const struct setup *s, const char *name, struct err *e)
{
	const char *url = arena_printf(a, "%s/%s", s->server, name).p;
	auto_fd file = open(DOWNLOAD_FILE, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	struct subprocess wget = { .argv = ARGV("timeout", "900", "wget", "-qO-", url),
		                   .out = file,
		                   .prepare = become_downloader };

	if (!file_exists(CONF_FILE) && file_store(CONF_FILE, STR(""), e)) /* starts DHCP */
		return -1;
	while (!file_exists(LEASE_FILE))
		clock_sleep_ms(100);
	if (subprocess_wait(subprocess_start(&wget, e)))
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
	if (booted_from_iso(a) && !*kernel_option(a, "triton.slot")) {
		auto_mount iso = medium_mount(a, e);

		return iso ? stick_read(a, iso, &s->conf, e) : -1;
	}
	if (file_exists(FIRST_CONF) && !s->stick)
		return conf_load(a, FIRST_CONF, &s->conf, e);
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

/* A stick that is about to be overwritten gives its image to the memory first. */
static int open_image(struct arena *a, const struct setup *s, struct err *e)
{
	bool iso = booted_from_iso(a);
	auto_mount dir = iso ? medium_mount(a, e) : NULL;

	if (iso && !dir)
		return -1;

	const char *path = *s->server ? DOWNLOAD_FILE
	                   : iso      ? arena_printf(a, "%s/triton-system.img", dir).p
	                              : slot_path(a, s->stick, "a");
	auto_fd image = open(path, O_RDONLY | O_CLOEXEC);

	if (image < 0)
		return err_sys(e, "open the system image");
	unlink(DOWNLOAD_FILE);
	if (!s->consumed)
		return fd_take(&image);

	auto_fd copy = memfd_create("system", MFD_CLOEXEC);

	return slot_write(image, copy, e) || lseek(copy, 0, SEEK_SET) ? -1 : fd_take(&copy);
}

/* With the installer gone, the disk must boot and have the settings before the node is ready. */
static int replace_installer(struct arena *a, const struct setup *s, struct err *e)
{
	unlink(STICK_FILE);
	if (file_store(FIRST_CONF, conf_format(a, &s->conf), e) ||
	    loader_install(a, s->stick, "a", e))
		return -1;
	efi_register(a, conf_split(a, s->stick, " "), NULL); /* it is tried again, with a warning */
	return 0;
}

static int install(struct arena *a, struct setup *s, struct err *e)
{
	struct disk_choice chosen;

	if ((*s->server && download(a, s, "triton-system.img", e)) ||
	    choose_disks(a, s, &chosen, e))
		return -1;
	s->consumed = booted_disk(chosen);

	auto_fd image = open_image(a, s, e);

	if (image < 0 || install_disks(a, chosen, image, !strcmp(s->conf.encrypt, "tpm"), e) ||
	    scan(a, s, 0, e))
		return -1;
	if (!s->data.n)
		return err_set(e, EIO, "the new data partition has not appeared");
	return install_mount(a, s->data, e) || (s->consumed && replace_installer(a, s, e)) ? -1 : 0;
}

static bool same_system(struct arena *a, const char *disk, const char *other, const char *slot)
{
	auto_fd x = open(slot_path(a, disk, slot), O_RDONLY | O_CLOEXEC),
		y = open(slot_path(a, other, slot), O_RDONLY | O_CLOEXEC);
	char one[DIGEST_TEXT + 1], two[DIGEST_TEXT + 1];

	return !slot_digest(x, one, NULL) && !slot_digest(y, two, NULL) && !strcmp(one, two);
}

/* The firmware has started a half that was away, and that may have missed an upgrade. Its system
 * must not serve newer data, or make itself the selected one. Returns unless it reboots. */
static void leave_outdated_system(struct arena *a, const char *booted, const char *current,
                                  const char *slot)
{
	struct err e;

	if (!strcmp(slot, kernel_option(a, "triton.slot")) && same_system(a, current, booted, slot))
		return;
	if (loader_follow(a, current, booted, slot, &e)) {
		console_statusf("outdated",
		                "Warning: running the outdated system of %s, which cannot be "
		                "updated (%s); pull that disk",
		                booted, e.msg);
		return;
	}
	console_say("Disk %s had missed an upgrade; booting again", booted);
	kill(1, SIGNAL_REBOOT);
	pause();
}

/* The disk whose slots count: the one that was booted, unless the mirror runs without it. */
static const char *system_disk(struct arena *a, const struct setup *s)
{
	const struct disk *booted = booted_disk(s->data);
	struct raid_members members = data_health(a).members;
	const char *found = s->data.v[0]->name;

	for (const struct raid_member *m = members.v; m < members.v + members.n; m++) {
		if (booted && str_is(m->disk, booted->name) && !str_is(m->state, "failed"))
			return booted->name;
		if (str_is(m->state, "active"))
			found = m->disk.p;
	}
	return found;
}

static int publish(struct arena *a, const struct setup *s, struct err *e)
{
	const char *disk = system_disk(a, s), *slot = kernel_option(a, "triton.slot");
	const struct disk *booted = booted_disk(s->data);
	bool outdated = booted && strcmp(booted->name, disk);

	if (*slot)
		console_statusf("medium", "Running slot %s%s", slot,
		                file_exists(TRIAL_FILE) ? " on trial" : "");
	else if (!s->consumed && loader_is_installed(a, disk))
		console_status("medium", "Warning: not running the installed system; add the disk "
		                         "to the firmware's boot order");
	if ((!*slot || outdated) && !(slot = loader_selected(a, disk, e)))
		return -1;
	if (outdated)
		leave_outdated_system(a, booted->name, disk, slot);
	return file_store(SLOT_FILE, str_of(slot), e) ? -1
	                                              : file_store(DISKS_FILE, str_of(disk), e);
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
	if (*s.server && *s.conf.mtu &&
	    *lease_load(a).link) /* the network began without settings */
		address_set_mtu(a, lease_load(a).link, s.conf.mtu);
	if (file_store(CONF_FILE, conf_format(a, &s.conf), e) || (!s.data.n && install(a, &s, e)))
		return -1;
	if (!strcmp(s.conf.encrypt, "tpm") && !file_exists(CRYPT_DEVICE))
		console_status("encryption", "Warning: the data is NOT encrypted; encrypt applies "
		                             "only to a new installation");
	return publish(a, &s, e);
}
