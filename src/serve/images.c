/* Starts the process that moves the data center to the images which were installed with this
 * program (tool/image/system_images.h). */
#include "serve/parts.h"

#include "base/log.h"
#include "ipc/spawn.h"
#include "tool/install/release.h"

#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

static void reap(struct loop_watch *w, uint32_t events)
{
	siginfo_t ended;

	(void)events;
	waitid(P_PIDFD, (id_t)w->fd, &ended, WEXITED);
	loop_remove(&SERVE_OF(w, images_watch)->loop, w);
	close(w->fd);
}

void serve_images_follow(struct serve *s)
{
	auto_arena a = ARENA_INIT;
	const struct spawn follower = { .role = "system-follow",
		                        .args = (const char *[]){ s->o.run_dir, NULL },
		                        .log_fd = s->log.write_fd,
		                        .death_signal = SIGKILL };
	struct spawned child;
	struct err e;

	if (s->data.worker || !release_image(&a, release_library(&a), "door", release_arch()))
		return;
	if (spawn(&follower, &child, &e)) {
		log_failed("the images of this release are not installed", &e);
		return;
	}
	s->images_watch = (struct loop_watch){ .fd = child.pidfd, .ready = reap };
	loop_add(&s->loop, &s->images_watch, EPOLLIN, &e);
}
