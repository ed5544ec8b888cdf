#include "node/busy.h"

#include "codec/rec.h"
#include "model/barrier.h"
#include "node/image/fetch.h"
#include "node/network/remotes.h"
#include "node/network/sync.h"

#include <stdlib.h>

#define SCHEDULER_MS 500 /* less than the caller waits for this node */

struct question {
	struct ipc_token *token;
	struct node_busy answer;
};

/* A container that its policy restarts may exit again and again. */
static bool has_exits(struct node_role *n, struct str account)
{
	struct list *pos, *tmp;

	list_each(pos, tmp, &n->not_running)
	{
		const struct local *l = list_entry(pos, struct local, not_running);

		if (l->phase == ENDING && !l->rec.restart_count &&
		    (!account.n || str_eq(l->account, account)))
			return true;
	}
	return false;
}

static void scheduler_answered(void *ctx, struct arena *a, struct ipc_msg *m, const struct err *e)
{
	struct question *q = ctx;
	struct node_busy its = { 0 };

	(void)e;
	q->answer.scheduling =
		!m || rec_decode(a, m->body, node_busy_fields, &its, NULL) || its.scheduling;
	ipc_token_reply(q->token, node_busy_fields, &q->answer, NULL, 0);
	free(q);
}

int op_busy(struct ipc_req *r, void *in, struct err *e)
{
	const struct busy_call *call = in;
	struct node_role *n = r->ctx;
	struct question *q;
	const struct node_busy answer = {
		.behind = n->scanned < call->revision,
		.exits = has_exits(n, call->account),
		.networks = net_is_behind(n, call->account) || firewall_is_behind(call->account) ||
		            balance_is_behind(call->account),
		.scheduling = call->leads,
		.copying = n->copies_timer.slot || n->holdings_in_flight || fetch_is_active(n),
	};

	(void)e;
	if (!call->leads || !n->scheduler)
		return ipc_reply(r, node_busy_fields, &answer, NULL, 0);
	q = or_die(malloc(sizeof *q));
	*q = (struct question){ ipc_defer(r), answer };
	ipc_chan_request(n->scheduler, OP_BUSY, busy_call_fields, call, NULL, 0, SCHEDULER_MS,
	                 scheduler_answered, q);
	return 0;
}
