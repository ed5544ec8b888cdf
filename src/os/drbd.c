#include "os/drbd.h"

#include "base/clock.h"
#include "base/rand.h"
#include "os/mount.h"
#include "os/mount_table.h"
#include "os/path.h"
#include "os/subprocess.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/loop.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/sysmacros.h>

#define PROC_MAX   (1 << 20)
#define MOUNTS_MAX (64 << 20)
#define HELPER     "/bin/true" /* the kernel asks it to fence the peer, and 0 is no answer to that */

#define PART_TRIES    3
#define PART_PAUSE_MS 200

/* Older headers lack linux/ext4.h. */
#define EXT4_IOC_SHUTDOWN           _IOR('X', 125, uint32_t)
#define EXT4_GOING_FLAGS_NOLOGFLUSH 2

/* --- status --- */

/* The value of " key:value". */
static struct str value_of(struct str text, struct str key)
{
	ptrdiff_t at = str_find_str(text, key);
	struct str value = at < 0 ? STR("") : str_drop(text, (size_t)at + key.n), rest;

	str_cut(value, ' ', &value, &rest);
	str_cut(value, '\n', &value, &rest);
	return value;
}

static enum drbd_link link_of(struct str name)
{
	if (str_is(name, "StandAlone"))
		return DRBD_STANDALONE;
	if (str_is(name, "Connected") || str_starts(name, STR("Verify")))
		return DRBD_CONNECTED;
	return str_contains(name, "Sync") || str_starts(name, STR("WFBitMap")) ? DRBD_RESYNC
	                                                                       : DRBD_CONNECTING;
}

static enum drbd_disk disk_of(struct str name)
{
	if (str_is(name, "Diskless") || str_is(name, "Failed"))
		return DRBD_DISKLESS;
	return str_is(name, "UpToDate")     ? DRBD_UP_TO_DATE
	       : str_is(name, "Consistent") ? DRBD_CONSISTENT
	                                    : DRBD_STALE;
}

/* 7800: cs:Connected ro:Primary/Secondary ds:UpToDate/UpToDate C r-----
 *     ns:0 nr:0 ... oos:0 */
struct drbd_status drbd_status(struct str proc, int minor)
{
	struct drbd_status s = { .exists = true };
	struct str line, counters, own, peers, flags;
	char start[32];
	ptrdiff_t at;

	snprintf(start, sizeof start, "\n%2d: cs:", minor);
	at = str_find_str(proc, str_of(start));
	if (at < 0)
		return (struct drbd_status){ 0 };
	str_cut(str_drop(proc, (size_t)at + 1), '\n', &line, &counters);
	if (str_is(value_of(line, STR(" cs:")), "Unconfigured"))
		return s;
	s.link = link_of(value_of(line, STR(" cs:")));
	s.primary = str_starts(value_of(line, STR(" ro:")), STR("Primary"));
	str_cut(value_of(line, STR(" ds:")), '/', &own, &peers);
	s.disk = disk_of(own);
	s.peer_disk = disk_of(peers);
	flags = str_drop(line, (size_t)(str_rfind(line, ' ') + 1));
	s.frozen = str_starts(flags, STR("s"));
	s.paused_by_peer = flags.n > 2 && flags.p[2] == 'p';
	s.paused = flags.n > 3 && flags.p[3] == 'u';
	if (str_to_i64(value_of(counters, STR(" oos:")), &s.unsynced))
		s.unsynced *= 1024;
	return s;
}

/* A file of /proc has no size. */
static int read_whole(struct arena *a, const char *path, size_t max, struct str *out, struct err *e)
{
	auto_fd fd = open(path, O_RDONLY | O_CLOEXEC);

	for (size_t room = 16 << 10; fd >= 0 && room <= max; room *= 4) {
		char *text = arena_alloc(a, room);
		ssize_t n = lseek(fd, 0, SEEK_SET) ? -1 : fd_read_full(fd, text, room);

		if (n < 0)
			break;
		*out = str_make(text, (size_t)n);
		if (out->n < room)
			return 0;
		errno = EFBIG;
	}
	return err_sys(e, "read %s", path);
}

int drbd_proc_read(struct arena *a, struct str *proc, struct err *e)
{
	*proc = STR("");
	return read_whole(a, "/proc/drbd", PROC_MAX, proc, e) && e->code != ENOENT ? -1 : 0;
}

/* --- programs --- */

