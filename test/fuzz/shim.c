/* Any order of what a container, its execs and probes, their clients and the node do to a shim, over real pipes, terminals and sockets. The first byte says
 * what container it is; a step is a letter and a byte (which of four, and how much), and after a capital the next one comes before the shim has looked.
 * It must come to rest between steps, give each client that stays all output in order and each process its input, end, and leave nothing open. */
#include "fuzz/parts/fuzz.h"

#include "runtime/shim/shim.h"

#include <ctype.h>
#include <errno.h>
#include <setjmp.h>
#include <signal.h>
#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <termios.h>

#pragma clang diagnostic ignored "-Wunused-parameter"

#define SLOTS     4
#define STEPS_MAX 100
#define PERIOD    251                                 /* output is its own offset modulo this */
#define PID_FIRST 5000000                             /* of no real process */
#define FDS_MAX   64

static struct process {                               /* 0: the container's own */
	bool   born, exited, reaped, tty, deaf;       /* deaf: input may be lost */
	int    in, out[2], master;
	size_t wrote[2], owed, read;                  /* before it exited; input */
} processes[SLOTS];

static struct client {
	struct process *of;                           /* NULL: no client */
	int    fd, stream, last[2];
	bool   detaches;
	size_t had[2], left, head_n;                  /* had: what was written before it came, and what it got */
	uint8_t head[8];
} clients[SLOTS];

static struct { struct str steps; int node, turns, rounds; int64_t now_ms; struct shim *shim; struct client *asking; } w;
static size_t offsets[SLOTS][2];
static char bytes[(1 << 20) + PERIOD], got[64 << 10];
static jmp_buf ended;

/* --- processes --- */

static void terminal_open(struct process *p)
{
	struct termios raw;

	p->in = ioctl(p->master, TIOCGPTPEER, O_RDWR | O_NOCTTY | O_NONBLOCK);
	tcgetattr(p->in, &raw);
	cfmakeraw(&raw);
	tcsetattr(p->in, TCSANOW, &raw);
	p->out[0] = dup(p->in);
}

static void process_make(struct process *p, bool tty, const struct start_io *io)
{
	*p = (struct process){ .born = true, .tty = tty, .out = { -1, -1 }, .master = -1 };
	if (tty) {
		p->master = open("/dev/ptmx", O_RDWR | O_NOCTTY | O_NONBLOCK);
		HOLDS(unlockpt(p->master) == 0, "no terminal");
		terminal_open(p);
		return;
	}
	fd_nonblock(p->in = dup(io->in), true);
	fd_nonblock(p->out[0] = dup(io->out), true);
	fd_nonblock(p->out[1] = dup(io->err), true);
}

static void process_write(struct process *p, int stream, size_t n)
{
	size_t *at = &offsets[p - processes][stream];
	ssize_t done = write(p->out[stream], bytes + *at % PERIOD, n);

	*at += done > 0 ? (size_t)done : 0;
	if (!p->exited)
		p->wrote[stream] = *at;
}

static bool process_read(struct process *p)
{
	ssize_t n = read(p->in, got, sizeof got);

	p->read += n > 0 ? (size_t)n : 0;
	return n > 0;
}

static void process_close(struct process *p)
{
	p->deaf |= !p->tty;
	fd_close(&p->in);
	fd_close(&p->out[0]);
	fd_close(&p->out[1]);
}

static void process_exit(struct process *p)
{
	p->exited = p->born;
	raise(SIGCHLD);
}

pid_t __wrap_agent_spawn_exec(struct agent *g, const struct exec_spec *x, const struct start_io *io, int pidfd, int *fate, struct err *e)
{
	for (int i = 1; i < SLOTS; i++) {
		if (processes[i].born)
			continue;
		process_make(&processes[i], x->tty, io);
		if (x->tty)
			birth_send(io->sync, &(struct birth_msg){ .kind = BIRTH_READY }, &processes[i].master, 1, e);
		if (x->id.n && w.asking)
			w.asking->of = &processes[i];
		return PID_FIRST + i;
	}
	return err_set(e, EAGAIN, "too many processes");
}

pid_t __wrap_waitpid(pid_t which, int *status, int options)
{
	for (int i = 0; i < SLOTS; i++)
		if (processes[i].exited && !processes[i].reaped) {
			processes[i].reaped = true;
			*status = 0;
			return PID_FIRST + i;
		}
	return 0;
}

/* --- clients --- */

static void call(struct shim_call c, int fd)
{
	struct err e;

	MUST(shim_send(w.node, &c, fd, &e), e);
}

static void client_make(struct client *c, struct shim_call asks)
{
	int pair[2];

	if (c->fd >= 0)
		return;
	socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair);
	*c = (struct client){ .fd = pair[0], .last = { -1, -1 } };
	if (asks.op == SHIM_ATTACH) {
		c->of = processes;
		memcpy(c->had, processes->wrote, sizeof c->had);
	}
	w.asking = c;
	call(asks, pair[1]);
	close(pair[1]);
}

