/* SNTP packets (RFC 4330). Pure. */
#ifndef BOOT_SNTP_H
#define BOOT_SNTP_H

#include "base/str.h"

#define SNTP_BYTES 48

/* The nonce stands in for the transmit time, which the server echoes. */
void sntp_request(uint8_t packet[SNTP_BYTES], uint64_t nonce);

/* How far the server is ahead of this machine. False: not a usable answer to that request. */
bool sntp_offset(struct str reply, uint64_t nonce, int64_t sent_ns, int64_t received_ns,
                 int64_t *offset_ns);

#endif
