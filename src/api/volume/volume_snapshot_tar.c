/* A file or directory of a snapshot as a tar. An archive has a file's attributes after its data, so
 * one reader runs ahead for the headers, and a directory comes after its entries. */
#include "api/volume/volume_snapshots.h"

#include "api/container/sizes.h"
#include "api/object/archive.h"
#include "api/volume/default_snapshots.h"
#include "base/clock.h"
#include "base/map.h"
#include "codec/tar.h"
#include "os/path.h"
#include "store/volume/snapshot_set.h"

#include <errno.h>
#include <sys/param.h>
#include <sys/sysmacros.h>

#define STRAY_BYTES_MAX (16 << 20)

struct export
{
	struct req *r;
	struct object object;
	struct tar_writer tar;
	struct str top; /* "./a/b" */
	size_t cut;     /* of a path, for its name in the tar */
	/* Hard links whose first path is outside: that path -> struct strs, their names. A second
	 * round fetches those files. */
	struct map strays;
	size_t stray_bytes;
	bool found;
};

/* The reply begins only when the path is found. */
static int tar_send(void *export, const void *p, size_t n, struct err *e)
{
	struct export *x = export;

	if (!x->r->status && reply_begin(x->r, 200, "application/x-tar", e))
		return -1;
	return n ? reply_write(x->r, p, n, e) : 0;
}

static int damaged(struct err *e)
{
	return err_set(e, EBADMSG, "the archive is damaged or incomplete");
}

/* Anybody can forge an archive, and an operator may unpack the tar. */
static bool is_inside(const struct export *x, struct str path)
{
	struct str rest = str_drop(path, x->top.n), name;

	if (!str_starts(path, x->top) || (rest.n && rest.p[0] != '/'))
		return false;
	for (rest = str_drop(rest, 1); rest.n && str_next(&rest, '/', &name);)
		if (!path_is_name(name))
			return false;
	return true;
}

static int zeros_put(struct export *x, int64_t count, struct err *e)
{
	static const char zeros[16 << 10];

	for (; count > 0; count -= (int64_t)sizeof zeros)
		if (tar_write_data(&x->tar, zeros, MIN((size_t)count, sizeof zeros), e))
			return -1;
	return 0;
}

static int contents_put(struct export *x, struct archive *from, struct str path, int64_t size,
                        struct err *e)
{
	struct copy_frame f = { 0 };
	int64_t at = 0;

	while (f.type != COPY_FILE || !str_eq(f.path, path))
		if (f.type == COPY_END ? damaged(e) : archive_next(from, &f, e))
			return -1;
	for (; archive_next(from, &f, e) == 0; at = f.offset + (int64_t)f.data.n) {
		if (f.type == COPY_ATTRS)
			return zeros_put(x, size - at, e);
		if (f.type != COPY_DATA || f.offset < at || f.offset > size)
			return damaged(e);
		if (archive_load(from, &f, e) || zeros_put(x, f.offset - at, e) ||
		    tar_write_data(&x->tar, f.data.p, f.data.n, e))
			break;
	}
	return -1;
}

static int entry_put(struct export *x, struct archive *contents, const struct copy_frame *f,
                     struct str name, int64_t size, struct err *e)
{
	static const enum tar_type types[16] = {
		[S_IFDIR >> 12] = TAR_DIR,      [S_IFLNK >> 12] = TAR_SYMLINK,
		[S_IFIFO >> 12] = TAR_FIFO,     [S_IFCHR >> 12] = TAR_CHAR,
		[S_IFBLK >> 12] = TAR_BLOCKDEV,
	};
	const int64_t most_s = INT64_MAX / NS_PER_SECOND - 1;
	const struct tar_entry entry = {
		.name = name,
		.link = f->data,
		.type = types[(f->mode & S_IFMT) >> 12],
		.mode = f->mode & 07777,
		.uid = f->uid,
		.gid = f->gid,
		.mtime_ns = MAX(MIN(f->mtime_s, most_s), -most_s) * NS_PER_SECOND +
		            f->mtime_ns % NS_PER_SECOND,
		.size = S_ISREG(f->mode) ? size : 0,
		.dev_major = major(f->rdev),
		.dev_minor = minor(f->rdev),
		.xattrs = f->xattrs,
	};

	if (tar_write_header(&x->tar, &entry, e))
		return -1;
	return S_ISREG(f->mode) ? contents_put(x, contents, f->path, size, e) : 0;
}

static int link_put(struct export *x, struct str name, struct str first, struct err *e)
{
	return tar_write_header(
		&x->tar, &(struct tar_entry){ .name = name, .link = first, .type = TAR_LINK }, e);
}

static int stray_add(struct export *x, struct str name, struct str first, struct err *e)
{
	struct arena *a = &x->r->arena;
	struct strs *names = map_get(&x->strays, first) ?: arena_new(a, struct strs);

	x->stray_bytes += name.n + first.n + 128;
	if (x->stray_bytes > STRAY_BYTES_MAX)
		return err_set(e, E2BIG,
		               "too many hard links lead out of it; get a directory above");
	strs_add(a, names, arena_str(a, name));
	map_put(&x->strays, first, names);
	return 0;
}

