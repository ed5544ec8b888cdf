#include "boot/files.h"

#include "base/clock.h"
#include "base/dirname.h"
#include "codec/text.h"
#include "os/path.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>

bool file_exists(const char *path)
{
	return access(path, F_OK) == 0;
}

/* os/path follows no links, and sysfs is made of them. */
static int open_parent(const char *path, const char **name, struct err *e)
{
	auto_arena a = ARENA_INIT;
	int dir = open(dirname(arena_cstr(&a, str_of(path))), O_PATH | O_CLOEXEC);

	*name = strrchr(path, '/') + 1;
	return dir < 0 ? err_sys(e, "open %s", path) : dir;
}

int file_load(struct arena *a, const char *path, struct str *out, struct err *e)
{
	const char *name;
	auto_fd dir = open_parent(path, &name, e);

	return dir < 0 ? -1 : path_read(a, dir, name, CONF_MAX, out, e);
}

int file_store(const char *path, struct str text, struct err *e)
{
	const char *name;
	auto_fd dir = open_parent(path, &name, e);

	return dir < 0 ? -1 : path_write(dir, name, text, 0600, true, e);
}

int file_put(const char *path, struct str text, struct err *e)
{
	auto_fd fd = open(path, O_WRONLY | O_SYNC | O_CLOEXEC);

	return fd < 0 || fd_write_all(fd, text.p, text.n) ? err_sys(e, "write %s", path) : 0;
}

const char *file_value(struct arena *a, const char *format, ...)
{
	struct str path, text;
	va_list ap;

	va_start(ap, format);
	path = arena_vprintf(a, format, ap);
	va_end(ap);
	return file_load(a, path.p, &text, NULL) ? "" : arena_cstr(a, text_value(text));
}

struct strs file_names(struct arena *a, const char *dir)
{
	auto_fd fd = open(dir, O_PATH | O_CLOEXEC);
	struct strs names;

	path_list(a, fd, ".", &names, NULL);
	return names;
}

const char *property(struct arena *a, const char *text, const char *key)
{
	struct strs words = conf_split(a, text, " \n");
	struct str name, value;

	for (size_t i = 0; i < words.n; i++)
		if (str_cut(words.v[i], '=', &name, &value) && str_is(name, key))
			return arena_cstr(a, value);
	return "";
}

const char *kernel_option(struct arena *a, const char *key)
{
	return property(a, file_value(a, "/proc/cmdline"), key);
}

struct strs physical_links(struct arena *a)
{
	struct strs all = file_names(a, "/sys/class/net"), links = { 0 };

	for (size_t i = 0; i < all.n; i++)
		if (file_exists(arena_printf(a, "/sys/class/net/%s/device", all.v[i].p).p))
			strs_add(a, &links, all.v[i]);
	return links;
}

const char *link_mac(struct arena *a, const char *link)
{
	const char *own = file_value(a, "/sys/class/net/%s/bonding_slave/perm_hwaddr", link);

	return *own ? own : file_value(a, "/sys/class/net/%s/address", link);
}

int change_begin(struct err *e)
{
	auto_fd lock = open(READY_FILE, O_RDONLY | O_CLOEXEC);

	if (lock < 0)
		return err_set(e, EAGAIN, "it is still starting; try again");
	for (int tries = 200; flock(lock, LOCK_EX | LOCK_NB); clock_sleep_ms(100))
		if (!tries--)
			return err_set(e, EBUSY,
			               "an upgrade or another change is in progress; try again");
	return fd_take(&lock);
}

int conf_load(struct arena *a, const char *path, struct conf *c, struct err *e)
{
	struct strs ids = physical_links(a);
	struct str text;

	for (size_t i = 0; i < ids.n; i++)
		ids.v[i] = str_of(link_mac(a, ids.v[i].p));
	strs_add(a, &ids, str_of(file_value(a, "/sys/class/dmi/id/product_serial")));
	return file_load(a, path, &text, e) ? -1 : conf_parse(a, text, ids, c, e);
}

struct lease lease_load(struct arena *a)
{
	return lease_parse(a, str_of(file_value(a, LEASE_FILE)));
}
