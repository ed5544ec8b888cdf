/* Plays the node and the object store for the product's own, confined processes. */
#include "tracking/judge.h"

#include "base/map.h"
#include "volume/copy/expand.h"
#include "volume/track/tracker.h"

#include <sys/socket.h>

struct stored_pack {
	struct buf bytes;
	int users;
};

static struct map store; /* id -> struct stored_pack */
static int tracker = -1;
pid_t tracker_pid;
uint32_t confirm_ms;
struct str tree_name;
const struct snapshot *lender;

/* --- the node --- */

void tracker_end(bool killed)
{
	if (tracker < 0)
		return;
	if (killed)
		kill(tracker_pid, SIGKILL);
	fd_close(&tracker);
	waitpid(tracker_pid, NULL, 0);
	tracker_pid = 0;
}

bool tracker_has_resigned(void)
{
	return recv(tracker, &(char){ 0 }, 1, MSG_DONTWAIT | MSG_PEEK) == 1;
}

static void tracker_start(void)
{
	auto_fd theirs = -1;

	MUST(fd_socket_pair(SOCK_SEQPACKET, &tracker, &theirs, &why) == 0);
	tracker_pid = spawn();
	if (tracker_pid)
		return;
	fd_close_others((int[]){ theirs, disk }, 2);
	tracker_run((struct tracker_config){ theirs, disk, NOBODY, RING_BYTES });
	_exit(0);
}

static pid_t reader_start(int stream, int control)
{
	struct copy_worker w = {
		.copy = { &(struct copy_tree){ 0 }, 1, copy_stream_of(stream),
		          .archive = control < 0,
		          .tracking = { .from_bytes = 1, .confirm_ms = confirm_ms } },
		.dir = disk,
		.paths = { &tree_name, 1 },
		.control = control,
		.packs = control < 0,
		.scratch.boot_id = STR("boot"),
		.uid = NOBODY,
	};
	auto_fd ours = -1, theirs = -1;

	if (fd_readable(tracker, 0))
		tracker_end(false);
	if (tracker < 0)
		tracker_start();
	MUST(!fd_socket_pair(SOCK_SEQPACKET, &ours, &theirs, &why) &&
	     !tracker_introduce(tracker, ours, 1, &why));
	w.tracker = theirs;
	return copy_worker_start(&w, &why);
}

/* With a `note`, it takes an archive. */
static pid_t receiver_start(int *stream, const char *name, int note)
{
	auto_fd here = open(".", O_RDONLY), theirs = -1;
	struct str path = str_of(name);
	struct copy_worker w = {
		.copy = { &(struct copy_tree){ 0 }, 1, .disk_fd = -1, .archive = note >= 0,
		          .has_note = note >= 0, .note_fd = note },
		.dir = here,
		.paths = { &path, 1 },
		.control = -1,
		.uid = NOBODY,
	};

	mkdir(name, 0700);
	MUST(fd_socket_pair(SOCK_STREAM, stream, &theirs, &why) == 0);
	w.copy.stream = copy_stream_of(theirs);
	return copy_worker_start(&w, &why);
}

/* --- snapshots --- */

static struct stored_pack *pack_of(uint64_t id)
{
	return map_get(&store, str_make(&id, sizeof id));
}

static void packs_sweep(void)
{
	struct stored_pack *pack;
	struct str id;

	for (size_t at = 0; map_next(&store, &at, &id, (void **)&pack);)
		if (!pack->users) {
			buf_release(&pack->bytes);
			free(map_del(&store, id));
		}
}

void snapshot_free(struct snapshot *s)
{
	for (size_t i = 0; i < s->packs.n; i++)
		pack_of(s->packs.v[i].id)->users--;
	arena_release(&s->arena);
	free(s);
	packs_sweep();
}

static struct copy_frame packs_frame(const struct snapshot *s)
{
	return (struct copy_frame){ COPY_BLOCKS,
		                    .data = str_make(s->packs.v, s->packs.n * sizeof(struct pack)),
		                    .patched = true };
}

struct packer packer_start(const struct snapshot *previous, bool audits)
{
	struct copy_frame packs = packs_frame(previous), lent;
	const struct copy_frame manifest = { COPY_DATA, .data = previous->manifest };
	struct packer p = { .stream = copy_stream_of(-1),
		            .result = or_die(calloc(1, sizeof *p.result)) };
	auto_fd theirs = -1;

	MUST(fd_socket_pair(SOCK_STREAM, &p.stream.fd, &theirs, &why) == 0);
	p.pid = reader_start(theirs, -1);
	fd_close(&theirs);
	packs.count = audits;
	packs.offset = lender && lender->manifest.p == previous->manifest.p;
	lent = packs_frame(lender ?: previous);
	lent.mode = 1;
	p.failed = copy_stream_put(&p.stream, &packs, &why) ||
	           (lender && copy_stream_put(&p.stream, &lent, &why)) ||
	           copy_stream_put(&p.stream, &manifest, &why);
	return p;
}

static void pack_receive(struct packer *p, uint64_t id, int64_t size)
{
	struct stored_pack *pack = or_die(calloc(1, sizeof *pack));
	struct copy_frame f;

	for (pack->bytes = BUF_INIT((size_t)size); pack->bytes.n < (size_t)size;
	     buf_str(&pack->bytes, f.data))
		MUST(copy_stream_get(&p->stream, &f, &why) == 0 && f.type == COPY_DATA);
	map_put(&store, str_make(&id, sizeof id), pack);
	p->result->stored += size;
	if (!id)
		p->result->manifest = arena_str(&p->result->arena, buf_as_str(&pack->bytes));
}

