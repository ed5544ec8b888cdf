/* The sockets of the Manta API and of the metrics. */
#include "serve/parts.h"

#include "serve/listen.h"

#include <stdio.h>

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

int serve_services_listen(struct serve *s, struct err *e)
{
	if (listen_beside_cloudapi(s, "--manta", 8444, &s->o.manta, &s->manta, e))
		return -1;
	return listen_beside_cloudapi(s, "--metrics", 9163, &s->o.metrics, &s->metrics, e);
}
