#include "volume/copy/packer.h"

#include "base/clock.h"
#include "cluster/crc32c.h"
#include "os/path.h"

#include <fcntl.h>
#include <sys/param.h>

#define FILES_MIN  4
#define FILES_MAX  64
#define SPANS_MAX  (1 << 15)
#define PATH_BYTES 256 /* of a directory whose stamps are left */
#define COLD_S     5

void spans_pass_begin(struct spans *s)
{
	arena_release(&s->made.arena);
	s->made = (struct span_list){ 0 };
	s->at = s->tried = s->open.count = 0;
}

void spans_pass_end(struct spans *s)
{
	arena_release(&s->old.arena);
	s->old = s->made;
	s->made = (struct span_list){ 0 };
	s->were_wrong = false;
}

void spans_release(struct spans *s)
{
	arena_release(&s->old.arena);
	arena_release(&s->made.arena);
}

static uint32_t name_add(uint32_t sum, struct str name)
{
	return crc32c(sum ^ (uint32_t)name.n, name.p, name.n);
}

static void stamp_add(struct sha256 *sum, struct str name, const struct stat *st)
{
	const struct {
		struct copy_stamp stamp;
		int64_t size, mode, name_length;
	} it = { copy_stamp_of(st), st->st_size, st->st_mode, (int64_t)name.n };

	sha256_add(sum, &it, sizeof it);
	sha256_add(sum, name.p, name.n);
}

/* The names end with a NUL. */
static bool stamps_hold(const struct span *span, int dir, const struct str *names)
{
	unsigned char stamps[sizeof span->stamps];
	struct sha256 sum;
	struct stat st;

	sha256_init(&sum);
	for (size_t i = 0; i < span->count; i++) {
		if (fstatat(dir, names[i].p, &st, AT_SYMLINK_NOFOLLOW))
			return false;
		stamp_add(&sum, names[i], &st);
	}
	sha256_end(&sum, stamps);
	return memcmp(stamps, span->stamps, sizeof stamps) == 0;
}

static uint64_t inode_of(int fd)
{
	struct stat st = { 0 };

	fstat(fd, &st);
	return st.st_ino;
}

/* --- noting them --- */

int span_close(struct packer *p, struct err *e)
{
	struct spans *s = &p->spans;
	struct span span = s->open;

	s->open.count = 0;
	if (span.count < FILES_MIN || s->made.n >= SPANS_MAX)
		return 0;
	if ((span.end = packer_position(p, e)) < 0)
		return -1;
	span.bytes += p->bytes;
	sha256_end(&s->sum, span.stamps);
	ARENA_APPEND(&s->made.arena, &s->made, span);
	return 0;
}

int span_extend(struct packer *p, int dir, struct str name, const struct stat *st, struct err *e)
{
	const bool is_cold =
		st->st_nlink == 1 && st->st_ctim.tv_sec < clock_wall_ns() / NS_PER_SECOND - COLD_S;
	struct spans *s = &p->spans;

	if ((!is_cold || s->open.count == FILES_MAX) && span_close(p, e))
		return -1;
	if (!is_cold)
		return 0;
	if (!s->open.count) {
		s->open = (struct span){ .begin = packer_position(p, e),
			                 .bytes = -p->bytes,
			                 .dir = inode_of(dir) };
		sha256_init(&s->sum);
	}
	s->open.count++;
	s->open.names = name_add(s->open.names, name);
	stamp_add(&s->sum, name, st);
	return s->open.begin < 0 ? -1 : 0;
}

/* --- using them --- */

/* The one that has the entry which p->old is at, or NULL. */
static const struct span *span_at(struct packer *p)
{
	const struct copy_stream *in = &p->old.stream;
	struct spans *s = &p->spans;
	int64_t behind;

	if (s->at == s->old.n)
		return NULL;
	behind = lseek(p->files.manifests[0], 0, SEEK_CUR) - (int64_t)(in->in.n - in->consumed);
	while (s->at < s->old.n && s->old.v[s->at].end < behind)
		s->at++;
	return s->at < s->old.n && s->old.v[s->at].begin < behind ? &s->old.v[s->at] : NULL;
}

void span_note_change(struct packer *p)
{
	p->spans.stirred |= span_at(p) != NULL;
}

static bool names_hold(const struct span *span, struct strs names)
{
	uint32_t sum = 0;

	for (size_t i = 0; i < MIN(names.n, span->count); i++)
		sum = name_add(sum, names.v[i]);
	return names.n >= span->count && sum == span->names;
}

/* A file cannot leave its directory and keep its stamp. So with the same directory, the stamps also
 * prove the names. */
int span_copy(struct packer *p, int dir, struct strs names, struct err *e)
{
	const struct span *old = p->order == PACK_FROZEN_READ ? NULL : span_at(p);
	struct spans *s = &p->spans;
	const bool trusts = s->trusts && !s->stirred && p->path.n <= PATH_BYTES;
	struct span span;

	if (!old || s->tried > s->at)
		return 0;
	s->tried = s->at + 1;
	if (!names_hold(old, names) || old->dir != inode_of(dir) ||
	    (!trusts && !stamps_hold(old, dir, names.v)))
		return 0;
	span = *old;
	span.unchecked = trusts ? arena_cstr(&s->made.arena, buf_as_str(&p->path)) : NULL;
	if (span_close(p, e) || (span.begin = packer_position(p, e)) < 0 ||
	    packer_put_old(p, old->begin, old->end, e))
		return -1;
	span.end = span.begin + old->end - old->begin;
	ARENA_APPEND(&s->made.arena, &s->made, span);
	s->any_copied = true;
	p->bytes += span.bytes;
	p->inodes += span.count;
	return (int)span.count;
}

static bool span_holds(struct packer *p, const struct span *span)
{
	struct err e;
	auto_fd dir =
		path_open(p->copy->trees->read_fd, span->unchecked, O_RDONLY | O_DIRECTORY, 0, &e);
	struct str names[FILES_MAX];
	struct copy_frame f;

	arena_reset(&p->scratch, COPY_BLOCK);
	packer_seek_old(p, span->begin);
	for (size_t n = 0; n < span->count; n += f.type == COPY_ENTRY) {
		if (copy_stream_get(&p->old.stream, &f, &e))
			return false;
		names[n] = arena_str(&p->scratch, f.path);
	}
	return stamps_hold(span, dir, names);
}

void spans_check(struct packer *p)
{
	struct spans *s = &p->spans;

	for (struct span *it = s->old.v; it < s->old.v + s->old.n; it++) {
		s->were_wrong = s->were_wrong || (it->unchecked && !span_holds(p, it));
		it->unchecked = NULL;
	}
}
