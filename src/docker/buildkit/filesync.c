#include "docker/buildkit/filesync.h"

#include "image/change.h"

#include <errno.h>
#include <stdlib.h>

/* Files are requested in batches and collected in memory; a larger file comes alone. */
#define BATCH_BYTES (8 << 20)
#define BATCH_FILES 2000

#define GO_DIR     (1ll << 31)
#define GO_SYMLINK (1 << 27)
#define GO_FIFO    (1 << 25)
#define GO_SPECIAL                                                                    \
	(1 << 26 | 1 << 24 | 1 << 21 | 1 << 19) /* devices, sockets and the irregular \
	                                         */

static const struct {
	int64_t go;
	uint32_t unix_;
} mode_bits[] = { { 1 << 23, 04000 }, { 1 << 22, 02000 }, { 1 << 20, 01000 } };

static const struct field stat_fields[] = {
	PROTO(1, file_stat, path),     PROTO(2, file_stat, mode), PROTO(5, file_stat, size),
	PROTO(6, file_stat, mtime_ns), PROTO(7, file_stat, link), FIELD_END,
};
const struct field packet_fields[] = {
	PROTO(1, packet, type),
	PROTO_OBJ(2, packet, stat, stat_fields),
	PROTO(3, packet, id),
	PROTO(4, packet, data),
	FIELD_END,
};

struct tar_entry file_stat_to_tar(const struct file_stat *s)
{
	struct tar_entry t = { .name = s->path,
		               .link = s->link,
		               .mode = (uint32_t)(s->mode & 0777),
		               .mtime_ns = s->mtime_ns };

	for (size_t i = 0; i < 3; i++)
		t.mode |= s->mode & mode_bits[i].go ? mode_bits[i].unix_ : 0;
	if (s->mode & GO_DIR)
		t.type = TAR_DIR;
	else if (s->mode & GO_SYMLINK)
		t.type = TAR_SYMLINK;
	else if (s->mode & GO_FIFO)
		t.type = TAR_FIFO;
	else if (s->mode & GO_SPECIAL)
		t.type = TAR_CHAR;
	else if (s->link.n)
		t.type = TAR_LINK;
	else
		t.size = s->size;
	return t;
}

struct file_stat file_stat_of_tar(const struct tar_entry *t)
{
	static const int64_t types[] = {
		[TAR_DIR] = GO_DIR, [TAR_SYMLINK] = GO_SYMLINK, [TAR_FIFO] = GO_FIFO
	};
	struct file_stat s = { t->name, t->link, types[t->type] | (t->mode & 0777), t->size,
		               t->mtime_ns };

	for (size_t i = 0; i < 3; i++)
		s.mode |= t->mode & mode_bits[i].unix_ ? mode_bits[i].go : 0;
	return s;
}

static int out_of_order(struct err *e)
{
	return err_set(e, EPROTO, "the client does not follow the file transfer protocol");
}

int packet_recv(struct grpc_call *c, struct packet *p, int timeout_ms, struct err *e)
{
	struct str message;
	int rc = grpc_recv(c, &message, timeout_ms, e);

	*p = (struct packet){ 0 };
	if (rc <= 0)
		return rc ? -1 : out_of_order(e);
	if (proto_decode(NULL, message, packet_fields, p, e))
		return -1;
	if (p->type == PACKET_ERROR)
		return err_set(e, EIO, "error from the client: %.*s",
		               STR_ARG(str_head(p->data, 400)));
	return 0;
}

int packet_send(struct grpc_call *c, struct packet p, struct err *e)
{
	return grpc_send(c, packet_fields, &p, e);
}

int filesync_close(struct grpc_call *c, struct err *e)
{
	struct str ignored;
	int rc;

	grpc_close_send(c);
	while ((rc = grpc_recv(c, &ignored, GRPC_WAIT_MS, e)) > 0)
		;
	return rc;
}

int filesync_end(struct grpc_call *c, struct err *e)
{
	return packet_send(c, (struct packet){ .type = PACKET_FIN }, e) ? -1 : filesync_close(c, e);
}

