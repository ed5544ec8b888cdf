/* The judge of write tracking. While files are changed in every way, it takes snapshots and makes
 * moves, each with a fault at some moment. It compares every byte of each restored snapshot, of a
 * standby and of each moved copy with the frozen files, which it reads without any tracking. Two
 * events leave nothing to chance, and force each order of a write and a pass (orders.c).
 *
 * Usage: judge DISK SCRATCH SEED ROUNDS [EVENT...]
 *
 * DISK is an empty directory on a small file system, which it may fill. The seed decides the events
 * and the writes, but not their timing. With 0 rounds, each event comes once. The exit status is 1
 * for a wrong byte, and 3 if nothing was wrong but no snapshot went by pages.
 *
 *   JUDGE_WITHOUT=barrier|count   takes that safeguard out, so that it must find a wrong byte
 *   JUDGE_WITHOUT=exchange        ext4 refuses the barrier's call
 *   JUDGE_EMULATED=1              smaller files and fewer writes, for a slow machine */
#include "tracking/judge.h"

#include "base/clock.h"
#include "os/block_device.h"
#include "os/errand.h"
#include "os/writers.h"

#include <linux/fs.h>
#include <linux/perf_event.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/syscall.h>

#define CHAIN_MAX 4

enum moment { BEFORE, LIVE, FREEZING, THAWED, MOMENTS };

struct event {
	const char *name;
	void (*round)(void);
	void (*fault)(void); /* may be NULL */
	bool may_fail;       /* the snapshot */
};

struct err why;
bool emulated;
int disk, tree;

static struct str without;
static struct {
	int64_t uncounted; /* sectors */
	bool busy;         /* a large write is in flight at every moment */
} * shown;                 /* to the tracker, with which this is shared */
static struct block_device device;

static const struct event *event;
static enum moment moment;
static long round_number;

static struct snapshot *chain[CHAIN_MAX + 1], standby;
static size_t length;
static struct {
	int snapshots, by_pages, failed, compared, moves, moves_by_pages, resignations;
} tally;

pid_t spawn(void)
{
	const unsigned seed = (unsigned)random();
	pid_t pid = fork();

	MUST(pid >= 0);
	if (!pid) {
		prctl(PR_SET_PDEATHSIG, SIGKILL);
		srandom(seed);
	}
	return pid;
}

/* --- in place of the product's functions --- */

__typeof__(write_barrier_wait) __real_write_barrier_wait, __wrap_write_barrier_wait;
__typeof__(block_device_count) __real_block_device_count, __wrap_block_device_count;
__typeof__(errand_begin) __wrap_errand_begin;
int __real_ioctl(int fd, int request, void *arg), __wrap_ioctl(int fd, int request, void *arg);

int __wrap_ioctl(int fd, int request, void *arg)
{
	const bool is_exchange = _IOC_TYPE(request) == 'f' && _IOC_NR(request) == 15;

	if (!is_exchange || !str_is(without, "exchange"))
		return __real_ioctl(fd, request, arg);
	errno = EPERM;
	return -1;
}

bool __wrap_write_barrier_wait(struct write_barrier *b, int fd)
{
	return str_is(without, "barrier") || __real_write_barrier_wait(b, fd);
}

bool __wrap_block_device_count(const struct block_device *d, struct block_count *out)
{
	bool counts = __real_block_device_count(d, out);

	out->written -= shown->uncounted + (shown->busy ? device.sectors : 0);
	out->in_flight += shown->busy;
	return counts;
}

int __wrap_errand_begin(const struct cgroups *g, struct str account, const char *name,
                        const int *keep, size_t n, struct err *e)
{
	(void)g, (void)account, (void)name, (void)e;
	fd_close_others(keep, n);
	return 0;
}

/* --- the verdict --- */

static struct pairs files_read(struct arena *a, int dir)
{
	struct pairs files = { 0 };
	struct strs names;

	MUST(path_list(a, dir, ".", &names, &why) == 0);
	for (size_t i = 0; i < names.n; i++) {
		auto_fd fd = openat(dir, names.v[i].p, O_RDONLY);
		const size_t size = (size_t)lseek(fd, 0, SEEK_END);
		char *bytes = arena_alloc(a, size);

		MUST(pread(fd, bytes, size, 0) == (ssize_t)size);
		ARENA_APPEND(a, &files, (struct pair){ names.v[i], str_make(bytes, size) });
		if (i % 2 == (size_t)round_number % 2) /* the next copy must go to the disk */
			posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
	}
	return files;
}

