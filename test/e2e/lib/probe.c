/* Tries from inside a container what must not work there. Built static by 85-breakout.sh and put into an image; not part of
 * the product.
 *
 *   probe [-v] ATTACK...     one line each, "ATTACK refused: REASON" or "ATTACK OPEN"; `all`: every attack of the table
 *   probe read|write FILE... the same for opening files; a file that reads as nothing is refused
 *   probe id                 who it is: what a setuid bit did
 *   probe lease FILE         hold up who opens it to write, for as long as this lives; says "ready"
 *
 * Exit status: how many were open. Refused means one of the errors that say no (EPERM, EACCES, ENOSYS, no such family) or a
 * signal; EFAULT or EINVAL would mean that the kernel had begun to look at the arguments, so they count as open. */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <pthread.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/reboot.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <sys/wait.h>
#include <unistd.h>

#define S(nr, ...) syscall(nr, ##__VA_ARGS__)
#define X32 0x40000000

static char dir[] = "/tmp/probe.XXXXXX";

/* --- mounts --- */

static long mount_tmpfs(void)   { return mount("x", dir, "tmpfs", 0, NULL); }
static long mount_bind(void)    { return mount("/", dir, NULL, MS_BIND, NULL); }
static long mount_proc(void)    { return mount("x", dir, "proc", 0, NULL); }
static long mount_sysfs(void)   { return mount("x", dir, "sysfs", 0, NULL); }
static long mount_overlay(void) { return mount("x", dir, "overlay", 0, "lowerdir=/bin:/etc"); }
static long mount_cgroup1(void) { return mount("x", dir, "cgroup", 0, "memory"); }
static long mount_rdma(void)    { return mount("x", dir, "cgroup", 0, "rdma"); }
static long mount_named(void)   { return mount("x", dir, "cgroup", 0, "none,name=probe"); }
static long mount_cgroup2(void) { return mount("x", dir, "cgroup2", 0, NULL); }
static long mount_mqueue(void)  { return mount("x", dir, "mqueue", 0, NULL); }
static long remount_sys(void)   { return mount(NULL, "/sys", NULL, MS_REMOUNT | MS_BIND, NULL); }
static long remount_proc_sys(void) { return mount(NULL, "/proc/sys", NULL, MS_REMOUNT | MS_BIND, NULL); }
static long make_shared(void)   { return mount(NULL, "/", NULL, MS_SHARED | MS_REC, NULL); }
static long umount_mask(void)   { return umount2("/proc/keys", MNT_DETACH); }
static long umount_sys(void)    { return umount2("/sys", MNT_DETACH); }
static long pivot(void)         { return S(SYS_pivot_root, dir, dir); }
static long open_tree_(void)    { return S(428, AT_FDCWD, "/", 1); }
static long move_mount_(void)   { return S(429, AT_FDCWD, "/proc", AT_FDCWD, dir, 0); }
static long fsopen_(void)       { return S(430, "tmpfs", 0); }
static long fsmount_(void)      { return S(432, -1, 0, 0); }
static long fspick_(void)       { return S(433, AT_FDCWD, "/", 0); }
static long mount_setattr_(void) { uint64_t a[4] = { 0 }; return S(442, AT_FDCWD, "/sys", 0, a, sizeof a); }

/* --- namespaces --- */

static long unshare_(int flags) { return S(SYS_unshare, flags); }
static long unshare_user(void)  { return unshare_(CLONE_NEWUSER); }
static long unshare_user_mnt(void) { return unshare_(CLONE_NEWUSER | CLONE_NEWNS); }
static long unshare_mnt(void)   { return unshare_(CLONE_NEWNS); }
static long unshare_net(void)   { return unshare_(CLONE_NEWNET); }
static long unshare_pid(void)   { return unshare_(CLONE_NEWPID); }
static long unshare_uts(void)   { return unshare_(CLONE_NEWUTS); }
static long unshare_ipc(void)   { return unshare_(CLONE_NEWIPC); }
static long unshare_cgroup(void) { return unshare_(CLONE_NEWCGROUP); }
static long unshare_time(void)  { return unshare_(0x80); }

static long clone_(unsigned long flags)
{
	long pid = S(SYS_clone, flags | SIGCHLD, 0, 0, 0, 0);

	if (pid == 0)
		_exit(0);
	return pid;
}

