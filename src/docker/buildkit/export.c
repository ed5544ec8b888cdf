#include "docker/buildkit/buildkit.h"

#include "base/find.h"
#include "base/map.h"
#include "docker/builder/scratch.h"
#include "docker/buildkit/filesync.h"
#include "image/reference.h"
#include "os/fd.h"

#include <errno.h>
#include <stdlib.h>

#define EXPORTERS_MAX 16
#define QUIET_MS      500 /* after which the client seems to have requested all that it wants */

/* --- the image's files --- */

struct walk {
	int fd;
	struct tar_follower follower;
	struct tar_reader *reader;
};

struct sending {
	struct build *b;
	struct grpc_call *call;
	struct tar_writer tar;
	struct file *files;
	size_t n, unrequested, pending;
	struct map by_path;
	int64_t bytes;
	bool finished;
};

typedef int visit_fn(struct sending *s, struct tar_reader *r, const struct tar_entry *t,
                     struct err *e);

static ssize_t walk_read(void *ctx, void *p, size_t n, struct err *e)
{
	struct walk *w = ctx;
	ssize_t got = source_read(source_of_fd(&w->fd), p, n, e);

	if (got > 0)
		tar_follow(&w->follower, p, (size_t)got);
	if (got == 0 && !w->follower.whole)
		return err_set(e, EIO, "the files of the image could not all be read");
	return got;
}

/* Turns "./a/" into "a". False for the root, devices and whiteouts. */
static bool normalize(struct tar_entry *t)
{
	if (t->type == TAR_CHAR || t->type == TAR_BLOCKDEV || str_contains(t->name, "/.wh."))
		return false;
	t->name = str_drop(t->name, str_starts(t->name, STR("./")) ? 2 : 0);
	t->name.n -= str_ends(t->name, STR("/"));
	if (t->type == TAR_LINK && str_starts(t->link, STR("./")))
		t->link = str_drop(t->link, 2);
	return t->name.n && !str_is(t->name, ".");
}

/* Returns the descriptor of the archive. */
static int export_begin(struct req *r, const struct build_copy *q, struct err *e)
{
	int tar[2];

	if (build_node(r).n)
		return build_ask_stream(r, OP_BUILD_EXPORT, build_copy_fields, q, e);
	if (fd_pipe_wide(tar, e))
		return -1;
	if (api_node(r, OP_BUILD_EXPORT, build_copy_fields, q, NULL, NULL, &tar[1], 1, NULL, NULL,
	             -1, e))
		fd_close(&tar[0]);
	close(tar[1]);
	return tar[0];
}

static int walk_image(struct sending *s, visit_fn *visit, struct err *e)
{
	struct req *r = s->b->r;
	struct build_copy q = { .account = who(r)->login,
		                .from_image = true,
		                .from = s->b->image.id };
	auto_fd guard = scratch_new(r, &q.id, e);
	struct walk w = { 0 };
	struct tar_entry t;
	int rc = 0;

	if (guard < 0 || (w.fd = export_begin(r, &q, e)) < 0)
		return -1;
	w.reader = tar_reader_new((struct source){ walk_read, &w }, &(struct tar_limits){ 0 });
	while (rc == 0 && (rc = tar_next(w.reader, &t, e)) > 0)
		rc = normalize(&t) ? visit(s, w.reader, &t, e) : 0;
	tar_reader_free(w.reader);
	close(w.fd);
	return rc;
}

/* --- type=tar --- */

static int send_bytes(void *ctx, const void *p, size_t n, struct err *e)
{
	struct sending *s = ctx;

	s->bytes += (int64_t)n;
	return grpc_send(s->call, proto_string_fields, &(struct str){ p, n }, e);
}

static int send_entry(struct sending *s, struct tar_reader *r, const struct tar_entry *t,
                      struct err *e)
{
	struct str piece;
	int rc = tar_write_header(&s->tar, t, e);

	while (rc == 0 && (rc = tar_data(r, &piece, e)) == 0 && piece.n)
		rc = tar_write_data(&s->tar, piece.p, piece.n, e);
	return rc;
}

