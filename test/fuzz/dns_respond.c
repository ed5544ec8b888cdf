/* Any bytes as a query to --dns, and as the values of its flags. */
#include "dns/config.h"
#include "dns/respond.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
	auto_arena a = ARENA_INIT;
	struct str input = str_make(p, n);
	struct dns_config config;
	struct zone z = { .serial = 7 };
	struct err e;

	dns_config_parse(&a, STR("z"), input, STR_NONE, &config, &e);
	dns_config_parse(&a, STR("z"), STR_NONE, input, &config, &e);
	zone_add_apex(&z, STR("z"), &(struct strs){ &STR("ns.z"), 1 });
	zone_add(&z, input, 0, (struct zone_record){ .type = DNS_SRV, .data.target = input });
	for (uint32_t i = 0; i < 40; i++)
		zone_add_address(&z, STR("a.b.z"), 0, ip_of_v4(i));
	for (unsigned i = 0; i < 8; i++) {
		struct dns_client c = { .tcp = i & 1, .may_transfer = i & 2, .throttled = i & 4 };
		auto_buf out = BUF_INIT(1 << 20);

		dns_respond(&z, input, c, &out);
		if (!c.tcp && out.n > (c.throttled ? n : DNS_EDNS_MAX))
			abort();
	}
	zone_release(&z);
	return 0;
}
