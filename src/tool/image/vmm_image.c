/* `triton system add`: installs the image in which VMs run, the door's or that of backups. */
#include "base/fd.h"
#include "codec/json_format.h"
#include "model/backup/backup_schedule.h"
#include "model/container/vm.h"
#include "model/door/door.h"
#include "tool/admin.h"
#include "tool/commands.h"
#include "tool/image/system_images.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>

const char system_usage[] =
	"usage: triton system add FILE\n"
	"       triton system update [--dry-run] [--force]\n"
	"\n"
	"@add\n"
	"`add` installs a system image, which nodes copy as they need it:\n"
	"  build/triton-vmm.tar.gz     of `make vmm`; each VM uses this qemu from its next start\n"
	"  build/triton-door.tar.gz    of `make door`; the next `triton door enable` uses it\n"
	"  build/triton-backup.tar.gz  of `make backup`; for the next `triton backup schedule`\n"
	"\n"
	"@update\n"
	"`update`, on a manager, moves the door and the backups to the images that came\n"
	"with this program, unless you have added your own. After an upgrade, the managers\n"
	"do that by themselves.\n";

const struct option system_options[] = {
	OPTION_SWITCH_OF("update", admin, dry_run, "dry-run", 0, "update: only print what is due"),
	OPTION_SWITCH_OF("update", admin, force, "force", 0,
	                 "update: also from another build of this version"),
	ADMIN_OPTIONS,
	OPTION_END,
};

struct load_line {
	struct str stream, error;
};
static const struct field load_line_fields[] = {
	FIELD(0, load_line, stream, "stream", 0),
	FIELD(0, load_line, error, "error", 0),
	FIELD_END,
};

static const struct system_image {
	const char *name, *effect;
} images[] = {
	{ VMM_IMAGE, "VMs use this qemu from their next start." },
	{ DOOR_IMAGE, "`triton door enable` starts this door, or updates to it." },
	{ BACKUP_IMAGE, "`triton backup schedule DEST` uses this restic." },
};

static int check_loaded(struct admin *c, const struct system_image **loaded, struct err *e)
{
	struct str rest, text;

	if (http_body(&c->http, &c->arena, 1 << 20, &rest, e))
		return -1;
	while (str_next(&rest, '\n', &text)) {
		struct load_line line = { 0 };

		if (text.n && json_decode(&c->arena, text, load_line_fields, &line, e))
			return -1;
		if (line.error.n)
			return err_set(e, EIO, "%.*s", STR_ARG(line.error));
		for (*loaded = images; *loaded < images + sizeof images / sizeof *images; ++*loaded)
			if (str_eq(line.stream,
			           arena_printf(&c->arena, "Loaded image: %s\n", (*loaded)->name)))
				return 0;
	}
	return err_set(e, EINVAL,
	               "it has no image " VMM_IMAGE ", " DOOR_IMAGE " or " BACKUP_IMAGE
	               "; use the file of `make vmm`, `make door` or `make backup`");
}

static int load(struct admin *c, const char *path, const struct system_image **loaded,
                struct err *e)
{
	auto_fd file = open(path, O_RDONLY | O_CLOEXEC);
	struct stat st;

	if (file < 0 || fstat(file, &st))
		return err_sys(e, "cannot read %s", path);
	fprintf(stderr, "Sending %s (%lld MiB)\n", path, (long long)(st.st_size >> 20));
	if (admin_upload(c, "POST", STR("/triton/v1/vmm"),
	                 &(struct http_upload){ .fd = file, .size = st.st_size }, e) ||
	    check_loaded(c, loaded, e))
		return err_wrap(e, "%s", path);
	return 0;
}

int system_image_load(struct admin *c, const char *path, struct err *e)
{
	const struct system_image *loaded;

	return load(c, path, &loaded, e);
}

static int add(struct admin *c, char **word, struct err *e)
{
	const struct system_image *loaded = images;

	if (load(c, word[0], &loaded, e))
		return -1;
	if (c->json)
		puts(json_format(&c->arena, "{'image':'%s'}", loaded->name).p);
	else
		puts(loaded->effect);
	return 0;
}

int tool_system(int argc, char **argv)
{
	static const struct admin_verb verbs[] = {
		{ "add", 1, add, 0 },
		{ "update", 0, system_update, 0 },
		{ 0 },
	};

	return admin_verbs("system", system_options, verbs, argc, argv);
}
