/* The MD5 of an object that S3 joined from parts. It takes a read of the whole object, which the
 * completion does not wait for. */
#include "api/object/objects.h"

#include "base/budget.h"
#include "base/cond.h"
#include "base/map.h"
#include "base/rand.h"
#include "os/proc.h"

#define QUEUE_MAX 4096

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t read_ended = PTHREAD_COND_INITIALIZER;
static struct map queued, reading; /* path -> 1 */
static bool has_worker;

bool late_md5_is_due(const struct object *obj)
{
	return obj->parts_etag.n && !obj->md5.n;
}

struct str late_md5_etag(struct arena *a)
{
	return arena_printf(a, "%s-1", rand_hex(a, 32).p);
}

void md5_read_begin(struct str path)
{
	budget_rest();
	LOCK_GUARD(&lock);
	while (map_count(&reading, path))
		pthread_cond_wait(&read_ended, &lock);
	map_count_set(&reading, path, 1);
}

void md5_read_end(struct str path)
{
	LOCK_GUARD(&lock);
	map_count_set(&reading, path, 0);
	pthread_cond_broadcast(&read_ended);
}

void late_md5_await(struct objects o, struct str path, struct object *obj)
{
	struct object now;
	struct err ignored;

	md5_read_begin(path);
	if (object_stat(o, path, &now, &ignored) == 0 && str_eq(now.id, obj->id)) {
		if (late_md5_is_due(&now))
			upload_add_md5(o, path, &now, &ignored);
		obj->md5 = now.md5;
	}
	md5_read_end(path);
}

/* An empty path ends the worker. */
static struct str dequeue(struct arena *a)
{
	struct str key, path = STR_NONE;
	size_t at = 0;
	void *count;

	LOCK_GUARD(&lock);
	has_worker = map_next(&queued, &at, &key, &count);
	if (has_worker) {
		path = arena_str(a, key);
		map_count_set(&queued, path, 0);
	}
	return path;
}

static void *worker_main(void *api)
{
	for (;;) {
		auto_arena a = ARENA_INIT;
		const struct objects o = { .api = api, .a = &a };
		struct str path = dequeue(&a);
		struct object obj;
		struct err ignored;

		if (!path.n)
			return NULL;
		if (object_stat(o, path, &obj, &ignored) == 0 && late_md5_is_due(&obj))
			late_md5_await(o, path, &obj);
	}
}

void late_md5_request(struct api *api, struct str path)
{
	LOCK_GUARD(&lock);
	if (queued.n < QUEUE_MAX)
		map_count_set(&queued, path, 1);
	if (!has_worker)
		has_worker = proc_thread(worker_main, api) == 0;
}
