/* The guest's disks: qcow2 files, of which the root disk is an overlay on the image's. */
#include "vm/vmm.h"

#include "base/fd.h"
#include "os/path.h"
#include "os/subprocess.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>

#define SCRATCH VMM_DISKS "/new"

static int inspect(int dir, const char *name, struct disk_image *out, struct err *e)
{
	auto_fd fd = path_open(dir, name, O_RDONLY | O_NONBLOCK, 0, e);
	char head[DISK_IMAGE_HEAD] = "";
	struct stat st;

	if (fd < 0)
		return -1;
	if (fstat(fd, &st) || !S_ISREG(st.st_mode) || read(fd, head, sizeof head) < 0)
		return err_set(e, EINVAL, "%s is not a readable file", name);
	return disk_image_check(str_make(head, sizeof head), st.st_size, out, e);
}

static int find_base(struct vmm *v, struct err *e)
{
	auto_fd image = open("/image", O_PATH | O_DIRECTORY | O_CLOEXEC);
	int64_t room = v->config.settings.root_size;
	struct strs names = { 0 };

	if (path_list(&v->arena, image, "disk", &names, e) || names.n != 1)
		return err_set(e, EINVAL,
		               "a VM's image must have exactly one file in /disk/; `docker import` "
		               "makes one from a qcow2 or raw file");
	v->base_path = arena_printf(&v->arena, "/image/disk/%.*s", STR_ARG(names.v[0]));
	if (inspect(image, v->base_path.p + strlen("/image/"), &v->base, e))
		return -1;
	if (v->base.size > room)
		return err_set(e, EFBIG,
		               "the disk image has %lld MiB and the package leaves it %lld MiB; "
		               "choose a larger package",
		               (long long)(v->base.size >> 20), (long long)(room >> 20));
	return 0;
}

static int qemu_img(const char *verb, const char *path, int64_t size, struct err *e)
{
	char bytes[24];
	const char *argv[] = { "/usr/bin/qemu-img", verb, "-q", "-f", "qcow2", path, bytes, NULL };

	snprintf(bytes, sizeof bytes, "%lld", (long long)size);
	if (subprocess_wait(subprocess_start(&(struct subprocess){ .argv = argv }, NULL)))
		return err_set(e, EIO, "qemu-img could not %s %s", verb, path);
	return 0;
}

/* Creates or grows it, and adds its file to `used`. */
static int disk_ensure(struct arena *a, int dir, struct str id, int64_t size, struct strs *used,
                       struct err *e)
{
	struct str name = arena_printf(a, "%.*s.qcow2", STR_ARG(id));
	const char *path = arena_printf(a, VMM_DISKS "/%s", name.p).p;
	struct disk_image disk;

	strs_add(a, used, name);
	if (inspect(dir, name.p, &disk, e) == 0)
		return disk.size < size ? qemu_img("resize", path, size, e) : 0;
	if (e->code != ENOENT || qemu_img("create", SCRATCH, size, e))
		return err_wrap(e, "%s", path);
	return rename(SCRATCH, path) || fsync(dir) ? err_sys(e, "create %s", path) : 0;
}

static int remove_unused(struct arena *a, int dir, const struct strs *used, struct err *e)
{
	struct strs names = { 0 };

	if (path_list(a, dir, ".", &names, e))
		return -1;
	for (size_t i = 0; i < names.n; i++)
		if (str_ends(names.v[i], STR(".qcow2")) && !strs_has(used, names.v[i]) &&
		    unlinkat(dir, arena_cstr(a, names.v[i]), 0))
			return err_sys(e, "delete %.*s", STR_ARG(names.v[i]));
	return 0;
}

int vmm_prepare_disks(struct vmm *v, struct err *e)
{
	const struct vm_settings *s = &v->config.settings;
	struct arena *a = &v->arena;
	auto_fd dir = open(VMM_DISKS, O_RDONLY | O_DIRECTORY | O_CLOEXEC), direct = -1;
	struct strs used = { 0 };

	if (dir < 0)
		return err_sys(e, "open " VMM_DISKS);
	if (find_base(v, e) || disk_ensure(a, dir, STR("root"), s->root_size, &used, e))
		return -1;
	for (size_t i = 0; i < s->disks.n; i++)
		if (disk_ensure(a, dir, s->disks.v[i].id, s->disks.v[i].size, &used, e))
			return -1;
	direct = openat(dir, "root.qcow2", O_RDONLY | O_DIRECT | O_CLOEXEC);
	v->direct_io = direct >= 0;
	return remove_unused(a, dir, &used, e);
}