static int send_tar(struct sending *s, struct err *e)
{
	tar_writer_init(&s->tar, send_bytes, s);
	if (walk_image(s, send_entry, e) || tar_write_end(&s->tar, e))
		return -1;
	return filesync_close(s->call, e);
}

/* --- type=local: one walk lists the files, and further ones send those that were requested --- */

struct file {
	struct file_stat stat;
	struct str source; /* the name under which the archive has its data, if it has data */
	bool available, requested;
};

static int list_entry_of(struct sending *s, struct tar_reader *r, const struct tar_entry *t,
                         struct err *e)
{
	struct file f = { .stat = file_stat_of_tar(t) };
	struct arena *a = s->b->a;

	(void)r;
	if (a->total > LISTING_MAX)
		return err_set(e, EFBIG, "the image has too many files; use --output type=tar");
	f.stat.path = arena_str(a, t->name);
	f.stat.link = arena_str(a, t->link);
	if (t->type == TAR_FILE || t->type == TAR_LINK)
		f.source = t->type == TAR_FILE ? f.stat.path : f.stat.link;
	s->files = arena_more(a, s->files, s->n, sizeof(f));
	s->files[s->n++] = f;
	return 0;
}

/* The order of a walk: "a/b" comes before "a.b". */
static int by_walk(const void *first, const void *second)
{
	const char *x = ((const struct file *)first)->stat.path.p;
	const char *y = ((const struct file *)second)->stat.path.p;

	while (*x && *x == *y)
		x++, y++;
	if (*x && *y && (*x == '/' || *y == '/'))
		return *x == '/' ? -1 : 1;
	return (unsigned char)*x - (unsigned char)*y;
}

static int send_list(struct sending *s, struct err *e)
{
	qsort(s->files, s->n, sizeof(*s->files), by_walk);
	for (struct file *f = s->files; f < s->files + s->n; f++) {
		/* Of several names of a file, the first in this order gets the data. */
		const struct file *first = f->source.n ? map_get(&s->by_path, f->source) : NULL;

		if (f->source.n)
			f->stat.link = first ? first->stat.path : STR_NONE;
		f->available = f->source.n && !first;
		if (f->available)
			map_put(&s->by_path, f->source, f);
		s->unrequested += f->available;
		if (packet_send(s->call, (struct packet){ .stat = f->stat }, e))
			return -1;
	}
	return packet_send(s->call, (struct packet){ 0 }, e);
}

static int take_requests(struct sending *s, struct err *e)
{
	while (!s->finished && (!s->pending || s->unrequested)) {
		struct packet p;

		if (packet_recv(s->call, &p, s->pending ? QUIET_MS : GRPC_WAIT_MS, e))
			return s->pending && e->code == ETIMEDOUT ? 0 : -1;
		s->finished = p.type == PACKET_FIN;
		if (s->finished)
			break;
		if (p.type != PACKET_REQUEST || (uint64_t)p.id >= s->n || !s->files[p.id].available)
			return err_set(e, EPROTO,
			               "the client requested a file that was not offered");
		s->files[p.id].available = false;
		s->files[p.id].requested = true;
		s->unrequested--;
		s->pending++;
	}
	return 0;
}

static int send_requested(struct sending *s, struct tar_reader *r, const struct tar_entry *t,
                          struct err *e)
{
	struct file *f = map_get(&s->by_path, t->name);
	struct packet p = { .type = PACKET_DATA };

	if (!f || !f->requested || t->type != TAR_FILE)
		return 0;
	f->requested = false;
	s->pending--;
	s->bytes += t->size;
	p.id = f - s->files;
	do {
		if (tar_data(r, &p.data, e) || packet_send(s->call, p, e))
			return -1;
	} while (p.data.n);
	return 0;
}

static int send_directory(struct sending *s, struct err *e)
{
	if (walk_image(s, list_entry_of, e) || send_list(s, e))
		return -1;
	while (take_requests(s, e) == 0) {
		if (s->finished)
			return filesync_end(s->call, e);
		if (walk_image(s, send_requested, e))
			break;
		if (s->pending)
			return err_set(e, EIO, "the files of the image changed during the export");
	}
	return -1;
}

