/* mdata-get, mdata-list, mdata-put and mdata-delete: clients of cloud/metadata_service.c. */
#include "guest/guest.h"

#include <err.h>
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#define VALUE_MAX (256 << 10)

enum { EXIT_ABSENT = 1, EXIT_ERROR, EXIT_USAGE }; /* as the original's */

static const struct command {
	const char *name, *method, *path, *usage;
	int min_args, max_args;
} commands[] = {
	{ "mdata-get", "GET", "/metadata?key=", " KEY", 1, 1 },
	{ "mdata-list", "GET", "/keys", "", 0, 0 },
	{ "mdata-put", "PUT", "/metadata?key=", " KEY [VALUE]", 1, 2 },
	{ "mdata-delete", "DELETE", "/metadata?key=", " KEY", 1, 1 },
	{ 0 },
};

static void link_commands(const char *dir)
{
	mkdir(dir, 0755);
	for (const struct command *c = commands; c->name; c++) {
		char path[64];

		snprintf(path, sizeof path, "%s/%s", dir, c->name);
		if (symlink(GUEST_PROGRAM, path) && errno != EEXIST)
			warn("%s", path);
	}
}

/* Scripts for the original name /usr/sbin, which is not in every PATH. */
void mdata_install(void)
{
	mkdir("/usr", 0755);
	link_commands("/usr/sbin");
	link_commands("/bin");
}

int mdata_request(const char *method, const char *path, const char *key, struct guest_text body,
                  struct guest_text *answer)
{
	const struct sockaddr_un to = { .sun_family = AF_UNIX, .sun_path = GUEST_SOCKET };
	int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	FILE *out = fd < 0 ? NULL : fdopen(fd, "w");

	*answer = (struct guest_text){ 0 };
	if (!out)
		return 0;
	signal(SIGPIPE, SIG_IGN);
	if (connect(fd, (const struct sockaddr *)&to, sizeof to) == 0) {
		fprintf(out, "%s %s", method, path);
		for (; *key; key++)
			fprintf(out, "%%%02X", (unsigned char)*key);
		fputs(" HTTP/1.1\r\nHost: metadata\r\nConnection: close\r\n", out);
		fprintf(out, "Content-Length: %zu\r\n\r\n", body.n);
		fflush(out);
		guest_write(fd, body.p, body.n); /* if it fails, the answer says why */
		errno = ECONNRESET;
		*answer = guest_read(fd);
	}
	fclose(out);
	return guest_strip_head(answer);
}

static struct guest_text value_of(char *argument)
{
	struct guest_text value =
		argument ? (struct guest_text){ argument, strlen(argument) } : guest_read(0);

	if (!value.p)
		err(EXIT_ERROR, "standard input");
	if (value.n > VALUE_MAX)
		errx(EXIT_ERROR, "the value is longer than %d KiB", VALUE_MAX >> 10);
	return value;
}

int mdata_main(const char *name, int argc, char **argv)
{
	const struct command *c = commands;
	struct guest_text value = { 0 }, answer;
	int status;

	while (c->name && strcmp(c->name, name) != 0)
		c++;
	if (!c->name)
		errx(EXIT_USAGE, "run this as mdata-get, mdata-list, mdata-put or mdata-delete");
	if (argc <= c->min_args || argc > c->max_args + 1)
		errx(EXIT_USAGE, "usage: %s%s", c->name, c->usage);
	if (c->max_args == 2)
		value = value_of(argv[2]);
	status = mdata_request(c->method, c->path, argc > 1 ? argv[1] : "", value, &answer);
	if (!status)
		err(EXIT_ERROR, errno == EACCES ? "only root has access" : "the metadata service");
	if (status >= 300)
		errx(status == 404 ? EXIT_ABSENT : EXIT_ERROR, "%s", answer.p);
	if (answer.n && answer.p[answer.n - 1] != '\n')
		answer.p[answer.n++] = '\n';
	if (!guest_write(1, answer.p, answer.n))
		err(EXIT_ERROR, "standard output");
	return 0;
}
