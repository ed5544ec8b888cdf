#include "tool/request.h"

struct str admin_query(struct admin *c, struct str target, const char *name, const char *value)
{
	struct str prefix = arena_printf(&c->arena, "%.*s%c%s=", STR_ARG(target),
	                                 str_find(target, '?') < 0 ? '?' : '&', name);

	return admin_path(c, prefix.p, value, "");
}

int admin_send(struct admin *c, const char *method, struct str target, const struct field *f,
               const void *in, struct err *e)
{
	auto_buf body = BUF_INIT(SIZE_MAX / 2);

	if (in)
		json_encode(&body, f, in);
	return admin_call(c, method, target, buf_as_str(&body), &c->answer, e);
}

int admin_do(struct admin *c, const char *method, struct str target, struct err *e)
{
	return admin_send(c, method, target, NULL, NULL, e);
}

int admin_decode(struct admin *c, const struct field *f, void *out, struct err *e)
{
	return json_decode(&c->arena, c->answer, f, out, e);
}

int admin_ask(struct admin *c, const char *method, struct str target, const struct field *f,
              void *out, struct err *e)
{
	return admin_do(c, method, target, e) ?: admin_decode(c, f, out, e);
}

void admin_report(struct admin *c, const char *format, ...)
{
	va_list ap;

	va_start(ap, format);
	admin_puts(c->json ? c->answer : arena_vprintf(&c->arena, format, ap));
	va_end(ap);
}

void admin_report_table(struct admin *c, const struct table *t)
{
	if (c->json)
		admin_puts(c->answer);
	else
		table_print(t, stdout);
}

int admin_misuse(const char *command, const char *what)
{
	fprintf(stderr, "triton %s: %s\n", command, what);
	return 2;
}

int usage_error(const char *command, const char *what)
{
	fprintf(stderr, "triton %s: %s; `triton help %s` shows how\n", command, what, command);
	return 2;
}
