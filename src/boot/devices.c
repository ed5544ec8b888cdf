/* What udev and acpid do elsewhere: drivers for the devices that appear, and the power button. */
#include "base/clock.h"
#include "base/fd.h"
#include "boot/command.h"
#include "boot/console.h"
#include "boot/files.h"
#include "boot/init.h"

#include <fcntl.h>
#include <glob.h>
#include <linux/input.h>
#include <linux/netlink.h>
#include <poll.h>
#include <sys/socket.h>

#define INPUTS_MAX 32
#define PCI_DIR    "/sys/bus/pci/devices"
#define QUIET_MS   5000

static void add_alias(struct arena *a, struct strs *words, const char *alias)
{
	if (*alias && !strs_has(words, str_of(alias)))
		strs_add(a, words, arena_str(a, str_of(alias)));
}

static void add_present(struct arena *a, struct strs *words)
{
	glob_t found;

	if (glob("/sys/bus/*/devices/*/modalias", 0, NULL, &found))
		return;
	for (size_t i = 0; i < found.gl_pathc; i++)
		add_alias(a, words, file_value(a, "%s", found.gl_pathv[i]));
	globfree(&found);
}

static void add_announced(struct arena *a, int uevents, struct strs *words)
{
	char event[8192];

	for (ssize_t n; (n = recv(uevents, event, sizeof(event) - 1, MSG_DONTWAIT)) > 0;) {
		event[n] = 0;
		for (char *p = event; !strncmp(event, "add@", 4) && p < event + n;
		     p += strlen(p) + 1)
			if (!strncmp(p, "MODALIAS=", 9))
				add_alias(a, words, p + 9);
	}
}

static void load(struct arena *a, struct strs aliases)
{
	struct strs words = conf_split(a, "modprobe -qab --", " ");

	for (size_t i = 0; i < aliases.n; i++)
		strs_add(a, &words, aliases.v[i]);
	file_store(LOADING_FILE, STR(""), NULL);
	command_check(a, subprocess_argv(a, words), "", NULL); /* most aliases have no module */
}

/* PCI's classes 01 and 02 are storage and network; 0280 is mostly Wi-Fi, and 0101 an unused IDE
 * port. */
static void show_driverless(struct arena *a)
{
	struct strs all = file_names(a, PCI_DIR), found = { 0 };

	for (size_t i = 0; i < all.n; i++) {
		const char *dir = arena_printf(a, PCI_DIR "/%s", all.v[i].p).p;
		const char *class = file_value(a, "%s/class", dir);
		bool network = !strncmp(class, "0x0200", 6);

		if ((network || (!strncmp(class, "0x01", 4) && strncmp(class, "0x0101", 6))) &&
		    !file_exists(arena_printf(a, "%s/driver", dir).p))
			strs_add(
				a, &found,
				arena_printf(a, "  %s controller %s at %s",
			                     network ? "network" : "storage",
			                     property(a, file_value(a, "%s/uevent", dir), "PCI_ID"),
			                     all.v[i].p));
	}
	if (!found.n)
		console_status("driverless", "");
	else
		console_statusf("driverless",
		                "Warning: no driver has taken these devices. If you need them, try "
		                "a stick made with USB_KERNEL=backports.\n%.*s",
		                STR_ARG(strs_join(a, &found, '\n')));
}

/* Drivers probe in the background, so devices are only listed when all has been quiet a while. */
static void await_event(struct arena *a, int uevents, bool *listed)
{
	struct pollfd event = { .fd = uevents, .events = POLLIN };

	if (poll(&event, 1, *listed ? -1 : QUIET_MS) == 0) {
		show_driverless(a);
		*listed = true;
	}
}

int drivers_service(struct arena *a, struct err *e)
{
	auto_fd fd = socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_KOBJECT_UEVENT);
	struct sockaddr_nl kernel = { .nl_family = AF_NETLINK, .nl_groups = 1 };
	struct strs aliases = { 0 };

	if (fd < 0 || bind(fd, (struct sockaddr *)&kernel, sizeof(kernel)))
		return err_sys(e, "listen for new devices");
	setsockopt(fd, SOL_SOCKET, SO_RCVBUFFORCE, &(int){ 16 << 20 }, sizeof(int));
	add_present(a, &aliases);
	add_alias(a, &aliases, "evdev"); /* for the power button */
	for (bool listed = false;;) {
		if (aliases.n) {
			listed = false;
			load(a, aliases);
		} else {
			unlink(LOADING_FILE);
			await_event(a, fd, &listed);
		}
		arena_release(a);
		aliases = (struct strs){ 0 };
		add_announced(a, fd, &aliases);
	}
}

int button_service(struct arena *a, struct err *e)
{
	struct pollfd buttons[INPUTS_MAX];
	struct input_event event;
	nfds_t n = 0;

	while (file_exists(LOADING_FILE))
		clock_sleep_ms(500);
	for (int i = 0; i < INPUTS_MAX; i++) {
		const char *path = arena_printf(a, "/dev/input/event%d", i).p;

		if (!strcmp(file_value(a, "/sys/class/input/event%d/device/name", i),
		            "Power Button"))
			buttons[n++] =
				(struct pollfd){ open(path, O_RDONLY | O_CLOEXEC), POLLIN, 0 };
	}
	while (n && poll(buttons, n, -1) > 0) {
		for (nfds_t i = 0; i < n; i++) {
			if (!buttons[i].revents)
				continue;
			if (read(buttons[i].fd, &event, sizeof(event)) != sizeof(event))
				return err_sys(e, "read the power button");
			if (event.type == EV_KEY && event.code == KEY_POWER && event.value)
				kill(1, SIGNAL_POWEROFF);
		}
	}
	return 0;
}