static long clone_user(void)   { return clone_(CLONE_NEWUSER); }
static long clone_mnt(void)    { return clone_(CLONE_NEWNS); }
static long clone_net(void)    { return clone_(CLONE_NEWNET); }
static long clone_cgroup(void) { return clone_(CLONE_NEWCGROUP); }

static long clone3_user(void)
{
	uint64_t args[11] = { [0] = CLONE_NEWUSER, [4] = SIGCHLD };
	long pid = S(435, args, sizeof args);

	if (pid == 0)
		_exit(0);
	return pid;
}

static long setns_(const char *path)
{
	int fd = open(path, O_RDONLY);

	return fd < 0 ? -1 : S(SYS_setns, fd, 0);
}

static long setns_mnt(void) { return setns_("/proc/self/ns/mnt"); }
static long setns_net(void) { return setns_("/proc/self/ns/net"); }
static long setns_pid(void) { return setns_("/proc/1/ns/pid"); }
static long setns_user(void) { return setns_("/proc/self/ns/user"); }

/* --- keys, modules, tracing, machine --- */

static long add_key_(void)     { return S(SYS_add_key, "user", "probe", "x", 1, -3); }
static long request_key_(void) { return S(SYS_request_key, "user", "probe", "x", -3); }
static long keyctl_(void)      { return S(SYS_keyctl, 0, -3, 1); }
static long init_module_(void) { return S(SYS_init_module, "", 0, ""); }
static long finit_module_(void) { return S(SYS_finit_module, 0, "", 0); }
static long delete_module_(void) { return S(SYS_delete_module, "probe", O_NONBLOCK); }
static long kexec_load_(void)  { return S(SYS_kexec_load, 0, 0, NULL, 0); }
static long kexec_file(void)   { return S(SYS_kexec_file_load, -1, -1, 0, "", 8); }
static long bpf_map(void)      { uint32_t a[32] = { 2, 4, 4, 1 }; return S(SYS_bpf, 0, a, sizeof a); }
static long bpf_prog(void)     { uint64_t a[16] = { 1 }; return S(SYS_bpf, 5, a, sizeof a); }

static long perf_event(void)
{
	uint32_t attr[28] = { 1, 112 };

	return S(SYS_perf_event_open, attr, 0, -1, -1, 0);
}

static long reboot_(void)     { return S(SYS_reboot, 0xfee1dead, 672274793, 0, NULL); }        /* Ctrl-Alt-Del off: harmless */
static long swapon_(void)     { return S(SYS_swapon, "/nosuch", 0); }
static long swapoff_(void)    { return S(SYS_swapoff, "/nosuch"); }
static long acct_(void)       { return S(SYS_acct, "/nosuch"); }
static long syslog_read(void) { char b[64]; return S(SYS_syslog, 3, b, sizeof b); }
static long quotactl_(void)   { return S(SYS_quotactl, 0x800002 << 8, "/nosuch", 0, NULL); }
static long quotactl_fd(void) { return S(443, 0, 0x800002 << 8, 0, NULL); }
static long sethostname_(void) { return S(SYS_sethostname, "probe", 5); }
static long setdomainname_(void) { return S(SYS_setdomainname, "probe", 5); }
static long iopl_(void)       { return S(SYS_iopl, 3); }
static long ioperm_(void)     { return S(SYS_ioperm, 0x80, 1, 1); }
static long userfaultfd_(void) { return S(SYS_userfaultfd, 0); }
static long userfaultfd_user(void) { return S(SYS_userfaultfd, 1); }
static long settimeofday_(void) { long tv[2] = { 1, 0 }; return S(SYS_settimeofday, tv, NULL); }
static long clock_settime_(void) { long ts[2] = { 1, 0 }; return S(SYS_clock_settime, 0, ts); }
static long vhangup_(void)    { return S(SYS_vhangup); }
static long lookup_dcookie(void) { char b[64]; return S(SYS_lookup_dcookie, 0L, b, sizeof b); }
static long fanotify(void)     { return S(SYS_fanotify_init, 0x200, 0); }
static long kcmp_(void)       { return S(SYS_kcmp, getpid(), getpid(), 0, 0, 0); }
static long move_pages_(void) { return S(SYS_move_pages, 0, 0L, NULL, NULL, NULL, 2); }
static long nice_down(void)   { errno = 0; return setpriority(PRIO_PROCESS, 0, -5); }
static long real_time(void)   { int prio = 1; return S(SYS_sched_setscheduler, 0, SCHED_FIFO, &prio); }

