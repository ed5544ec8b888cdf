/* A context that the node fetches: from git (git.c) or from a web server (fetch.c). */
#include "docker/builder/build.h"

#include "base/fd.h"
#include "codec/tar.h"
#include "docker/builder/scratch.h"

#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

#define CHUNK (64 << 10)

struct download {
	int fd;
	struct str name; /* "": it is an archive */
	char *chunk;
};

static bool is_archive(int fd)
{
	const struct {
		size_t at;
		struct str bytes;
	} magics[] = {
		{ 0, STR("\x1f\x8b") },
		{ 0, STR("BZh") },
		{ 0, STR("\xfd"
		         "7zXZ") },
		{ 0, STR("\x28\xb5\x2f\xfd") },
		{ 257, STR("ustar") },
	};
	char head[512] = { 0 };

	if (pread(fd, head, sizeof(head), 0) < 0)
		return false;
	for (size_t i = 0; i < sizeof(magics) / sizeof(*magics); i++)
		if (memcmp(head + magics[i].at, magics[i].bytes.p, magics[i].bytes.n) == 0)
			return true;
	return false;
}

static int write_archive(void *ctx, int tar, struct err *e)
{
	const struct download *d = ctx;
	struct tar_entry entry = { .name = d->name, .type = TAR_FILE, .mode = 0600 };
	struct tar_writer w;
	struct stat st;
	ssize_t n;

	if (fstat(d->fd, &st))
		return err_sys(e, "read the download");
	entry.size = st.st_size;
	entry.mtime_ns = st.st_mtim.tv_sec * NS_PER_SECOND;
	tar_writer_init(&w, tar_writer_to_fd, &tar);
	if (d->name.n && tar_write_header(&w, &entry, e))
		return -1;
	while ((n = read(d->fd, d->chunk, CHUNK)) > 0)
		if (d->name.n ? tar_write_data(&w, d->chunk, (size_t)n, e)
		              : tar_writer_to_fd(&tar, d->chunk, (size_t)n, e))
			return -1;
	if (n < 0)
		return err_sys(e, "read the download");
	return d->name.n ? tar_write_end(&w, e) : 0;
}

int build_remote_fetch(struct build *b, const struct remote *from, struct str name, struct str root,
                       struct err *e)
{
	struct download d = { .name = name };
	struct build_copy fetched = { 0 };
	auto_fd guard = -1, file = -1;

	if (from->is_git)
		return build_git_fetch(b, from, root, e);
	/* On this node, where it is a file with a size. */
	guard = build_fetch(b, STR_NONE, from->url, false, &fetched, e);
	d.fd = file =
		guard < 0 ? -1
			  : scratch_open_on(b->r, STR_NONE, fetched.id, fetched.sources.v[0], e);
	if (file < 0)
		return -1;
	if (!name.n && !is_archive(file))
		d.name = b->dockerfile_dir.n ? STR("context") : (b->dockerfile = STR("Dockerfile"));
	d.chunk = arena_alloc(b->a, CHUNK);
	return scratch_fill(b->r, root, write_archive, &d, e);
}

int build_remote_context(struct build *b, struct err *e)
{
	const struct str *keep = pairs_get(&b->args, STR("BUILDKIT_CONTEXT_KEEP_GIT_DIR"));
	struct remote from;

	if (remote_parse(b->a, b->context_url, &from, e))
		return -1;
	if (keep && keep->n && !dockerfile_bool(*keep, &from.keep_git_dir))
		return err_set(e, EINVAL, "BUILDKIT_CONTEXT_KEEP_GIT_DIR takes true or false");
	return build_remote_fetch(b, &from, STR_NONE, b->scratch, e);
}