static void compare(struct pairs truth, const char *name)
{
	auto_fd dir = open(name, O_RDONLY);
	auto_arena a = ARENA_INIT;
	struct pairs copy = files_read(&a, dir);

	MUST(copy.n == truth.n);
	for (size_t i = 0; i < truth.n; i++) {
		const struct str x = truth.v[i].val, y = copy.v[i].val;
		size_t at = 0;

		if (str_eq(x, y))
			continue;
		while (at < x.n && at < y.n && x.p[at] == y.p[at])
			at++;
		errx(1, "round %ld (%s at moment %d): %s/%s is wrong at byte %zu of %zu",
		     round_number, event->name, moment, name, truth.v[i].key.p, at, x.n);
	}
}

static void verify(const struct snapshot *s)
{
	snapshot_restore(s, NULL, "restored");
	compare(s->truth, "restored");
}

static void standby_update(const struct snapshot *s)
{
	snapshot_restore(s, standby.manifest.n ? &standby : NULL, "standby");
	compare(s->truth, "standby");
	arena_release(&standby.arena);
	standby.manifest = arena_str(&standby.arena, s->manifest);
}

/* --- faults --- */

static bool tracker_stop(void)
{
	siginfo_t info;

	return tracker_pid && !kill(tracker_pid, SIGSTOP) &&
	       !waitid(P_PID, (id_t)tracker_pid, &info, WSTOPPED | WEXITED | WNOWAIT) &&
	       info.si_code == CLD_STOPPED;
}

static void overflow_ring(void)
{
	if (!tracker_stop())
		return;
	write_scattered(RING_BYTES / 64);
	write_directly(QUIET_FILE, COPY_BLOCK, 1);
	kill(tracker_pid, SIGCONT);
}

static void events_switch(int request)
{
	auto_fd process = (int)syscall(SYS_pidfd_open, tracker_pid, 0);
	int switched = 0;

	for (int i = 3; i < 64 + sysconf(_SC_NPROCESSORS_CONF); i++) {
		auto_fd fd = (int)syscall(SYS_pidfd_getfd, process, i, 0);

		switched += ioctl(fd, request, 0) == 0;
	}
	MUST(switched);
}

/* As another program's BPF can: the kernel counts no lost event. */
static void write_unseen(bool counted)
{
	struct block_count before, after;

	if (!tracker_stop())
		return;
	__real_block_device_count(&device, &before);
	events_switch(PERF_EVENT_IOC_DISABLE);
	write_directly(QUIET_FILE, COPY_BLOCK, 1);
	events_switch(PERF_EVENT_IOC_ENABLE);
	if (!counted) {
		syncfs(disk);
		__real_block_device_count(&device, &after);
		shown->uncounted += after.written - before.written;
	}
	kill(tracker_pid, SIGCONT);
}

static void hide_events(void)
{
	write_unseen(!str_is(without, "count"));
}

/* The count shows the loss only after the round. */
static void hide_behind_writes(void)
{
	shown->busy = true;
	write_unseen(true);
}

static void kill_tracker(void)
{
	tracker_end(true);
}

static void restart_node(void)
{
	tracker_end(false);
}

static void fill_disk(void)
{
	auto_fd fd = openat(disk, "filler", O_WRONLY | O_CREAT, 0600);

	for (off_t at = 0, step = 1 << 26; step >= PAGE_BYTES;)
		if (fallocate(fd, 0, at, step))
			step /= 4;
		else
			at += step;
}

static void swap_names(void)
{
	MUST(syscall(SYS_renameat2, tree, "write", tree, "outsider", RENAME_EXCHANGE) == 0);
}

/* The new file is likely to get the inode and the blocks of the old one. */
static void replace_file(void)
{
	auto_fd fd = -1;

	unlinkat(tree, "replaced", 0);
	syncfs(disk);
	fd = openat(tree, "replaced", O_WRONLY | O_CREAT, 0600);
	MUST(fallocate(fd, 0, 0, FILE_BYTES) == 0);
	write_directly("replaced", 0, 20);
}

/* Those files get stamps. */
static void rest(void)
{
	writers_freeze();
	writers_thaw(false);
	clock_sleep_ms(1100);
}

static void reach(enum moment now)
{
	if (now == moment && event->fault)
		event->fault();
}

/* --- rounds --- */

static struct snapshot latest(void)
{
	return length ? *chain[length - 1] : (struct snapshot){ 0 };
}

static void chain_remove(size_t i)
{
	snapshot_free(chain[i]);
	for (length--; i < length; i++)
		chain[i] = chain[i + 1];
}