static void client_take(struct client *c, struct str s)
{
	while (s.n) {
		struct str part = c->of->tty ? s : str_head(s, c->left);
		int *last = &c->last[c->stream];

		if (part.n) {
			HOLDS(!memcmp(part.p, bytes + (*last < 0 ? (uint8_t)*part.p : *last + 1), part.n), "output is missing, or out of order");
			*last = (uint8_t)part.p[part.n - 1];
			c->had[c->stream] += part.n;
			c->left -= part.n;
		} else if ((c->head[c->head_n++ % 8] = (uint8_t)*s.p), c->head_n % 8 == 0) {
			HOLDS(!memcmp(c->head, "\1\0\0\0", 5) || !memcmp(c->head, "\2\0\0\0", 5), "that is no frame");
			c->stream = c->head[0] - 1;
			c->left = (size_t)(c->head[5] << 16 | c->head[6] << 8 | c->head[7]);
		}
		s = str_drop(s, part.n ? part.n : 1);
	}
}

static bool client_read(struct client *c)
{
	ssize_t n = read(c->fd, got, sizeof got);

	if (n > 0)
		client_take(c, str_make(got, (size_t)n));
	return n > 0;
}

static void client_write(struct client *c, size_t n)
{
	static const char zeros[1 << 20];
	ssize_t done = write(c->fd, zeros, n);

	if (done > 0 && c->of)
		c->of->owed += (size_t)done;
}

/* --- steps --- */

static void step(char what, uint8_t arg)
{
	static const size_t sizes[] = { 1, 2, 100, 5000, 20000, 1 << 16, 300000, 1 << 20 };
	static const uint32_t calls[8] = { SHIM_WATCH, SHIM_SIGNAL, SHIM_RESIZE, SHIM_ATTACH, SHIM_EXEC, SHIM_HEALTH, SHIM_STAND_IN };
	struct process *p = &processes[arg % SLOTS];
	struct client *c = &clients[arg % SLOTS];
	size_t n = sizes[arg / SLOTS % 8];
	struct exec_spec x = { .id = str_make(&"wxyz"[arg % SLOTS], 1), .tty = arg & 4, .stdin_ = true, .stdout_ = true, .stderr_ = true };

	w.asking = NULL;
	if (strchr("ckh", what) && c->of)
		c->of->deaf |= what != 'h' || c->of == processes; /* the end of one's input may be that of all */
	switch (what) {
	case 'a': client_make(c, (struct shim_call){ .op = SHIM_ATTACH, .attach = { true, true, true, STR_NONE } }); break;
	case 'x': client_make(c, (struct shim_call){ .op = SHIM_EXEC, .exec = x }); break;
	case 'n': call((struct shim_call){ .op = calls[arg / 8 % 8], .exec = x, .exec_id = arg & 128 ? x.id : STR_NONE }, -1); break;
	case 'r': client_read(c); break;
	case 'w': client_write(c, n); break;
	case 'k': c->detaches |= write(c->fd, "\x10\x11", 1 + (n > 1)) > 1; break;
	case 'h': shutdown(c->fd, SHUT_WR); break;
	case 'c': fd_close(&c->fd); break;
	case 'o': process_write(p, 0, n); break;
	case 'e': process_write(p, 1, n); break;
	case 'i': process_read(p); break;
	case 'g': fcntl(p->out[0], F_SETPIPE_SZ, 1 << 20); break;
	case 'l': process_close(p); break;
	case 'p': if (p->tty && p->in < 0) terminal_open(p); break;
	case 'q': process_exit(p); break;
	case 't': w.now_ms += 20 * arg; break;
	}
}

/* After the last step, a round each time that the shim rests: all is read, then everything ends. */
static void wind_up(void)
{
	bool moved = false;

	for (int i = 0; i < SLOTS; i++)
		moved |= client_read(&clients[i]) + process_read(&processes[i]);
	if (moved)
		return;
	HOLDS(++w.rounds < 10, "the shim does not end");
	for (struct process *p = processes; p < processes + SLOTS; p++) {
		HOLDS(p->exited || p->deaf || p->in < 0 || p->read == p->owed, "%zu of %zu bytes of input came", p->read, p->owed);
		process_exit(p);
	}
	w.now_ms += 2 * DRAIN_MS;
	if (w.rounds > 3)
		call((struct shim_call){ .op = SHIM_ACK }, -1);
}

int __real_epoll_wait(int epoll, struct epoll_event *ev, int n, int timeout_ms);

