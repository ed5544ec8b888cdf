#include "boot/sntp.h"

#include "base/clock.h"

#include <endian.h>

#define UNIX_EPOCH 2208988800u

enum { STRATUM = 1, ORIGINATE = 24, RECEIVE = 32, TRANSMIT = 40 }; /* offsets */
enum { VERSION = 4, MODE_CLIENT = 3, MODE_SERVER = 4, LEAP_UNSYNCHRONIZED = 3 };

void sntp_request(uint8_t packet[SNTP_BYTES], uint64_t nonce)
{
	memset(packet, 0, SNTP_BYTES);
	packet[0] = VERSION << 3 | MODE_CLIENT;
	memcpy(packet + TRANSMIT, &nonce, sizeof(nonce));
}

/* 0: not set. The seconds wrap in 2036, and so does the subtraction: this is right until 2106. */
static int64_t timestamp_ns(const uint8_t *p)
{
	uint64_t t;

	memcpy(&t, p, sizeof(t));
	t = be64toh(t);

	int64_t seconds = (uint32_t)(t >> 32) - UNIX_EPOCH;

	return t ? seconds * NS_PER_SECOND + (int64_t)((t & UINT32_MAX) * NS_PER_SECOND >> 32) : 0;
}

bool sntp_offset(struct str reply, uint64_t nonce, int64_t sent_ns, int64_t received_ns,
                 int64_t *offset_ns)
{
	const uint8_t *p = (const uint8_t *)reply.p;

	if (reply.n < SNTP_BYTES || (p[0] & 7) != MODE_SERVER || p[0] >> 6 == LEAP_UNSYNCHRONIZED ||
	    p[STRATUM] < 1 || p[STRATUM] > 15 || memcmp(p + ORIGINATE, &nonce, sizeof(nonce)))
		return false;

	int64_t arrived = timestamp_ns(p + RECEIVE), left = timestamp_ns(p + TRANSMIT);

	*offset_ns = (arrived - sent_ns) / 2 + (left - received_ns) / 2;
	return arrived && left;
}
