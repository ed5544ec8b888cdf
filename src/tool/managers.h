/* Lets a remote command work while the node of `triton setup` is down. The profile remembers where
 * the other managers are. Everything blocks. */
#ifndef TOOL_MANAGERS_H
#define TOOL_MANAGERS_H

#include "tool/admin.h"
#include "tool/profile.h"

/* Asks the node that `http` is set up for. False leaves `out` as it is. */
bool managers_fetch(struct http_client *http, struct arena *a, struct strs *out);

/* Connects c->http before a request, to another manager if its own does not answer. If that is no
 * manager any more, the profiles follow for good. A request is never sent twice. The error is that
 * of the first node that was tried. */
int managers_connect(struct admin *c, struct err *e);

/* If the node of `p` is down, points `p` at a manager that answers; in memory. */
void managers_choose(struct arena *a, struct profile *p);

/* Leaves the node that c->http is connected to, which is or is about to be removed. This machine's
 * profiles that lead there follow for good. False if no other manager answers. */
bool managers_leave(struct admin *c);

/* After the removal of a node: if the profile's node has not answered and is no manager any more,
 * this machine's profiles that lead there stay with the one that has answered instead. */
void managers_forget_removed(struct admin *c);

enum profile_health { PROFILE_WORKS, PROFILE_REJECTED, PROFILE_UNANSWERED };

/* Asks only the profile's own node. If that works, p->managers is up to date. */
enum profile_health profile_try(struct arena *a, struct profile *p);
struct str profile_host(struct arena *a, const struct profile *p);
/* In memory. The ports stay. */
void profile_set_host(struct arena *a, struct profile *p, struct str host);

#endif