/* Older clients do not know the encoding, so it is used only where it is needed. */
static void add_option(struct arena *a, struct pairs *to, const char *key,
                       const struct strs *values)
{
	struct str all = strs_join(a, values, ' ');
	bool encode = false;

	for (size_t i = 0; i < all.n; i++)
		encode |= all.p[i] < ' ' || all.p[i] > '~';
	for (size_t i = 0; i < values->n; i++)
		pairs_add(a, to, str_of(key), encode ? grpc_escape(a, values->v[i]) : values->v[i]);
	if (encode)
		pairs_add(a, to, arena_printf(a, "%s-encoded", key), STR("1"));
}

static struct strs ignore_patterns(struct arena *a, struct str text)
{
	struct strs all = { 0 };
	struct str line;

	while (str_next(&text, '\n', &line)) {
		auto_arena one = ARENA_INIT;
		bool negated = str_starts(str_trim(line), STR("!")), above;
		struct str path =
			path_clean(&one, str_trim(str_drop(str_trim(line), negated)), &above);

		if (path.n && !above && line.p[0] != '#')
			strs_add(a, &all,
			         arena_printf(a, "%s%.*s", negated ? "!" : "",
			                      STR_ARG(str_drop(path, 1))));
	}
	return all;
}

struct grpc_call *filesync_begin(struct grpc *g, struct str name, const struct strs *paths,
                                 struct str ignore)
{
	auto_arena a = ARENA_INIT;
	struct strs excludes = ignore_patterns(&a, ignore);
	struct pairs options = { 0 };

	add_option(&a, &options, "dir-name", &(struct strs){ &name, 1 });
	add_option(&a, &options, "followpaths", paths);
	add_option(&a, &options, "exclude-patterns", &excludes);
	return grpc_begin(g, "/moby.filesync.v1.FileSync/DiffCopy", &options);
}

static bool is_path(struct str s)
{
	return s.n < TAR_NAME_MAX && !str_has_nul(s);
}

int filesync_list(struct grpc_call *c, struct arena *a, struct file_list *out, struct err *e)
{
	struct packet p;

	while (packet_recv(c, &p, GRPC_WAIT_MS, e) == 0) {
		if (p.type != PACKET_STAT || p.stat.size < 0 || !is_path(p.stat.path) ||
		    !is_path(p.stat.link))
			return out_of_order(e);
		if (!p.stat.path.n)
			return 0;
		if (a->total > LISTING_MAX)
			return err_set(e, EFBIG,
			               "the build context has more than %zu files; exclude some in "
			               ".dockerignore",
			               out->n);
		p.stat.path = arena_str(a, p.stat.path);
		p.stat.link = p.stat.link.n ? arena_str(a, p.stat.link) : STR("");
		ARENA_APPEND(a, out, p.stat);
	}
	return -1;
}

struct incoming {
	int64_t id;
	struct tar_entry entry;
	char *data; /* NULL: it goes straight to the archive */
	size_t have;
	bool open;
};

static int by_id(const void *id, const void *file)
{
	int64_t x = *(const int64_t *)id, y = ((const struct incoming *)file)->id;

	return (x > y) - (x < y);
}

/* Of a file that has grown since it was listed, such as a log, the listed part is kept. */
static int take_data(struct incoming *f, struct str data, struct tar_writer *to, struct err *e)
{
	size_t left = (size_t)f->entry.size - f->have;

	f->open = data.n;
	if (!f->open && left)
		return err_set(e, EIO, "%.300s is unreadable, or changed while it was sent",
		               f->entry.name.p);
	data = str_head(data, left);
	if (!data.n)
		return 0;
	if (f->data)
		memcpy(f->data + f->have, data.p, data.n);
	f->have += data.n;
	return f->data ? 0 : tar_write_data(to, data.p, data.n, e);
}

static int receive(struct grpc_call *c, struct incoming *files, size_t n, struct tar_writer *to,
                   struct err *e)
{
	size_t open = 0;

	for (struct incoming *f = files; f < files + n; f++) {
		f->open = f->entry.size;
		open += f->open;
		if (f->open &&
		    packet_send(c, (struct packet){ .type = PACKET_REQUEST, .id = f->id }, e))
			return -1;
	}
	while (open) {
		struct incoming *f;
		struct packet p;

		if (packet_recv(c, &p, GRPC_WAIT_MS, e))
			return -1;
		f = bsearch(&p.id, files, n, sizeof(*files), by_id);
		if (p.type != PACKET_DATA || !f || !f->open)
			return out_of_order(e);
		if (take_data(f, p.data, to, e))
			return -1;
		open -= !f->open;
	}
	return 0;
}

