/* A version of a bound path is an image that has it at /files, so it gets two copies, is in the
 * backups, and can be mounted on any node. Each file has the mark of a sync, with its digest. The
 * next version adds a layer with what differs. */
#include "tool/deploy/folder.h"

#include "base/clock.h"
#include "codec/crypto/sha256.h"
#include "codec/hex.h"
#include "codec/tar.h"
#include "model/volume/binds.h"
#include "os/fd.h"
#include "os/subprocess.h"
#include "tool/docker_command.h"
#include "tool/volume/sync.h"
#include "volume/sync/mark.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#define LAYERS_MAX  50 /* then the files are sent anew, as when most of the image is outdated */
#define SLACK_BYTES (256 << 20)
#define CHUNK_BYTES (64 << 10)
#define UNPACK_MS   900000

const char *version_path(struct deploy *d, struct str hex)
{
	return arena_printf(d->a, "%s/%.*s/" VERSION_TOP, tree_path(&d->dc, PROJECT_IMAGES).p,
	                    STR_ARG(hex))
	        .p;
}

const char *version_foreseen(struct deploy *d, const struct folder *f)
{
	return version_path(d, sha256_hex(d->a, str_of(f->shown)));
}

/* --- the layer --- */

struct layer {
	const struct folder *folder;
	const struct json *parent; /* the image below it, or NULL */
	struct map members;        /* paths of its rows */
	int64_t size;
	struct tar_writer tar, *outer; /* without `outer`, it is only measured */
	struct sha256 sum;
};

static bool is_directory(const struct file_row *row)
{
	return row->wanted.mode ? S_ISDIR(row->wanted.mode)
	                        : !row->leaves_version && S_ISDIR(row->stored.mode);
}

/* A layer must have the directories above each of its files. */
static void members_choose(struct layer *l)
{
	const struct file_table *t = &l->folder->files;

	for (size_t i = 0; i < t->n; i++) {
		const struct file_row *row = t->v[i], *above = row;

		if (l->parent ? !file_changes_version(row, &l->folder->rules) : !row->wanted.mode)
			continue;
		while ((above = file_row_parent(t, above)) && is_directory(above))
			;
		for (; !above && row && row->path.n; row = file_row_parent(t, row))
			map_count_set(&l->members, row->path, 1);
	}
}

static int layer_add(void *ctx, const void *p, size_t n, struct err *e)
{
	struct layer *l = ctx;

	l->size += (int64_t)n;
	if (!l->outer)
		return 0;
	sha256_add(&l->sum, p, n);
	return tar_write_data(l->outer, p, n, e);
}

static int contents_put(struct layer *l, const struct file_row *row, const char *path,
                        struct err *e)
{
	static char chunk[CHUNK_BYTES];
	auto_fd fd = l->outer ? open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC) : -1;
	unsigned char digest[sizeof row->wanted.digest];
	struct sha256 sum;

	sha256_init(&sum);
	for (int64_t left = row->size; left; left -= MIN(left, CHUNK_BYTES)) {
		size_t n = (size_t)MIN(left, CHUNK_BYTES);

		if (l->outer && (fd < 0 || fd_read_full(fd, chunk, n) < 0))
			return err_sys(e, "cannot read %s", path);
		if (l->outer)
			sha256_add(&sum, chunk, n);
		if (tar_write_data(&l->tar, chunk, n, e))
			return -1;
	}
	sha256_end(&sum, digest);
	if (l->outer && memcmp(digest, row->wanted.digest, sizeof digest) != 0)
		return err_set(
			e, EAGAIN,
			"%s has changed since the plan was made; deploy again, or list it in "
			".tritonignore",
			path);
	return 0;
}

