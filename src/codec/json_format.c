#include "codec/json_format.h"

#include <assert.h>

static bool skip(const char **format, const char *word)
{
	bool found = strncmp(*format, word, strlen(word)) == 0;

	*format += found ? strlen(word) : 0;
	return found;
}

static void json_vprintf(struct buf *b, const char *format, va_list args)
{
	auto_buf string = BUF_INIT(SIZE_MAX);
	struct buf *to = b;

	while (*format) {
		size_t n = strcspn(format, "'%");

		buf_add(to, format, n);
		format += n;
		if (skip(&format, "'")) {
			if (to != b)
				json_quote(b, buf_as_str(&string));
			string.n = 0;
			to = to == b ? &string : b;
		} else if (skip(&format, "%.*s")) {
			n = (size_t)va_arg(args, int);
			buf_add(to, va_arg(args, const char *), n);
		} else if (skip(&format, "%s")) {
			buf_puts(to, va_arg(args, const char *));
		} else if (skip(&format, "%d")) {
			buf_printf(to, "%d", va_arg(args, int));
		} else if (skip(&format, "%lld")) {
			buf_printf(to, "%lld", va_arg(args, long long));
		} else if (skip(&format, "%zu")) {
			buf_printf(to, "%zu", va_arg(args, size_t));
		} else {
			assert(!*format);
		}
	}
	assert(to == b);
}

void json_printf(struct buf *b, const char *format, ...)
{
	va_list args;

	va_start(args, format);
	json_vprintf(b, format, args);
	va_end(args);
}

struct str json_format(struct arena *a, const char *format, ...)
{
	auto_buf b = BUF_INIT(SIZE_MAX);
	va_list args;

	va_start(args, format);
	json_vprintf(&b, format, args);
	va_end(args);
	return arena_str(a, buf_as_str(&b));
}

struct str json_strings(struct arena *a, struct strs list)
{
	auto_buf b = BUF_INIT(SIZE_MAX);

	for (size_t i = 0; i < list.n; i++)
		json_printf(&b, "%s'%.*s'", i ? "," : "", STR_ARG(list.v[i]));
	return json_format(a, "[%.*s]", STR_ARG(buf_as_str(&b)));
}
