/* Any bytes as a label's names, path or subnets, and as a certificate's secret: what is accepted
 * cannot end a command of HAProxy's, or add one. */
#include "door/sites.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n);

static void maps_are_plain(struct arena *a, struct str key, struct str value)
{
	struct pair labels[] = { { STR(LABEL_HTTP_HOST), STR("a.test") }, { key, value } };
	struct buf maps[DOOR_MAPS] = { BUF_INIT(1 << 20), BUF_INIT(1 << 20), BUF_INIT(1 << 20) };
	struct door_site site = { .host = STR("a.test") };
	struct route_request route;
	struct err e;

	if (route_request_parse(a, &(struct container_config){ .labels = { labels, 2 } }, &route,
	                        &e))
		return;
	site.options = route.options;
	if (!door_site_is_valid(&site))
		abort();
	door_maps_write(&(struct mapped_site){ .site = &site }, 1, maps);
	for (int i = 0; i < DOOR_MAPS; i++) {
		const char *text = arena_cstr(a, buf_as_str(&maps[i]));

		if (strspn(text, "abcdefghijklmnopqrstuvwxyz0123456789.-_~/|+ \n") < maps[i].n ||
		    strstr(text, "\n\n"))
			abort();
		buf_release(&maps[i]);
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
	struct pair label = { STR(LABEL_HTTP_HOST), str_make(p, n) };
	auto_buf pem = BUF_INIT(DOOR_PEM_MAX);
	auto_arena a = ARENA_INIT;
	struct route_request route;
	struct err e;

	if (route_request_parse(&a, &(struct container_config){ .labels = { &label, 1 } }, &route,
	                        &e) == 0)
		for (size_t i = 0; i < route.names.n; i++)
			if (strspn(route.names.v[i].p, "abcdefghijklmnopqrstuvwxyz0123456789.-") <
			    route.names.v[i].n)
				abort();
	maps_are_plain(&a, STR(LABEL_HTTP "path"), label.val);
	maps_are_plain(&a, STR(LABEL_HTTP "allow"), label.val);
	if (site_pem_clean(&a, STR("a.test"), label.val, &pem, &e) == 0 &&
	    (str_find_str(buf_as_str(&pem), STR("\n\n")) >= 0 ||
	     str_find(buf_as_str(&pem), ';') >= 0))
		abort();
	return 0;
}
