#include "runtime/guest_socket.h"

#include "os/path.h"
#include "runtime/parts.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/un.h>

#define BACKLOG 256

/* Every user of the container may connect: images do not know of a group "docker". */
static int listen_at(int dir, const char *name, struct err *e)
{
	struct sockaddr_un address = { .sun_family = AF_UNIX };
	auto_fd fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

	if (fd < 0)
		return err_sys(e, "make %s", name);
	unlinkat(dir, name, 0);
	snprintf(address.sun_path, sizeof address.sun_path, "/proc/self/fd/%d/%s", dir, name);
	if (bind(fd, (struct sockaddr *)&address, sizeof address) || fchmodat(dir, name, 0666, 0) ||
	    listen(fd, BACKLOG))
		return err_sys(e, "listen on %s", name);
	return fd_take(&fd);
}

static int listen_once(struct guest_sockets *all, struct str service, int dir, const char *name,
                       struct err *e)
{
	for (size_t i = 0; i < all->n; i++)
		if (str_eq(all->v[i].service, service))
			return 0;
	if (all->n == GUEST_SOCKETS_MAX || !str_is_name(service, 1, 32))
		return err_set(e, EINVAL, "a container cannot have the socket %s", name);
	all->v[all->n].service = service;
	all->v[all->n].fd = listen_at(dir, name, e);
	if (all->v[all->n].fd < 0)
		return -1;
	all->n++;
	return 0;
}

int guest_socket_mount(struct runtime *rt, struct arena *a, struct str id, struct str service,
                       int userns, struct guest_sockets **all, struct err *e)
{
	const char *own = arena_printf(a, "fs/containers/%.*s", STR_ARG(id)).p;
	const char *name = arena_printf(a, "%.*s.sock", STR_ARG(service)).p;
	auto_fd dir = path_open(rt->data, own, O_PATH | O_DIRECTORY, 0, e);

	if (!*all) {
		*all = arena_new(a, struct guest_sockets);
		(*all)->link = -1;
	}
	if (dir < 0 || listen_once(*all, service, dir, name, e))
		return -1;
	return mapped_clone(dir, name, userns, e);
}

int guest_sockets_lend(struct guest_sockets *all, int link, struct err *e)
{
	if (!all) {
		fd_close(&link);
		return 0;
	}
	fd_close(&all->link);
	all->link = link;
	for (size_t i = 0; i < all->n; i++)
		if (fd_send(link, all->v[i].service.p, all->v[i].service.n, &all->v[i].fd, 1, e))
			return -1;
	return 0;
}