/* An owner that containers cannot have becomes root, as in a sync. */
static int row_put(struct layer *l, struct arena *a, const struct file_row *row, struct err *e)
{
	const struct file_state *s = row->wanted.mode ? &row->wanted : &row->stored;
	size_t name_at = (size_t)(str_rfind(row->path, '/') + 1);
	struct pair mark = { .key = STR(SYNC_MARK) };
	struct tar_entry entry = {
		.name = arena_printf(a, VERSION_TOP "%s", row->path.p),
		.link = row->link,
		.type = S_ISDIR(s->mode)   ? TAR_DIR
		        : S_ISLNK(s->mode) ? TAR_SYMLINK
		                           : TAR_FILE,
		.mode = s->mode & 07777,
		.uid = s->uid <= UINT16_MAX ? s->uid : 0,
		.gid = s->gid <= UINT16_MAX ? s->gid : 0,
		.mtime_ns = MAX(row->mtime_ns, 0),
	};

	if (row->leaves_version)
		return tar_write_file(&l->tar,
		                      arena_printf(a, VERSION_TOP "%.*s.wh.%s", (int)name_at,
		                                   row->path.p, row->path.p + name_at)
		                              .p,
		                      0, STR(""), e);
	if (entry.type != TAR_FILE)
		return tar_write_header(&l->tar, &entry, e);
	mark.val = sync_mark_text(
		a, row->size,
		(struct timespec){ entry.mtime_ns / NS_PER_SECOND, entry.mtime_ns % NS_PER_SECOND },
		hex_encode(a, str_make(s->digest, sizeof s->digest)));
	entry.size = row->size;
	entry.xattrs = (struct pairs){ &mark, 1 };
	return tar_write_header(&l->tar, &entry, e)
	               ?: contents_put(l, row,
	                               arena_printf(a, "%s%s", l->folder->path, row->path.p).p, e);
}

static int layer_write(struct layer *l, struct err *e)
{
	const struct file_table *t = &l->folder->files;
	auto_arena a = ARENA_INIT;

	l->size = 0;
	sha256_init(&l->sum);
	tar_writer_init(&l->tar, layer_add, l);
	for (size_t i = 0; i < t->n; i++, arena_reset(&a, CHUNK_BYTES))
		if ((!t->v[i]->path.n || map_count(&l->members, t->v[i]->path)) &&
		    row_put(l, &a, t->v[i], e))
			return -1;
	return tar_write_end(&l->tar, e);
}

/* --- the image --- */

static int stream_add(void *stream, const void *p, size_t n, struct err *e)
{
	return fwrite(p, 1, n, stream) == n ? 0 : err_sys(e, "send");
}

/* As `docker save` writes it, but without the layers that the node has. */
static int archive_write(struct deploy *d, struct layer *l, FILE *to, struct str *id, struct err *e)
{
	const struct tar_entry head = { STR("new/layer.tar"), .mode = 0644, .size = l->size };
	struct json *config = json_make(
		d->a,
		"{'architecture':'unknown','os':'linux','comment':'%s','rootfs':{'type':'layers'},"
		"'config':{'Labels':{'" LABEL_FILES_OF "':'%s'}}}",
		l->folder->shown, d->project.name);
	struct json *manifest = json_make(d->a, "[{'Config':'config.json'}]");
	char digest[DIGEST_TEXT + 1];
	struct tar_writer outer;
	struct str text;

	tar_writer_init(&outer, stream_add, to);
	l->outer = &outer;
	if (tar_write_header(&outer, &head, e) || layer_write(l, e))
		return -1;
	JSON_EACH (below, json_at(l->parent, "RootFS/Layers")) {
		json_append(d->a, config, "rootfs/diff_ids", below);
		json_append(d->a, manifest->first, "Layers", below);
	}
	sha256_digest(&l->sum, digest);
	json_append(d->a, config, "rootfs/diff_ids", json_string(d->a, digest));
	json_append(d->a, manifest->first, "Layers", json_string(d->a, head.name.p));
	text = json_print(d->a, config);
	*id = sha256_hex(d->a, text);
	json_append(d->a, manifest->first, "RepoTags",
	            json_make(d->a, "'" FILES_REPOSITORY ":%s.%.*s'", d->project.name,
	                      PINNED_DIGITS, id->p));
	if (tar_write_file(&outer, "config.json", 0644, text, e) ||
	    tar_write_file(&outer, "manifest.json", 0644, json_print(d->a, manifest), e) ||
	    tar_write_end(&outer, e))
		return -1;
	return fflush(to) ? err_sys(e, "send") : 0;
}

