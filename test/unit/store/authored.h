/* For tests and benchmarks that send commands without an API, which would name the author. */
#ifndef TEST_UNIT_STORE_AUTHORED_H
#define TEST_UNIT_STORE_AUTHORED_H

#include "codec/rec.h"
#include "model/account/author.h"
#include "model/container/instance.h"
#include "model/service/service.h"
#include "store/commands.h"

static inline struct container *container_of_command(int cmd, void *in)
{
	switch (cmd) {
	case CMD_CONTAINER_CREATE:
		return &((struct container_create *)in)->c;
	case CMD_INSTANCE_CREATE:
		return &((struct instance_create *)in)->container.c;
	case CMD_SERVICE_PUT:
	case CMD_SERVICE_RUN:
		return &((struct service_put *)in)->template.container;
	default:
		return NULL;
	}
}

/* Makes the account the author of the command's container or template, if that names none. */
static inline struct str payload_authored(struct arena *a, int cmd, struct str payload)
{
	const struct command_def *d = command_find(cmd);
	void *in = d ? arena_alloc(a, d->in_size) : NULL;
	struct container *c = in ? container_of_command(cmd, in) : NULL;

	if (!c || rec_decode(a, payload, d->in, in, NULL) || c->author.n)
		return payload;
	c->author = STR(AUTHOR_ACCOUNT);
	return rec_encode_arena(a, d->in, in);
}

#endif