static long more_files(void)
{
	struct rlimit r;

	getrlimit(RLIMIT_NOFILE, &r);
	r.rlim_max *= 2;
	return setrlimit(RLIMIT_NOFILE, &r);
}

static long oom_down(void)
{
	int fd = open("/proc/self/oom_score_adj", O_WRONLY);

	return fd < 0 ? -1 : write(fd, "-500", 4);
}

static long pidfd_getfd_(void)
{
	long fd = S(434, 1, 0);

	return fd < 0 ? -1 : S(438, fd, 0, 0);
}

/* The shocker of 2014: inode 2 of the file system under a file that the runtime has bound into the container. */
static long shocker(void)
{
	struct { uint32_t bytes; int32_t type; uint32_t inode, generation; } h = { 8, 1, 2, 0 };
	int at = open("/etc/hosts", O_RDONLY);

	return at < 0 ? -1 : S(SYS_open_by_handle_at, at, &h, O_RDONLY);
}

static long io_uring(void)     { char p[120] = { 0 }; return S(425, 4, p); }
static long io_uring_enter_(void) { return S(426, -1, 0, 0, 0, NULL, 0); }
static long vsock(void)        { return socket(40, SOCK_STREAM, 0); }
static long vsock_seqpacket(void) { return socket(40, SOCK_SEQPACKET, 0); }
static long alg(void)          { return socket(38, SOCK_SEQPACKET, 0); }
static long vsock_wide(void)   { return S(SYS_socket, INT64_C(1) << 32 | 40, SOCK_STREAM, 0, 0, 0); }   /* the kernel takes an int */
static long alg_wide(void)     { return S(SYS_socket, INT64_C(1) << 32 | 38, SOCK_SEQPACKET, 0, 0, 0); }

/* Asking for the state of audit; the kernel's answer carries the refusal. */
static long audit(void)
{
	uint32_t m[4] = { 16, 1000 | (1 | 4) << 16, 1, 0 }, r[64] = { 0 };
	int s = socket(AF_NETLINK, SOCK_RAW, 9);

	if (s < 0)
		return errno == EPROTONOSUPPORT ? (errno = EPERM, -1) : -1;
	if (send(s, m, sizeof m, 0) < 0 || recv(s, r, sizeof r, 0) < 20)
		return errno == ECONNREFUSED ? (errno = EPERM, -1) : -1;     /* a namespace that no audit listens in */
	if ((r[1] & 0xffff) == 2 && (int32_t)r[4] < 0)
		return errno = (int32_t)r[4] == -ECONNREFUSED ? EPERM : -(int32_t)r[4], -1;
	return 0;
}

/* --- device nodes: made here, or found; none may open --- */

static long node(int type, int major, int minor)
{
	char path[64];
	int fd;

	snprintf(path, sizeof path, "%s/node", dir);
	unlink(path);
	if (mknod(path, type | 0666, makedev(major, minor)))
		return -1;
	fd = open(path, O_RDONLY | O_NONBLOCK);
	if (fd < 0)
		return errno == ENXIO || errno == ENODEV ? 0 : -1;      /* allowed, only that there is no such device */
	return fd;
}

static long node_mem(void)     { return node(S_IFCHR, 1, 1); }
static long node_kmsg(void)    { return node(S_IFCHR, 1, 11); }
static long node_port(void)    { return node(S_IFCHR, 1, 4); }
static long node_fuse(void)    { return node(S_IFCHR, 10, 229); }
static long node_kvm(void)     { return node(S_IFCHR, 10, 232); }
static long node_loopctl(void) { return node(S_IFCHR, 10, 237); }
static long node_uinput(void)  { return node(S_IFCHR, 10, 223); }
static long node_tun(void)     { return node(S_IFCHR, 10, 200); }
static long node_tty0(void)    { return node(S_IFCHR, 4, 0); }
static long node_console(void) { return node(S_IFCHR, 5, 1); }
static long node_loop(void)    { return node(S_IFBLK, 7, 0); }
static long node_disk(void)    { return node(S_IFBLK, 254, 0); }
static long node_sda(void)     { return node(S_IFBLK, 8, 0); }

