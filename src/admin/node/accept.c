/* GET /triton/v1/waiting and POST /triton/v1/waiting/{code}: machines without a token. */
#include "admin/admin.h"

#include "api/handler.h"
#include "base/agreed_time.h"
#include "base/clock.h"
#include "codec/text.h"
#include "model/admin.h"
#include "model/node/node_kind.h"
#include "model/node/waiting.h"

#include <errno.h>
#include <stdlib.h>

#define ASK_MS           3000
#define JOIN_MS          20000
#define ACCEPTED_MINUTES 10

static int compare_names(const void *a, const void *b)
{
	return node_name_compare(((const struct waiting *)a)->name,
	                         ((const struct waiting *)b)->name);
}

/* A node that does not respond could not admit its machines either. */
static void ask_node(struct req *r, struct str id, struct waiting_list *out)
{
	struct arena *a = &r->arena;
	struct waiting_report report = { 0 };
	struct ipc_call call = { .op = OP_WAITING,
		                 .out_fields = waiting_report_fields,
		                 .out = &report,
		                 .timeout_ms = ASK_MS };
	struct err ignored;

	if (str_eq(id, api_of(r)->node_id) ? ipc_call(api_of(r)->peer, a, &call, &ignored)
	                                   : api_ask(r, a, id, &call, &ignored))
		return;
	for (size_t i = 0; i < report.machines.n; i++)
		ARENA_APPEND(a, out, report.machines.v[i]);
}

static int ask_all(struct req *r, struct waiting_list *out, struct err *e)
{
	struct nodes nodes = { 0 };

	if (api_nodes(r, &nodes, e))
		return -1;
	for (size_t i = 0; i < nodes.n; i++)
		if (!node_is_lost(&nodes.v[i]) && node_is_manager(&nodes.v[i]))
			ask_node(r, nodes.v[i].id, out);
	if (out->n)
		qsort(out->v, out->n, sizeof(*out->v), compare_names);
	return 0;
}

int admin_waiting(struct req *r, struct err *e)
{
	struct waiting_list all = { 0 };

	return ask_all(r, &all, e) ?: reply_array(r, waiting_fields, sizeof *all.v, &all, e);
}

static int find_machine(struct req *r, struct str typed, struct waiting *out, struct err *e)
{
	struct waiting_list all = { 0 };

	if (ask_all(r, &all, e))
		return -1;
	for (size_t i = 0; i < all.n; i++) {
		if (!join_code_matches(all.v[i].code, typed))
			continue;
		if (out->key.n && !str_eq(out->key, all.v[i].key))
			return err_set(
				e, EEXIST,
				"two machines show this code, so one is forged; join with a token");
		*out = all.v[i];
	}
	if (!out->key.n)
		return err_set(
			e, ENOENT,
			"no waiting machine has the code %.*s; `triton node accept` lists them",
			STR_ARG(str_head(typed, 40)));
	return 0;
}

/* Sets w->name and w->role to what the machine was given. */
static int wait_for_join(struct req *r, struct waiting *w, struct err *e)
{
	struct str key = key_make(&r->arena, KEY_JOIN_TOKEN, w->key);

	for (int64_t until = clock_mono_ms() + JOIN_MS; clock_mono_ms() < until;) {
		auto_view t = { 0 };
		struct join_token token = { 0 };
		struct node n = { 0 };
		int64_t seen;

		if (api_view(r, &t, e) ||
		    view_get(&t, &r->arena, key, join_token_fields, &token, e) < 0)
			return -1;
		if (token.used.ns) {
			if (admin_node_find(r, &t, token.name, &n, e))
				return -1;
			w->name = token.name;
			w->role = node_kind_name(&n);
			return 0;
		}
		seen = view_revision(&t);
		view_end(&t);
		if (api_wait(r, seen, e))
			return -1;
	}
	return err_set(e, ETIMEDOUT,
	               "%.*s is accepted for %d minutes but has not joined; see its console",
	               STR_ARG(w->name), ACCEPTED_MINUTES);
}

int admin_accept(struct req *r, struct err *e)
{
	struct waiting w = { 0 };
	struct join_token token = { .for_key = true, .created.ns = agreed_now_ns() };

	token.role = req_query(r, "role");
	if (find_machine(r, text_value(req_var(r, "code")), &w, e))
		return -1;
	token.hash = w.key;
	token.expires.ns = token.created.ns + ACCEPTED_MINUTES * NS_PER_MINUTE;
	if (api_command(r, CMD_TOKEN_CREATE, join_token_fields, &token, NULL, NULL, e) ||
	    wait_for_join(r, &w, e))
		return -1;
	return reply(r, 200, waiting_fields, &w, e);
}
