/* JSON from a printf format, for shapes too small for a field table. As in QEMU's
 * qobject_from_jsonf(), strings stand in single quotes:
 *
 *     json_printf(b, "{'name':'%.*s','size':%lld,'ok':%s}", STR_ARG(name), size,
 * JSON_BOOL_ARG(ok));
 *
 * Everything between the quotes is escaped. An argument outside them must be JSON already.
 * The conversions are %s, %.*s, %d, %lld and %zu. */
#ifndef CODEC_JSON_FORMAT_H
#define CODEC_JSON_FORMAT_H

#include "codec/json.h"

#define JSON_BOOL_ARG(value) ((value) ? "true" : "false")

__attribute__((format(printf, 2, 3))) void json_printf(struct buf *b, const char *format, ...);
/* A NUL follows the last byte of what these two return. */
__attribute__((format(printf, 2, 3))) struct str json_format(struct arena *a, const char *format,
                                                             ...);
struct str json_strings(struct arena *a, struct strs list); /* an array */

#endif
