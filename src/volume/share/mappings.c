/* Keeps shared writable mappings coherent. Each mount has its own page cache, so such a mapping is
 * right only while nobody else has the file open. FUSE does not report mmap(2): the server learns
 * of a mapping when its pages are written back, and can ask for that with a recall.
 *
 *   the file is open elsewhere first   this mount gets direct I/O, and its mmap fails with ENODEV
 *   this mount has mapped it first     the other's open fails with EPERM
 *   it maps after the other's open     its pages are refused and its handles fenced: EIO, SIGBUS
 *
 * Two threads do this beside the server's. One only sorts events, because the server's own opens
 * wait for it while the other one waits for the server. */
#include "volume/share/server.h"

#include "base/arena.h"
#include "base/clock.h"
#include "base/cond.h"
#include "base/map_values.h"
#include "os/fd.h"
#include "os/proc.h"
#include "os/writers.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/statvfs.h>

#define RECALL_S     2    /* the longest that an open on the home waits for the client */
#define CONTESTED_MS 1000 /* between recalls of a file that others have open */

struct watched {
	size_t handles; /* of this mount that can be mapped */
	size_t others;  /* open descriptions elsewhere */
	bool mapped, fenced;
};

struct share_mappings {
	struct share_server *s;
	struct openers openers;
	int visits[2];
	pthread_mutex_t lock; /* for what follows; never held while opening a file */
	pthread_cond_t answered;
	struct map files; /* by node: struct watched */
	uint64_t asked, done;
	bool silent; /* the client is cut off, or too old to know recalls */
};

struct visit {
	uint64_t node;
	int fd; /* of an open that waits; -1: a close */
	bool copies;
};

/* --- the server's thread --- */

/* SQLite and LMDB acknowledge a commit without writing their mapping back, so the first page would
 * come too late. */
static bool is_always_mapped(const char *path)
{
	struct str s = str_of(path);

	return str_ends(s, STR("-shm")) || str_ends(s, STR("lock.mdb")) ||
	       str_ends(s, STR("mdb-lock"));
}

static bool watch(struct share_mappings *m, const struct share_file *f, const char *path)
{
	struct watched *w;
	bool alone;

	LOCK_GUARD(&m->lock);
	w = map_get(&m->files, SHARE_KEY(f->node));
	if (!w && openers_watch(&m->openers, f->fd)) {
		w = share_alloc(sizeof *w);
		w->mapped = is_always_mapped(path);
		map_put(&m->files, SHARE_KEY(f->node), w);
	}
	alone = w && !w->others && !w->fenced;
	if (alone)
		w->handles++;
	return alone;
}

static void reopen_in_place(int fd, int flags)
{
	char link[12];
	auto_fd again = open(share_link_name(fd, link), flags);

	if (again >= 0)
		dup2(again, fd);
}

/* The mount's own handles count as openers too. Those without a lock can step aside for a moment;
 * with a lock, or a watch already, there is no use. Returns how many there are. */
static size_t set_aside(struct share_server *s, uint64_t node, bool aside)
{
	const struct share_file *f;
	size_t n = 0;

	for (size_t at = 0; (f = map_next_value(&s->files, &at));) {
		if (f->node != node || f->has_locked || f->mappable)
			continue;
		reopen_in_place(f->fd, aside ? O_PATH : f->flags);
		n++;
	}
	return n;
}

bool share_mapping_allow(struct share_server *s, const struct share_file *f, const char *path)
{
	bool alone = s->mappings && watch(s->mappings, f, path);

	if (!alone && s->mappings && set_aside(s, f->node, true)) {
		alone = watch(s->mappings, f, path);
		set_aside(s, f->node, false);
	}
	return alone;
}

int share_mapping_check(struct share_server *s, const struct share_file *f, bool writes_back)
{
	struct watched *w;

	LOCK_GUARD(&s->mappings->lock);
	w = map_get(&s->mappings->files, SHARE_KEY(f->node));
	w->mapped |= writes_back;
	w->fenced |= writes_back && w->others;
	return w->fenced ? share_fail(EIO) : 0;
}

void share_mapping_release(struct share_server *s, const struct share_file *f)
{
	struct share_mappings *m = s->mappings;
	struct watched *w;

	LOCK_GUARD(&m->lock);
	w = map_get(&m->files, SHARE_KEY(f->node));
	if (--w->handles == 0) {
		openers_unwatch(&m->openers, f->fd);
		free(map_del(&m->files, SHARE_KEY(f->node)));
	}
}

ssize_t share_recalled(struct share_request *r)
{
	const struct share_recall *in = r->in;
	struct share_mappings *m = r->s->mappings;

	if (m) {
		LOCK_GUARD(&m->lock);
		m->done = in->serial;
		m->silent = false;
		pthread_cond_signal(&m->answered);
	}
	return SHARE_NO_REPLY;
}

/* --- checkpoints --- */

enum { SAVED_MAPPABLE = 1, SAVED_MAPPED = 2, SAVED_FENCED = 4 };

void share_mappings_mute(struct share_server *s, bool mute)
{
	if (!s->mappings)
		return;
	LOCK_GUARD(&s->mappings->lock);
	s->mappings->silent = mute;
	s->mappings->done = s->mappings->asked;
	pthread_cond_signal(&s->mappings->answered);
}

uint32_t share_mapping_save(struct share_server *s, const struct share_file *f)
{
	const struct watched *w;

	if (!f->mappable)
		return 0;
	LOCK_GUARD(&s->mappings->lock);
	w = map_get(&s->mappings->files, SHARE_KEY(f->node));
	return SAVED_MAPPABLE | (w->mapped ? SAVED_MAPPED : 0) | (w->fenced ? SAVED_FENCED : 0);
}

