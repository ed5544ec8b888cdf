/* Who has access: the list for sshd, and the check that keeps operators from locking themselves
 * out. */
#include "admin/admin.h"

#include "api/audit.h"
#include "model/account/access.h"
#include "model/admin.h"

#include <errno.h>
#include <stdio.h>

static int read_keys(struct req *r, bool for_ssh, struct access_keys *out, struct err *e)
{
	auto_view t = { 0 };
	struct arena *a = &r->arena;
	struct account_keys all = { 0 };

	if (api_view(r, &t, e) ||
	    view_list(&t, a, STR(KEY_ACCOUNT_KEY "/"), account_key_fields, sizeof(*all.v), &all, e))
		return -1;
	*out = (struct access_keys){ arena_new_n(a, struct access_key, all.n), 0 };
	for (const struct account_key *k = all.v; k < all.v + all.n; k++) {
		struct account owner = { 0 };
		int found = view_get(&t, a, key_make(a, KEY_ACCOUNT, k->account), account_fields,
		                     &owner, e);

		if (found < 0)
			return -1;
		/* SSH finds the account by the key alone. A suspended one gets as far as its
		 * refusal, which says so. */
		if (found && !owner.disabled && !(for_ssh ? k->self_service : owner.suspended))
			out->v[out->n++] = (struct access_key){
				.account = k->account,
				.name = k->name,
				.md5 = k->fingerprint,
				.sha256 = k->sha256,
				.line = k->line,
				.operator_ = owner.operator_ && !owner.suspended,
			};
	}
	return 0;
}

int admin_access(struct req *r, struct err *e)
{
	struct access out = { .docker = api_of(r)->docker_endpoint,
		              .ca_pem = api_of(r)->client_cas };

	return read_keys(r, true, &out.keys, e) ? -1 : reply(r, 200, access_fields, &out, e);
}

/* From here on, root's connection has the rights of the SSH client that it has named, and no
 * others (docker/auth.c). */
int admin_access_hand_over(struct req *r, struct err *e)
{
	struct str client = req_header(r, AUDIT_SSH_HEADER), login, rest;

	if (!who(r)->local)
		return err_set(e, EPERM,
		               "only `triton ssh-command` on this node hands over connections");
	if (!str_cut(client, ' ', &login, &rest) || client.n >= sizeof r->conn->ssh_client)
		return err_set(e, EINVAL,
		               "the header " AUDIT_SSH_HEADER " must be ACCOUNT KEY ADDRESS");
	if (req_owner(r, login, e))
		return -1;
	snprintf(r->conn->ssh_client, sizeof r->conn->ssh_client, "%.*s", STR_ARG(client));
	return reply_empty(r, 204, e);
}

int admin_lockout_check(struct req *r, struct str login, struct str key, struct err *e)
{
	struct access_keys all;

	if (who(r)->local)
		return 0;
	if (read_keys(r, false, &all, e))
		return -1;
	for (const struct access_key *k = all.v; k < all.v + all.n; k++) {
		bool named = !key.n || str_eq(key, k->md5) || str_eq(key, k->sha256) ||
		             str_eq(key, k->name);

		if (k->operator_ && !(named && str_eq(k->account, login)))
			return 0;
	}
	return err_set(e, EBUSY,
	               "account %.*s is the last operator with a key; add another first, or do "
	               "this as root on a node",
	               STR_ARG(login));
}
