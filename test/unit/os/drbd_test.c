#include "os/drbd.h"

#include "unit/test.h"

static const char proc[] =
	"version: 8.4.11 (api:1/proto:86-101)\n"
	"srcversion: 0000\n\n"
	"7800: cs:WFConnection ro:Primary/Unknown ds:UpToDate/DUnknown C s---d-\n"
	"    ns:8 nr:0 dw:8 dr:0 al:1 bm:0 lo:0 pe:0 ua:0 ap:1 ep:1 wo:f oos:0\n"
	"7801: cs:SyncTarget ro:Secondary/Primary ds:Inconsistent/UpToDate C r--u--\n"
	"    ns:0 nr:4 dw:4 dr:0 al:0 bm:0 lo:0 pe:0 ua:0 ap:0 ep:1 wo:f oos:2048\n"
	"\t[=>..................] sync'ed: 12.5% (2048/2340)K\n"
	"7802: cs:Unconfigured\n"
	"7803: cs:Connected ro:Primary/Secondary ds:UpToDate/Diskless C r-p---\n"
	"    ns:0 nr:0 dw:0 dr:0 al:0 bm:0 lo:0 pe:0 ua:0 ap:0 ep:1 wo:f oos:4\n"
	"7804: cs:StandAlone ro:Secondary/Unknown ds:Outdated/DUnknown   r----s\n"
	"    ns:0 nr:0 dw:0 dr:0 al:0 bm:0 lo:0 pe:0 ua:0 ap:0 ep:1 wo:f oos:0\n";

TEST(each_device_has_its_own_status)
{
	struct drbd_status s = drbd_status(str_of(proc), 7800);

	CHECK(s.exists && s.primary && s.frozen && s.link == DRBD_CONNECTING);
	CHECK(s.disk == DRBD_UP_TO_DATE && s.peer_disk == DRBD_STALE);
	s = drbd_status(str_of(proc), 7801);
	CHECK(!s.primary && !s.frozen && s.link == DRBD_RESYNC && s.disk == DRBD_STALE);
	CHECK_INT(s.unsynced, 2 << 20);
	CHECK(s.paused && !s.paused_by_peer);
	s = drbd_status(str_of(proc), 7802);
	CHECK(s.exists && s.link == DRBD_STANDALONE && s.disk == DRBD_DISKLESS && !s.unsynced);
	s = drbd_status(str_of(proc), 7803);
	CHECK(s.link == DRBD_CONNECTED && s.peer_disk == DRBD_DISKLESS);
	CHECK(!s.paused && s.paused_by_peer);
	s = drbd_status(str_of(proc), 7804);
	CHECK(!s.frozen && s.link == DRBD_STANDALONE && s.disk == DRBD_STALE);
	CHECK(!drbd_status(str_of(proc), 780).exists && !drbd_status(STR(""), 7800).exists);
}

TEST(a_text_that_is_cut_short_never_shows_a_current_peer)
{
	for (size_t n = 0; n < sizeof proc; n++)
		for (int minor = 7800; minor <= 7804; minor += minor == 7800 ? 2 : 1)
			CHECK(drbd_status(str_make(proc, n), minor).peer_disk < DRBD_CONSISTENT);
}
