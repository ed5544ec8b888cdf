/* `triton service exec` and `logs`. They find the tasks, and the docker command carries the
 * streams. Both return its exit status, or -1. */
#ifndef TOOL_SERVICE_STREAMS_H
#define TOOL_SERVICE_STREAMS_H

#include "tool/admin.h"

struct stream_flags {
	bool interactive, tty, follow;
	const char *tail, *since;
};

/* Replaces `web` with `shop_web`: that of the folder's project, or outside a folder the only one.
 * `enters`: the command is to run something there. ENOENT: the folder's project lacks it. EINVAL:
 * it is ambiguous. */
int service_name_expand(struct admin *c, char **name, bool enters, struct err *e);

/* Becomes the docker command. `word` has the service and then the command. */
int service_exec_in_task(struct admin *c, const struct stream_flags *flags, int words, char **word,
                         struct err *e);
int service_show_logs(struct admin *c, const struct stream_flags *flags, const char *name,
                      struct err *e);

#endif