static const char *find_program(struct arena *a, const char *name)
{
	static const char *const dirs[] = { "/usr/lib/drbd", "/lib/drbd", "/usr/sbin", "/sbin" };

	for (size_t i = 0; i < sizeof dirs / sizeof *dirs; i++) {
		const char *path = arena_printf(a, "%s/%s", dirs[i], name).p;

		if (access(path, X_OK) == 0)
			return path;
	}
	return NULL;
}

static int run(const char **argv, struct err *e)
{
	struct subprocess p = { .argv = argv, .env = ARGV("PATH=/usr/sbin:/usr/bin:/sbin:/bin") };
	const char *name = argv[0];
	auto_arena a = ARENA_INIT;
	struct str said;
	int status;

	argv[0] = find_program(&a, name);
	if (!argv[0])
		return err_set(e, ENOTSUP, "%s is not installed", name);
	status = subprocess_capture(&a, p, "", &said, e);
	if (status <= 0)
		return status;

	char *line = arena_cstr(&a, str_head(said, 300));

	for (char *c = line; *c; c++)
		*c = *c < ' ' ? ' ' : *c;
	return err_set(e, EIO, "%s %s failed with status %d: %.*s", name, argv[1], status,
	               STR_ARG(str_trim(str_of(line))));
}

#define RUN(e, ...)   run((const char *[]){ __VA_ARGS__, NULL }, e)
#define SETUP(e, ...) RUN(e, "drbdsetup-84", __VA_ARGS__)

struct names {
	char minor[16], resource[32], device[32];
};

static struct names names_of(int minor)
{
	struct names n;

	snprintf(n.minor, sizeof n.minor, "%d", minor);
	snprintf(n.resource, sizeof n.resource, "triton%d", minor);
	snprintf(n.device, sizeof n.device, "/dev/drbd%d", minor);
	return n;
}

static bool in_first_netns(void)
{
	struct stat ours, first;

	return stat("/proc/self/ns/net", &ours) || stat("/proc/1/ns/net", &first) ||
	       ours.st_ino == first.st_ino;
}

int drbd_probe(int first_minor, int last_minor, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct str proc, line, number, rest;
	int64_t minor;

	if (!find_program(&a, "drbdsetup-84") || !find_program(&a, "drbdmeta"))
		return err_set(e, ENOTSUP, "drbd-utils is not installed");
	if (!find_program(&a, "mke2fs"))
		return err_set(e, ENOTSUP, "e2fsprogs is not installed");
	if (!in_first_netns())
		return err_set(e, ENOTSUP, "it runs in a network namespace, which DRBD cannot use");
	/* minor_count limits nothing: it sizes a reserve, 1 MiB for each and 32 by default. */
	if (access("/proc/drbd", F_OK) &&
	    (RUN(NULL, "modprobe", "drbd", "minor_count=8") || RUN(NULL, "modprobe", "loop")))
		return err_set(e, ENOTSUP, "its kernel has no module drbd");
	if (drbd_proc_read(&a, &proc, e))
		return -1;
	mkdir("/run/lock", 0755); /* drbdsetup's, by the link /var/lock */
	if (!str_starts(proc, STR("version: 8.4.")))
		return err_set(e, ENOTSUP, "its module drbd is not version 8.4");
	while (str_next(&proc, '\n', &line))
		if (str_cut(line, ':', &number, &rest) && str_to_i64(str_trim(number), &minor) &&
		    (minor < first_minor || minor > last_minor))
			return err_set(e, ENOTSUP, "it has a DRBD device of its own, drbd%d",
			               (int)minor);
	return path_put(AT_FDCWD, "/sys/module/drbd/parameters/usermode_helper", HELPER, e);
}

/* --- disks --- */

struct loop_device {
	int fd; /* the device lasts while this or DRBD has it open */
	char path[32];
};

static void loop_device_close(struct loop_device *d)
{
	fd_close(&d->fd);
}
#define auto_loop_device __attribute__((cleanup(loop_device_close))) struct loop_device

static int loop_device_open(struct loop_device *d, int dir, const char *name, struct err *e)
{
	auto_fd control = open("/dev/loop-control", O_RDWR | O_CLOEXEC);
	auto_fd file = control < 0 ? -1 : openat(dir, name, O_RDWR | O_CLOEXEC | O_NOFOLLOW);
	struct loop_config config = {
		.fd = (uint32_t)file,
		.block_size = 512, /* the same on both nodes, whatever their disks have */
		.info.lo_flags = LO_FLAGS_AUTOCLEAR | LO_FLAGS_DIRECT_IO,
	};

	for (int tries = 0; file >= 0 && tries < 100; tries++) {
		snprintf(d->path, sizeof d->path, "/dev/loop%d", ioctl(control, LOOP_CTL_GET_FREE));
		d->fd = open(d->path, O_RDWR | O_CLOEXEC);
		if (d->fd >= 0 && ioctl(d->fd, LOOP_CONFIGURE, &config) == 0)
			return 0;
		if (errno != EBUSY) /* else somebody was faster */
			break;
		fd_close(&d->fd);
	}
	return err_sys(e, "make a loop device for the file %s", name);
}

