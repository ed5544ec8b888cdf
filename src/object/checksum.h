/* S3's checksums of objects and parts. Pure.
 *
 * Records hold one as text: "CRC32:y/Q5Jg==". That of a multipart object may be composite, a
 * checksum of its parts' checksums, and then ends in their count: "CRC32:3KhVOA==-2". An open
 * upload holds what it announced: "CRC32:COMPOSITE" or "CRC32:FULL_OBJECT". */
#ifndef OBJECT_CHECKSUM_H
#define OBJECT_CHECKSUM_H

#include "base/arena.h"
#include "codec/crypto/sha256.h"

#define CHECKSUM_COMPOSITE   "COMPOSITE"
#define CHECKSUM_FULL_OBJECT "FULL_OBJECT"

struct checksum_algorithm {
	const char *name, *header, *element;
	size_t bytes;
	uint64_t polynomial; /* of a CRC, reflected */
	uint64_t (*crc)(uint64_t crc, const unsigned char *p, size_t n);
};
extern const struct checksum_algorithm checksum_algorithms[]; /* ends with name NULL */

/* By its name in any case, or that of a record's text. NULL if there is none. */
const struct checksum_algorithm *checksum_algorithm_of(struct str text);
struct str checksum_text(struct arena *a, const struct checksum_algorithm *k, struct str value);
struct str checksum_value(struct str text); /* what follows the colon */
const char *checksum_type(struct str text); /* CHECKSUM_COMPOSITE or CHECKSUM_FULL_OBJECT */
bool checksum_is_valid(struct arena *a, const struct checksum_algorithm *k, struct str base64);

struct checksum {
	const struct checksum_algorithm *algorithm;
	union {
		uint64_t crc;
		br_sha1_context sha1;
		struct sha256 sha256;
	};
};

void checksum_init(struct checksum *c, const struct checksum_algorithm *k);
void checksum_add(struct checksum *c, struct str bytes);
/* As if the `size` bytes that have the checksum `text` were added. Only for a CRC. */
void checksum_join(struct checksum *c, struct str text, int64_t size);
/* Adds the checksum `text` itself, as a composite one wants. */
void checksum_compose(struct checksum *c, struct str text);
struct str checksum_end(struct arena *a, const struct checksum *c); /* as in records */

#endif
