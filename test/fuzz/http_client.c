/* Any bytes as a Location, as proxy settings and as a DNS response. Nothing is sent. */
#include "fuzz/parts/fuzz.h"

#include "http/client.h"
#include "http/resolve.h"

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
	auto_arena a = ARENA_INIT;
	struct url url = { .scheme = STR("https"), .host = STR("a.test"), .path = STR("/b/c?d") };
	struct str text = str_make(p, n);
	struct strs addresses = { 0 };
	struct http_proxy proxy;
	struct err e;

	if (url_resolve(&a, &url, text, &e) == 0)
		HOLDS(url.path.p[0] == '/' && !strpbrk(arena_cstr(&a, url.path), " \r\n#"),
		      "not a request target");
	proxy_parse(&a, text, &proxy, &e);
	proxy_redact(&a, text);
	proxy_is_bypassed(text, STR("a.test"), 443);
	resolve_parse_response(&a, text, &addresses);
	HOLDS(addresses.n <= RESOLVE_ADDRESSES_MAX, "too many addresses");
	return 0;
}
