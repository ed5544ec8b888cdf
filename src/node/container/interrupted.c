/* The containers that the node's shutdown stops, or the end of its lease for the sake of their
 * volumes. Their exits are no failures, and they start again afterwards. The list is also a file in
 * the data directory, because without a leader the exits are reported only then. */
#include "node/container/interrupted.h"

#include "base/log.h"
#include "base/map_values.h"
#include "os/path.h"

#include <unistd.h>

#define LIST_FILE      "interrupted" /* a container's id on each line */
#define LIST_MAX_BYTES (8 << 20)

static struct map ids;

void interrupted_load(struct node_role *n)
{
	auto_arena a = ARENA_INIT;
	struct str rest, id;

	if (path_read(&a, n->rt.data, LIST_FILE, LIST_MAX_BYTES, &rest, NULL))
		return;
	while (str_cut(rest, '\n', &id, &rest))
		map_put(&ids, id, &ids);
}

void interrupted_add(struct str id)
{
	map_put(&ids, id, &ids);
}

void interrupted_save(struct node_role *n)
{
	auto_buf text = BUF_INIT(LIST_MAX_BYTES);
	struct err e;

	for (struct map_entry it = { 0 }; map_next_entry(&ids, &it);)
		buf_printf(&text, "%.*s\n", STR_ARG(it.key));
	if (ids.n && path_write(n->rt.data, LIST_FILE, buf_as_str(&text), 0600, true, &e))
		log_failed("the containers that the node stops cannot be recorded", &e);
}

void interrupted_record(struct node_role *n)
{
	for (struct map_entry it = { 0 }; map_next_entry(&n->locals, &it);) {
		const struct local *l = it.val;

		if (l->phase == STARTING || l->phase == RUNNING)
			interrupted_add(it.key);
	}
	interrupted_save(n);
}

bool interrupted_has(struct str id)
{
	return map_get(&ids, id);
}

void interrupted_forget(struct str id)
{
	map_del(&ids, id);
}

static bool any_is_stopping(struct node_role *n)
{
	for (struct map_entry it = { 0 }; map_next_entry(&ids, &it);) {
		const struct local *l = map_get(&n->locals, it.key);

		if (l && l->phase == RUNNING && l->stop_sent)
			return true;
	}
	return false;
}

void interrupted_sweep(struct node_role *n)
{
	if (!n->settled || n->stopping || !list_empty(&n->reports) || any_is_stopping(n))
		return;
	unlinkat(n->rt.data, LIST_FILE, 0);
	map_release(&ids);
}
