#include "fuzz/parts/script.h"

static ssize_t script_read(struct conn *c, void *p, size_t n, struct err *e)
{
	struct script *s = (struct script *)c;

	(void)e;
	if (s->answer && s->heard.n)
		s->answer(s);
	n = str_head(s->says, n).n;
	bytes_copy(p, s->says.p, n);
	s->says = str_drop(s->says, n);
	return (ssize_t)n;
}

static ssize_t script_write(struct conn *c, const void *p, size_t n, struct err *e)
{
	(void)e;
	buf_add(&((struct script *)c)->heard, p, n);
	return (ssize_t)n;
}

static int done(struct conn *c, struct err *e)
{
	(void)c, (void)e;
	return 0;
}

static bool script_pending(const struct conn *c)
{
	return ((const struct script *)c)->says.n;
}

static bool never(const struct conn *c)
{
	(void)c;
	return false;
}

static void script_free(struct conn *c)
{
	buf_release(&((struct script *)c)->heard);
	free(c);
}

struct script *script_new(struct str says)
{
	static const struct conn_ops ops = { script_read, script_write, done, done, script_pending, never, script_free, NULL };
	struct script *s = malloc(sizeof *s);

	*s = (struct script){ { .ops = &ops, .fd = -1, .tls = true }, says, BUF_INIT(256 << 20), NULL };
	return s;
}
