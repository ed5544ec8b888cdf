#include "boot/console.h"

#include "base/clock.h"
#include "boot/command.h"
#include "boot/files.h"
#include "boot/init.h"
#include "codec/text.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/stat.h>
#include <termios.h>
#include <unistd.h>

#define TERMINALS  3
#define STATUS_DIR INIT_DIR "/status"

static const char *const paths[TERMINALS] = { "/dev/tty1", "/dev/ttyS0", "/dev/ttyS1" };
static struct pollfd terminals[TERMINALS];

void console_open(void)
{
	mkdir(STATUS_DIR, 0700);
	for (int i = 0; i < TERMINALS; i++) {
		int fd = open(paths[i], O_RDWR | O_NOCTTY | O_NONBLOCK | O_CLOEXEC);
		struct termios t;

		terminals[i] = (struct pollfd){ .fd = -1, .events = POLLIN };
		if (tcgetattr(fd, &t)) {
			close(fd);
			continue;
		}
		t.c_cflag |= CLOCAL;
		cfsetspeed(&t, B115200);
		tcsetattr(fd, TCSANOW, &t);
		terminals[i].fd = fd;
	}
}

/* A terminal refuses a write while another process writes to it, and for good after Ctrl-S. */
static void put(int fd, struct str text)
{
	for (int tries = 0; text.n && tries < 100; tries++) {
		ssize_t n = write(fd, text.p, text.n);

		if (n > 0)
			text = str_drop(text, (size_t)n);
		else if (errno == EAGAIN)
			clock_sleep_ms(10);
		else
			return;
	}
}

void console_say(const char *format, ...)
{
	auto_arena a = ARENA_INIT;
	va_list ap;

	va_start(ap, format);
	char *text = arena_cstr(&a, arena_vprintf(&a, format, ap));
	va_end(ap);
	for (char *p = text; *p; p++)
		if ((unsigned char)*p < ' ' && *p != '\n')
			*p = ' ';

	struct str line = arena_printf(&a, "[%6.1f] %s\n", (double)clock_boot_ms() / 1000, text);

	for (int i = 0; i < TERMINALS; i++)
		put(terminals[i].fd, line);
}

void console_status(const char *topic, const char *text)
{
	auto_arena a = ARENA_INIT;
	const char *path = arena_printf(&a, STATUS_DIR "/%s", topic).p;
	struct str before;

	if (!*text) {
		unlink(path);
	} else if (file_load(&a, path, &before, NULL) || !str_is(before, text)) {
		file_store(path, str_of(text), NULL);
		console_say("%s", text);
	}
}

void console_statusf(const char *topic, const char *format, ...)
{
	auto_arena a = ARENA_INIT;
	va_list ap;

	va_start(ap, format);
	console_status(topic, arena_vprintf(&a, format, ap).p);
	va_end(ap);
}

/* Returns the terminal on which it was typed. */
static int read_line(struct arena *a, const char **line)
{
	for (char text[4096];; clock_sleep_ms(100)) {
		poll(terminals, TERMINALS, -1);
		for (int i = 0; i < TERMINALS; i++) {
			ssize_t n = read(terminals[i].fd, text, sizeof(text));

			if (n > 0) {
				*line = arena_cstr(a, text_value(str_make(text, (size_t)n)));
				return i;
			}
		}
	}
}

const char *console_ask(struct arena *a, const char *question)
{
	const char *answer = "";

	while (!*answer) {
		for (int i = 0; i < TERMINALS; i++)
			tcflush(terminals[i].fd, TCIFLUSH);
		console_say("%s", question);
		read_line(a, &answer);
	}
	return answer;
}

static void set_echo(bool on)
{
	struct termios t;

	for (int i = 0; i < TERMINALS; i++) {
		if (tcgetattr(terminals[i].fd, &t))
			continue;
		t.c_lflag = on ? t.c_lflag | ECHO : t.c_lflag & ~(tcflag_t)ECHO;
		tcsetattr(terminals[i].fd, TCSANOW, &t);
	}
}

const char *console_ask_secret(struct arena *a, const char *question)
{
	set_echo(false);

	const char *answer = console_ask(a, question);

	set_echo(true);
	return answer;
}

int console_service(struct arena *a, struct err *e)
{
	(void)e;
	for (const char *line;; arena_release(a)) {
		read_line(a, &line);

		struct strs topics = file_names(a, STATUS_DIR);

		for (size_t i = 0; !*line && i < topics.n; i++)
			console_say("%s", file_value(a, STATUS_DIR "/%s", topics.v[i].p));
	}
}

int rescue_shell(struct arena *a, struct err *e)
{
	const char *line;

	console_say("Press Enter for a root shell. The node starts when you leave it.");

	const char *terminal = paths[read_line(a, &line)];
	int fd = open(terminal, O_RDWR | O_CLOEXEC);

	if (fd < 0)
		return err_sys(e, "open %s", terminal);
	subprocess_wait(subprocess_start(
		&(struct subprocess){ .argv = ARGV("sh", "+m"), .in = fd, .out = fd, .errors = fd },
		e));
	close(fd);
	return 0;
}
