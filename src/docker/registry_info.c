/* RegistryConfig of `docker info`: the mirrors and insecure registries of the answering node. */
#include "docker/render.h"

#include "codec/json_format.h"
#include "image/egress.h"

static void put_index(struct arena *a, struct buf *b, const struct egress *settings,
                      struct str name)
{
	struct strs mirrors = { 0 };
	struct mirror m;

	for (size_t i = 0; i < settings->mirrors.n; i++)
		if (mirror_parse(a, settings->mirrors.v[i], &m, NULL) == 0 &&
		    str_eq(m.registry, name))
			strs_add(a, &mirrors, m.text);
	json_printf(b, "'%.*s':{'Name':'%.*s','Mirrors':%s,'Secure':%s,'Official':%s}",
	            STR_ARG(name), STR_ARG(name), json_strings(a, mirrors).p,
	            JSON_BOOL_ARG(!strs_has(&settings->insecure, name)),
	            JSON_BOOL_ARG(str_is(name, "docker.io")));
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
	for (size_t i = 0; i < names.n; i++) {
		buf_puts(&b, i ? "," : "");
		put_index(a, &b, settings, names.v[i]);
	}
	return json_format(a, "{'InsecureRegistryCIDRs':%s,'IndexConfigs':{%.*s},'Mirrors':%s}",
	                   json_strings(a, networks).p, STR_ARG(buf_as_str(&b)),
	                   json_strings(a, settings->mirrors).p);
}
