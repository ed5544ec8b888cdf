/* The sockets of the APIs and of the metrics. */
#include "serve/parts.h"

#include "base/fd.h"
#include "os/path.h"
#include "serve/listen.h"

#include <fcntl.h>
#include <netdb.h>
#include <stdio.h>
#include <sys/socket.h>

/* By default a service is reachable where CloudAPI is. Nobody asked for that port, so if it is
 * taken the node starts without it. */
static int listen_beside_cloudapi(struct serve *s, const char *flag, int port, const char **address,
                                  int *fd, struct err *e)
{
	struct str cloudapi = str_of(s->o.cloudapi);
	struct str host = str_head(cloudapi, (size_t)(str_rfind(cloudapi, ':') + 1));
	bool requested = *address;

	if (!requested)
		*address = host.n ? arena_printf(&s->arena, "%.*s%d", STR_ARG(host), port).p : "";
	*fd = listen_tcp(flag, *address, e);
	if (*fd != -1)
		return 0;
	if (requested)
		return -1;
	fprintf(stderr, "triton serve: warning: a service is off: %s\n", e->msg);
	return 0;
}

struct str serve_listeners(const struct serve *s, struct arena *a)
{
	const struct {
		const char *name;
		int fd;
	} all[] = {
		{ "cloudapi", s->cloudapi }, { "docker", s->docker }, { "manta", s->manta },
		{ "metrics", s->metrics },   { "peer", s->peer },     { "dns", s->dns_tcp },
	};
	struct strs out = { 0 };

	for (size_t i = 0; i < sizeof all / sizeof *all; i++) {
		struct sockaddr_storage at;
		socklen_t size = sizeof at;
		char host[NI_MAXHOST], port[NI_MAXSERV];

		if (getsockname(all[i].fd, (struct sockaddr *)&at, &size) ||
		    getnameinfo((struct sockaddr *)&at, size, host, sizeof host, port, sizeof port,
		                NI_NUMERICHOST | NI_NUMERICSERV))
			continue;
		strs_add(a, &out,
		         arena_printf(a, at.ss_family == AF_INET6 ? "%s=[%s]:%s" : "%s=%s:%s",
		                      all[i].name, host, port));
	}
	return strs_join(a, &out, ',');
}

void serve_listeners_store(const struct serve *s)
{
	auto_arena a = ARENA_INIT;

	path_write(s->run, "listeners", serve_listeners(s, &a), 0644, false, NULL);
}

struct str serve_listeners_load(struct arena *a, const char *run_dir)
{
	auto_fd run = open(run_dir, O_PATH | O_DIRECTORY | O_CLOEXEC);
	struct str text;

	return path_read(a, run, "listeners", 4096, &text, NULL) ? STR("") : text;
}

/* The shutdown frees a port while the api role finishes its requests. */
void serve_apis_close(struct serve *s)
{
	int *const all[] = { &s->docker, &s->cloudapi, &s->manta, &s->metrics };

	for (size_t i = 0; i < sizeof all / sizeof *all; i++) {
		shutdown(*all[i], SHUT_RD);
		fd_close(all[i]);
	}
}

int serve_apis_listen(struct serve *s, struct err *e)
{
	if (s->data.worker)
		return 0;
	s->docker = listen_tcp("--docker", s->o.docker, e);
	s->cloudapi = s->docker == -1 ? -1 : serve_cloudapi_listen(s, e);
	if (s->cloudapi == -1 ||
	    listen_beside_cloudapi(s, "--manta", 8444, &s->o.manta, &s->manta, e))
		return -1;
	return listen_beside_cloudapi(s, "--metrics", 9163, &s->o.metrics, &s->metrics, e);
}
