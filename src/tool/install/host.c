/* Calls of host.sh, and the files that go with them. */
#include "tool/install/install.h"

#include "base/fd.h"
#include "base/version.h"
#include "tool/install/release.h"
#include "tool/profile.h"
#include "tool/table.h"

#include <errno.h>
#include <fcntl.h>

#define MARK "\n--- triton install ---\n" /* begin() in host.sh prints it */

static const char install_script[] = {
#embed "host.sh" suffix(, 0)
};
static const char install_disk_script[] = {
#embed "data_disk.sh" suffix(, 0)
};
static const char install_unit[] = {
#embed "packaging/triton.service" suffix(, 0)
};
static const char install_needrestart[] = {
#embed "packaging/needrestart.conf" suffix(, 0)
};

struct pairs facts_parse(struct arena *a, struct str text)
{
	struct pairs all = { 0 };
	struct str line, name, value;

	while (str_next(&text, '\n', &line))
		if (str_cut(line, '=', &name, &value))
			pairs_add(a, &all, name, value);
	return all;
}

/* The call goes through the standard input, where other users of the host cannot see a token. */
int host_call(struct install *i, struct host *h, const char *const *words, struct str *output,
              struct err *e)
{
	struct strs quoted = { 0 };
	struct str script, said;
	ptrdiff_t mark;

	for (; *words; words++)
		strs_add(i->a, &quoted, shell_quote(i->a, str_of(*words)));
	script = arena_printf(i->a, "%s%s\n{ begin; %s; exit; } </dev/null\n", install_script,
	                      install_disk_script, arena_cstr(i->a, strs_join(i->a, &quoted, ' ')));
	if (remote_run(i->a, &h->remote, "sh -s", script, -1, &said, e))
		return err_wrap(e, "%s", h->name);
	if ((mark = str_find_str(said, STR(MARK))) < 0)
		return err_set(e, EPROTO,
		               "%s: its SSH server runs a forced command; use another key",
		               h->name);
	said = str_drop(said, (size_t)mark + strlen(MARK));
	if (output)
		*output = arena_str(i->a, str_head(said, said.n - str_ends(said, STR("\n"))));
	return 0;
}

int hosts_note(struct install *i, const char *name, struct str value, struct err *e)
{
	const char *line = arena_printf(i->a, "%s=%.*s", name, STR_ARG(table_clean(i->a, value))).p;

	EACH_HOST (h, i)
		if (host_call(i, h, ARGV("note", line), NULL, e))
			return -1;
	return 0;
}

bool hosts_have_note(const struct install *i, const char *name, struct str value)
{
	EACH_HOST (h, i)
		for (size_t k = 0; k < h->facts.n; k++)
			if (str_is(h->facts.v[k].key, name) && str_eq(h->facts.v[k].val, value))
				return true;
	return false;
}

/* Sends `text`, or the file `path`. */
static int send_file(struct install *i, struct host *h, const char *name, struct str text,
                     const char *path, struct err *e)
{
	const char *command = arena_printf(i->a, "sh -c 'cat >" INSTALL_STAGE "/%s'", name).p;
	auto_fd file = path ? open(path, O_RDONLY | O_CLOEXEC) : -1;
	struct str said;

	if (path && file < 0)
		return err_sys(e, "cannot read %s", path);
	if (remote_run(i->a, &h->remote, command, text, file, &said, e))
		return err_wrap(e, "%s: send %s", h->name, name);
	return 0;
}

bool host_has_package(const struct host *h)
{
	return str_is(host_fact(h, "prefix"), "/usr");
}

struct str host_program_hash(struct install *i, const struct host *h)
{
	const char *path = release_program(i->a, i->flags.from, host_fact(h, "arch"));

	return path ? release_hash(i->a, path) : STR_NONE;
}

static int send_package(struct install *i, struct host *h, struct err *e)
{
	struct str arch = host_fact(h, "arch");
	const char *path = release_package(i->a, i->flags.from, arch);

	if (h->has_this)
		return 0;
	if (!path)
		return err_set(
			e, ENOENT,
			"%s has another version of the package triton; give --from the folder "
			"with triton_%s_%s.deb (`make deb`, or a release)",
			h->name, triton_version, release_debian_arch(arch).p);
	return send_file(i, h, "triton.deb", STR_NONE, path, e);
}

static int send_program(struct install *i, struct host *h, struct err *e)
{
	struct str arch = host_fact(h, "arch"), unit = str_of(install_unit);
	const char *path = release_program(i->a, i->flags.from, arch);
	int prefix = (int)str_find_str(unit, STR("@PREFIX@"));

	if (!path)
		return err_set(
			e, ENOENT,
			"%s needs the program for Linux on %.*s; give --from the folder with "
			"triton-linux-%.*s (`make laptop`, or a release)",
			h->name, STR_ARG(arch), STR_ARG(arch));
	unit = arena_printf(i->a, "%.*s/usr/local%s", prefix, unit.p,
	                    unit.p + prefix + strlen("@PREFIX@"));
	if (send_file(i, h, "triton", STR_NONE, path, e) ||
	    send_file(i, h, "triton.service", unit, NULL, e))
		return -1;
	return send_file(i, h, "needrestart.conf", str_of(install_needrestart), NULL, e);
}

int host_stage(struct install *i, struct host *h, struct err *e)
{
	struct str version;
	const char *hash;

	if (h->staged)
		return 0;
	h->staged = true;
	hash = h->has_this ? "" : arena_cstr(i->a, host_program_hash(i, h));
	if (host_call(i, h, ARGV("stage_open"), NULL, e) ||
	    (host_has_package(h) ? send_package(i, h, e) : send_program(i, h, e)) ||
	    host_call(i, h, ARGV("stage_program", hash), &version, e))
		return -1;
	if (!str_eq(version, i->release))
		return err_set(e, EINVAL,
		               "%s: the file for it holds %s, but this is %s; use the files of one "
		               "release",
		               h->name, arena_cstr(i->a, table_clean(i->a, str_head(version, 60))),
		               i->release.p);
	return 0;
}

int host_stage_file(struct install *i, struct host *h, const char *name, const char *path,
                    struct err *e)
{
	return host_stage(i, h, e) ?: send_file(i, h, name, STR_NONE, path, e);
}

/* A package has its own. */
int host_stage_images(struct install *i, struct host *h, struct err *e)
{
	for (const char *const *image = ARGV(RELEASE_IMAGES); *image; image++) {
		const char *path = release_image(i->a, i->flags.from, *image, host_fact(h, "arch"));

		if (path && !host_has_package(h) &&
		    send_file(i, h, strrchr(path, '/') + 1, STR_NONE, path, e))
			return -1;
	}
	return 0;
}
