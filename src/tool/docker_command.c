#include "tool/docker_command.h"

#include "os/path.h"
#include "tool/account/act_as.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>

#define OUTPUT_MAX (16 << 20)

/* A snap reads no hidden folder of the home, such as ~/.triton, and has a /tmp of its own. */
static int snap_refuse(struct arena *a, struct err *e)
{
	struct str rest = str_of(getenv("PATH")), dir;

	while (str_next(&rest, ':', &dir)) {
		struct str path = arena_printf(a, "%.*s/docker", STR_ARG(dir));

		if (access(path.p, X_OK))
			continue;
		if (!str_ends(path, STR("/snap/bin/docker")))
			return 0;
		return err_set(
			e, ENOTSUP,
			"docker is a snap, which cannot read ~/.triton; put another first on your "
			"PATH, "
			"as from Ubuntu's packages docker.io, docker-compose-v2 and docker-buildx");
	}
	return 0;
}

int docker_command_aim(struct admin *c, struct err *e)
{
	struct profile p = { 0 };

	if (c->as && (snap_refuse(&c->arena, e) || profile_load(&c->arena, c->as, &p, e)))
		return -1;
	if (c->as && c->act_as && act_as_profile(&c->arena, &p, c->act_as, NULL, e))
		return -1;
	unsetenv("DOCKER_CONTEXT");
	unsetenv("DOCKER_TLS");
	setenv("DOCKER_HOST", admin_endpoint(c).p, 1);
	setenv("DOCKER_CERT_PATH", arena_cstr(&c->arena, p.dir), 1);
	setenv("DOCKER_TLS_VERIFY", c->as ? "1" : "", 1);
	return 0;
}

int unnamed_file(struct str bytes, struct err *e)
{
	FILE *file = tmpfile();
	auto_fd fd = file ? fcntl(fileno(file), F_DUPFD_CLOEXEC, STDERR_FILENO + 1) : -1;

	if (file)
		fclose(file);
	if (fd < 0 || fd_write_all(fd, bytes.p, bytes.n) || lseek(fd, 0, SEEK_SET))
		return err_sys(e, "cannot write a temporary file");
	return fd_take(&fd);
}

int read_to_end(struct arena *a, int fd, size_t max, struct str *out, struct err *e)
{
	auto_buf b = BUF_INIT(max);
	char chunk[16 << 10];
	ssize_t n;

	while ((n = fd_read_full(fd, chunk, sizeof chunk)) > 0 && buf_ok(&b))
		buf_add(&b, chunk, (size_t)n);
	if (n < 0)
		return err_sys(e, "read");
	if (!buf_ok(&b))
		return err_set(e, EFBIG, "it is longer than %zu bytes", max);
	*out = arena_str(a, buf_as_str(&b));
	return 0;
}

/* The output may have secrets, so it goes through a pipe and never to the disk. */
int docker_command_read(struct arena *a, struct subprocess p, struct str input, struct str *output,
                        struct err *e)
{
	auto_fd in = unnamed_file(input, e), from = -1, to = -1;
	int ends[2], rc, status;
	pid_t pid;

	if (in < 0)
		return -1;
	if (pipe(ends))
		return err_sys(e, "start docker");
	from = ends[0];
	p.out = to = ends[1];
	p.in = in;
	fcntl(from, F_SETFD, FD_CLOEXEC);
	fcntl(to, F_SETFD, FD_CLOEXEC);
	if ((pid = subprocess_start(&p, e)) < 0)
		return -1;
	fd_close(&to);
	rc = read_to_end(a, from, OUTPUT_MAX, output, e);
	fd_close(&from);
	status = subprocess_wait(pid);
	return rc ? err_wrap(e, "the output of docker") : status;
}