static void instant_take(struct packer *p, enum pack_order order)
{
	writers_freeze();
	packer_order(p, order, 0);
	writers_await();
	p->result->truth = files_read(&p->result->arena, tree);
	writers_thaw(draw(2));
}

/* As src/api/volume/packing.c does; that of release 0.7.0 makes no second round. */
static void finish(struct packer *p)
{
	const bool repeats = shown->busy || draw(4);
	const int64_t began_ms = clock_mono_ms();

	p->may_repeat = repeats;
	packer_order(p, PACK_FINISH, 0);
	p->may_repeat = false;
	if (p->result->manifest.n)
		return;
	MUST(shown->busy || clock_mono_ms() - began_ms < confirm_ms); /* this device gives proof */
	MUST(p->failed || repeats);
	packer_order(p, PACK_LIVE, 0);
	instant_take(p, PACK_FROZEN);
	packer_order(p, PACK_FINISH, 0);
	MUST(!shown->busy || !p->failed);
}

/* A first pause of `limit_ms` is tried if that is not 0. Returns NULL if the snapshot has failed.
 */
static struct snapshot *take(struct snapshot previous, bool audits, int limit_ms)
{
	struct snapshot *s;
	struct packer p;

	reach(BEFORE);
	p = packer_start(&previous, audits);
	s = p.result;
	packer_order(&p, PACK_LIVE, 0);
	reach(LIVE);
	if (limit_ms)
		packer_order(&p, PACK_FROZEN_TRACKED, limit_ms);
	for (int64_t more = draw(3); more; more--)
		packer_order(&p, PACK_LIVE, 0);
	reach(FREEZING);
	instant_take(&p, limit_ms && draw(2) ? PACK_FROZEN : PACK_FROZEN_TRACKED);
	reach(THAWED);
	finish(&p);
	packer_end(&p);
	unlinkat(disk, "filler", 0);
	if (!p.failed)
		return s;
	MUST(event->may_fail || why.code == EAGAIN);
	tally.failed++;
	snapshot_free(s);
	return NULL;
}

static void commit(struct snapshot *s)
{
	if (!s)
		return;
	tally.snapshots++;
	tally.by_pages += length && s->tracking == TRACKING_WORKS;
	if (length == CHAIN_MAX)
		chain_remove((size_t)draw(CHAIN_MAX));
	chain[length++] = s;
	verify(s);
	if (draw(3))
		standby_update(s);
}

static void snapshot(void)
{
	commit(take(latest(), false, 0));
}

static void audit(void)
{
	commit(take(latest(), true, 0));
}

static void give_up_pass(void)
{
	commit(take(latest(), false, 1 + (int)draw(10)));
}

/* It is killed, or is complete and not stored, or leaves a draft. */
static void fail_snapshot(void)
{
	struct snapshot previous = latest();
	struct packer p = packer_start(&previous, false);

	packer_order(&p, PACK_LIVE, 0);
	if (moment >= FREEZING)
		packer_order(&p, PACK_FROZEN_TRACKED, 1);
	if (moment == BEFORE)
		kill(p.pid, SIGKILL);
	packer_order(&p, PACK_FINISH, 0);
	packer_end(&p);
	commit(take(moment >= FREEZING ? *p.result : previous, false, 0));
	snapshot_free(p.result);
}

static void remove_snapshot(void)
{
	if (length)
		chain_remove((size_t)draw((int64_t)length));
	for (size_t i = 0; i < length; i++)
		verify(chain[i]);
	snapshot();
}

/* Some of the snapshots go, in any order. */
static void remove_some(void)
{
	for (int64_t left = draw((int64_t)length + 1); left; left--) {
		chain_remove((size_t)draw((int64_t)length));
		for (size_t i = 0; i < length; i++)
			verify(chain[i]);
	}
}

/* A default snapshot and one of the account's own build on the same one, and either ends last. */
static void take_two_kinds(void)
{
	struct snapshot *both[] = { take(latest(), false, 0), take(latest(), false, 0) };
	const int64_t first = draw(2);

	commit(both[first]);
	commit(both[!first]);
	remove_some();
	snapshot();
}

static void backup_end(struct snapshot *s)
{
	if (!s)
		return;
	tally.compared += s->borrowed > 0;
	verify(s);
	snapshot_free(s);
}

/* One backup builds on the newest snapshot, and the next on that backup. They outlive the
 * snapshots. */
static void back_up(void)
{
	struct snapshot base, *first, *second;

	snapshot();
	base = latest();
	lender = &base;
	first = take(base, true, 0);
	second = take(first ? *first : base, true, 0);
	lender = NULL;
	snapshot();
	remove_some();
	backup_end(first);
	backup_end(second);
}