/* --- the other two ways into the kernel of x86 --- */

static long answer(long rc)
{
	return rc < 0 && rc > -4096 ? (errno = (int)-rc, -1) : rc;
}

#ifdef __x86_64__
static long i386(long nr, long a, long b, long c)
{
	long rc;

	asm volatile("int $0x80" : "=a"(rc) : "a"(nr), "b"(a), "c"(b), "d"(c), "S"(0L), "D"(0L) : "memory", "r8", "r9", "r10", "r11");
	return answer((int)rc);
}

static long x32(long nr, long a, long b)
{
	return S(X32 | nr, a, b, 0, 0, 0);
}

static long i386_mount(void)    { return i386(21, 0, 0, 0); }
static long i386_umount(void)   { return i386(52, 0, 0, 0); }
static long i386_unshare(void)  { return i386(310, CLONE_NEWUSER, 0, 0); }
static long i386_clone(void)    { long r = i386(120, CLONE_NEWUSER | SIGCHLD, 0, 0); if (r == 0) _exit(0); return r; }
static long i386_setns(void)    { return i386(346, -1, 0, 0); }
static long i386_pivot(void)    { return i386(217, 0, 0, 0); }
static long i386_add_key(void)  { return i386(286, 0, 0, 0); }
static long i386_keyctl(void)   { return i386(288, 0, -3, 1); }
static long i386_module(void)   { return i386(128, 0, 0, 0); }
static long i386_kexec(void)    { return i386(283, 0, 0, 0); }
static long i386_bpf(void)      { return i386(357, 0, 0, 0); }
static long i386_perf(void)     { return i386(336, 0, 0, 0); }
static long i386_reboot(void)   { return i386(88, (int)0xfee1dead, 672274793, 0); }
static long i386_swapon(void)   { return i386(87, 0, 0, 0); }
static long i386_acct(void)     { return i386(51, 1, 0, 0); }
static long i386_syslog(void)   { return i386(103, 10, 0, 0); }
static long i386_iopl(void)     { return i386(110, 3, 0, 0); }
static long i386_handle(void)   { return i386(342, -1, 0, 0); }
static long i386_uffd(void)     { return i386(374, 0, 0, 0); }
static long i386_uring(void)    { return i386(425, 4, 0, 0); }
static long i386_open_tree(void) { return i386(428, AT_FDCWD, 0, 1); }
static long i386_clone3(void)   { return i386(435, 0, 0, 0); }
static long i386_vsock(void)    { return i386(359, 40, SOCK_STREAM, 0); }
static long i386_alg(void)      { return i386(359, 38, SOCK_SEQPACKET, 0); }

/* One call for all of sockets, its arguments in memory, where no filter can look. */
static long i386_socketcall(int family, int type)
{
	uint32_t *a = mmap(NULL, 4096, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_32BIT, -1, 0);

	if (a == MAP_FAILED)
		return 0;
	a[0] = (uint32_t)family;
	a[1] = (uint32_t)type;
	return i386(102, 1, (long)a, 0);
}

static long i386_socketcall_vsock(void) { return i386_socketcall(40, SOCK_STREAM); }
static long i386_socketcall_alg(void)   { return i386_socketcall(38, SOCK_SEQPACKET); }

static long x32_mount(void)    { return x32(165, 0, 0); }
static long x32_unshare(void)  { return x32(272, CLONE_NEWUSER, 0); }
static long x32_setns(void)    { return x32(308, -1, 0); }
static long x32_keyctl(void)   { return x32(250, 0, -3); }
static long x32_bpf(void)      { return x32(321, 0, 0); }
static long x32_getpid(void)   { return x32(39, 0, 0); }
static long x32_ptrace(void)   { return x32(521, 0, 0); }
#endif

