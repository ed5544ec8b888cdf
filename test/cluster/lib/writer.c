/* A stand-in for a database, and the judge of copies of its files. Each round overwrites a range of
 * DIR/table, syncs it, and then notes its number in DIR/synced. The seed decides ranges and bytes.
 *
 *   writer create DIR SEED     makes the files, as round 0
 *   writer run DIR SEED WAY    writes a round for each SIGUSR1, and ends between rounds on SIGTERM.
 *                              WAY is buffered, direct, async or mapped. With an odd seed it closes
 *                              the table as early as it can, so that only its write holds the file
 *   writer check DIR SEED      prints the noted round, if the table has all that was synced by then
 *   writer await-open DIR      prints a line, and ends when somebody has opened the table
 *   writer await-close DIR     likewise, when somebody who could write has closed it */
#include <errno.h>
#include <fcntl.h>
#include <linux/aio_abi.h>
#include <signal.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/inotify.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

#define PAGE       4096
#define PAGES      1024
#define BYTES      ((size_t)PAGES * PAGE)
#define PAGE_WORDS (PAGE / sizeof(uint64_t))

struct range {
	size_t offset, length;
};

static uint64_t seed;
static _Alignas(PAGE) uint64_t words[PAGES * PAGE_WORDS];

static void must(bool ok, const char *what)
{
	if (ok)
		return;
	fprintf(stderr, "writer: %s: %s\n", what, strerror(errno));
	exit(2);
}

/* The finalizer of SplitMix64. */
static uint64_t word_of(uint64_t round, uint64_t index)
{
	uint64_t x = (seed << 48 ^ round << 32 ^ index) + 0x9e3779b97f4a7c15;

	x = (x ^ x >> 30) * 0xbf58476d1ce4e5b9;
	x = (x ^ x >> 27) * 0x94d049bb133111eb;
	return x ^ x >> 31;
}

static struct range range_of(uint64_t round)
{
	size_t first = word_of(round, UINT32_MAX) % (PAGES / 2);
	size_t count = PAGES / 4 + word_of(round, UINT32_MAX - 1) % (PAGES / 4);

	return round ? (struct range){ first * PAGE, count * PAGE } : (struct range){ 0, BYTES };
}

static bool covers(uint64_t round, size_t index)
{
	struct range r = range_of(round);

	return index * sizeof *words >= r.offset && index * sizeof *words < r.offset + r.length;
}

static struct range prepare(uint64_t round)
{
	struct range r = range_of(round);

	for (size_t i = 0; i < r.length / sizeof *words; i++)
		words[i] = word_of(round, r.offset / sizeof *words + i);
	return r;
}

static uint64_t noted_round(void)
{
	int fd = open("synced", O_RDONLY);
	char text[16] = "";

	must(fd >= 0 && read(fd, text, sizeof text - 1) > 0 && close(fd) == 0, "read the note");
	return strtoull(text, NULL, 10);
}

static void note_round(uint64_t round)
{
	int fd = open("synced", O_WRONLY | O_CREAT, 0644);

	must(fd >= 0 && dprintf(fd, "%09d\n", (int)round) > 0 && !fsync(fd) && !close(fd),
	     "write the note");
}

static void write_plain(int fd, struct range r, bool closes)
{
	must(pwrite(fd, words, r.length, (off_t)r.offset) == (ssize_t)r.length, "write");
	if (closes)
		close(fd);
}

static void write_async(int fd, struct range r, bool closes)
{
	struct iocb request = { .aio_lio_opcode = IOCB_CMD_PWRITE,
		                .aio_fildes = (uint32_t)fd,
		                .aio_buf = (uintptr_t)words,
		                .aio_nbytes = r.length,
		                .aio_offset = (int64_t)r.offset };
	static aio_context_t context;
	struct io_event done;
	long got;

	must(context || syscall(SYS_io_setup, 1, &context) == 0, "io_setup");
	must(syscall(SYS_io_submit, context, 1, (struct iocb *[]){ &request }) == 1, "io_submit");
	if (closes)
		close(fd);
	do /* a freeze interrupts it */
		got = syscall(SYS_io_getevents, context, 1, 1, &done, NULL);
	while (got < 0 && errno == EINTR);
	must(got == 1 && done.res == (int64_t)r.length, "io_getevents");
}

/* The mapping stays, so that later rounds store into pages that were writable before. */
static void write_mapped(int fd, struct range r, bool closes)
{
	static char *map;

	map = map ?: mmap(NULL, BYTES, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
	must(map != MAP_FAILED, "mmap");
	if (closes)
		close(fd);
	memcpy(map + r.offset, words, r.length);
}

static void write_round(const char *way, uint64_t round)
{
	bool async = strcmp(way, "async") == 0, closes = seed % 2;
	int flags = O_RDWR | O_CREAT | (async || strcmp(way, "direct") == 0 ? O_DIRECT : 0);
	int fd = open("table", flags, 0644), reader = open("table", O_RDONLY);
	struct range r = prepare(round);

	must(fd >= 0 && reader >= 0, "open the table");
	if (async)
		write_async(fd, r, closes);
	else if (strcmp(way, "mapped") == 0)
		write_mapped(fd, r, closes);
	else
		write_plain(fd, r, closes);
	must(fdatasync(reader) == 0 && close(reader) == 0, "sync the table");
	note_round(round);
}

static void run(const char *way)
{
	sigset_t orders;
	int order;

	sigemptyset(&orders);
	sigaddset(&orders, SIGUSR1);
	sigaddset(&orders, SIGTERM);
	sigprocmask(SIG_BLOCK, &orders, NULL);
	dprintf(STDOUT_FILENO, "ready\n");
	while (sigwait(&orders, &order) == 0 && order == SIGUSR1)
		write_round(way, noted_round() + 1);
}

/* Any part of the round after the noted one may have arrived. */
static int check(void)
{
	uint64_t noted = noted_round();
	int fd = open("table", O_RDONLY);
	size_t wrong = 0;

	must(fd >= 0 && read(fd, words, BYTES) == BYTES, "read the table");
	for (size_t i = 0; i < PAGES * PAGE_WORDS; i++) {
		uint64_t last = noted;

		while (!covers(last, i))
			last--;
		wrong += words[i] != word_of(last, i) &&
		         !(covers(noted + 1, i) && words[i] == word_of(noted + 1, i));
	}
	if (wrong)
		printf("round %d was synced, but %zu bytes are wrong\n", (int)noted,
		       wrong * sizeof *words);
	else
		printf("%d\n", (int)noted);
	return wrong > 0;
}

static void await_event(uint32_t event)
{
	int events = inotify_init();

	must(inotify_add_watch(events, "table", event) >= 0, "watch the table");
	dprintf(STDOUT_FILENO, "watching\n");
	must(read(events, words, PAGE) > 0, "read an event");
}

int main(int argc, char **argv)
{
	must(argc >= 3 && chdir(argv[2]) == 0, "enter the directory");
	seed = argc > 3 ? strtoull(argv[3], NULL, 10) : 0;
	if (strcmp(argv[1], "create") == 0)
		write_round("buffered", 0);
	else if (strcmp(argv[1], "run") == 0 && argc == 5)
		run(argv[4]);
	else if (strcmp(argv[1], "await-open") == 0)
		await_event(IN_OPEN);
	else if (strcmp(argv[1], "await-close") == 0)
		await_event(IN_CLOSE_WRITE);
	else
		return check();
	return 0;
}
