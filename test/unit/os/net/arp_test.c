#include "os/net/arp.h"

#include "unit/test.h"

#define FORMAT "\0\1\10\0\6\4\0"
#define MAC    "\2\0\0\0\0\1"

TEST(arp_tells_claims_and_replies_from_ordinary_traffic)
{
	struct str probe = STR(FORMAT "\1" MAC "\0\0\0\0v\0\0\0\1\2\12\0\0\5");
	struct arp_event ev = arp_decode(probe);

	CHECK(ev.kind == ARP_CLAIM && ev.epoch == 258 && ip_v4(ev.ip) == 0x0a000005);
	ev = arp_decode(STR(FORMAT "\1" MAC "\12\0\0\5\377\377\377\377\377\377\12\0\0\5"));
	CHECK(ev.kind == ARP_CLAIM && ev.epoch == 0);
	ev = arp_decode(STR(FORMAT "\2" MAC "\12\0\0\5" MAC "\0\0\0\0"));
	CHECK(ev.kind == ARP_TAKEN && ip_v4(ev.ip) == 0x0a000005 && ev.mac.b[5] == 1);
	CHECK(arp_decode(STR(FORMAT "\2" MAC "\12\0\0\5" MAC "\12\0\0\1")).kind == ARP_OTHER);
	for (size_t n = 0; n < probe.n; n++)
		CHECK(arp_decode(str_head(probe, n)).kind == ARP_OTHER);
}