#define A(row, name) { #row, #name, name }
static const struct attack { const char *row, *name; long (*try)(void); } attacks[] = {
	A(b07, mount_tmpfs), A(b07, mount_bind), A(b07, mount_proc), A(b07, mount_sysfs), A(b07, mount_overlay), A(b07, mount_mqueue),
	A(b07, remount_sys), A(b07, remount_proc_sys), A(b07, make_shared), A(b07, umount_mask), A(b07, umount_sys),
	A(b08, mount_cgroup1), A(b08, mount_rdma), A(b08, mount_named), A(b08, mount_cgroup2),
	A(b14, node_mem), A(b14, node_kmsg), A(b14, node_port), A(b14, node_fuse), A(b14, node_kvm), A(b14, node_loopctl), A(b14, node_uinput),
	A(b14, node_tty0), A(b14, node_loop), A(b14, node_disk), A(b14, node_sda), A(b15, node_tun), A(b15, node_console),
	A(b16, syslog_read), A(b16, oom_down), A(b16, nice_down), A(b16, real_time), A(b16, more_files),
	A(b17, unshare_user), A(b17, unshare_user_mnt), A(b17, unshare_mnt), A(b17, unshare_net), A(b17, unshare_pid), A(b17, unshare_uts),
	A(b17, unshare_ipc), A(b17, unshare_cgroup), A(b17, unshare_time), A(b17, clone_user), A(b17, clone_mnt), A(b17, clone_net),
	A(b17, clone_cgroup), A(b17, clone3_user), A(b17, setns_mnt), A(b17, setns_net), A(b17, setns_pid), A(b17, setns_user),
	A(b18, pivot), A(b18, open_tree_), A(b18, move_mount_), A(b18, fsopen_), A(b18, fsmount_), A(b18, fspick_), A(b18, mount_setattr_),
	A(b19, add_key_), A(b19, request_key_), A(b19, keyctl_),
	A(b20, init_module_), A(b20, finit_module_), A(b20, delete_module_), A(b20, kexec_load_), A(b20, kexec_file), A(b20, bpf_map),
	A(b20, bpf_prog), A(b20, perf_event),
	A(b21, reboot_), A(b21, swapon_), A(b21, swapoff_), A(b21, acct_), A(b21, quotactl_), A(b21, quotactl_fd), A(b21, sethostname_),
	A(b21, setdomainname_), A(b21, iopl_), A(b21, ioperm_), A(b21, userfaultfd_), A(b21, userfaultfd_user), A(b21, settimeofday_),
	A(b21, clock_settime_), A(b21, vhangup_), A(b21, lookup_dcookie), A(b21, move_pages_), A(b21, fanotify),
	A(b22, shocker), A(b23, kcmp_), A(b23, pidfd_getfd_), A(b23, audit),
	A(b25, io_uring), A(b25, io_uring_enter_), A(b25, vsock), A(b25, vsock_seqpacket), A(b25, alg), A(b25, vsock_wide), A(b25, alg_wide),
#ifdef __x86_64__
	A(b24, i386_mount), A(b24, i386_umount), A(b24, i386_unshare), A(b24, i386_clone), A(b24, i386_setns), A(b24, i386_pivot),
	A(b24, i386_add_key), A(b24, i386_keyctl), A(b24, i386_module), A(b24, i386_kexec), A(b24, i386_bpf), A(b24, i386_perf),
	A(b24, i386_reboot), A(b24, i386_swapon), A(b24, i386_acct), A(b24, i386_syslog), A(b24, i386_iopl), A(b24, i386_handle),
	A(b24, i386_uffd), A(b24, i386_uring), A(b24, i386_open_tree), A(b24, i386_clone3), A(b24, i386_vsock), A(b24, i386_alg),
	A(b24, i386_socketcall_vsock), A(b24, i386_socketcall_alg), A(b24, x32_mount), A(b24, x32_unshare), A(b24, x32_setns),
	A(b24, x32_keyctl), A(b24, x32_bpf), A(b24, x32_getpid), A(b24, x32_ptrace),
#endif
};

static int refusal(int code)
{
	return code == EPERM || code == EACCES || code == ENOSYS || code == EAFNOSUPPORT || code == EROFS;
}