/* `f` describes an inode. A tar cannot hold a socket. */
static int visit(struct export *x, struct archive *contents, const struct copy_frame *f,
                 int64_t size, struct err *e)
{
	const struct strs *names = x->found ? map_get(&x->strays, f->path) : NULL;
	struct str name = str_drop(f->path, x->cut);

	if (S_ISSOCK(f->mode) || (x->found ? !names : !is_inside(x, f->path)))
		return 0;
	if (f->type == COPY_LINK && !names)
		return is_inside(x, f->data) ? link_put(x, name, str_drop(f->data, x->cut), e)
		                             : stray_add(x, name, f->data, e);
	if (entry_put(x, contents, f, names ? names->v[0] : name, size, e))
		return -1;
	for (size_t i = 1; names && i < names->n; i++)
		if (link_put(x, names->v[i], names->v[0], e))
			return -1;
	return 0;
}

static int round_run(struct export *x, struct err *e)
{
	struct objects o = OBJECTS_OF(x->r);
	auto_archive *ahead = archive_open(o, who(x->r)->login, &x->object, STR_NONE, e);
	auto_archive *contents = ahead ? archive_open(o, STR_NONE, &x->object, STR_NONE, e) : NULL;
	struct copy_frame f = { 0 };
	int64_t size = 0;

	if (contents && !x->found) {
		archive_narrow(ahead, x->top);
		archive_narrow(contents, x->top);
	}
	while (contents && archive_next(ahead, &f, e) == 0 && f.type != COPY_END) {
		if (f.type == COPY_FILE)
			size = MAX(f.size, 0);
		if (f.type != COPY_ATTRS && f.type != COPY_SPECIAL && f.type != COPY_LINK)
			continue;
		if (visit(x, contents, &f, size, e))
			return -1;
		if (!x->found && str_eq(f.path, x->top)) {
			x->found = true;
			return 0;
		}
	}
	return f.type == COPY_END ? 0 : -1;
}

static int export_take(struct req *r, struct str volume, struct volume_snapshot *out, struct err *e)
{
	struct volume v = { 0 };

	if (api_volume_find(r, volume, &v, e) ||
	    volume_check_copyable(&v, v.node.n && api_node_is_lost(r, v.node), e))
		return -1;
	if (volume_export_take(r, &v, out, e) == 0)
		return 0;
	return e->code == ENOSPC
	               ? err_wrap(e,
	                          "there is no room to hold %.*s still; stop its containers, and "
	                          "copy its files with `docker cp`",
	                          STR_ARG(v.name))
	               : err_wrap(e, "cannot read %.*s", STR_ARG(v.name));
}

static int snapshot_send(struct export *x, const struct volume_snapshot *s, struct str shown,
                         struct err *e)
{
	struct str name = arena_printf(&x->r->arena, "%.*s%s%.*s", STR_ARG(s->volume),
	                               s->name.n ? "@" : "", STR_ARG(s->name));
	int rc;

	if (object_stat(OBJECTS_OF(x->r), s->path, &x->object, e))
		return -1;
	tar_writer_init(&x->tar, tar_send, x);
	rc = round_run(x, e) || (x->found && x->strays.n && round_run(x, e));
	map_release(&x->strays);
	if (rc)
		return err_wrap(e, "cannot read %s", name.p);
	if (!x->found)
		return err_set(e, ENOENT,
		               "%s has no file \"%s\"; a path starts at the top of the volume, "
		               "and follows no symbolic link",
		               name.p, shown.p);
	return tar_write_end(&x->tar, e);
}

int api_volume_snapshot_tar(struct req *r, struct str ref, struct str path, struct err *e)
{
	const bool is_export = str_find(ref, '@') < 0;
	struct export x = { .r = r, .top = STR(".") };
	struct str shown = path_printable(&r->arena, path), name;
	struct volume_snapshot s;
	int rc;

	if (path.n > COPY_PATH_MAX)
		return err_set(e, EINVAL, "the path is longer than %d bytes", COPY_PATH_MAX);
	while (str_next(&path, '/', &name)) {
		if (!name.n || str_is(name, "."))
			continue;
		if (!path_is_name(name))
			return err_set(e, EINVAL, "invalid path \"%s\": it cannot contain ..",
			               shown.p);
		x.cut = x.top.n + 1;
		x.top = arena_printf(&r->arena, "%.*s/%.*s", STR_ARG(x.top), STR_ARG(name));
	}
	if (is_export ? export_take(r, ref, &s, e) : api_volume_snapshot_find(r, ref, &s, e))
		return -1;
	rc = snapshot_send(&x, &s, shown, e);
	if (is_export)
		object_command(
			OBJECTS_OF(r), CMD_OBJECT_REMOVE,
			&(struct object_change){ .path = s.path, .parents = true, .at_once = true },
			NULL, &(struct err){ 0 });
	return rc ?: reply_end(r, e);
}

int api_volume_snapshot_has(struct req *r, const struct volume_snapshot *s, struct str path,
                            struct err *e)
{
	struct str wanted = arena_printf(&r->arena, ".%.*s", STR_ARG(path));
	struct copy_frame f = { 0 };
	auto_archive *from = NULL;
	struct object object;

	if (object_stat(OBJECTS_OF(r), s->path, &object, e) ||
	    !(from = archive_open(OBJECTS_OF(r), who(r)->login, &object, STR_NONE, e)))
		return -1;
	archive_narrow(from, wanted);
	while (archive_next(from, &f, e) == 0 && f.type != COPY_END)
		if (str_eq(f.path, wanted))
			return 1;
	return f.type == COPY_END ? 0 : -1;
}
