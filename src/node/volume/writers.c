/* A session of `triton sync` can last for days. It must not go on writing to a volume's old
 * copy. */
#include "node/volume/transfer.h"

#include "base/map_values.h"

#include <signal.h>
#include <stdlib.h>

struct writer {
	pid_t pid;
	struct arena arena;
	struct str account, volume;
};

static struct map writers; /* by pid */

void writers_reaped(pid_t pid)
{
	struct writer *w = map_del(&writers, str_make(&pid, sizeof pid));

	if (w)
		arena_release(&w->arena);
	free(w);
}

void writers_add(const struct volume_call *volume, pid_t pid)
{
	struct writer *w = or_die(calloc(1, sizeof *w));

	w->pid = pid;
	w->account = arena_str(&w->arena, volume->account);
	w->volume = arena_str(&w->arena, volume->name);
	map_put(&writers, str_make(&pid, sizeof pid), w);
}

bool writers_kill(const struct migration *m)
{
	const struct writer *w;
	bool gone = true;

	for (size_t at = 0; (w = map_next_value(&writers, &at));)
		if (str_eq(w->account, m->account) && pairs_get(&m->volumes, w->volume)) {
			kill(w->pid, SIGKILL);
			gone = false;
		}
	return gone;
}
