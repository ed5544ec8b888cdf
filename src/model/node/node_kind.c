#include "model/node/node_kind.h"

#include "base/ip.h"

#include <unistd.h>

const struct field node_kind_change_fields[] = {
	FIELD(1, node_kind_change, id, "id", 0),
	FIELD(2, node_kind_change, worker, "worker", 0),
	FIELD_END,
};

const struct field commit_permit_fields[] = {
	FIELD(1, commit_permit, container, "container", 0),
	FIELD(2, commit_permit, ref, "ref", 0),
	FIELD(3, commit_permit, expires, "expires", 0),
	FIELD(4, commit_permit, node, "node", 0),
	FIELD(5, commit_permit, step, "step", 0),
	FIELD_END,
};

const struct field reseal_call_fields[] = {
	FIELD(1, reseal_call, point, "point", 0),
	FIELD(2, reseal_call, account, "account", 0),
	FIELD(3, reseal_call, container, "container", 0),
	FIELD(4, reseal_call, key, "key", 0),
	FIELD_END,
};

struct str node_kind_name(const struct node *n)
{
	if (n->worker)
		return n->runs_as_worker ? STR("worker") : STR("demoting");
	return n->runs_as_worker ? STR("promoting") : STR("manager");
}

bool data_dir_is_workers(int data_dir)
{
	return faccessat(data_dir, WORKER_MARKER, F_OK, 0) == 0;
}

struct str node_deputy(const struct nodes *all, struct str id)
{
	struct str first = STR_NONE;

	for (const struct node *n = all->v; n < all->v + all->n; n++) {
		if (!node_is_manager(n) || (str_is(n->state, "lost") && !str_eq(n->id, id)))
			continue;
		if (str_cmp(n->id, id) >= 0)
			return n->id;
		if (!first.n)
			first = n->id;
	}
	return first;
}

struct str node_host(const struct node *n)
{
	struct str host, rest;
	struct ip ip;

	str_cut(pairs_value(&n->labels, "triton.cns.address"), ',', &host, &rest);
	if (ip_parse(str_trim(host), &ip))
		return str_trim(host);
	if (host_port_cut(n->address, &host, &rest) && host.n && !str_starts(host, STR("127.")) &&
	    !str_is(host, "::1"))
		return host;
	return n->other_ips.n ? n->other_ips.v[0] : STR("127.0.0.1");
}
