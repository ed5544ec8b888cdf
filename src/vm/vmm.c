/* Starts qemu, answers the guest's DHCP, and turns a stop signal into the power button. */
#include "vm/vmm.h"

#include "base/fd.h"
#include "codec/json_format.h"
#include "ipc/loop.h"
#include "os/path.h"
#include "os/proc.h"
#include "os/subprocess.h"
#include "vm/dhcp.h"

#include <errno.h>
#include <fcntl.h>
#include <net/if.h>
#include <netinet/in.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/signalfd.h>
#include <sys/wait.h>

#define CONFIG_MAX     (8 << 20)
#define BUTTON_AGAIN_S 5 /* a guest that is still booting misses it */

enum { FD_SIGNALS, FD_QMP, FD_DHCP, FD_COUNT = FD_DHCP + VM_NICS_MAX };

static int read_config(struct vmm *v, struct err *e)
{
	auto_fd root = open("/", O_PATH | O_CLOEXEC);
	struct str text;

	if (path_read(&v->arena, root, "." VM_CONFIG_PATH, CONFIG_MAX, &text, e) ||
	    json_decode(&v->arena, text, vm_config_fields, &v->config, e))
		return -1;
	if (v->config.nics.n > VM_NICS_MAX)
		return err_set(e, E2BIG, "a VM is on at most %d networks", VM_NICS_MAX);
	return 0;
}

static int write_seed(struct vmm *v, struct err *e)
{
	struct pairs files = vmm_seed(&v->arena, &v->config);
	auto_fd dir = mkdir(VMM_SEED, 0700) ? -1 : open(VMM_SEED, O_RDONLY | O_CLOEXEC);

	if (dir < 0)
		return err_sys(e, "create " VMM_SEED);
	for (size_t i = 0; i < files.n; i++)
		if (path_write(dir, files.v[i].key.p, files.v[i].val, 0600, false, e))
			return -1;
	return 0;
}

/* Also learns the MTU. Replies have no checksum: some clients reject an offloaded one. */
static int dhcp_open(struct vm_nic *nic, struct err *e)
{
	const struct sockaddr_in server = { .sin_family = AF_INET, .sin_port = htons(67) };
	auto_fd fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	struct ifreq link = { 0 };
	const int on = 1;

	snprintf(link.ifr_name, IFNAMSIZ, "tap%d", (int)nic->slot);
	if (fd < 0 || ioctl(fd, SIOCGIFMTU, &link) ||
	    setsockopt(fd, SOL_SOCKET, SO_BINDTODEVICE, link.ifr_name, IFNAMSIZ) ||
	    setsockopt(fd, SOL_SOCKET, SO_BROADCAST, &on, sizeof on) ||
	    setsockopt(fd, SOL_SOCKET, SO_NO_CHECK, &on, sizeof on) ||
	    bind(fd, (const struct sockaddr *)&server, sizeof server))
		return err_sys(e, "serve DHCP on %s", link.ifr_name);
	nic->mtu = link.ifr_mtu;
	return fd_take(&fd);
}

static void dhcp_answer(const struct vm_config *c, const struct vm_nic *nic, int fd)
{
	const struct sockaddr_in client = { .sin_family = AF_INET,
		                            .sin_port = htons(68),
		                            .sin_addr = { INADDR_BROADCAST } };
	auto_buf reply = BUF_INIT(DHCP_MESSAGE_MAX);
	char message[DHCP_MESSAGE_MAX + 1];
	ssize_t n = recv(fd, message, sizeof message, 0);

	if (n > 0 && dhcp_reply(c, nic, str_make(message, (size_t)n), &reply))
		sendto(fd, reply.p, reply.n, 0, (const struct sockaddr *)&client, sizeof client);
}

static void qmp_execute(int qmp, const char *command)
{
	auto_buf line = BUF_INIT(64);

	json_printf(&line, "{'execute':'%s'}\n", command);
	send(qmp, line.p, line.n, MSG_DONTWAIT | MSG_NOSIGNAL);
}

static pid_t qemu_start(struct vmm *v, int *qmp, struct err *e)
{
	auto_fd their_qmp = -1, their_keys = -1;
	int theirs[2], keys;
	struct subprocess qemu = { .keep = theirs, .keep_count = 2 };
	pid_t pid;

	if (fd_socket_pair(SOCK_STREAM, qmp, &their_qmp, e) ||
	    fd_socket_pair(SOCK_STREAM, &keys, &their_keys, e))
		return -1;
	theirs[0] = their_qmp;
	theirs[1] = their_keys;
	qemu.argv = subprocess_argv(&v->arena, vmm_qemu_arguments(v, their_qmp, their_keys));
	qmp_execute(*qmp, "qmp_capabilities");
	pid = subprocess_start(&qemu, e);
	return pid < 0 || vmm_keys_serve(&v->config, keys, e) ? -1 : pid;
}

/* Returns qemu's exit code. */
static int supervise(const struct vm_config *c, struct pollfd *fds, pid_t qemu)
{
	struct signalfd_siginfo info;
	char unread[4096];
	int status = 0;

	while (waitpid(qemu, &status, WNOHANG) == 0) {
		if (poll(fds, FD_DHCP + c->nics.n, -1) < 0)
			continue;
		if (fds[FD_QMP].revents && read(fds[FD_QMP].fd, unread, sizeof unread) <= 0)
			fd_close(&fds[FD_QMP].fd);
		for (size_t i = 0; i < c->nics.n; i++)
			if (fds[FD_DHCP + i].revents)
				dhcp_answer(c, &c->nics.v[i], fds[FD_DHCP + i].fd);
		if (fds[FD_SIGNALS].revents && read(fds[FD_SIGNALS].fd, &info, sizeof info) > 0 &&
		    info.ssi_signo != SIGCHLD) {
			qmp_execute(fds[FD_QMP].fd, "system_powerdown");
			alarm(BUTTON_AGAIN_S);
		}
	}
	return proc_exit_code(status);
}

static int run(struct err *e)
{
	static const int signals[] = { SIGTERM, SIGINT, SIGALRM, SIGCHLD, 0 };
	static struct vmm v;
	struct pollfd fds[FD_COUNT];
	pid_t qemu;

	for (int i = 0; i < FD_COUNT; i++)
		fds[i] = (struct pollfd){ .fd = -1, .events = POLLIN };
	fds[FD_SIGNALS].fd = loop_signals(signals, e);
	if (fds[FD_SIGNALS].fd < 0 || read_config(&v, e) || vmm_prepare_disks(&v, e))
		return -1;
	for (size_t i = 0; i < v.config.nics.n; i++)
		if ((fds[FD_DHCP + i].fd = dhcp_open(&v.config.nics.v[i], e)) < 0)
			return -1;
	qemu = write_seed(&v, e) ? -1 : qemu_start(&v, &fds[FD_QMP].fd, e);
	return qemu < 0 ? -1 : supervise(&v.config, fds, qemu);
}

int vmm_main(int argc, char **argv)
{
	struct err e = { 0 };
	int status = argc > 1 && !strcmp(argv[1], "vnc") ? vmm_vnc(&e) : run(&e);

	if (status < 0)
		fprintf(stderr, "triton vmm: %s\n", e.msg);
	return status < 0 ? 126 : status;
}
