/* /etc/localtime and /etc/timezone for containers that may not mount the node's files. */
#include "runtime/parts.h"

#include "os/fd.h"

#include <fcntl.h>

#define ZONE_BYTES_MAX (16 << 10)

/* RFC 8536, version 1: no transitions, one type with offset 0, four bytes of names. */
static const char utc[54] = { 'T', 'Z', 'i', 'f', [39] = 1, [43] = 4, [50] = 'U', 'T', 'C' };

static struct str read_or(struct arena *a, const char *path, struct str fallback)
{
	char bytes[ZONE_BYTES_MAX];
	auto_fd fd = open(path, O_RDONLY | O_CLOEXEC);
	ssize_t n = fd < 0 ? -1 : fd_read_full(fd, bytes, sizeof bytes);

	return n > 0 && n < ZONE_BYTES_MAX ? arena_str(a, str_make(bytes, (size_t)n)) : fallback;
}

/* Newer systems keep the name only in the target of the link. */
static struct str zone_name(struct arena *a)
{
	const struct str directory = STR("zoneinfo/");
	char bytes[256];
	ssize_t n = readlink("/etc/localtime", bytes, sizeof bytes);
	struct str target = str_make(bytes, n < 0 ? 0 : (size_t)n);
	ptrdiff_t at = str_find_str(target, directory);

	if (at < 0)
		return read_or(a, "/etc/timezone", STR("Etc/UTC\n"));
	return arena_printf(a, "%.*s\n", STR_ARG(str_drop(target, (size_t)at + directory.n)));
}

struct str timezone_file(struct arena *a, struct str path)
{
	if (str_is(path, "/etc/timezone"))
		return zone_name(a);
	return read_or(a, "/etc/localtime", str_make(utc, sizeof utc));
}
