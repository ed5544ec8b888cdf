/* The files on the stick's TRITON partition. */
#include "boot/storage.h"

#include "boot/files.h"

#include <errno.h>
#include <fnmatch.h>

static bool matches(const char *pattern, const char *name)
{
	return fnmatch(pattern, name, FNM_CASEFOLD | FNM_PERIOD) == 0; /* macOS adds ._NAME */
}

static const char *note_path(struct arena *a, const char *dir, const char *datacenter)
{
	return arena_printf(a, "%s/join-%s.conf", dir, datacenter).p;
}

/* An editor that appends .txt leaves the template, which sets nothing, beside its file. */
static int read_settings(struct arena *a, const char *path, struct conf *c, struct err *e)
{
	struct conf found;

	if (conf_load(a, path, &found, e))
		return -1;
	if (!conf_format(a, &found).n)
		return 0;
	if (conf_format(a, c).n)
		return err_set(e, EINVAL,
		               "both triton.conf and triton.conf.txt have settings; remove one");
	*c = found;
	return 0;
}

static int read_note(struct arena *a, const char *path, struct conf *c, struct err *e)
{
	struct conf note;

	if (!file_exists(path))
		return 0;
	if (conf_load(a, path, &note, e))
		return err_wrap(e, "%s", strrchr(path, '/') + 1);
	c->datacenter = "";
	c->join = note.join;
	c->authority = note.authority;
	return 0;
}

int stick_read(struct arena *a, const char *dir, struct conf *c, struct err *e)
{
	struct strs names = file_names(a, dir);
	struct str text;

	*c = conf_empty();
	for (size_t i = 0; i < names.n; i++) {
		const char *name = names.v[i].p, *path = arena_printf(a, "%s/%s", dir, name).p;

		if ((matches("triton.conf", name) || matches("triton.conf.txt", name) ||
		     matches("triton.conf.rtf", name)) &&
		    read_settings(a, path, c, e))
			return -1;
	}
	for (size_t i = 0; i < names.n; i++) {
		const char *name = names.v[i].p, *path = arena_printf(a, "%s/%s", dir, name).p;

		if ((matches("*.pub", name) || matches("*.pub.txt", name)) &&
		    (file_load(a, path, &text, e) || conf_add_keys(a, c, text, e)))
			return err_wrap(e, "%s", name);
	}
	return read_note(a, note_path(a, dir, c->datacenter), c, e);
}

int stick_remember(struct arena *a, const char *dir, const char *datacenter, const char *ip,
                   const char *authority, struct err *e)
{
	struct str text = arena_printf(
		a,
		"# Data center %s exists, so machines that boot from this stick join it.\r\n"
		"# Delete this file to create a new one.\r\n"
		"join = %s\r\nauthority = %s\r\n",
		datacenter, ip, authority);

	return file_store(note_path(a, dir, datacenter), text, e);
}
