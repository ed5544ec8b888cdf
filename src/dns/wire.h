/* The pieces of a DNS message (RFC 1035 section 4.1), for the files here that write one. */
#ifndef DNS_WIRE_H
#define DNS_WIRE_H

#include "base/buf.h"

#define HEADER    12
#define LABEL_MAX 63
#define CLASS_IN  1

enum { QR = 0x8000, AA = 0x0400, TC = 0x0200, RD = 0x0100, RA = 0x0080 };

static inline uint16_t u16(struct str m, size_t at)
{
	return (uint16_t)((uint8_t)m.p[at] << 8 | (uint8_t)m.p[at + 1]);
}

static inline void put16(struct buf *b, size_t v)
{
	buf_char(b, (char)(v >> 8));
	buf_char(b, (char)v);
}

/* Appends a name, uncompressed. False if it cannot be one. */
bool name_wire(struct str name, struct buf *b);

#endif