static void lose_pack(void)
{
	struct snapshot previous = latest();

	previous.packs.n -= previous.packs.n > 0;
	commit(take(previous, false, 0));
}

/* Both witnesses fail. The audit must be right, and must end the tracking. */
static void deceive(void)
{
	struct snapshot *s;

	writers_thaw(true);
	audit();
	writers_freeze(); /* or else the ring overflows meanwhile */
	syncfs(disk);
	write_unseen(false);
	writers_thaw(true);
	s = take(latest(), true, 0);
	MUST(!s || s->tracking != TRACKING_AUDITED);
	tally.resignations += tracker_has_resigned();
	commit(s);
	tracker_end(false);
	shown->uncounted = 0;
}

static void move(void)
{
	struct mover m = mover_start("moved");
	auto_arena a = ARENA_INIT;

	mover_pass(&m, COPY_ORDER_PASS);
	for (enum moment now = BEFORE; now < MOMENTS; now++) {
		mover_pass(&m, COPY_ORDER_PASS);
		reach(now);
	}
	writers_freeze();
	tally.moves_by_pages += mover_pass(&m, COPY_ORDER_LAST) < 2 * COPY_BLOCK;
	writers_await();
	compare(files_read(&a, tree), "moved");
	MUST(mover_check(&m));
	writers_thaw(true);
	mover_end(&m);
	tally.moves++;
}

/* As a database recycles its log, with no other writer: only the written pages may be sent. */
static void move_renamed(void)
{
	auto_arena a = ARENA_INIT;
	struct mover m;

	replace_file();
	writers_freeze();
	writers_await();
	syncfs(disk);
	tracker_end(false); /* it may not have noticed an earlier fault yet */
	m = mover_start("moved");
	mover_pass(&m, COPY_ORDER_PASS);
	MUST(renameat(tree, "replaced", tree, "renamed") == 0);
	write_directly("renamed", 0, 1);
	MUST(mover_pass(&m, COPY_ORDER_LAST) < COPY_BLOCK / 4);
	compare(files_read(&a, tree), "moved");
	MUST(mover_check(&m));
	mover_end(&m);
	MUST(renameat(tree, "renamed", tree, "replaced") == 0);
	writers_thaw(true);
	tally.moves++;
}

/* Both witnesses fail. Returns false if the tracker has noticed that, by chance. */
static bool check_finds_deceit(void)
{
	auto_arena a = ARENA_INIT;
	struct mover m;
	bool found;

	syncfs(disk);
	tracker_end(false);
	m = mover_start("moved");
	mover_pass(&m, COPY_ORDER_PASS);
	write_unseen(false);
	mover_pass(&m, COPY_ORDER_LAST);
	found = !mover_check(&m);
	if (found)
		MUST(strstr(why.msg, "./" QUIET_FILE " is wrong") && tracker_has_resigned());
	else
		compare(files_read(&a, tree), "moved");
	mover_end(&m);
	tracker_end(false);
	shown->uncounted = 0;
	return found;
}

static void move_deceived(void)
{
	writers_freeze();
	writers_await();
	for (int tries = 1; !check_finds_deceit(); tries++)
		MUST(tries < 3);
	tally.resignations++;
	writers_thaw(true);
}

static void pack_live(void *packer)
{
	packer_order(packer, PACK_LIVE, 0);
}

static void move_live(void *mover)
{
	mover_pass(mover, COPY_ORDER_PASS);
}

/* The forced pass reads whole files if it is the first, and otherwise their changes. */
static void snapshot_ordered(int dir, bool first)
{
	struct packer p = packer_start(&(struct snapshot){ 0 }, false);

	if (!first)
		pack_live(&p);
	orders_force(pack_live, &p);
	packer_order(&p, PACK_FROZEN_TRACKED, 0);
	packer_order(&p, PACK_FINISH, 0);
	packer_end(&p);
	MUST(!p.failed && p.result->tracking == TRACKING_WORKS);
	p.result->truth = files_read(&p.result->arena, dir);
	verify(p.result);
	snapshot_free(p.result);
	tally.snapshots++;
	tally.by_pages++;
}

static void move_ordered(int dir, bool first)
{
	struct mover m = mover_start("moved");
	auto_arena a = ARENA_INIT;

	if (!first)
		move_live(&m);
	orders_force(move_live, &m);
	mover_pass(&m, COPY_ORDER_LAST);
	compare(files_read(&a, dir), "moved");
	MUST(mover_check(&m));
	mover_end(&m);
	tally.moves++;
}

