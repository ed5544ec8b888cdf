/* The readers of this node's audit log. They are children without privileges: its lines hold what
 * clients sent. */
#include "node/telemetry/telemetry.h"

#include "audit/files.h"
#include "audit/search.h"
#include "base/log.h"
#include "ipc/sandbox.h"
#include "node/child.h"
#include "node/ops.h"
#include "os/errand.h"
#include "os/path.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/prctl.h>

int audit_reader_enter(struct node_role *n, struct str account, const char *name, int dir,
                       int other, bool network, struct err *e)
{
	const char *const calls[] = { "@base", "@files", "prctl", network ? "@net" : NULL, NULL };
	struct sandbox box = { .uid = n->sender_uid,
		               .root = network ? NULL : "",
		               .syscalls = calls };
	const int keep[] = { dir, other };
	struct stat st;

	if (errand_begin(&n->rt.cgroups, account, name, keep, 2, e))
		return -1;
	if (fstat(dir, &st))
		return err_sys(e, AUDIT_DIR);
	if (!st.st_gid)
		return err_set(e, EPERM, "directory " AUDIT_DIR " has the group root");
	box.gid = st.st_gid;
	if (sandbox_enter(&box, e))
		return -1;
	if (prctl(PR_SET_PDEATHSIG, SIGKILL) || getppid() != n->rt.owner)
		_exit(0);
	return 0;
}

static _Noreturn void search_main(struct node_role *n, const struct audit_query *q, int dir,
                                  int out)
{
	struct str payer = q->tenant ? q->account : STR(OPERATOR_ACCOUNT);
	struct err e = { 0 };

	if (audit_reader_enter(n, payer, "triton-audit", dir, out, false, &e) ||
	    audit_search(dir, q, out, &e))
		log_failed("cannot search the audit log", &e);
	_exit(e.code != 0);
}

int op_audit(struct ipc_req *r, void *in, struct err *e)
{
	struct node_role *n = node_of(r);
	auto_fd dir = path_open(n->rt.data, AUDIT_DIR, O_RDONLY | O_DIRECTORY, 0, e);
	struct node_child child = { .keep = { dir },
		                    .cgroups = &n->rt.cgroups,
		                    .channel = SOCK_STREAM };
	auto_fd end = -1;
	pid_t pid = dir < 0 ? -1 : node_fork(child, &end, e);

	if (pid == 0)
		search_main(n, in, dir, end);
	return pid < 0 ? -1 : ipc_reply(r, NULL, NULL, &end, 1);
}
