#include "node/volume/handover.h"

#include "base/log.h"
#include "codec/rec.h"
#include "node/container/pool.h"
#include "os/fd.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

/* What a fork needs, kept until the zygote has answered. */
struct order {
	struct node_role *n;
	struct arena arena;
	struct runtime_spec spec;
	struct runtime_attach attaches[ATTACHES_MAX];
	size_t attached;
	int report; /* the shim's end */
	struct loop_watch answer;
	struct loop_timer patience;
};

static void order_free(struct order *o)
{
	for (size_t i = 0; i < o->attached; i++)
		close(o->attaches[i].fd);
	fd_close(&o->report);
	arena_release(&o->arena);
	free(o);
}

static int copy_attaches(struct order *o, struct local *l)
{
	struct list *pos, *tmp;

	list_each(pos, tmp, &l->attaches)
	{
		struct runtime_attach copy = list_entry(pos, struct pending_attach, link)->attach;

		if (o->attached == ATTACHES_MAX)
			break;
		copy.opts.detach_keys = arena_str(&o->arena, copy.opts.detach_keys);
		copy.fd = fcntl(copy.fd, F_DUPFD_CLOEXEC, 3);
		if (copy.fd < 0)
			return -1;
		o->attaches[o->attached++] = copy;
	}
	return 0;
}

static int fork_instead(struct order *o, struct err *e)
{
	pid_t pid = fork();

	if (pid == 0)
		runtime_start(&o->n->rt, &o->spec, o->attaches, o->attached, o->report);
	if (pid < 0)
		return err_set(e, EAGAIN, "the node cannot start another process; try again later");
	return 0;
}

static void conclude(struct order *o)
{
	struct err e;

	loop_remove(&o->n->loop, &o->answer);
	loop_cancel(&o->n->loop, &o->patience);
	if (!zygote_took(o->answer.fd) && fork_instead(o, &e))
		log_failed("a container cannot be started", &e, L("id", o->spec.id));
	order_free(o);
}

static void on_answer(struct loop_watch *w, uint32_t events)
{
	(void)events;
	conclude(list_entry(w, struct order, answer));
}

static void on_timeout(struct loop_timer *t)
{
	conclude(list_entry(t, struct order, patience));
}

/* Takes `o`. */
static int order_send(struct order *o, struct err *e)
{
	struct loop *loop = &o->n->loop;
	int rc = 0;

	o->answer.fd = zygote_order(pool_take(o->n), &o->spec, o->attaches, o->attached, o->report);
	if (o->answer.fd >= 0 && loop_add(loop, &o->answer, EPOLLIN, e) == 0) {
		loop_after(loop, &o->patience, ZYGOTE_TAKE_MS);
		return 0;
	}
	if (!zygote_took(o->answer.fd))
		rc = fork_instead(o, e);
	order_free(o);
	return rc;
}

int handover(struct local *l, const struct runtime_spec *s, struct err *e)
{
	struct order *o = malloc(sizeof *o);
	auto_fd events = -1;

	if (!o)
		abort();
	*o = (struct order){
		.n = l->n, .report = -1, .answer.ready = on_answer, .patience.fire = on_timeout
	};
	if (fd_socket_pair(SOCK_SEQPACKET, &events, &o->report, NULL) || copy_attaches(o, l)) {
		err_set(e, errno, "the node has no descriptors left; try again later");
		order_free(o);
		return -1;
	}
	rec_copy(&o->arena, runtime_spec_fields, &o->spec, s);
	return order_send(o, e) ? -1 : fd_take(&events);
}
