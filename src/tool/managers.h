/* Lets a remote command work while the node of `triton setup` is down. The profile remembers where
 * the other managers are. Everything blocks. */
#ifndef TOOL_MANAGERS_H
#define TOOL_MANAGERS_H

#include "tool/admin.h"

/* Asks the node that `http` is set up for. False leaves `out` as it is: an older release does not
 * say. */
bool managers_fetch(struct http_client *http, struct arena *a, struct strs *out);

/* Connects c->http before a request, to another manager if its own does not answer. A request is
 * never sent twice. The error is that of the first node that was tried. */
int managers_connect(struct admin *c, struct err *e);

#endif