/* Now and then the bytes cannot be read, or are the wrong ones. */
static void lend(struct packer *p, const struct copy_frame *asked)
{
	const struct str pack = buf_as_str(&pack_of(asked->rdev)->bytes);
	struct copy_frame f = { .type = COPY_DATA };

	if (draw(16))
		f.data = str_head(str_drop(pack, draw(16) ? (size_t)asked->offset : 1),
		                  (size_t)asked->size);
	p->result->borrowed += (int64_t)f.data.n;
	copy_stream_send(&p->stream, &f, NULL);
}

void packer_order(struct packer *p, enum pack_order order, int limit_ms)
{
	struct copy_frame f = { COPY_PASS, .count = order, .size = limit_ms,
		                .patched = p->may_repeat };
	struct snapshot *s = p->result;
	struct pack pack;

	if (!p->failed)
		copy_stream_send(&p->stream, &f, NULL);
	while (!p->failed && f.type != COPY_VERIFIED && !s->manifest.n) {
		p->failed = copy_stream_get(&p->stream, &f, &why);
		if (p->failed)
			return;
		if (f.type == COPY_VERIFIED) {
			p->given_up = f.offset;
			s->tracking = f.mode;
		}
		for (size_t at = 0; f.type == COPY_BLOCKS && at < f.data.n; at += sizeof pack) {
			memcpy(&pack, f.data.p + at, sizeof pack);
			ARENA_APPEND(&s->arena, &s->packs, pack);
			pack_of(pack.id)->users++;
		}
		if (f.type == COPY_END)
			s->archive_size = f.size;
		if (f.type == COPY_BORROW)
			lend(p, &f);
		if (f.type == COPY_PACK)
			pack_receive(p, f.rdev, f.size);
	}
}

void packer_end(struct packer *p)
{
	close(p->stream.fd);
	copy_stream_release(&p->stream);
	waitpid(p->pid, NULL, 0);
	packs_sweep();
}

static int pack_read(void *ctx, uint64_t id, int64_t at, void *p, size_t n, struct err *e)
{
	const struct stored_pack *pack = pack_of(id);

	(void)ctx;
	if (!pack || (size_t)at + n > pack->bytes.n)
		return err_set(e, ENOENT, "no such pack");
	memcpy(p, pack->bytes.p + at, n);
	return 0;
}

static void await_verified(struct copy_stream *s)
{
	for (struct copy_frame f = { 0 }; f.type != COPY_VERIFIED;)
		MUST(copy_stream_get(s, &f, &why) == 0);
}

void snapshot_restore(const struct snapshot *s, const struct snapshot *base, const char *name)
{
	const struct str held = base ? base->manifest : STR_NONE;
	struct source_slice now = { s->manifest.p, s->manifest.n, 0 },
			    before = { held.p, held.n, 0 };
	struct expander *x = expander_new(source_of_slice(&now),
	                                  base ? source_of_slice(&before) : (struct source){ 0 });
	struct copy_stream stream = copy_stream_of(-1);
	auto_arena a = ARENA_INIT;
	auto_fd note = open(arena_printf(&a, "%s.note", name).p, O_RDWR | O_CREAT, 0600);
	int64_t size = 0;
	pid_t pid;

	expander_check_late(x);
	pid = receiver_start(&stream.fd, name, note);
	await_verified(&stream);
	for (struct copy_frame f = { 0 }; f.type != COPY_END;) {
		MUST(expander_next(x, &f, &why) == 0);
		MUST(f.type != COPY_DATA || expander_load(x, &f, pack_read, NULL, &why) == 0);
		size += (int64_t)copy_frame_size(&f);
		if (f.type == COPY_BEGIN) {
			f.path = STR("a");
			f.data = base ? f.path : STR_NONE;
		}
		copy_stream_send(&stream, &f, NULL);
	}
	await_verified(&stream);
	MUST(base || size == s->archive_size);
	close(stream.fd);
	waitpid(pid, NULL, 0);
	copy_stream_release(&stream);
	expander_free(x);
}

/* --- moves --- */

static struct copy_status await_finished(const struct mover *m)
{
	struct copy_status status = { 0 };

	while (!status.finished)
		MUST(read(m->control, &status, sizeof status) == sizeof status);
	why = status.err;
	return status;
}

static struct copy_status mover_order(const struct mover *m, enum copy_order order)
{
	MUST(write(m->control, &(char){ (char)order }, 1) == 1);
	return await_finished(m);
}

struct mover mover_start(const char *name)
{
	auto_fd stream = -1, theirs = -1;
	struct mover m = { .receiver = receiver_start(&stream, name, -1) };

	MUST(fd_socket_pair(SOCK_SEQPACKET, &m.control, &theirs, &why) == 0);
	m.sender = reader_start(stream, theirs);
	fd_close(&theirs);
	MUST(!await_finished(&m).err.code);
	return m;
}

int64_t mover_pass(struct mover *m, enum copy_order order)
{
	const struct copy_status status = mover_order(m, order);

	MUST(!why.code);
	return status.progress.sent;
}

bool mover_check(struct mover *m)
{
	return !mover_order(m, COPY_ORDER_CHECK).err.code;
}

void mover_end(struct mover *m)
{
	close(m->control);
	waitpid(m->sender, NULL, 0);
	waitpid(m->receiver, NULL, 0);
}
