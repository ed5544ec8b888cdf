#include "codec/proto.h"

#include "base/clock.h"

#include <errno.h>
#include <pb_decode.h>
#include <pb_encode.h>

struct timestamp {
	int64_t seconds, nanos;
};
static const struct field timestamp_fields[] = {
	PROTO(1, timestamp, seconds),
	PROTO(2, timestamp, nanos),
	FIELD_END,
};
static const struct field pair_fields[] = { PROTO(1, pair, key), PROTO(2, pair, val), FIELD_END };
const struct field proto_string_fields[] = { PROTO(1, pair, key), FIELD_END };

/* 0 if the field is not repeated. */
static size_t item_size(const struct field *f)
{
	switch (f->kind) {
	case F_STRS:
		return sizeof(struct str);
	case F_PAIRS:
		return sizeof(struct pair);
	case F_LIST:
		return f->size;
	default:
		return 0;
	}
}

/* --- decoding --- */

struct decoder {
	struct arena *a;
	size_t items;
};

struct value {
	const struct field *field; /* NULL: unknown */
	uint64_t number;
	struct str bytes;
};

static bool next_value(struct str *rest, const struct field *f, struct value *v)
{
	pb_istream_t in = pb_istream_from_buffer((const pb_byte_t *)rest->p, rest->n);
	pb_wire_type_t type;
	bool eof, is_number;
	uint32_t tag;

	if (!pb_decode_tag(&in, &type, &tag, &eof))
		return false;
	while (f->kind != F_END && f->tag != tag)
		f++;
	*v = (struct value){ .field = f->kind == F_END ? NULL : f };
	is_number = f->kind == F_BOOL || f->kind == F_I64;
	if (v->field && type != (is_number ? PB_WT_VARINT : PB_WT_STRING))
		return false;
	if (!(v->field ? pb_decode_varint(&in, &v->number) : pb_skip_field(&in, type)))
		return false;
	*rest = str_drop(*rest, rest->n - in.bytes_left);
	if (!v->field || is_number)
		return true;
	v->bytes = str_head(*rest, v->number);
	*rest = str_drop(*rest, v->number);
	return v->bytes.n == v->number;
}

static bool decode(struct decoder *d, struct str bytes, const struct field *table, char *out);

static bool store(struct decoder *d, const struct value *v, void *to)
{
	const struct field *f = v->field;
	struct field_list *list = to;
	struct timestamp t = { 0 };

	if (item_size(f))
		to = (char *)list->v + list->n++ * item_size(f);
	switch (f->kind) {
	case F_BOOL:
		*(bool *)to = v->number;
		return true;
	case F_I64:
		*(uint64_t *)to = v->number;
		return true;
	case F_STR:
	case F_STRS:
		*(struct str *)to = v->bytes;
		return true;
	case F_PAIRS:
		*(struct pair *)to = (struct pair){ STR(""), STR("") };
		return decode(d, v->bytes, pair_fields, to);
	case F_OBJ:
	case F_LIST:
		return decode(d, v->bytes, f->sub, memset(to, 0, f->size));
	case F_TIME:
		if (!decode(d, v->bytes, timestamp_fields, (char *)&t))
			return false;
		*(uint64_t *)to = (uint64_t)t.seconds * NS_PER_SECOND + (uint64_t)t.nanos;
		return true;
	default:
		return false;
	}
}

/* The first pass counts the items of lists. Only tables nest, so the depth is bounded. */
static bool decode(struct decoder *d, struct str bytes, const struct field *table, char *out)
{
	struct value v;

	for (struct str rest = bytes; rest.n;) {
		if (!next_value(&rest, table, &v))
			return false;
		if (!v.field || !item_size(v.field))
			continue;
		if (++d->items > PROTO_ITEMS_MAX)
			return false;
		((struct field_list *)(out + v.field->off))->n++;
	}
	for (const struct field *f = table; f->kind != F_END; f++) {
		struct field_list *list = item_size(f) ? (void *)(out + f->off) : NULL;

		if (list && list->n)
			*list = (struct field_list){ arena_array(d->a, list->n, item_size(f)), 0 };
	}
	while (bytes.n)
		if (!next_value(&bytes, table, &v) ||
		    (v.field && !store(d, &v, out + v.field->off)))
			return false;
	return true;
}

int proto_decode(struct arena *a, struct str bytes, const struct field *f, void *out, struct err *e)
{
	struct decoder d = { .a = a };

	if (decode(&d, bytes, f, out))
		return 0;
	if (d.items > PROTO_ITEMS_MAX)
		return err_set(e, EBADMSG, "a message has more than %d items", PROTO_ITEMS_MAX);
	return err_set(e, EBADMSG, "malformed protobuf message");
}

/* --- encoding --- */

static void put_head(struct buf *b, uint32_t tag, pb_wire_type_t type, uint64_t number)
{
	pb_byte_t head[16];
	pb_ostream_t out = pb_ostream_from_buffer(head, sizeof(head));

	if (pb_encode_tag(&out, type, tag) && pb_encode_varint(&out, number))
		buf_add(b, head, out.bytes_written);
}

static void put_bytes(struct buf *b, uint32_t tag, struct str bytes)
{
	put_head(b, tag, PB_WT_STRING, bytes.n);
	buf_str(b, bytes);
}

void proto_embed(struct buf *b, uint32_t tag, const struct field *f, const void *in)
{
	auto_buf inner = BUF_INIT(b->max);

	proto_encode(&inner, f, in);
	put_bytes(b, tag, buf_as_str(&inner));
	b->overflow |= inner.overflow;
}

static void put_value(struct buf *b, const struct field *f, const void *value)
{
	const int64_t *ns = value;

	if (f->kind == F_BOOL)
		put_head(b, f->tag, PB_WT_VARINT, 1);
	else if (f->kind == F_I64)
		put_head(b, f->tag, PB_WT_VARINT, *(const uint64_t *)value);
	else if (f->kind == F_STR || f->kind == F_STRS)
		put_bytes(b, f->tag, *(const struct str *)value);
	else if (f->kind == F_TIME)
		proto_embed(b, f->tag, timestamp_fields,
		            &(struct timestamp){ *ns / NS_PER_SECOND, *ns % NS_PER_SECOND });
	else
		proto_embed(b, f->tag, f->kind == F_PAIRS ? pair_fields : f->sub, value);
}

void proto_encode(struct buf *b, const struct field *f, const void *in)
{
	for (; f->kind != F_END; f++) {
		const void *value = (const char *)in + f->off;
		const struct field_list *list = value;

		if (!item_size(f) && !field_is_zero(f, in))
			put_value(b, f, value);
		for (size_t i = 0; item_size(f) && i < list->n; i++)
			put_value(b, f, (const char *)list->v + i * item_size(f));
	}
}

struct str proto_bytes(struct arena *a, const struct field *f, const void *in)
{
	auto_buf b = BUF_INIT(SIZE_MAX / 4);

	proto_encode(&b, f, in);
	return arena_str(a, buf_as_str(&b));
}
