/* Any entries, a line each ("TYPE NAME LINK MODE OWNER TIME [ATTRIBUTE VALUE]"), put into a real directory: as a layer (the first line is
 * "layer"), as a build's context ("context"), else as by docker cp. Nothing beside that directory changes, no device and no attribute of the
 * kernel's is made, and what is there can be archived and removed. Needs root; all happens below chroot(2) in a tmpfs that is mounted nowhere. */
#include "fuzz/parts/fuzz.h"

#include "codec/tar.h"
#include "image/unpack.h"
#include "os/path.h"
#include "runtime/archive_parts.h"

#include <fcntl.h>
#include <ftw.h>
#include <sanitizer/common_interface_defs.h>
#include <sys/mount.h>
#include <sys/xattr.h>

static const char *const beside[] = { "/", "/etc", "/etc/passwd" };
static int machine = -1, here, jail;

static void enter(void)
{
	HOLDS(!fchdir(jail) && !chroot("."), "chroot: %m");
}

/* Also before the report of a crash, which needs the machine's files. */
static void leave(void)
{
	HOLDS(!fchdir(machine) && !chroot(".") && !fchdir(here), "chroot: %m");
}

void __asan_on_error(void)
{
	leave();
}

void __ubsan_on_report(void)
{
	leave();
}

static void jail_make(void)
{
	auto_fd fs = fsopen("tmpfs", FSOPEN_CLOEXEC);

	HOLDS(fs >= 0 && !fsconfig(fs, FSCONFIG_CMD_CREATE, NULL, NULL, 0), "tmpfs: %m");
	jail = fsmount(fs, FSMOUNT_CLOEXEC, MOUNT_ATTR_NODEV);
	machine = open("/", O_PATH | O_CLOEXEC);
	here = open(".", O_PATH | O_CLOEXEC);
	HOLDS(!mkdirat(jail, "etc", 0755) && !mknodat(jail, "etc/passwd", S_IFREG | 0644, 0), "the jail: %m");
}

static int64_t next_number(struct str *line)
{
	struct str word;
	int64_t n = 0;

	str_cut(*line, ' ', &word, line);
	str_to_i64(word, &n);
	return n;
}

static int archive_of(struct str text)
{
	int fd = file_of(STR(""));
	struct tar_writer w;
	struct str line;

	tar_writer_init(&w, tar_writer_to_fd, &fd);
	for (int i = 0; i < 30 && text.n && str_next(&text, '\n', &line); i++) {
		ptrdiff_t type = line.n ? str_find(STR("fdshcbp"), *line.p) : -1;
		struct tar_entry t = { .type = type < 0 ? TAR_FILE : (enum tar_type)type, .dev_major = 1, .dev_minor = 3 };
		struct pair attribute;

		str_cut(str_drop(line, 2), ' ', &t.name, &line);
		str_cut(line, ' ', &t.link, &line);
		t.mode = next_number(&line) & 07777;
		t.uid = t.gid = next_number(&line);
		t.mtime_ns = next_number(&line);
		t.xattrs = (struct pairs){ &attribute, str_cut(line, ' ', &attribute.key, &attribute.val) };
		t.size = t.type == TAR_FILE;
		if (tar_write_header(&w, &t, NULL) == 0 && t.size)
			tar_write_data(&w, "x", 1, NULL);
	}
	lseek(fd, 0, SEEK_SET);
	return fd;
}

static struct str look_beside(struct arena *a)
{
	struct str all = STR("");
	struct stat st;

	for (size_t i = 0; i < sizeof beside / sizeof *beside; i++)
		if (lstat(beside[i], &st) == 0)
			all = arena_printf(a, "%s%s: %o %u %lu %ld %ld %zd\n", all.p, beside[i], st.st_mode, st.st_uid, st.st_nlink, st.st_size, st.st_mtime,
			                   llistxattr(beside[i], NULL, 0));
	return all;
}

static int is_forbidden(const char *path, const struct stat *st, int type, struct FTW *at)
{
	char names[4096];
	ssize_t n = llistxattr(path, names, sizeof names);

	(void)at;
	for (char *name = names; n > 0 && name < names + n; name += strlen(name) + 1)
		if (!strncmp(name, "trusted.", 8) || (!strncmp(name, "user.overlay.", 13) && strcmp(name, "user.overlay.opaque")))
			return 1;
	return type != FTW_NS && (S_ISBLK(st->st_mode) || st->st_rdev || st->st_uid > INT32_MAX);
}

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
	auto_arena a = ARENA_INIT;
	auto_fd archive = -1, root = -1, again = file_of(STR(""));
	struct str how, text, before, after;
	struct err e = { 0 };
	bool forbidden;
	int were_open;

	if (machine < 0)
		jail_make();
	str_cut(str_make(p, n), '\n', &how, &text);
	archive = archive_of(text);
	enter();
	mkdir("/dest", 0755);
	root = open("/dest", O_RDONLY | O_CLOEXEC);
	for (size_t i = 0; i < sizeof beside / sizeof *beside; i++)
		utimensat(AT_FDCWD, beside[i], (struct timespec[]){ { 4711, 0 }, { 4711, 0 } }, 0);
	before = look_beside(&a);
	were_open = open_fds();
	if (str_is(how, "layer") || str_is(how, "context"))
		unpack_stream(archive, root, &(struct unpack_job){ .plain = 1, .as_is = *how.p == 'c' }, &(struct unpack_result){ 0 }, &e);
	else
		tree_read_into(root, &(struct tree_put){ .how = { how.n & 1, how.n & 4 } }, source_of_fd(&archive), &e);
	after = look_beside(&a);
	forbidden = nftw("/dest", is_forbidden, 20, FTW_PHYS) == 1;
	tree_write("/dest", true, again, &e);
	leave();
	if (e.code && getenv("FUZZ_SHOW"))
		fprintf(stderr, "- %s\n", e.msg);
	HOLDS(str_eq(before, after), "beside the directory\n%shas become\n%s", before.p, after.p);
	HOLDS(!forbidden, "a device, an owner or an attribute that no container may have");
	HOLDS(open_fds() == were_open, "a descriptor is left open");
	MUST(path_remove_tree(jail, "dest", &e), e);
	return 0;
}
