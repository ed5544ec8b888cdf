#include "tool/served.h"

#include "admin/client_code.h"
#include "tool/account/invite.h"
#include "tool/deploy/folder.h"
#include "tool/project/verbs.h"
#include "tool/tty.h"

#include <errno.h>

#define PLAN_MAX (1 << 20)

static int project_return(struct served_return *q, struct err *e)
{
	auto_buf said = BUF_INIT(PLAN_MAX);
	struct project_call c = { .label = q->snapshot };
	struct deploy *d = &c.deploy;
	int rc;

	*d = (struct deploy){
		.admin = { .run_dir = "",
		           .act_as = q->account,
		           .headers = q->headers,
		           .http = q->http },
		.a = &d->admin.arena,
		.findings.a = &d->admin.arena,
		.name = q->project,
		.timeout = "2m",
		.to = q->release,
		.dry_run = !q->agreed.n,
		.rollback = !q->snapshot,
		.without_folder = true,
		.served = q,
		.said = &said,
	};
	if (d->to ? !str_to_i64(str_of(d->to), &d->release) || d->release < 1 : !q->snapshot)
		return err_set(e, EINVAL, "name a snapshot, or the number of a release");
	rc = deploy_timeout_read(d, e)
	             ?: q->snapshot ? project_restore_run(&c, e)
	                            : deploy_run(d, e);
	if (rc && d->findings.refusals.n)
		err_wrap(e, "%s", arena_cstr(d->a, strs_join(d->a, &d->findings.refusals, '\n')));
	if (rc && (e->code == EIO || e->code == ESTALE)) /* a refusal, and no fault of this node */
		e->code = EBUSY;
	q->plan = arena_str(q->a, buf_as_str(&said));
	deploy_release(d);
	for (size_t i = 0; i < d->checkouts.n; i++)
		file_table_release(&d->checkouts.v[i]->files);
	http_client_release(&d->admin.http);
	arena_release(d->a);
	return rc;
}

static struct str lines(struct arena *a, struct str login, const struct keys_added *k,
                        struct strs managers)
{
	const struct invitee who = { login, k->cloudapi, k->ca_fingerprint, k->client, k->code };

	return str_of(invite_lines(a, who, managers, STR("")));
}

void served_commands_install(void)
{
	static const struct client_code code = { project_return, lines };

	tty_leave_signals();
	client_code = &code;
}