static void in_each_order(void (*copy)(int dir, bool first))
{
	writers_freeze();
	writers_await();
	tree_name = STR(ORDERS_TREE);
	copy(orders_begin(), false);
	copy(orders_begin(), true);
	writers_thaw(true);
}

static void snapshot_in_each_order(void)
{
	in_each_order(snapshot_ordered);
}

static void move_in_each_order(void)
{
	in_each_order(move_ordered);
}

static struct event events[] = {
	{ "plain", snapshot, NULL, false },
	{ "throttle", snapshot, write_throttled, false },
	{ "overflow", snapshot, overflow_ring, false },
	{ "hide", snapshot, hide_events, false },
	{ "hide-late", snapshot, hide_behind_writes, false },
	{ "kill", snapshot, kill_tracker, false },
	{ "restart", snapshot, restart_node, false },
	{ "full", snapshot, fill_disk, true },
	{ "swap", snapshot, swap_names, false },
	{ "replace", snapshot, replace_file, false },
	{ "rest", snapshot, rest, false },
	{ "audit", audit, NULL, false },
	{ "deceive", deceive, NULL, false },
	{ "give-up", give_up_pass, NULL, false },
	{ "fail", fail_snapshot, NULL, false },
	{ "remove", remove_snapshot, NULL, false },
	{ "two-kinds", take_two_kinds, NULL, false },
	{ "backup", back_up, NULL, false },
	{ "lose-pack", lose_pack, NULL, false },
	{ "orders", snapshot_in_each_order, NULL, false },
	{ "move-orders", move_in_each_order, NULL, false },
	{ "move-throttle", move, write_throttled, false },
	{ "move-hide", move, hide_events, false },
	{ "move-hide-late", move, hide_behind_writes, false },
	{ "move-kill", move, kill_tracker, false },
	{ "move-swap", move, swap_names, false },
	{ "move-rename", move_renamed, NULL, false },
	{ "move-deceive", move_deceived, NULL, false },
	{ "move-rest", move, rest, false },
};

static void play(const struct event *next)
{
	event = next;
	moment = without.n ? FREEZING : (enum moment)draw(MOMENTS);
	confirm_ms = event->fault == hide_behind_writes ? 100 : TRACKED_CONFIRM_MS;
	tree_name = STR("tree");
	event->round();
	shown->busy = false;
	if (tracker_has_resigned())
		errx(1, "round %ld (%s): an audit has found an untracked change", round_number,
		     event->name);
}

/* As from a deck of cards, which is shuffled when it is used up. */
static void rounds_play(long rounds, char **names)
{
	const struct event *deck[COUNT(events)];
	int64_t count = 0;

	for (size_t i = 0; i < COUNT(events); i++) {
		bool wanted = !*names;

		for (char **name = names; *name; name++)
			wanted |= strcmp(*name, events[i].name) == 0;
		if (wanted)
			deck[count++] = &events[i];
	}
	MUST(count);
	play(events);
	for (; round_number < (rounds ?: count); round_number++) {
		int64_t top = round_number % count, drawn = top + draw(count - top);
		const struct event *next = deck[drawn];

		deck[drawn] = deck[top];
		deck[top] = next;
		play(next);
	}
}

int main(int argc, char **argv)
{
	struct stat st;

	if (argc < 5)
		errx(2, "usage: judge DISK SCRATCH SEED ROUNDS [EVENT...]");
	signal(SIGPIPE, SIG_IGN);
	srandom((unsigned)strtoul(argv[3], NULL, 10));
	emulated = getenv("JUDGE_EMULATED");
	without = str_of(getenv("JUDGE_WITHOUT"));
	shown = mmap(NULL, sizeof *shown, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1,
	             0);
	disk = open(argv[1], O_RDONLY);
	MUST(!mkdirat(disk, "fs", 0700) && !mkdirat(disk, "tree", 0700) && !chdir(argv[2]));
	tree = openat(disk, "tree", O_RDONLY);
	MUST(!fstat(disk, &st) && !block_device_open(&device, st.st_dev, &why));
	writers_start(emulated ? 500000 : 20000);
	rounds_play(strtol(argv[4], NULL, 10), argv + 5);
	tracker_end(false);
	printf("%s: %d snapshots were right, %d of them by pages; %d failed; %d backups were "
	       "compared with a snapshot; %d moves were right, "
	       "%d with a small last pass; %d deceits found\n",
	       device.kind, tally.snapshots, tally.by_pages, tally.failed, tally.compared,
	       tally.moves, tally.moves_by_pages, tally.resignations);
	if (!tally.by_pages)
		errx(3, "whole files were read, because %s",
		     tracking_reason(latest().tracking) ?: "of losses");
	return 0;
}
