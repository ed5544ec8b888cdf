/* Tells a database by what it holds, since a zone file may be called shop.db and a SQLite database
 * anything. An unknown format has the protection of every file that a container has written. */
#include "tool/deploy/folder.h"

#include "os/fd.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#define HEAD_BYTES 32
#define BYTES(s)   s, sizeof(s) - 1

static const struct signature {
	size_t offset;
	const char *bytes;
	size_t length;
} signatures[] = {
	{ 0, BYTES("SQLite format 3\0") },
	{ 0, BYTES("\x37\x7f\x06\x82") }, /* its write-ahead log, in either byte order */
	{ 0, BYTES("\x37\x7f\x06\x83") },
	{ 0, BYTES("\xd9\xd5\x05\xf9\x20\xa1\x63\xd7") }, /* its journal */
	{ 8, BYTES("DUCK\x40\0") },
	{ 0, BYTES("REDIS00") },
	{ 0, BYTES("VALKEY0") },
	{ 0, BYTES("*2\r\n$6\r\nSELECT\r\n") }, /* their append-only file */
	{ 16, BYTES("\xde\xc0\xef\xbe") },      /* LMDB */
	{ 16, BYTES("\xed\xda\x0c\xed") },      /* Bolt */
	{ 12, BYTES("\x62\x31\x05\0") },        /* Berkeley DB, as a B-tree and as a hash */
	{ 12, BYTES("\x61\x15\x06\0") },
	{ 0, BYTES("H:2,block") },         /* H2 */
	{ 0, BYTES("\0\1\0\0Standard ") }, /* Access */
	{ 0 },
};

/* What a server keeps in its data directory, and how that begins. */
static const struct marker {
	const char *path, *start;
} markers[] = {
	{ "PG_VERSION", "" },
	{ "ibdata1", "" },
	{ "aria_log_control", "" },
	{ "WiredTiger", "WiredTiger" },
	{ "CURRENT", "MANIFEST-" }, /* LevelDB and RocksDB */
	{ "appendonlydir/.", "" },
	{ "_state/../node.lock", "" }, /* Elasticsearch; both must be there */
	{ 0 },
};

/* Empty unless it is a regular file that can be read. */
static struct str head_read(const char *path, char head[HEAD_BYTES])
{
	struct stat st;
	auto_fd fd = stat(path, &st) == 0 && S_ISREG(st.st_mode)
	                     ? open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC)
	                     : -1;
	ssize_t n = fd < 0 ? 0 : read(fd, head, HEAD_BYTES);

	return str_make(head, n > 0 ? (size_t)n : 0);
}

static bool has_signature(const char *path)
{
	char bytes[HEAD_BYTES];
	struct str head = head_read(path, bytes);

	for (const struct signature *s = signatures; s->bytes; s++)
		if (str_starts(str_drop(head, s->offset), str_make(s->bytes, s->length)))
			return true;
	return false;
}

/* The files beside a database may be empty, and an encrypted one shows only in its log. */
static bool file_is_database(struct arena *a, const char *path)
{
	struct str name = str_of(path), rest = STR("-wal -shm -journal .wal"), suffix;

	while (str_next(&rest, ' ', &suffix))
		if (str_ends(name, suffix)) {
			name.n -= suffix.n;
			break;
		}
	return has_signature(path) || (path[name.n] && has_signature(arena_cstr(a, name))) ||
	       has_signature(arena_printf(a, "%.*s-wal", STR_ARG(name)).p);
}

static bool directory_is_database(struct arena *a, const char *path)
{
	char head[HEAD_BYTES];

	for (const struct marker *m = markers; m->path; m++) {
		const char *file = arena_printf(a, "%s/%s", path, m->path).p;

		if (access(file, F_OK) == 0 && str_starts(head_read(file, head), str_of(m->start)))
			return true;
	}
	return false;
}

bool path_is_database(const char *path, uint32_t mode)
{
	auto_arena a = ARENA_INIT;

	return S_ISDIR(mode) ? directory_is_database(&a, path)
	                     : S_ISREG(mode) && file_is_database(&a, path);
}