int __wrap_epoll_wait(int epoll, struct epoll_event *ev, int n, int timeout_ms)
{
	char what;

	while (recv(w.node, got, sizeof got, MSG_DONTWAIT) > 0)
		;
	HOLDS(++w.turns < 3000, "the shim does not come to rest");
	n = __real_epoll_wait(epoll, ev, n, 0);
	if (n || timeout_ms == 0)
		return n;
	w.turns = 0;
	if (w.steps.n < 2)
		wind_up();
	for (what = 'O'; w.steps.n >= 2 && isupper(what) && !strchr("AXN", what); w.steps = str_drop(w.steps, 2)) {
		what = w.steps.p[0] & 127;
		step((char)tolower(what), (uint8_t)w.steps.p[1]);
	}
	return 0;
}

/* --- what a shim does to its own process --- */

int64_t __wrap_clock_mono_ms(void) { return w.now_ms; }
int __wrap_shim_confine(const struct runtime_spec *s, int dir, struct err *e) { return 0; }
int __wrap_path_open(int dir, const char *path, int flags, mode_t mode, struct err *e) { return open("/dev/null", O_PATH); }
int __wrap_setpriority(int which, id_t who, int nice) { return 0; }
void __wrap_proc_trim_stack(void) { }
void __wrap_shim_view_start(struct shim *s, int listener) { w.shim = s; }

void __wrap__exit(int status)
{
	if (!w.shim)
		_Exit(status);
	shim_conn_free(w.shim, list_entry(w.shim->conns.next, struct shim_conn, link));
	arena_release(&w.shim->used_arena);
	w.shim = NULL;
	longjmp(ended, 1);
}

static struct shim_io container_make(bool tty)
{
	struct shim_io io = { -1, -1, -1, -1 };
	auto_fd in = -1, out = -1, err = -1;

	if (!tty)
		HOLDS(!make_pipe(&io.in, &in, true, 0, NULL) && !make_pipe(&io.out, &out, false, 0, NULL) && !make_pipe(&io.err, &err, false, 0, NULL), "no pipe");
	process_make(processes, tty, &(struct start_io){ -1, in, out, err });
	io.master = dup(processes->master);
	return io;
}

static void run(uint8_t kind, int null)
{
	struct runtime rt = { .cgroups = { .version = 2, .parent = { [0 ... CGROUP_KINDS - 1] = -1 } }, .held = { .containers = -1, .shims = -1, .proc = -1 } };
	struct runtime_spec spec = { .id = STR("c"), .tty = kind & 1, .stdin_once = kind & 2, .log_driver = STR("none"),
		.health_args = { &(struct str){ "probe", 5 }, kind >> 2 & 1 }, .health = { .interval = 500000000, .timeout = 500000000 } };
	struct procview view = { .fuse.fd = -1, .lock = PTHREAD_MUTEX_INITIALIZER };
	int pair[2];

	socketpair(AF_UNIX, SOCK_SEQPACKET, 0, pair);
	w.node = pair[0];
	shim_run(&(struct shim_start){ .rt = &rt, .spec = &spec, .pid = PID_FIRST, .pidfd = -1, .report = pair[1], .listen = -1, .lock = -1, .mounts = -1,
		.null = null, .agent = { .pid = 1, .sock = dup(null) }, .io = container_make(spec.tty), .view = &view, .listener = -1 }, NULL);
	abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
	static bool theirs[FDS_MAX];                  /* libFuzzer's */
	int left = 0;

	for (size_t i = bytes[1] ? sizeof bytes : 0; i < sizeof bytes; i++)
		bytes[i] = (char)(i % PERIOD);
	for (int fd = 0; fd < FDS_MAX; fd++)
		theirs[fd] = fcntl(fd, F_GETFD) >= 0;
	for (int i = 0; i < SLOTS; i++) {
		processes[i] = (struct process){ .in = -1, .out = { -1, -1 }, .master = -1 };
		clients[i] = (struct client){ .fd = -1 };
	}
	memset(offsets, 0, sizeof offsets);
	signal(SIGPIPE, SIG_IGN);
	w = (typeof(w)){ .steps = str_head(str_drop(str_make(p, n), 1), 2 * STEPS_MAX), .now_ms = 1000000 };
	if (!setjmp(ended))
		run(n ? *p : 0, open("/dev/null", O_RDWR));
	for (int i = 0; i < SLOTS; i++) {
		struct client *c = &clients[i];

		for (int k = 0; k < 2 && c->of && c->fd >= 0 && !c->detaches; k++)
			HOLDS(c->had[k] >= c->of->wrote[k], "a client has %zu of %zu bytes", c->had[k], c->of->wrote[k]);
		fd_close(&c->fd);
		process_close(&processes[i]);
		fd_close(&processes[i].master);
	}
	for (int fd = 0; fd < FDS_MAX; fd++)
		left += !theirs[fd] && close(fd) == 0;
	HOLDS(left == 5, "%d descriptors are open, not just the node's, /dev/null, the directory, epoll and signals", left);
	return 0;
}
