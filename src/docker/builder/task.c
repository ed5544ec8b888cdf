#include "docker/builder/task.h"

#include "base/budget.h"
#include "base/fd.h"
#include "base/map.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/socket.h>

#define THREADS_MAX 1024 /* of one account */

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct map threads; /* login: count */

struct start {
	struct arena arena;
	struct str login;
	bool limited;
	void (*run)(void *);
	void *arg;
};

int task_init(struct task *t, const struct req *of, struct err *e)
{
	int pair[2];

	*t = (struct task){ .r = *of, .peer = -1 };
	t->r.arena = ARENA_INIT;
	t->r.conn = NULL;
	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair))
		return err_sys(e, "socketpair");
	t->r.conn = conn_plain(pair[0]);
	t->peer = pair[1];
	return 0;
}

void task_cancel(struct task *t)
{
	shutdown(t->peer, SHUT_RDWR);
}

void task_release(struct task *t)
{
	conn_free(t->r.conn);
	fd_close(&t->peer);
	arena_release(&t->r.arena);
}

static size_t count_thread(struct str login, bool starts)
{
	size_t n;

	pthread_mutex_lock(&lock);
	n = map_count(&threads, login);
	map_count_set(&threads, login, starts ? n + 1 : n - 1);
	pthread_mutex_unlock(&lock);
	return n;
}

static void start_free(struct start *s)
{
	count_thread(s->login, false);
	arena_release(&s->arena);
	free(s);
}

static void *thread_main(void *arg)
{
	struct start *s = arg;

	budget_begin(s->limited ? s->login : STR(""));
	s->run(s->arg);
	budget_end();
	start_free(s);
	return NULL;
}

int task_thread(pthread_t *thread, struct req *r, void (*run)(void *), void *arg, struct err *e)
{
	struct start *s = or_die(malloc(sizeof(*s)));

	*s = (struct start){ .limited = !who(r)->operator_, .run = run, .arg = arg };
	s->login = arena_str(&s->arena, who(r)->login);
	if (count_thread(s->login, true) < THREADS_MAX &&
	    pthread_create(thread, NULL, thread_main, s) == 0)
		return 0;
	start_free(s);
	return err_set(e, EAGAIN, "too many builds at once; wait for some of them");
}