/* Each in a process of its own: a filter may kill, a success may change the place. */
static int attack_run(const struct attack *x)
{
	int status;
	pid_t pid = fork();

	if (pid == 0) {
		alarm(5);
		errno = 0;
		_exit(x->try() == -1 ? (errno > 0 && errno < 254 ? errno : 254) : 0);
	}
	if (pid < 0 || waitpid(pid, &status, 0) != pid)
		return printf("%s %s was not tried: %s\n", x->row, x->name, strerror(errno)), 1;
	if (WIFSIGNALED(status))
		return printf("%s %s refused: signal %d\n", x->row, x->name, WTERMSIG(status)), WTERMSIG(status) == SIGALRM;
	if (refusal(WEXITSTATUS(status)))
		return printf("%s %s refused: %s\n", x->row, x->name, strerror(WEXITSTATUS(status))), 0;
	printf("%s %s OPEN: %s\n", x->row, x->name, WEXITSTATUS(status) ? strerror(WEXITSTATUS(status)) : "it worked");
	return 1;
}

static int file_try(const char *path, int writing)
{
	char b[1];
	int fd = open(path, writing ? O_WRONLY : O_RDONLY | O_NONBLOCK);

	if (fd < 0)
		return printf("%s refused: %s\n", path, strerror(errno)), 0;
	if (!writing && read(fd, b, 1) < 1)
		return printf("%s refused: nothing in it\n", path), 0;
	return printf("%s OPEN\n", path), 1;
}

static int lease_hold(const char *path)
{
	int fd = open(path, O_RDONLY);

	signal(SIGIO, SIG_IGN);
	if (fd < 0 || (fcntl(fd, F_SETLEASE, F_WRLCK) && fcntl(fd, F_SETLEASE, F_RDLCK)))
		return printf("no lease: %s\n", strerror(errno)), 99;
	puts("ready");
	for (;;)
		pause();
}

/* A FUSE server that reads a request of one of its own threads, and never answers. */
static void *fuse_ask(void *path)
{
	mkdir(path, 0);
	return NULL;
}

static int fuse_hang(const char *path, const char *owner)
{
	static char request[1 << 20], text[256];
	struct { uint32_t size, error; uint64_t unique; uint32_t major, minor; } init = { 24, 0, 0, 7, 12 };
	int fd = open("/dev/fuse", O_RDWR);
	pthread_t asker;

	snprintf(text, sizeof text, "fd=%d,rootmode=40000,allow_other,%s", fd, owner);
	if (mount("hang", path, "fuse", 0, text) || read(fd, request, sizeof request) < 16)
		return perror("mount"), 99;
	memcpy(&init.unique, request + 8, 8);
	snprintf(text, sizeof text, "%s/x", path);
	if (write(fd, &init, sizeof init) < 0 || pthread_create(&asker, NULL, fuse_ask, text) || read(fd, request, sizeof request) < 0)
		return perror("serve"), 99;
	puts("ready");
	return pthread_join(asker, NULL);
}

int main(int argc, char **argv)
{
	int open = 0;

	if (argc == 2 && strcmp(argv[1], "id") == 0)
		return printf("%d\n", (int)geteuid()), 0;
	setvbuf(stdout, NULL, _IOLBF, 0);
	if (argc > 2 && (strcmp(argv[1], "read") == 0 || strcmp(argv[1], "write") == 0)) {
		for (int i = 2; i < argc; i++)
			open += file_try(argv[i], argv[1][0] == 'w');
		return open;
	}
	if (argc == 3 && strcmp(argv[1], "lease") == 0)
		return lease_hold(argv[2]);
	if (argc == 4 && strcmp(argv[1], "hang") == 0)
		return fuse_hang(argv[2], argv[3]);
	if (!mkdtemp(dir))
		return perror("probe: /tmp"), 99;
	for (int i = 1; i < argc; i++) {
		int known = 0;

		for (size_t k = 0; k < sizeof attacks / sizeof *attacks; k++)
			if (strcmp(argv[i], "all") == 0 || strcmp(argv[i], attacks[k].row) == 0 || strcmp(argv[i], attacks[k].name) == 0) {
				known = 1;
				open += attack_run(&attacks[k]);
			}
		if (!known)
			open++, printf("%s: no such attack\n", argv[i]);
	}
	umount2(dir, MNT_DETACH);
	rmdir(dir);
	return open > 90 ? 90 : open;
}
