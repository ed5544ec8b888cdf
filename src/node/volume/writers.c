/* A session of `triton sync` can last for days. It must not go on writing to a volume's old
 * copy. */
#include "node/volume/transfer.h"

#include <signal.h>
#include <stdlib.h>

struct writer {
	struct writer *next;
	struct arena arena;
	struct str account, volume;
	pid_t pid;
};

static struct writer *writers;

void writers_reaped(pid_t pid)
{
	for (struct writer **at = &writers; *at;) {
		struct writer *w = *at;

		if (w->pid != pid) {
			at = &w->next;
			continue;
		}
		*at = w->next;
		arena_release(&w->arena);
		free(w);
	}
}

void writers_add(const struct volume_call *volume, pid_t pid)
{
	struct writer *w = or_die(malloc(sizeof *w));

	*w = (struct writer){ .next = writers, .pid = pid };
	w->account = arena_str(&w->arena, volume->account);
	w->volume = arena_str(&w->arena, volume->name);
	writers = w;
}

bool writers_kill(const struct migration *m)
{
	bool gone = true;

	for (const struct writer *w = writers; w; w = w->next)
		if (str_eq(w->account, m->account) && pairs_get(&m->volumes, w->volume)) {
			kill(w->pid, SIGKILL);
			gone = false;
		}
	return gone;
}
