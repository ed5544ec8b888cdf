#include "os/net/conntrack_size.h"

#include <errno.h>

#define SYSCTL "proc/sys/net/netfilter/nf_conntrack_"

#define MEMORY_PER_ENTRY (32 << 10) /* an entry takes some 300 bytes: 1% when the table is full */
/* The kernel walks all buckets for each dump and for each network namespace that ends. */
#define ENTRIES_MAX        (8 << 20)
#define ENTRIES_PER_BUCKET 4
#define ENTRIES_STEP       (1 << 16) /* the kernel rounds the buckets up to whole pages */

static int raise_to(const struct tunables *t, const char *path, int64_t least, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct str before = tunable_read(&a, t->root, path);
	const char *value = arena_printf(&a, "%lld", (long long)least).p;
	int64_t now;

	if (!str_to_i64(before, &now))
		return err_set(e, ENOENT, "there is no /%s", path);
	if (now == 0 || now >= least) /* 0: no limit */
		return 0;
	return tunable_set(t, &(struct tunable_change){ path, value, value, before.p }, e);
}

int conntrack_size_raise(const struct tunables *t, int64_t memory, struct err *e)
{
	int64_t entries = memory / MEMORY_PER_ENTRY / ENTRIES_STEP * ENTRIES_STEP;

	if (entries > ENTRIES_MAX)
		entries = ENTRIES_MAX;
	if (raise_to(t, SYSCTL "buckets", entries / ENTRIES_PER_BUCKET, e))
		return -1;
	return raise_to(t, SYSCTL "max", entries, e);
}
