/* Rejoining a data center that was recovered without this node (cluster/lineage.h). The peer role
 * finds out; serve ends all roles, replaces the log and starts them again. Containers keep running.
 */
#include "serve/parts.h"

#include "base/log.h"
#include "cluster/lineage.h"
#include "model/node/join.h"
#include "node/volume/orphans.h"
#include "os/path.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>

bool rejoin_is_forced(const struct serve *s)
{
	return faccessat(s->data.state, LINEAGE_REJOIN, F_OK, 0) == 0;
}

int rejoin_begin(struct ipc_req *r, void *in, struct err *e)
{
	struct serve *s = ((struct child *)r->ctx)->serve;
	const struct rejoin *to = in;
	enum lineage_relation theirs = lineage_compare(s->data.lineage, to->lineage);

	if (s->rejoin.n || s->stopping)
		return 0;
	if (to->server <= 0 ||
	    (theirs != LINEAGE_NEWER && !(theirs == LINEAGE_DIVERGED && rejoin_is_forced(s))))
		return err_set(e, EINVAL, "that lineage does not replace this node's");
	log_warn("the data center was recovered on another node: this one sets its log aside and "
	         "rejoins, unless it was removed",
	         L("lineage", to->lineage));
	s->rejoin = arena_str(&s->arena, to->lineage);
	if (!s->data.server)
		s->data.server = to->server;
	for (int i = 0; i < R_COUNT; i++)
		if (s->children[i].pid)
			kill(s->children[i].pid, SIGKILL);
	return 0;
}

static int replace_log(struct serve *s, struct err *e)
{
	struct datadir *d = &s->data;
	auto_fd staged = -1;

	if (lineage_read(&s->arena, d->state, &d->lineage, e))
		return -1;
	if (str_eq(d->lineage, s->rejoin)) /* an earlier attempt failed after the swap */
		return 0;
	/* Without `joined`, the first node would found a new data center on its empty log. */
	if (datadir_set_joined(&s->arena, d, d->server, str_of(s->o.datacenter),
	                       str_of(s->o.suffix), e) ||
	    path_write(d->fd, ORPHANS_MARKER, STR(""), 0644, true, e))
		return -1;
	staged = lineage_stage(d->state, s->rejoin, e);
	if (staged < 0 || lineage_commit(d->state, s->rejoin, e))
		return -1;
	d->lineage = s->rejoin;
	return 0;
}

bool rejoin_finish(struct serve *s)
{
	struct err e;

	if (!s->rejoin.n)
		return true;
	for (int i = 0; i < R_COUNT; i++)
		if (s->children[i].pid)
			return false;
	if (replace_log(s, &e)) {
		log_failed("this node cannot rejoin", &e);
		return false;
	}
	s->rejoin = STR_NONE;
	return true;
}