/* The client already caches the file. If another opener was restored first, no watch can tell when
 * that one leaves, so it counts until this mount has closed the file. */
int share_mapping_restore(struct share_server *s, struct share_file *f, uint32_t saved)
{
	struct share_mappings *m = s->mappings;
	struct watched *w;
	bool alone;

	if (!saved || !m)
		return saved ? -1 : 0;
	alone = share_mapping_allow(s, f, "");
	LOCK_GUARD(&m->lock);
	w = map_get(&m->files, SHARE_KEY(f->node));
	if (!w) {
		w = share_alloc(sizeof *w);
		w->others = 1;
		map_put(&m->files, SHARE_KEY(f->node), w);
	}
	w->handles += !alone;
	w->mapped = saved & SAVED_MAPPED;
	w->fenced = saved & SAVED_FENCED;
	f->mappable = true;
	return 0;
}

/* --- other openers --- */

/* Has the client write back and drop the file's pages. Gives up the lock meanwhile. */
static void recall(struct share_mappings *m, uint64_t node)
{
	const struct {
		struct fuse_out_header header;
		struct share_recall body;
	} message = { { .len = sizeof message }, { node, ++m->asked } };
	int patience_s = m->silent ? 0 : RECALL_S;
	struct timespec until;

	pthread_mutex_unlock(&m->lock);
	clock_gettime(CLOCK_REALTIME, &until);
	until.tv_sec += RECALL_S;
	share_send_within(m->s, &message, sizeof message, patience_s);
	pthread_mutex_lock(&m->lock);
	while (m->done != m->asked && !m->silent)
		m->silent = pthread_cond_timedwait(&m->answered, &m->lock, &until) != 0;
}

/* A close recalls too: pages that were dirtied beside the other opener must not pass later. */
static bool admit(struct share_mappings *m, const struct visit *v)
{
	struct watched *w = map_get(&m->files, SHARE_KEY(v->node));
	bool opens = v->fd >= 0;

	if (w && w->others == (opens ? 0 : 1)) {
		recall(m, v->node);
		w = map_get(&m->files, SHARE_KEY(v->node));
	}
	if (!w || v->copies)
		return true;
	if (opens && w->mapped && !w->fenced)
		return false;
	if (opens)
		w->others++;
	else if (w->others)
		w->others--;
	return true;
}

/* Or a program that takes no locks would go on with its own copy until the kernel writes it back.
 */
static void recall_contested(struct share_mappings *m)
{
	auto_arena a = ARENA_INIT;
	uint64_t *nodes = arena_new_n(&a, uint64_t, m->files.n + 1);
	size_t n = 0;

	for (struct map_entry it = { 0 }; map_next_entry(&m->files, &it);)
		if (((struct watched *)it.val)->others || ((struct watched *)it.val)->fenced)
			memcpy(&nodes[n++], it.key.p, sizeof *nodes);
	while (n)
		recall(m, nodes[--n]);
}

static void *judge_visits(void *arg)
{
	struct share_mappings *m = arg;

	for (int64_t due_ms = 0;;) {
		struct visit v = { .fd = -1 };
		bool visited = fd_readable(m->visits[0], CONTESTED_MS) &&
		               fd_read_full(m->visits[0], &v, sizeof v) == sizeof v;
		bool allowed;

		LOCK_GUARD(&m->lock);
		allowed = visited && admit(m, &v);
		if (v.fd >= 0) {
			openers_answer(&m->openers, v.fd, allowed);
			close(v.fd);
		}
		if (clock_mono_ms() >= due_ms) {
			recall_contested(m);
			due_ms = clock_mono_ms() + CONTESTED_MS;
		}
	}
	return NULL;
}

/* Moves and snapshots read through such a mount (volume/copy/worker.c), and compare again later. */
static bool is_copy_worker(int fd)
{
	const unsigned long all = ST_RDONLY | ST_NOEXEC | ST_NOSUID | ST_NODEV;
	struct statvfs st;

	return (fstatvfs(fd, &st) == 0 && (st.f_flag & all) == all) || write_barrier_has_opened(fd);
}

/* Under the lock, because openers_watch() would take an event's descriptor for another opener. */
static bool next_visit(struct share_mappings *m, struct visit *v)
{
	struct opener o;

	if (!openers_next(&m->openers, &o))
		return false;
	if (!o.own)
		*v = (struct visit){ share_node_id(o.fd), o.waits ? o.fd : -1,
			             is_copy_worker(o.fd) };
	if (o.own && o.waits)
		openers_answer(&m->openers, o.fd, true);
	if (o.own || !o.waits)
		close(o.fd);
	return !o.own && (o.waits || !v->copies);
}

static void *sort_events(void *arg)
{
	struct share_mappings *m = arg;

	for (;;) {
		struct visit v;
		bool visited;

		poll(&(struct pollfd){ m->openers.events, POLLIN, 0 }, 1, -1);
		pthread_mutex_lock(&m->lock);
		visited = next_visit(m, &v);
		pthread_mutex_unlock(&m->lock);
		if (visited)
			fd_write_all(m->visits[1], &v, sizeof v);
	}
	return NULL;
}

int share_mappings_start(struct share_server *s, const struct openers *openers)
{
	struct share_mappings *m = s->mappings = share_alloc(sizeof *m);

	m->s = s;
	m->openers = *openers;
	pthread_mutex_init(&m->lock, NULL);
	pthread_cond_init(&m->answered, NULL);
	if (pipe2(m->visits, O_CLOEXEC))
		return -1;
	return proc_thread(sort_events, m) || proc_thread(judge_visits, m) ? -1 : 0;
}