/* The kernel drops the flag without an error. */
static bool loop_device_is_direct(const struct loop_device *d)
{
	struct loop_info64 info;

	return ioctl(d->fd, LOOP_GET_STATUS64, &info) == 0 && info.lo_flags & LO_FLAGS_DIRECT_IO;
}

static int allocate(int dir, const char *name, int64_t size, struct err *e)
{
	auto_fd fd = path_open(dir, name, O_RDWR | O_CREAT | O_TRUNC, 0600, e);

	if (fd < 0)
		return -1;
	if (fallocate(fd, 0, 0, size) == 0 && fsync(fd) == 0)
		return 0;
	err_sys(e, "allocate %lld MiB", (long long)(size >> 20));
	unlinkat(dir, name, 0);
	return -1;
}

static int metadata(const char *device, const char *verb, struct err *e)
{
	return RUN(e, "drbdmeta", "--force", "-", "v08", device, "flex-external", verb);
}

/* "meta" gets its name last. It holds a bit for each 4 KiB of data, and the activity log. */
static int files_create(int dir, int64_t size, struct err *e)
{
	auto_loop_device meta = { .fd = -1 };

	if (allocate(dir, "data", size, e) ||
	    allocate(dir, "meta.new", ((size >> 35) + 2) << 20, e) ||
	    loop_device_open(&meta, dir, "meta.new", e) || metadata(meta.path, "create-md", e))
		return -1;
	if (fsync(meta.fd) || renameat(dir, "meta.new", dir, "meta") || syncfs(dir))
		return err_sys(e, "write DRBD's metadata");
	return 0;
}

int drbd_attach(int minor, int dir, int64_t size, bool *direct, struct err *e)
{
	auto_loop_device data = { .fd = -1 }, meta = { .fd = -1 };
	struct names n = names_of(minor);
	int missing = faccessat(dir, "meta", F_OK, 0);

	if (missing && errno != ENOENT)
		return err_sys(e, "look for DRBD's metadata");
	if ((missing && files_create(dir, size, e)) || loop_device_open(&data, dir, "data", e) ||
	    loop_device_open(&meta, dir, "meta", e) || metadata(meta.path, "apply-al", e) ||
	    SETUP(e, "new-resource", n.resource) || SETUP(e, "new-minor", n.resource, n.minor, "0"))
		return -1;
	*direct = loop_device_is_direct(&data);
	return SETUP(e, "attach", n.minor, data.path, meta.path, "flexible",
	             "--fencing=resource-and-stonith", "--on-io-error=detach",
	             "--c-fill-target=2048", "--c-min-rate=20480", "--c-max-rate=409600");
}

/* --- links and roles --- */

static const char *endpoint(struct arena *a, struct ip ip, uint16_t port)
{
	char text[IP_TEXT_MAX];

	return arena_printf(a, ip.family == 6 ? "ipv6:[%.*s]:%u" : "ipv4:%.*s:%u",
	                    STR_ARG(ip_format(ip, text)), port)
	        .p;
}

/*
 * A silent peer is given up after ping-int seconds and ping-timeout tenths. Where the two copies
 * have diverged, the primary's stands. Without always-asbp DRBD applies that rule only to copies
 * that parted one generation ago, and leaves others disconnected.
 */
int drbd_connect(int minor, const struct drbd_peers *p, struct str secret, struct err *e)
{
	struct names n = names_of(minor);
	auto_arena a = ARENA_INIT;

	return SETUP(e, "connect", n.resource, endpoint(&a, p->self, p->port),
	             endpoint(&a, p->other, p->port), "--protocol=C", "--ping-int=3",
	             "--ping-timeout=30", "--timeout=30", "--connect-int=4", "--max-buffers=8192",
	             "--after-sb-1pri=discard-secondary", "--always-asbp", "--cram-hmac-alg=sha256",
	             arena_printf(&a, "--shared-secret=%.*s", STR_ARG(secret)).p);
}

int drbd_disconnect(const struct drbd_peers *p, struct err *e)
{
	auto_arena a = ARENA_INIT;

	return SETUP(e, "disconnect", endpoint(&a, p->self, p->port),
	             endpoint(&a, p->other, p->port), "--force=yes");
}