/* Returns how many of the entries it took. */
static ssize_t fetch_batch(struct grpc_call *c, const struct file_list *l, const size_t *indexes,
                           size_t left, struct tar_writer *to, struct err *e)
{
	auto_arena a = ARENA_INIT;
	size_t most = left < BATCH_FILES ? left : BATCH_FILES, n = 0;
	struct incoming *files = arena_new_n(&a, struct incoming, most);

	for (int64_t room = BATCH_BYTES; n < most; n++) {
		files[n].id = (int64_t)indexes[n];
		files[n].entry = file_stat_to_tar(&l->v[indexes[n]]);
		room -= files[n].entry.size;
		if (room < 0)
			break;
		files[n].data = arena_alloc(&a, (size_t)files[n].entry.size);
	}
	if (n == 0)
		return tar_write_header(to, &files->entry, e) || receive(c, files, 1, to, e) ? -1
		                                                                             : 1;
	if (receive(c, files, n, to, e))
		return -1;
	for (const struct incoming *f = files; f < files + n; f++)
		if (tar_write_header(to, &f->entry, e) ||
		    (f->have && tar_write_data(to, f->data, f->have, e)))
			return -1;
	return (ssize_t)n;
}

int filesync_fetch(struct grpc_call *c, const struct file_list *l, const size_t *indexes, size_t n,
                   struct tar_writer *to, struct err *e)
{
	for (size_t at = 0; at < n;) {
		ssize_t took = fetch_batch(c, l, indexes + at, n - at, to, e);

		if (took < 0)
			return -1;
		at += (size_t)took;
	}
	return 0;
}

/* The regular file that `path` is or links to; NULL if there is none. */
static const struct file_stat *resolve(struct arena *a, const struct file_list *l, struct str path)
{
	for (int links = 0; links < 40; links++) {
		const struct file_stat *s = NULL;
		bool above, relative;
		int dir;

		path = str_drop(path_clean(a, path, &above), 1);
		for (size_t i = 0; !s && i < l->n; i++)
			if (str_starts(path, l->v[i].path) && !(l->v[i].mode & GO_DIR) &&
			    (path.n == l->v[i].path.n || path.p[l->v[i].path.n] == '/'))
				s = &l->v[i];
		if (!s || !s->link.n)
			return s && path.n == s->path.n ? s : NULL;
		relative = s->mode & GO_SYMLINK && s->link.p[0] != '/';
		dir = relative ? (int)str_rfind(s->path, '/') + 1 : 0;
		path = arena_printf(a, "%.*s%s%.*s", dir, s->path.p, s->link.p,
		                    STR_ARG(str_drop(path, s->path.n)));
	}
	return NULL;
}

int filesync_read(struct grpc *g, struct arena *a, struct str name, const struct strs *paths,
                  int64_t max, struct str *texts, struct err *e)
{
	auto_call c = filesync_begin(g, name, paths, STR_NONE);
	auto_arena work = ARENA_INIT;
	struct file_list l = { 0 };
	struct str *known; /* a file can be requested only once */

	if (filesync_list(c, &work, &l, e))
		return -1;
	known = arena_new_n(&work, struct str, l.n);
	for (size_t i = 0; i < paths->n; i++) {
		const struct file_stat *s = resolve(&work, &l, paths->v[i]);
		struct incoming f;

		texts[i] = s ? known[s - l.v] : STR_NONE;
		if (!s || texts[i].p)
			continue;
		if (s->size > max)
			return err_set(e, EFBIG, "%.200s is larger than %lld bytes", s->path.p,
			               (long long)max);
		f = (struct incoming){ .id = s - l.v,
			               .entry = file_stat_to_tar(s),
			               .data = arena_alloc(a, (size_t)s->size + 1) };
		if (receive(c, &f, 1, NULL, e))
			return -1;
		texts[i] = known[f.id] = str_make(f.data, f.have);
	}
	return filesync_end(c, e);
}
