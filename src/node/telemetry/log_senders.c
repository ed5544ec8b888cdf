#include "node/telemetry/log_senders.h"

#include "base/list.h"
#include "image/address_filter.h"
#include "node/network/outgoing.h"
#include "os/proc.h"

#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

struct log_sender {
	struct list link;
	struct arena arena;
	struct str container;
	int64_t gen; /* of the container's run */
	int pidfd;
	bool private_ok;
	int64_t filter_version;
};

static struct list senders = { &senders, &senders };

int log_senders_add(const struct local *l, pid_t pid, bool private_ok, struct err *e)
{
	int pidfd = proc_pidfd(pid, e);
	struct log_sender *s;

	if (pidfd < 0) {
		kill(pid, SIGKILL);
		return -1;
	}
	s = malloc(sizeof *s);
	if (!s)
		abort();
	*s = (struct log_sender){ .gen = l->gen,
		                  .pidfd = pidfd,
		                  .private_ok = private_ok,
		                  .filter_version = address_filter_version() };
	s->container = arena_str(&s->arena, l->id);
	list_add_tail(&senders, &s->link);
	return 0;
}

static bool has_ended(const struct log_sender *s)
{
	return poll(&(struct pollfd){ .fd = s->pidfd, .events = POLLIN }, 1, 0) > 0;
}

static bool is_outdated(const struct log_sender *s, const struct local *l)
{
	bool private_ok = outgoing_allows_private(l->n, l->account);

	return private_ok != s->private_ok ||
	       (!private_ok && s->filter_version != address_filter_version());
}

/* Returns whether the sender goes on. That of a run that is over ends soon by itself. */
static bool sender_check(struct node_role *n, const struct log_sender *s)
{
	struct local *l = map_get(&n->locals, s->container);

	if (has_ended(s))
		return false;
	if (!l || l->phase != RUNNING || l->gen != s->gen || !is_outdated(s, l) ||
	    proc_pidfd_signal(s->pidfd, SIGKILL, NULL))
		return true;
	logs_forward(l); /* goes on after the last line that was sent */
	return false;
}

void log_senders_sweep(struct node_role *n)
{
	struct list *at, *next;

	list_each(at, next, &senders)
	{
		struct log_sender *s = list_entry(at, struct log_sender, link);

		if (sender_check(n, s))
			continue;
		list_remove(at);
		close(s->pidfd);
		arena_release(&s->arena);
		free(s);
	}
}
