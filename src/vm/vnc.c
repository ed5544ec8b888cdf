/* The exec that carries a VNC connection, so that no root process opens a path of the container. */
#include "vm/vmm.h"

#include "os/fd.h"

#include <poll.h>
#include <pthread.h>
#include <sys/socket.h>
#include <sys/un.h>

#define CONNECT_TRIES 100 /* 100 ms apart: qemu may still be starting */

static void copy(int from, int to)
{
	char bytes[32 << 10];
	ssize_t n;

	while ((n = read(from, bytes, sizeof bytes)) > 0 && fd_write_all(to, bytes, (size_t)n) == 0)
		;
}

static void *copy_input(void *qemu)
{
	copy(0, *(int *)qemu);
	_exit(0);
}

int vmm_vnc(struct err *e)
{
	const struct sockaddr_un address = { AF_UNIX, VMM_VNC_SOCKET };
	static int qemu;
	pthread_t thread;

	qemu = socket(AF_UNIX, SOCK_STREAM, 0);
	for (int i = 0; connect(qemu, (const struct sockaddr *)&address, sizeof address); i++) {
		if (i == CONNECT_TRIES)
			return err_sys(e, "connect to qemu's VNC server");
		poll(NULL, 0, 100);
	}
	if (pthread_create(&thread, NULL, copy_input, &qemu))
		return err_sys(e, "start a thread");
	copy(qemu, 1);
	return 0;
}