/* Leaves the image's id in `report`, or its error. */
static _Noreturn void archive_produce(struct deploy *d, struct layer l, int pipe, int report)
{
	static char buffer[CHUNK_BYTES];
	FILE *to = fdopen(pipe, "w");
	struct err e = { 0 };
	struct str said;
	int rc;

	if (!to || setvbuf(to, buffer, _IOFBF, sizeof buffer))
		_exit(1);
	if ((rc = archive_write(d, &l, to, &said, &e)))
		said = e.code == EPIPE ? STR("") : str_of(e.msg);
	_exit(fd_write_all(report, said.p, said.n) || rc);
}

static void progress_show(void *layer, int64_t done)
{
	int64_t size = ((struct layer *)layer)->size;

	if (done < size)
		sync_show_progress(done, size);
}

static int archive_send(struct deploy *d, struct layer *l, int pipe, struct err *e)
{
	const struct http_upload body = { pipe, -1, progress_show, l };
	struct str answer = STR(""), line;
	int rc;

	d->admin.http.stall_ms = UNPACK_MS;
	rc = admin_upload(&d->admin, "POST", STR("/triton/binds/images?quiet=1&partial=1"), &body,
	                  e)
	             ?: http_body(&d->admin.http, d->a, 1 << 20, &answer, e);
	d->admin.http.stall_ms = 0;
	sync_show_progress(l->size, l->size);
	while (!rc && str_next(&answer, '\n', &line)) {
		const char *error = json_text(json_parse(d->a, line, NULL), "error");

		rc = *error ? err_set(e, EIO, "%s", error) : 0;
	}
	return rc;
}

static int image_send(struct deploy *d, struct layer *l, struct str *id, struct err *e)
{
	auto_fd report = unnamed_file(STR(""), e);
	int ends[2], rc, status;
	pid_t producer;

	if (report < 0 || layer_write(l, e))
		return -1;
	show_sending(d, l->folder->shown, l->size);
	if (pipe(ends) || (producer = fork()) < 0)
		return err_sys(e, "cannot start a process");
	close(ends[producer ? 1 : 0]);
	if (producer == 0)
		archive_produce(d, *l, ends[1], report);
	rc = archive_send(d, l, ends[0], e);
	close(ends[0]);
	status = subprocess_wait(producer);
	if (lseek(report, 0, SEEK_SET) || read_to_end(d->a, report, sizeof e->msg, id, NULL))
		return err_sys(e, "cannot read a temporary file");
	return status && (id->n || !rc) ? err_set(e, EIO, "%s", id->p) : rc;
}

static const struct json *parent_choose(struct deploy *d, const struct folder *f)
{
	const char *id = f->present ? version_image(d->a, f->present) : NULL;
	const struct json *image;
	int64_t bytes = 0;
	struct err gone;

	if (!id || !(image = remote_get(&d->dc, d->a,
	                                admin_path(&d->admin, "/images/", id, "/json"), &gone)))
		return NULL;
	for (size_t i = 0; i < f->files.n; i++)
		bytes += f->files.v[i]->leaves_version ? 0 : f->files.v[i]->size;
	if (json_count(json_at(image, "RootFS/Layers")) >= LAYERS_MAX || f->files.n == 1 ||
	    json_int(image, "Size") > 2 * bytes + SLACK_BYTES)
		return NULL;
	return image;
}

int version_store(struct deploy *d, struct folder *f, struct err *e)
{
	struct layer l = { .folder = f };
	struct str id = STR("");
	int rc;

	l.parent = parent_choose(d, f);
	members_choose(&l);
	rc = image_send(d, &l, &id, e);
	map_release(&l.members);
	f->version = version_path(d, id);
	return rc;
}
