#include "docker/registry_info.h"

#include "codec/json.h"
#include "image/egress.h"

static void put_strings(struct buf *b, struct strs list)
{
	buf_char(b, '[');
	for (size_t i = 0; i < list.n; i++) {
		buf_puts(b, i ? "," : "");
		json_quote(b, list.v[i]);
	}
	buf_char(b, ']');
}

static void put_index(struct arena *a, struct buf *b, const struct egress *settings,
                      struct str name)
{
	struct strs mirrors = { 0 };
	struct mirror m;

	for (size_t i = 0; i < settings->mirrors.n; i++)
		if (mirror_parse(a, settings->mirrors.v[i], &m, NULL) == 0 &&
		    str_eq(m.registry, name))
			strs_add(a, &mirrors, m.text);
	json_quote(b, name);
	buf_puts(b, ":{\"Name\":");
	json_quote(b, name);
	buf_puts(b, ",\"Mirrors\":");
	put_strings(b, mirrors);
	buf_printf(b, ",\"Secure\":%s,\"Official\":%s}",
	           strs_has(&settings->insecure, name) ? "false" : "true",
	           str_is(name, "docker.io") ? "true" : "false");
}

struct str registry_info_json(struct arena *a, const struct egress *settings)
{
	struct strs networks = { 0 }, names = { 0 };
	auto_buf b = BUF_INIT(16 << 20);
	struct cidr network;

	strs_add(a, &networks, STR("127.0.0.0/8"));
	strs_add(a, &networks, STR("::1/128"));
	strs_add(a, &names, STR("docker.io"));
	for (size_t i = 0; i < settings->insecure.n; i++) {
		struct str entry = settings->insecure.v[i];
		struct strs *list = cidr_parse(entry, &network) ? &networks : &names;

		if (!strs_has(list, entry))
			strs_add(a, list, entry);
	}
	buf_puts(&b, "{\"InsecureRegistryCIDRs\":");
	put_strings(&b, networks);
	buf_puts(&b, ",\"IndexConfigs\":{");
	for (size_t i = 0; i < names.n; i++) {
		buf_puts(&b, i ? "," : "");
		put_index(a, &b, settings, names.v[i]);
	}
	buf_puts(&b, "},\"Mirrors\":");
	put_strings(&b, settings->mirrors);
	buf_char(&b, '}');
	return arena_str(a, buf_as_str(&b));
}
