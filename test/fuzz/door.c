/* Any bytes as a label's key or value, as trusted proxies, and as a certificate's secret: what is
 * accepted cannot end a command of HAProxy's, or add one. As a password file, they leave no NUL,
 * which separates files. As a line of the log, they are kept whole or not at all. As a CA's renewal
 * information, they give no time before 1970. */
#include "door/htpasswd.h"
#include "door/log_store.h"
#include "door/renewal_info.h"
#include "door/sites.h"
#include "model/door/route_labels.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n);

static void maps_are_plain(struct arena *a, struct str key, struct str value)
{
	struct pair labels[] = { { STR(LABEL_HTTP_HOST), STR("a.test") }, { key, value } };
	struct buf maps[DOOR_MAPS] = { BUF_INIT(1 << 20), BUF_INIT(1 << 20), BUF_INIT(1 << 20) };
	struct door_site site = { .host = STR("a.test") };
	struct route_requests routes;
	struct err e;

	if (route_labels_parse(a, &(struct container_config){ .labels = { labels, 2 } }, &routes,
	                       &e))
		return;
	site.options = routes.v[0].options;
	if (!door_site_is_valid(&site))
		abort();
	door_maps_write(&(struct mapped_site){ .site = &site, .lines = maps }, 1);
	for (int i = 0; i < DOOR_MAPS; i++) {
		const char *text = arena_cstr(a, buf_as_str(&maps[i]));

		if (strspn(text, "abcdefghijklmnopqrstuvwxyz0123456789.-_~/|+ \n") < maps[i].n ||
		    strstr(text, "\n\n"))
			abort();
		buf_release(&maps[i]);
	}
}

static void proxies_are_plain(struct arena *a, struct str list)
{
	auto_buf map = BUF_INIT(SIZE_MAX);

	door_proxies_map_write(list, &map);
	if (strspn(arena_cstr(a, buf_as_str(&map)), "abcdef0123456789.:/ \n") < map.n)
		abort();
}

static void passwords_and_log(struct arena *a, struct str text)
{
	auto_buf clean = BUF_INIT(SIZE_MAX);
	struct log_store log = { 0 };
	struct str line, found;
	struct err e;

	if ((htpasswd_clean(text, &clean, &e) == 0 && !clean.n) || str_has_nul(buf_as_str(&clean)))
		abort();
	str_cut(text, '\n', &line, &text);
	log_store_add(&log, line);
	found = log_store_find(&log, a, &(struct door_log_call){ 0 });
	if (found.n && !str_eq(str_head(found, found.n - 1), line))
		abort();
	log_store_release(&log);
}

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
	struct pair label = { STR(LABEL_HTTP_HOST), str_make(p, n) };
	auto_buf pem = BUF_INIT(DOOR_PEM_MAX);
	auto_arena a = ARENA_INIT;
	struct route_requests routes;
	int64_t renew_ns;
	struct err e;

	if (route_labels_parse(&a, &(struct container_config){ .labels = { &label, 1 } }, &routes,
	                       &e) == 0)
		for (size_t i = 0; i < routes.v[0].names.n; i++)
			if (strspn(routes.v[0].names.v[i].p,
			           "abcdefghijklmnopqrstuvwxyz0123456789.-*") <
			    routes.v[0].names.v[i].n)
				abort();
	if (renewal_info_time(&a, label.val, STR("id"), &renew_ns, &e) == 0 && renew_ns < 0)
		abort();
	passwords_and_log(&a, label.val);
	maps_are_plain(&a, STR(LABEL_HTTP "path"), label.val);
	maps_are_plain(&a, STR(LABEL_HTTP "allow"), label.val);
	maps_are_plain(&a, STR(LABEL_HTTP_TIMEOUT), label.val);
	maps_are_plain(&a, arena_printf(&a, LABEL_HTTP "%.*s", STR_ARG(label.val)), STR("b.test"));
	proxies_are_plain(&a, label.val);
	if (site_pem_clean(&a, STR("a.test"), label.val, &pem, &e) == 0 &&
	    (str_find_str(buf_as_str(&pem), STR("\n\n")) >= 0 ||
	     str_find(buf_as_str(&pem), ';') >= 0))
		abort();
	return 0;
}
