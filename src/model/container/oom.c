#include "model/container/oom.h"

#include "model/account/grant.h"
#include "model/container/vm.h"
#include "model/door/door.h"

#define GIB (INT64_C(1) << 30)

struct str oom_size(struct arena *a, int64_t bytes)
{
	return bytes % GIB ? arena_printf(a, "%lld MiB", (long long)(bytes >> 20))
	                   : arena_printf(a, "%lld GiB", (long long)(bytes >> 30));
}

/* In the present tense, since an update may have changed the package after the kill. */
struct str oom_message(struct arena *a, const struct container *c)
{
	struct str grant = STR("");

	if (!c->host.memory && !c->booking.overcommits && !container_is_vm(c) &&
	    !container_is_door(c))
		grant = arena_printf(a,
		                     ". To lift this default limit, an operator runs `triton "
		                     "account allow %.*s " GRANT_OVERCOMMIT "`",
		                     STR_ARG(c->account));
	else if (!c->host.memory && c->booking.overcommits && !c->booking.may_borrow)
		grant = STR(". This default applies because the account has a memory limit");
	return arena_printf(a,
	                    "out of memory: the kernel killed a process of this container. Its "
	                    "package %.*s has %s; ask for more with -m (--memory) of docker run or "
	                    "docker update, or mem_limit in Compose%s",
	                    STR_ARG(c->resources.package), oom_size(a, c->resources.memory).p,
	                    grant.p);
}

struct str oom_message_whole_node(struct arena *a, int64_t offer)
{
	return arena_printf(a,
	                    "out of memory: the kernel killed a process of this container, which "
	                    "used all %s that its node offers. It needs a larger node",
	                    oom_size(a, offer).p);
}

struct str container_error(struct arena *a, const struct container *c)
{
	if (c->error.n || !c->exit_code || container_is_running(c))
		return c->error;
	if (!c->oom_killed)
		return c->stopped_by_user ? STR_NONE : grant_withheld(a, c, c->account);
	return c->oom_reason.n ? c->oom_reason : oom_message(a, c);
}
