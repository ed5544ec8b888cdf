#include "api/object/transfer.h"

#include "base/arena.h"
#include "base/cond.h"
#include "base/map.h"

#include <errno.h>
#include <sys/param.h>

#define MEMORY_PART  32 /* of the machine's */
#define MEMORY_LEAST (128u << 20)
#define MEMORY_MOST  (512u << 20)

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct map counts;    /* party or reader -> transfers */
static struct map memory;    /* party -> bytes */
static struct map reserved;  /* account -> bytes */
static struct map replacing; /* path -> 1 */
static size_t memory_free = MEMORY_LEAST;

/* Strangers do not use up the share of the account whose objects they read. */
static struct str party_of(struct arena *a, const struct object_transfer *t)
{
	return arena_printf(a, t->keyless ? "the links of account %.*s" : "account %.*s",
	                    STR_ARG(t->account));
}

static struct str reader_of(struct arena *a, const struct object_transfer *t)
{
	return arena_printf(a, "%.*s/%.*s", STR_ARG(t->account), STR_ARG(t->address));
}

static void add(struct map *m, struct str key, size_t n)
{
	map_count_set(m, key, map_count(m, key) + n);
}

static void subtract(struct map *m, struct str key, size_t n)
{
	map_count_set(m, key, map_count(m, key) - n);
}

int transfer_begin(struct object_transfer *t, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct str party = party_of(&a, t), reader = reader_of(&a, t);
	size_t most = t->keyless ? TRANSFERS_KEYLESS_MAX : TRANSFERS_MAX;

	if (!t->account.n)
		return 0;
	LOCK_GUARD(&lock);
	if (map_count(&counts, party) >= most)
		return err_set(e, EAGAIN, "this node has %zu transfers open for %s; try again",
		               most, party.p);
	if (t->keyless && map_count(&counts, reader) >= TRANSFERS_MAX)
		return err_set(e, EAGAIN, "your address has %d transfers open for %s; try again",
		               TRANSFERS_MAX, party.p);
	add(&counts, party, 1);
	add(&counts, reader, t->keyless);
	t->counted = true;
	return 0;
}

void transfer_end(struct object_transfer *t)
{
	auto_arena a = ARENA_INIT;
	struct str party = party_of(&a, t), reader = reader_of(&a, t);

	if (!t->account.n)
		return;
	LOCK_GUARD(&lock);
	subtract(&counts, party, t->counted);
	subtract(&counts, reader, t->counted && t->keyless);
	subtract(&memory, party, t->memory);
	memory_free += t->memory;
	subtract(&reserved, t->account, t->reserved);
	if (t->replaces.n)
		subtract(&replacing, t->replaces, 1);
	*t = (struct object_transfer){ 0 };
}

void transfer_memory_init(uint64_t machine_bytes)
{
	memory_free = MIN(MAX(machine_bytes / MEMORY_PART, MEMORY_LEAST), MEMORY_MOST);
}

int transfer_take_memory(struct object_transfer *t, size_t bytes, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct str party = party_of(&a, t);

	if (!t->account.n || t->memory)
		return 0;
	LOCK_GUARD(&lock);
	if (map_count(&memory, party) + 2 * bytes <= memory_free) {
		add(&memory, party, bytes);
		memory_free -= bytes;
		t->memory = bytes;
		return 0;
	}
	return err_set(e, EAGAIN,
	               "this node has too many transfers with the external store open for %s; "
	               "try again, with fewer at a time",
	               party.p);
}

int transfer_reserve(struct object_transfer *t, struct str path, int64_t bytes, int64_t freed,
                     int64_t room, struct err *e)
{
	int64_t others;
	bool fits;

	LOCK_GUARD(&lock);
	if (freed && !map_count(&replacing, path)) {
		add(&replacing, path, 1);
		t->replaces = path;
	}
	bytes = MAX(bytes - (t->replaces.n ? freed : 0), 0);
	subtract(&reserved, t->account, t->reserved);
	others = (int64_t)map_count(&reserved, t->account);
	fits = !bytes || bytes + others <= room;
	t->reserved = fits ? (size_t)bytes : 0;
	add(&reserved, t->account, t->reserved);
	if (fits)
		return 0;
	return err_set(e, EDQUOT,
	               "account %.*s would exceed its storage limit with its other open uploads "
	               "(%lld bytes are free, and those hold %lld); wait for them, remove objects "
	               "or ask an operator",
	               STR_ARG(t->account), (long long)MAX(room, 0), (long long)others);
}
