/* What cloud-init reads. It is written as JSON, which is YAML. */
#include "vm/vmm.h"

#include "codec/base64.h"
#include "codec/json_format.h"
#include "guest/text.h"
#include "model/container/instance.h"

#define FILE_MAX    (8 << 20)
#define SCRIPT_PATH "/var/lib/cloud/scripts/per-boot/triton-user-script"

/* From the instance's metadata, else from `docker run -e`. */
static struct str setting(struct arena *a, const struct vm_config *c, const char *key)
{
	const struct str *json = pairs_get(&c->metadata, str_of(key));
	struct str name, value;

	if (json)
		return scalar_text(a, *json);
	for (size_t i = 0; i < c->env.n; i++)
		if (str_cut(c->env.v[i], '=', &name, &value) && str_is(name, key))
			return value;
	return STR_NONE;
}

static void write_list(struct buf *b, const char *name, const struct str *items, size_t count)
{
	const char *separator = "";

	json_printf(b, "'%s': [", name);
	for (size_t i = 0; i < count; i++)
		if (items[i].n) {
			json_printf(b, "%s'%.*s'", separator, STR_ARG(items[i]));
			separator = ", ";
		}
	buf_char(b, ']');
}

struct strs vmm_seed_keys(struct arena *a, const struct vm_config *c)
{
	struct str given = setting(a, c, VM_KEYS), line;
	struct strs keys = given.p ? (struct strs){ 0 } : c->keys;

	while (given.n && str_next(&given, '\n', &line))
		strs_add(a, &keys, str_trim(line));
	return keys;
}

static struct str meta_data(struct arena *a, const struct vm_config *c)
{
	auto_buf b = BUF_INIT(FILE_MAX);
	struct strs keys = vmm_seed_keys(a, c);

	json_printf(&b, "{'instance-id': '%.*s', 'local-hostname': '%.*s', ", STR_ARG(c->id),
	            STR_ARG(c->hostname));
	write_list(&b, "public-keys", keys.v, keys.n);
	buf_puts(&b, "}\n");
	return arena_str(a, buf_as_str(&b));
}

static struct str install_command(struct arena *a, struct str given)
{
	struct guest_text text = { arena_cstr(a, given), given.n };
	struct str script;

	guest_normalize(&text);
	script = str_make(text.p, text.n);
	if (!str_starts(script, STR("#!")))
		script = arena_printf(a, "#!/bin/sh\n%s", text.p);
	script = base64_encode(a, script);
	return arena_printf(a, "echo %.*s | base64 -d | install -D -m 700 /dev/stdin " SCRIPT_PATH,
	                    STR_ARG(script));
}

/* Only netplan heeds the "from" of a route. The lowest metric (0 for IPv4, 1 for IPv6) wins over
 * the route of any other renderer. A tentative IPv6 address is no source yet, hence the retries. */
static struct str source_command(struct arena *a, struct str gateway, struct str own)
{
	if (!gateway.n || !own.n)
		return STR("");
	return arena_printf(a,
	                    "for try in 1 2 3 4 5; do ip route replace default via %.*s src %.*s "
	                    "metric %d && break; sleep 1; done\n",
	                    STR_ARG(gateway), STR_ARG(own), str_find(own, ':') >= 0);
}

/* `triton ssh` logs in as root. Networks and the script may change between boots. The script comes
 * by a boothook, since a bootcmd in the user's data would replace ours. */
static struct str vendor_data(struct arena *a, const struct vm_config *c)
{
	struct str script = setting(a, c, VM_USER_SCRIPT), routes = STR("");

	for (const struct vm_nic *n = c->nics.v; n < c->nics.v + c->nics.n; n++)
		routes =
			arena_printf(a, "%s%s%s", routes.p, source_command(a, n->gateway, n->own).p,
		                     source_command(a, n->gateway6, n->own6).p);
	return json_format(a,
	                   "#cloud-config-archive\n"
	                   "[{'type': 'text/cloud-config', 'content': "
	                   "'disable_root: false\nupdates: {network: {when: [boot]}}\n'},\n"
	                   " {'type': 'text/cloud-boothook', 'content': '#!/bin/sh\n%s%s%s\n'}]\n",
	                   routes.p, vmm_keys_commands(a, c).p,
	                   script.n ? install_command(a, script).p : "rm -f " SCRIPT_PATH);
}

static void write_route(struct buf *b, const char *to, struct str gateway, struct str source)
{
	if (!gateway.n)
		return;
	json_printf(b, "{'to': '%s', 'via': '%.*s'", to, STR_ARG(gateway));
	if (source.n)
		json_printf(b, ", 'from': '%.*s'", STR_ARG(source));
	buf_char(b, '}');
}

static void write_nic(struct arena *a, struct buf *b, const struct vm_config *c,
                      const struct vm_nic *n)
{
	const struct str addresses[] = {
		n->address,
		n->address6,
		n->own.n ? arena_printf(a, "%.*s/32", STR_ARG(n->own)) : STR_NONE,
		n->own6.n ? arena_printf(a, "%.*s/128", STR_ARG(n->own6)) : STR_NONE,
	};

	json_printf(b, "'eth%d': {'set-name': 'eth%d', 'match': {'macaddress': '%.*s'}, ",
	            (int)n->slot, (int)n->slot, STR_ARG(n->mac));
	write_list(b, "addresses", addresses, sizeof addresses / sizeof *addresses);
	json_printf(b, ", 'mtu': %d, 'routes': [", (int)n->mtu);
	write_route(b, "0.0.0.0/0", n->gateway, n->own);
	buf_puts(b, n->gateway.n && n->gateway6.n ? ", " : "");
	write_route(b, "::/0", n->gateway6, n->own6);
	json_printf(b, "], 'nameservers': {");
	write_list(b, "addresses", c->resolvers.v, c->resolvers.n);
	buf_puts(b, ", ");
	write_list(b, "search", c->search.v, c->search.n);
	buf_puts(b, "}}");
}

static struct str network_config(struct arena *a, const struct vm_config *c)
{
	auto_buf b = BUF_INIT(FILE_MAX);

	json_printf(&b, "{'version': 2, 'ethernets': {");
	for (size_t i = 0; i < c->nics.n; i++) {
		buf_puts(&b, i ? ", " : "");
		write_nic(a, &b, c, &c->nics.v[i]);
	}
	buf_puts(&b, "}}\n");
	return arena_str(a, buf_as_str(&b));
}

struct pairs vmm_seed(struct arena *a, const struct vm_config *c)
{
	struct pairs files = { 0 };

	pairs_add(a, &files, STR("meta-data"), meta_data(a, c));
	pairs_add(a, &files, STR("user-data"), setting(a, c, VM_USER_DATA));
	pairs_add(a, &files, STR("vendor-data"), vendor_data(a, c));
	pairs_add(a, &files, STR("network-config"), network_config(a, c));
	return files;
}
