#include "tool/install/release.h"

#include "base/fd.h"
#include "base/version.h"
#include "codec/crypto/sha256.h"
#include "os/fd.h"
#include "portable/client.h"

#include <ctype.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <unistd.h>

#ifdef __APPLE__
#include <mach-o/dyld.h>
#endif

/* Empty if it is not known. */
static struct str own_path(struct arena *a)
{
	char started[PATH_MAX] = "/proc/self/exe", path[PATH_MAX];

#ifdef __APPLE__
	_NSGetExecutablePath(started, &(uint32_t){ sizeof started });
#endif
	return arena_str(a, str_of(realpath(started, path)));
}

static struct str parent(struct str path)
{
	ptrdiff_t slash = str_rfind(path, '/');

	return str_head(path, slash > 0 ? (size_t)slash : 0);
}

const char *release_library(struct arena *a)
{
	struct str prefix = parent(parent(own_path(a)));

	return arena_printf(a, "%.*s/lib/triton", STR_ARG(prefix)).p;
}

static const char *file_in(struct arena *a, const char *dir, struct str name)
{
	const char *path = arena_printf(a, "%s/%s", dir, name.p).p;

	return access(path, R_OK) == 0 ? path : NULL;
}

static const char *find(struct arena *a, const char *dir, struct str name)
{
	if (dir)
		return file_in(a, dir, name);
	return file_in(a, arena_cstr(a, parent(own_path(a))), name)
	               ?: file_in(a, release_library(a), name);
}

struct str release_arch(void)
{
#ifdef __aarch64__
	return STR("aarch64");
#else
	return STR("x86_64");
#endif
}

struct str release_debian_arch(struct str arch)
{
	return str_is(arch, "aarch64") ? STR("arm64") : STR("amd64");
}

const char *release_program(struct arena *a, const char *dir, struct str arch)
{
	if (!CLIENT_BUILD && str_eq(arch, release_arch()))
		return own_path(a).p;
	return find(a, dir, arena_printf(a, "triton-linux-%.*s", STR_ARG(arch)))
	               ?: find(a, dir,
	                       arena_printf(a, "%.*s/triton", STR_ARG(arch))); /* in build/ */
}

struct str release_hash(struct arena *a, const char *path)
{
	auto_fd file = open(path, O_RDONLY | O_CLOEXEC);
	char bytes[1 << 14], digest[DIGEST_TEXT + 1];
	struct sha256 sum;
	ssize_t n;

	sha256_init(&sum);
	while ((n = fd_read_full(file, bytes, sizeof bytes)) > 0)
		sha256_add(&sum, bytes, (size_t)n);
	sha256_digest(&sum, digest);
	return n < 0 ? STR_NONE : arena_str(a, digest_hex(str_of(digest)));
}

const char *release_other_program(struct arena *a, const char *dir)
{
	const char *path = file_in(a, dir, arena_printf(a, "triton-linux-%s", release_arch().p));

	if (CLIENT_BUILD || !path)
		return NULL;
	return str_eq(release_hash(a, path), release_hash(a, own_path(a).p)) ? NULL : path;
}

const char *release_package(struct arena *a, const char *dir, struct str arch)
{
	return find(
		a, dir,
		arena_printf(a, "triton_%s_%s.deb", triton_version, release_debian_arch(arch).p));
}

const char *release_image(struct arena *a, const char *dir, const char *image, struct str arch)
{
	return find(a, dir, arena_printf(a, "triton-%s-%.*s.tar.gz", image, STR_ARG(arch)));
}

struct str release_name(struct arena *a)
{
	return *triton_revision ? arena_printf(a, "triton %s (%s)", triton_version, triton_revision)
	                        : arena_printf(a, "triton %s", triton_version);
}

/* What is left of the version counts as 0 once it does not go on with a number. */
static int64_t next_number(struct str *rest)
{
	int64_t n = 0;

	for (; rest->n && isdigit((unsigned char)rest->p[0]); *rest = str_drop(*rest, 1))
		n = n < INT32_MAX ? n * 10 + rest->p[0] - '0' : n;
	*rest = str_starts(*rest, STR(".")) ? str_drop(*rest, 1) : STR_NONE;
	return n;
}

int release_compare(struct str one, struct str other)
{
	one = str_drop(one, strlen("triton "));
	other = str_drop(other, strlen("triton "));
	while (one.n || other.n) {
		int64_t a = next_number(&one), b = next_number(&other);

		if (a != b)
			return a < b ? -1 : 1;
	}
	return 0;
}
