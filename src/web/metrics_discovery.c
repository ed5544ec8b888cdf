/* Service discovery: triton_sd_configs for containers and nodes, http_sd_configs for nodes. */
#include "web/metrics.h"

#include "api/handler.h"
#include "codec/crypto/sha256.h"
#include "codec/json_format.h"
#include "codec/text.h"
#include "codec/uuid.h"
#include "model/container/vm.h"
#include "model/network/cns.h"

#define GROUPS_MAX 100

static struct strs split_groups(struct arena *a, struct str list)
{
	struct strs groups = { 0 };
	struct str name;

	while (groups.n < GROUPS_MAX && text_list_next(&list, &name))
		strs_add(a, &groups, name);
	return groups;
}

static bool in_any(const struct strs *groups, const struct strs *wanted)
{
	for (size_t i = 0; i < wanted->n; i++)
		if (strs_has(groups, wanted->v[i]))
			return true;
	return !wanted->n;
}

int metrics_discover_containers(struct req *r, struct err *e)
{
	struct arena *a = &r->arena;
	struct strs wanted = split_groups(a, req_query(r, "groups"));
	struct buf *out = reply_buf(r, METRICS_BODY_MAX);
	struct containers all = { 0 };
	const char *separator = "";

	if (api_list(r, key_prefix(a, KEY_CONTAINER, who(r)->login), container_brief_fields,
	             sizeof *all.v, &all, e))
		return -1;
	json_printf(out, "{'containers':[");
	for (const struct container *c = all.v; c < all.v + all.n; c++) {
		struct strs groups = split_groups(a, cns_tag(c, "triton.cmon.groups"));

		if (!container_is_running(c) || !in_any(&groups, &wanted) ||
		    !resource_allows(r, "getmachine", "machines", c->id))
			continue;
		json_printf(out,
		            "%s{'vm_uuid':'%.*s','vm_alias':'%.*s','vm_brand':'%s',"
		            "'vm_image_uuid':'%.*s','server_uuid':'%.*s','groups':%s}",
		            separator, STR_ARG(uuid_of_id(a, c->id)), STR_ARG(c->name),
		            container_is_vm(c) ? "kvm" : "lx",
		            STR_ARG(uuid_of_id(a, digest_hex(c->image_id))),
		            STR_ARG(uuid_of_id(a, c->node)), json_strings(a, groups).p);
		separator = ",";
	}
	buf_puts(out, "]}");
	return reply_json(r, 200, out, e);
}

int metrics_discover_nodes(struct req *r, struct err *e)
{
	struct buf *out = reply_buf(r, METRICS_BODY_MAX);
	struct nodes nodes = { 0 };

	if (api_nodes(r, &nodes, e))
		return -1;
	json_printf(out, "{'cns':[");
	for (size_t i = 0; i < nodes.n; i++)
		json_printf(out, "%s{'server_uuid':'%.*s','server_hostname':'%.*s'}", i ? "," : "",
		            STR_ARG(uuid_of_id(&r->arena, nodes.v[i].id)),
		            STR_ARG(nodes.v[i].name));
	buf_puts(out, "]}");
	return reply_json(r, 200, out, e);
}

/* Its peer address with the port that this node's listener has. */
static struct str scrape_address(struct req *r, const struct node *n)
{
	struct str host = str_head(n->address, (size_t)(str_rfind(n->address, ':') + 1));

	return arena_printf(&r->arena, "%.*s%d", STR_ARG(host), api_of(r)->metrics_port);
}

int metrics_node_targets(struct req *r, struct err *e)
{
	struct buf *out = reply_buf(r, METRICS_BODY_MAX);
	struct nodes nodes = { 0 };

	if (api_nodes(r, &nodes, e))
		return -1;
	buf_char(out, '[');
	for (size_t i = 0; i < nodes.n; i++) {
		const struct node *n = &nodes.v[i];
		struct str target =
			nodes.n == 1 || n->worker ? req_header(r, "Host") : scrape_address(r, n);

		json_printf(out, "%s{'targets':['%.*s'],'labels':{'instance':'%.*s'", i ? "," : "",
		            STR_ARG(target), STR_ARG(n->name));
		if (n->worker) /* it does not listen, so this node asks it */
			json_printf(out, ",'__param_id':'%.*s'", STR_ARG(n->id));
		buf_puts(out, "}}");
	}
	buf_char(out, ']');
	return reply_json(r, 200, out, e);
}