static int export_files(struct build *b, size_t index, bool as_tar, struct err *e)
{
	struct pair id = { STR("buildkit-attachable-exporter-id"),
		           arena_printf(b->a, "%zu", index) };
	auto_call c = grpc_begin(b->session->grpc, "/moby.filesync.v1.FileSend/DiffCopy",
	                         &(struct pairs){ &id, 1 });
	struct sending s = { .b = b, .call = c };
	int rc = as_tar ? send_tar(&s, e) : send_directory(&s, e);

	map_release(&s.by_path);
	vertex_progress(&b->vertex, STR("copying files"), s.bytes, 0, true);
	return rc;
}

/* --- the image --- */

static bool makes_image(const struct exporter *x)
{
	return str_is(x->type, "moby");
}

static int tags_of(struct build *b, const struct exporter *x, struct err *e)
{
	const struct str *names = pairs_get(&x->attrs, STR("name"));
	struct str rest = names ? *names : STR_NONE, name;

	b->tags = (struct strs){ 0 };
	while (str_next(&rest, ',', &name))
		if (build_add_tag(b, name, e))
			return -1;
	return 0;
}

static int export_image(struct build *b, const struct exporter *x, struct pairs *response,
                        struct err *e)
{
	if (tags_of(b, x, e) || build_finish(b, e))
		return -1;
	vertex_progress(&b->vertex, arena_printf(b->a, "writing image %.*s", STR_ARG(b->image.id)),
	                0, 0, true);
	for (struct str *tag = b->tags.v; tag < b->tags.v + b->tags.n; tag++) {
		struct reference ref;
		struct str name;

		if (reference_parse(b->a, *tag, &ref, e))
			return -1;
		name = reference_full_name(b->a, &ref);
		*tag = arena_printf(b->a, "%.*s:%.*s", STR_ARG(name), STR_ARG(ref.tag));
		vertex_progress(&b->vertex, arena_printf(b->a, "naming to %s", tag->p), 0, 0, true);
	}
	pairs_set(b->a, response, STR("containerimage.digest"), b->image.id);
	pairs_set(b->a, response, STR("containerimage.config.digest"), b->image.id);
	if (b->tags.n)
		pairs_set(b->a, response, STR("image.name"), strs_join(b->a, &b->tags, ','));
	return 0;
}

int exporters_check(struct req *r, const struct exporters *all, struct err *e)
{
	struct build trial = { .a = &r->arena };

	if (all->n > EXPORTERS_MAX)
		return err_set(e, EINVAL, "a build can have at most %d outputs", EXPORTERS_MAX);
	for (const struct exporter *x = all->v; x < all->v + all->n; x++) {
		if (!makes_image(x) && !str_is(x->type, "local") && !str_is(x->type, "tar"))
			return err_set(e, ENOTSUP,
			               "output type %.*s is not supported: build an image, or use "
			               "type=local or type=tar",
			               STR_ARG(str_head(x->type, 40)));
		if (makes_image(x) && tags_of(&trial, x, e))
			return -1;
	}
	return 0;
}

static void warn_of_options(struct build *b, const struct exporter *x)
{
	/* All but the first are the client's own business. */
	const struct str known = STR("name push dest mode context unpack load");

	for (const struct pair *p = x->attrs.v; p < x->attrs.v + x->attrs.n; p++)
		if (!str_lists(known, ' ', p->key))
			vertex_warn(&b->vertex,
			            arena_printf(b->a, "the output option %.*s has no effect",
			                         STR_ARG(p->key)));
}

int exporters_run(struct build *b, const struct exporters *all, struct pairs *response,
                  struct err *e)
{
	for (size_t i = 0; i < all->n; i++) {
		const struct exporter *x = &all->v[i];
		int rc;

		if (!makes_image(x) && !b->session)
			return err_set(e, EINVAL, "an output to the client needs a session");
		vertex_begin(&b->vertex, b->status, b->a,
		             makes_image(x) ? STR("exporting to image")
		                            : STR("exporting to client"));
		warn_of_options(b, x);
		rc = makes_image(x) ? export_image(b, x, response, e)
		                    : export_files(b, i, str_is(x->type, "tar"), e);
		if (vertex_end(&b->vertex, rc, e))
			return -1;
	}
	return 0;
}
