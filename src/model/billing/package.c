#include "model/billing/package.h"

#include "codec/crypto/sha256.h"
#include "codec/uuid.h"

#include <errno.h>
#include <stdio.h>

#define PACKAGE_CPUS_MIN 10000000                     /* billionths */

const struct field package_fields[] = {
	FIELD(1, package, name,      "name",      0),
	FIELD(2, package, memory,    "memory",    0),
	FIELD(3, package, swap,      "swap",      0),
	FIELD(4, package, nano_cpus, "nano_cpus", 0),
	FIELD(5, package, disk,      "disk",      0),
	FIELD(6, package, pids,      "pids",      0),
	FIELD(7, package, io_weight, "io_weight", 0),
	FIELD(8, package, id,        "id",        0),
	FIELD_KEEP_UNKNOWN(package, unknown),
	FIELD_END
};

#define MIB (1ll << 20)
#define GIB (1ll << 30)
#define DEFAULT_ID_PREFIX "7b17343c-94af-6266-e0e8-"
#define PACKAGE_MEMORY_MAX (64 * 1024 * GIB)

/* In proportion to memory, as far as the kernel's range allows. */
static int64_t io_weight_for(int64_t memory)
{
	int64_t weight = memory * 50 / GIB;

	return weight < 20 ? 20 : weight > 1000 ? 1000 : weight;
}

struct packages packages_default(struct arena *a)
{
	/* Names, memory, share of a CPU in sixteenths, disk: the public table of 2015. Swap is four times the
	 * memory, which is what the original's zones had (triton-facts.md). */
	static const struct { const char *name; int64_t memory, sixteenths, disk_gib, pids; } table[] = {
		{ "t4-standard-128M", 128 * MIB,   1,    3,   512 },
		{ "t4-standard-256M", 256 * MIB,   2,    6,   512 },
		{ "t4-standard-512M", 512 * MIB,   4,   12,  1024 },
		{ "t4-standard-1G",     1 * GIB,   8,   25,  2048 },
		{ "t4-standard-2G",     2 * GIB,  16,   50,  4096 },
		{ "t4-standard-4G",     4 * GIB,  32,  100,  4096 },
		{ "t4-standard-8G",     8 * GIB,  64,  200,  8192 },
		{ "t4-standard-16G",   16 * GIB, 128,  400,  8192 },
		{ "t4-standard-32G",   32 * GIB, 256,  800, 16384 },
		{ "t4-standard-64G",   64 * GIB, 512, 1600, 32768 },
	};
	size_t n = sizeof(table) / sizeof(table[0]);
	struct packages all = { arena_new_n(a, struct package, n), n };

	for (size_t i = 0; i < n; i++)
		all.v[i] = (struct package){
			.name = str_of(table[i].name), .memory = table[i].memory, .swap = 4 * table[i].memory,
			.nano_cpus = table[i].sixteenths * 62500000, .disk = table[i].disk_gib * GIB,
			.pids = table[i].pids, .io_weight = io_weight_for(table[i].memory),
			.id = arena_printf(a, DEFAULT_ID_PREFIX "%012zx", i + 1),
		};
	return all;
}

struct str package_public_id(struct arena *a, const struct package *p)
{
	char digest[DIGEST_TEXT + 1];

	if (!str_starts(p->id, STR(DEFAULT_ID_PREFIX)))
		return p->id;
	sha256_digest_of(p->name, digest);
	return uuid_of_id(a, digest_hex(str_of(digest)));
}

void package_complete(struct arena *a, struct package *p)
{
	struct packages table = packages_default(a);
	const struct package *near = &table.v[0];
	int64_t cpus;

	if (p->memory <= 0 || p->memory > PACKAGE_MEMORY_MAX)
		return;                               /* package_check() refuses it */
	for (size_t i = 1; i < table.n; i++)
		if (table.v[i].memory <= p->memory)
			near = &table.v[i];
	p->swap = p->swap ? p->swap : 4 * p->memory;
	cpus = p->memory / MIB * 1000000000 / 2048;
	p->nano_cpus = p->nano_cpus ? p->nano_cpus : cpus > PACKAGE_CPUS_MIN ? cpus : PACKAGE_CPUS_MIN;
	p->disk = p->disk ? p->disk : 25 * p->memory;
	p->pids = p->pids ? p->pids : near->pids;
	p->io_weight = p->io_weight ? p->io_weight : io_weight_for(p->memory);
}

int package_check(const struct package *p, struct err *e)
{
	bool good = p->name.n > 0 && p->name.n <= 64;

	for (size_t i = 0; good && i < p->name.n; i++) {
		char c = p->name.p[i];

		good = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || (i && (c == '.' || c == '_' || c == '-'));
	}
	if (!good)
		return err_set(e, EINVAL, "invalid package name: use 1 to 64 letters, digits, '.', '_' and '-', and begin with a letter or digit");
	if (p->memory < 6 * MIB || p->memory > PACKAGE_MEMORY_MAX)
		return err_set(e, EINVAL, "a package's memory is 6m to 64t");
	if (p->swap < 0 || p->swap > 4 * PACKAGE_MEMORY_MAX || p->disk < MIB || p->disk > 2048 * 1024 * GIB)
		return err_set(e, EINVAL, "a package's swap is 256t at most, its disk 1m to 2048t");
	if (p->nano_cpus < PACKAGE_CPUS_MIN || p->nano_cpus > 4096ll * 1000000000)
		return err_set(e, EINVAL, "a package's CPUs are 0.01 to 4096");
	if (p->pids < 16 || p->pids > 4194304 || p->io_weight < 10 || p->io_weight > 1000)
		return err_set(e, EINVAL, "a package has 16 to 4194304 processes and an I/O weight of 10 to 1000");
	return 0;
}

/* "65g", "3584m": the way a person writes it. */
static struct str size_human(int64_t bytes, char out[32])
{
	int64_t unit = bytes % GIB == 0 ? GIB : bytes % MIB == 0 ? MIB : 1;
	int n = snprintf(out, 32, "%lld%s", (long long)(bytes / unit), unit == GIB ? "g" : unit == MIB ? "m" : "b");

	return str_make(out, (size_t)n);
}

const struct package *package_for(const struct packages *all, int64_t memory, struct str fallback, struct err *e)
{
	const struct package *best = NULL;
	char size[32];

	for (size_t i = 0; i < all->n; i++) {
		const struct package *p = &all->v[i];

		if (memory == 0 && str_eq(p->name, fallback))
			return p;
		if (memory > 0 && p->memory >= memory && (!best || p->memory < best->memory))
			best = p;
	}
	if (!best && memory == 0)
		return err_set_null(e, EINVAL, "there is no package named %.*s", STR_ARG(fallback));
	if (!best)
		return err_set_null(e, EINVAL, "no package supports the given constraints: memory=%.*s",
				    STR_ARG(size_human(memory, size)));
	return best;
}

int64_t package_part(int64_t package, int64_t wish, int64_t usual, int64_t least)
{
	int64_t part = wish > 0 && wish < usual ? package * wish / usual : package;

	return part < least ? least : part;
}

struct pairs labels_without_package(struct arena *a, const struct pairs *labels)
{
	struct pairs kept = { arena_new_n(a, struct pair, labels->n), 0 };

	for (size_t i = 0; i < labels->n; i++)
		if (!str_is(labels->v[i].key, PACKAGE_LABEL))
			kept.v[kept.n++] = labels->v[i];
	return kept;
}
