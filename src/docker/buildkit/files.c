/* Clients read some remote files themselves, through the builder: a Dockerfile or a bake file at a
 * URL, and the policy that may lie beside a Dockerfile. They solve LLB that names the source, and
 * ask for files of the result. The source is fetched when the first file is asked for. */
#include "docker/buildkit/buildkit.h"

#include "base/cond.h"
#include "base/fd.h"
#include "docker/builder/scratch.h"
#include "docker/buildkit/filesync.h"

#include <errno.h>
#include <sys/stat.h>

#define READ_MAX (2 << 20)

struct range {
	int64_t offset, length;
};
static const struct field range_fields[] = { PROTO(1, range, offset), PROTO(2, range, length),
	                                     FIELD_END };

struct file_request {
	struct str ref, path;
	struct range range;
};
static const struct field request_fields[] = {
	PROTO(1, file_request, ref),
	PROTO(2, file_request, path),
	PROTO_OBJ(3, file_request, range, range_fields),
	FIELD_END,
};
static const struct field stat_fields[] = {
	PROTO(1, file_stat, path),
	PROTO(2, file_stat, mode),
	PROTO(5, file_stat, size),
	FIELD_END,
};

struct str files_ref(struct arena *a, const struct llb_source *source)
{
	return arena_printf(a, "%.*s\n%.*s", STR_ARG(source->address), STR_ARG(source->filename));
}

void files_release(struct source_files *f)
{
	if (f->ref.n)
		close(f->guard);
	f->ref = STR_NONE;
	arena_release(&f->arena);
}

/* Clients tell a missing file from other errors by the words "not found". */
static int open_file(struct build *b, struct source_files *f, const struct file_request *q,
                     struct err *e)
{
	struct str address, name, path = build_source_path(b->a, q->path);
	struct remote from;
	int fd;

	str_cut(q->ref, '\n', &address, &name);
	if (remote_parse(b->a, address, &from, e) ||
	    (!from.is_git && !name.n && build_url_name(b, from.url, &name, e)))
		return -1;
	if (str_is(name, LLB_UNPACKED))
		name = STR_NONE;
	if (name.n && !str_eq(path, name))
		return err_set(e, ENOENT, "%.*s: not found", STR_ARG(str_head(path, 200)));
	LOCK_GUARD(&f->lock);
	if (!str_eq(f->ref, q->ref)) {
		int guard = build_remote_load(b, &from, name, &b->scratch, e);

		if (guard < 0)
			return -1;
		files_release(f);
		f->ref = arena_str(&f->arena, q->ref);
		f->root = arena_str(&f->arena, b->scratch);
		f->guard = guard;
	}
	fd = scratch_open(b->r, f->root, path, e);
	if (fd < 0 && (e->code == ENOENT || e->code == ENOTDIR))
		err_set(e, ENOENT, "%.*s: not found", STR_ARG(str_head(path, 200)));
	return fd;
}

/* From `whole`, if the file has been read already. */
static int send_data(struct build *b, struct grpc_call *c, int fd, struct str whole,
                     const struct file_request *q, int64_t size, struct err *e)
{
	int64_t left = q->range.offset >= 0 && q->range.offset < size ? size - q->range.offset : 0;
	size_t n = (size_t)(q->range.length > 0 && q->range.length < left ? q->range.length : left);
	char *p;

	if (n > READ_MAX)
		return err_set(e, EFBIG, "%.*s is larger than %d bytes",
		               STR_ARG(str_head(q->path, 200)), READ_MAX);
	if (n && whole.n)
		return grpc_send(c, proto_string_fields,
		                 &(struct str){ whole.p + q->range.offset, n }, e);
	p = arena_alloc(b->a, n + 1);
	if (n && pread(fd, p, n, q->range.offset) != (ssize_t)n)
		return err_set(e, EIO, "%.*s could not be read", STR_ARG(str_head(q->path, 200)));
	return grpc_send(c, proto_string_fields, &(struct str){ p, n }, e);
}

int files_serve(struct build *b, struct source_files *f, struct grpc_call *c, bool read,
                struct err *e)
{
	auto_buf reply = BUF_INIT(GRPC_MESSAGE_MAX);
	struct file_request q = { 0 };
	auto_fd fd = grpc_recv_one(c, b->a, request_fields, &q, e) ? -1 : open_file(b, f, &q, e);
	struct str whole = STR_NONE;
	struct stat st;

	if (fd < 0)
		return -1;
	if (fstat(fd, &st))
		return err_sys(e, "stat");
	if (S_ISSOCK(st.st_mode)) { /* from another node */
		if (scratch_take(b->r, fd, q.path, READ_MAX, &whole, e) < 0)
			return -1;
		st = (struct stat){ .st_mode = 0644, .st_size = (off_t)whole.n };
	}
	if (read)
		return send_data(b, c, fd, whole, &q, st.st_size, e);
	proto_embed(&reply, 1, stat_fields,
	            &(struct file_stat){
			    .path = q.path, .mode = st.st_mode & 0777, .size = st.st_size });
	return grpc_send_bytes(c, buf_as_str(&reply), e);
}