/* If both sides ask at once, both may be refused. */
int drbd_part(const struct drbd_peers *p, struct err *e)
{
	auto_arena a = ARENA_INIT;

	for (int i = 0; i < PART_TRIES; i++) {
		if (SETUP(e, "disconnect", endpoint(&a, p->self, p->port),
		          endpoint(&a, p->other, p->port)) == 0)
			return 0;
		clock_sleep_ms((int)(rand_u64() % PART_PAUSE_MS));
	}
	return drbd_disconnect(p, e);
}

int drbd_pause_sync(int minor, struct err *e)
{
	return SETUP(e, "pause-sync", names_of(minor).minor);
}

int drbd_resume_sync(int minor, struct err *e)
{
	return SETUP(e, "resume-sync", names_of(minor).minor);
}

int drbd_primary(int minor, struct err *e)
{
	return SETUP(e, "primary", names_of(minor).minor, "--force=yes");
}

int drbd_secondary(int minor, struct err *e)
{
	return SETUP(e, "secondary", names_of(minor).minor);
}

int drbd_resume(int minor, struct err *e)
{
	return SETUP(e, "resume-io", names_of(minor).minor);
}

int drbd_down(int minor, struct err *e)
{
	return SETUP(e, "down", names_of(minor).resource);
}

/* --- the file system --- */

static int ext4_open(int minor, struct err *e)
{
	struct names n = names_of(minor);
	const struct mount_option options[] = { { "source", n.device },
		                                { "errors", "remount-ro" } };

	return mount_new("ext4", options, 2, MOUNT_NODEV | MOUNT_NOSUID, e);
}

/* Without lost+found: a new volume must be empty, for the image's files and for initdb. */
int drbd_format(int minor, struct err *e)
{
	struct names n = names_of(minor);
	auto_fd fs = -1;

	if (RUN(e, "mke2fs", "-q", "-F", "-t", "ext4", "-T", "default", "-b", "4096", "-m", "0",
	        "-E", "nodiscard", n.device))
		return -1;
	fs = ext4_open(minor, e);
	if (fs >= 0 && unlinkat(fs, "lost+found", AT_REMOVEDIR))
		return err_sys(e, "write the new file system");
	return fd_take(&fs);
}

int drbd_mount(int minor, int dir, const char *name, struct err *e)
{
	auto_fd fs = ext4_open(minor, e);

	return fs < 0 ? -1 : mount_attach(fs, dir, name, e);
}

typedef int mount_fn(int root, const char *path, struct err *e);

/* A file system that has failed may refuse to open its root; `fn` then gets -1. */
static int visit_mount(int minor, const char *path, mount_fn *fn, struct err *e)
{
	auto_fd root = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	struct stat st;

	if (root >= 0 && (fstat(root, &st) || st.st_dev != makedev(DRBD_MAJOR, (unsigned)minor)))
		return err_set(e, ESTALE, "the mount at %s has moved", path);
	return fn(root, path, e);
}

static int each_mount(int minor, mount_fn *fn, struct err *e)
{
	struct str mounts = STR(""), line, word;
	struct names n = names_of(minor);
	auto_arena a = ARENA_INIT;

	if (read_whole(&a, "/proc/self/mounts", MOUNTS_MAX, &mounts, e))
		return -1;
	while (str_next(&mounts, '\n', &line))
		if (str_next(&line, ' ', &word) && str_is(word, n.device) &&
		    str_next(&line, ' ', &word) &&
		    visit_mount(minor, mount_unescape(&a, word), fn, e))
			return -1;
	return 0;
}

/* The sync comes last: while it runs, a new volume may get this path. */
static int unmount_at(int root, const char *path, struct err *e)
{
	if (umount2(path, MNT_DETACH | UMOUNT_NOFOLLOW))
		return err_sys(e, "unmount %s", path);
	rmdir(path);
	syncfs(root); /* fails after drbd_abort() */
	return 0;
}

int drbd_unmount(int minor, struct err *e)
{
	return each_mount(minor, unmount_at, e);
}

static int shut_down_at(int root, const char *path, struct err *e)
{
	uint32_t how = EXT4_GOING_FLAGS_NOLOGFLUSH;

	return ioctl(root, (int)EXT4_IOC_SHUTDOWN, &how) ? err_sys(e, "shut down %s", path) : 0;
}

/* Never `detach --force`: the kernel panics when a request that was then in flight succeeds. */
int drbd_abort(int minor, struct err *e)
{
	return drbd_resume(minor, e) ? -1 : each_mount(minor, shut_down_at, e);
}
