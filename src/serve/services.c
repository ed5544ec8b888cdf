/* The socket of the Manta API. */
#include "serve/parts.h"

#include "serve/listen.h"

#include <stdio.h>

#define MANTA_PORT "8444"

/* By default it is reachable where CloudAPI is. Nobody asked for that port, so if it is taken the
 * node starts without it. */
int serve_manta_listen(struct serve *s, struct err *e)
{
	const char *colon = strrchr(s->o.cloudapi, ':');
	bool requested = s->o.manta;

	if (!requested)
		s->o.manta = colon ? arena_printf(&s->arena, "%.*s:" MANTA_PORT,
		                                  (int)(colon - s->o.cloudapi), s->o.cloudapi)
		                             .p
		                   : "";
	s->manta = listen_tcp("--manta", s->o.manta, e);
	if (s->manta != -1)
		return 0;
	if (requested)
		return -1;
	fprintf(stderr, "triton serve: warning: the Manta API is off: %s\n", e->msg);
	return 0;
}
