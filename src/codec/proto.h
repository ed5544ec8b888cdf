/* Protocol Buffers to and from structs, by field tables whose tags are the field numbers. nanopb
 * reads and writes the wire format. struct pairs is a map of strings, struct field_time a
 * Timestamp, and an embedded message may be kept undecoded in a struct str. Nothing blocks. */
#ifndef CODEC_PROTO_H
#define CODEC_PROTO_H

#include "codec/field.h"

#define PROTO_ITEMS_MAX 20000 /* of all repeated fields of a message together */

#define PROTO(tag, type, member)             FIELD(tag, type, member, #member, 0)
#define PROTO_OBJ(tag, type, member, fields) FIELD_OBJ(tag, type, member, #member, 0, fields)
#define PROTO_LIST(tag, type, member, fields) \
	FIELD_LIST(tag, type, member, #member, 0, fields, *((struct type *)0)->member.v)

/* `out` is zeroed by the caller. Its strings point into `bytes`, and its lists live in `a`. Unknown
 * fields are skipped. Errors: EBADMSG. */
int proto_decode(struct arena *a, struct str bytes, const struct field *f, void *out,
                 struct err *e);

/* Both append, and leave out zero values. */
void proto_encode(struct buf *b, const struct field *f, const void *in);
/* The message as field `tag` of an enclosing one. */
void proto_embed(struct buf *b, uint32_t tag, const struct field *f, const void *in);
struct str proto_bytes(struct arena *a, const struct field *f, const void *in);

/* A message whose field 1 is all that matters; the struct is a struct str. */
extern const struct field proto_string_fields[];

#endif
