/* One pass both parses and evaluates. In a branch that is not taken, it only parses. */
#include "model/service/template.h"

#include "model/container/container.h"

#include <ctype.h>
#include <errno.h>

#define ARGUMENTS_MAX 16
#define LABELS        ".Service.Labels"

struct value {
	struct str text;
	bool truth, is_labels;
};

struct run {
	struct arena *a;
	struct template_context *c;
	struct str all, rest;
	struct buf *out;
	int depth;
	bool live; /* it evaluates */
	struct err *e;
};

static int fail(struct run *r, const char *why)
{
	size_t line = 1;

	for (size_t i = 0; i < r->all.n - r->rest.n; i++)
		line += r->all.p[i] == '\n';
	return err_set(r->e, EINVAL, "line %zu of the template: %s", line, why);
}

static int spend(struct run *r, size_t work)
{
	if (work > r->c->work)
		return fail(r, "the result is too large");
	r->c->work -= work;
	return 0;
}

static struct value of_text(struct str text)
{
	return (struct value){ text, text.n != 0, false };
}

static struct value of_truth(bool truth)
{
	return (struct value){ truth ? STR("true") : STR("false"), truth, false };
}

/* --- functions --- */

/* As in Swarm, a file is named by its target as the service gives it. */
static int file_read(struct run *r, bool is_secret, struct str target, struct value *out)
{
	const char *directory = str_starts(target, STR("/")) ? ""
	                        : is_secret                  ? "/run/secrets/"
	                                                     : "/";
	const struct str *bytes =
		pairs_get(is_secret ? &r->c->secrets : &r->c->configs,
	                  arena_printf(r->a, "%s%.*s", directory, STR_ARG(target)));

	if (!bytes)
		return fail(r, is_secret ? "the service has no secret with that target"
		                         : "the service has no config with that target");
	*out = of_text(*bytes);
	return spend(r, r->c->secrets.n + r->c->configs.n);
}

static struct str env_read(const struct strs *env, struct str name)
{
	struct str key, val;

	for (size_t i = env->n; i-- > 0;)
		if (str_cut(env->v[i], '=', &key, &val) && str_eq(key, name))
			return val;
	return STR("");
}

static int format(struct run *r, const struct value *v, size_t n, struct buf *b)
{
	struct str rest = v[0].text, before;
	size_t next = 1;

	while (str_cut(rest, '%', &before, &rest)) {
		buf_str(b, before);
		if (str_starts(rest, STR("%")))
			buf_char(b, '%');
		else if (rest.n && str_find(STR("svd"), rest.p[0]) >= 0 && next < n)
			buf_str(b, v[next++].text);
		else
			return fail(r, "printf takes %s, %v and %d, each with an argument");
		rest = str_drop(rest, 1);
	}
	buf_str(b, before);
	return next < n ? fail(r, "printf has too many arguments") : 0;
}

enum function { INDEX, JOIN, PRINT, PRINTF, EQ, NE, NOT, AND, OR, ENV, SECRET, CONFIG, FUNCTIONS };

static const struct {
	const char *name;
	size_t least, most; /* arguments */
} functions[FUNCTIONS] = {
	[INDEX] = { "index", 2, 2 },
	[JOIN] = { "join", 1, ARGUMENTS_MAX },
	[PRINT] = { "print", 1, ARGUMENTS_MAX },
	[PRINTF] = { "printf", 1, ARGUMENTS_MAX },
	[EQ] = { "eq", 2, ARGUMENTS_MAX },
	[NE] = { "ne", 2, 2 },
	[NOT] = { "not", 1, 1 },
	[AND] = { "and", 1, ARGUMENTS_MAX },
	[OR] = { "or", 1, ARGUMENTS_MAX },
	[ENV] = { "env", 1, 1 },
	[SECRET] = { "secret", 1, 1 },
	[CONFIG] = { "config", 1, 1 },
};

static int concatenate(struct run *r, enum function f, const struct value *v, size_t n,
                       struct value *out)
{
	auto_buf b = BUF_INIT(r->c->work);

	if (f == PRINTF && format(r, v, n, &b))
		return -1;
	for (size_t i = f == JOIN; f != PRINTF && i < n; i++) {
		if (f == JOIN && i > 1)
			buf_str(&b, v[0].text);
		buf_str(&b, v[i].text);
	}
	*out = of_text(arena_str(r->a, buf_as_str(&b)));
	return spend(r, buf_ok(&b) ? b.n : SIZE_MAX);
}

static int test_check(struct run *r, struct value v)
{
	if (r->c->unplaced && str_contains(v.text, "{{"))
		return fail(r, "here, a field can only be printed");
	return 0;
}

static int call(struct run *r, enum function f, const struct value *v, size_t n, struct value *out)
{
	const struct str *label;
	size_t i;

	for (i = 0; i < n; i++) {
		if (v[i].is_labels != (f == INDEX && i == 0))
			return fail(r, "use index " LABELS " \"NAME\"");
		if (spend(r, v[i].text.n) || ((f == INDEX || f >= EQ) && test_check(r, v[i])))
			return -1;
	}
	switch (f) {
	case INDEX:
		label = pairs_get(&r->c->labels, v[1].text);
		*out = of_text(label ? *label : STR(""));
		return spend(r, r->c->labels.n);
	case EQ:
	case NE:
		for (i = 1; i < n && !str_eq(v[0].text, v[i].text);)
			i++;
		*out = of_truth((i < n) == (f == EQ));
		return 0;
	case NOT:
		*out = of_truth(!v[0].truth);
		return 0;
	case AND:
	case OR:
		for (i = 0; i < n - 1 && v[i].truth == (f == AND);)
			i++;
		*out = v[i];
		return 0;
	case ENV:
		*out = of_text(env_read(&r->c->env, v[0].text));
		return spend(r, r->c->env.n * (1 + v[0].text.n / 16));
	case SECRET:
	case CONFIG:
		return file_read(r, f == SECRET, v[0].text, out);
	default:
		return concatenate(r, f, v, n, out);
	}
}

/* --- pipelines --- */

static void blanks_skip(struct run *r)
{
	while (r->rest.n && isspace((unsigned char)r->rest.p[0]))
		r->rest = str_drop(r->rest, 1);
}

static bool sees(struct run *r, const char *token)
{
	blanks_skip(r);
	return str_starts(r->rest, str_of(token));
}

static bool takes(struct run *r, const char *token)
{
	if (!sees(r, token))
		return false;
	r->rest = str_drop(r->rest, strlen(token));
	return true;
}

static struct str word_ahead(struct run *r)
{
	size_t n = 0;

	blanks_skip(r);
	while (n < r->rest.n && r->rest.p[n] != '-' && str_name_char(r->rest.p[n], false))
		n++;
	return str_head(r->rest, n);
}

static bool takes_word(struct run *r, const char *word)
{
	return str_is(word_ahead(r), word) && takes(r, word);
}

static int literal(struct run *r, char quote, struct value *out)
{
	auto_buf b = BUF_INIT(r->live ? SIZE_MAX : 0);

	for (size_t i = 0; i < r->rest.n; i++) {
		char c = r->rest.p[i];

		if (c == quote) {
			r->rest = str_drop(r->rest, i + 1);
			*out = of_text(arena_str(r->a, buf_as_str(&b)));
			return 0;
		}
		if (c == '\\' && quote == '"' && ++i < r->rest.n) {
			ptrdiff_t at = str_find(STR("nrt\\\""), r->rest.p[i]);

			if (at < 0)
				return fail(r,
				            "a string's escapes are \\n, \\r, \\t, \\\\ and \\\"");
			c = "\n\r\t\\\""[at];
		}
		buf_char(&b, c);
	}
	return fail(r, "a string does not end");
}

static int field(struct run *r, struct str name, struct value *out)
{
	bool is_label = str_starts(name, STR(LABELS "."));
	const struct str *text = is_label ? pairs_get(&r->c->labels, str_drop(name, sizeof LABELS))
	                                  : pairs_get(&r->c->fields, name);

	*out = of_text(text ? *text : STR(""));
	out->is_labels = str_is(name, LABELS);
	if (!text && is_label && r->live)
		return fail(r, "the service has no such label");
	if (!text && !is_label && !out->is_labels)
		return fail(r, "there is no such field; use those of .Service, .Node and .Task, "
		               "such as .Task.Slot");
	return is_label ? spend(r, r->c->labels.n) : 0;
}

static int descend(struct run *r)
{
	return ++r->depth > TEMPLATE_DEPTH_MAX ? fail(r, "it is nested too deeply") : 0;
}

static int pipeline(struct run *r, struct value *out);

static int operand(struct run *r, struct value *out)
{
	struct str word = word_ahead(r);
	uint64_t number;

	if (takes(r, "\""))
		return literal(r, '"', out);
	if (takes(r, "`"))
		return literal(r, '`', out);
	if (takes(r, "(")) {
		if (descend(r) || pipeline(r, out))
			return -1;
		r->depth--;
		return takes(r, ")") ? 0 : fail(r, "a ) is missing");
	}
	r->rest = str_drop(r->rest, word.n);
	if (str_starts(word, STR(".")))
		return field(r, word, out);
	if (str_to_u64(word, &number))
		*out = (struct value){ word, number != 0, false };
	else if (str_is(word, "true") || str_is(word, "false"))
		*out = of_truth(word.p[0] == 't');
	else
		return fail(r, "only fields, strings, if, index, join, print, printf, eq, ne, not, "
		               "and, or, env, secret and config are supported");
	return 0;
}

/* With `piped`, `*out` is the last argument. */
static int command(struct run *r, bool piped, struct value *out)
{
	struct value arguments[ARGUMENTS_MAX + 2] = { 0 };
	enum function f = 0;
	size_t n = 0;

	while (f < FUNCTIONS && !takes_word(r, functions[f].name))
		f++;
	if (f == FUNCTIONS)
		return operand(r, out) ?: piped ? fail(r, "a function must follow a |") : 0;
	if (f >= ENV && !r->c->in_file)
		return fail(r, "env, secret and config work only in a secret or config");
	while (n <= ARGUMENTS_MAX && !sees(r, "|") && !sees(r, ")") && !sees(r, "}}") &&
	       !sees(r, "-}}"))
		if (operand(r, &arguments[n++]))
			return -1;
	if (piped)
		arguments[n++] = *out;
	if (n < functions[f].least || n > functions[f].most)
		return fail(r, "a function has the wrong number of arguments");
	return r->live ? call(r, f, arguments, n, out) : 0;
}

static int pipeline(struct run *r, struct value *out)
{
	*out = (struct value){ 0 };
	for (bool piped = false; !piped || takes(r, "|"); piped = true)
		if (command(r, piped, out))
			return -1;
	return 0;
}

/* --- text and actions --- */

static int emit(struct run *r, struct str text)
{
	if (!r->live)
		return 0;
	buf_str(r->out, text);
	return spend(r, buf_ok(r->out) ? text.n : SIZE_MAX);
}

/* Emits the text before the next action. Returns 1 inside that action, and 0 at the end. */
static int action_open(struct run *r)
{
	ptrdiff_t at = str_find_str(r->rest, STR("{{"));
	struct str text = str_head(r->rest, (size_t)at), inside = str_drop(r->rest, text.n + 2);

	/* A variable may hold braces that are never closed. */
	if (at < 0 || (!r->c->in_file && !str_contains(inside, "}}")))
		return emit(r, r->rest);
	if (inside.n > 1 && inside.p[0] == '-' && isspace((unsigned char)inside.p[1])) {
		inside = str_drop(inside, 1);
		while (text.n && isspace((unsigned char)text.p[text.n - 1]))
			text.n--;
	}
	r->rest = inside;
	return emit(r, text) ?: 1;
}

static int action_close(struct run *r)
{
	if (takes(r, "-}}"))
		blanks_skip(r);
	else if (!takes(r, "}}"))
		return fail(r, "}} is missing");
	return 0;
}

enum { AT_EOF, AT_ELSE, AT_END };
static int block(struct run *r);

/* After the word "if", up to and with the word "end". */
static int conditional(struct run *r)
{
	bool live = r->live, taken = false, tests = true;
	int stop = AT_ELSE;

	if (descend(r))
		return -1;
	while (stop == AT_ELSE) {
		struct value v = of_truth(true);

		r->live = live && !taken;
		if ((tests && (pipeline(r, &v) || test_check(r, v))) || action_close(r))
			return -1;
		r->live &= v.truth;
		taken |= r->live;
		stop = block(r);
		if (stop == AT_EOF || (stop == AT_ELSE && !tests))
			return fail(r, "an if has no end");
		tests = stop == AT_ELSE && takes_word(r, "if");
	}
	r->live = live;
	r->depth--;
	return stop < 0 ? -1 : 0;
}

static int action(struct run *r)
{
	struct value v;
	ptrdiff_t end;

	if (takes_word(r, "if"))
		return conditional(r);
	if (takes(r, "/*")) {
		end = str_find_str(r->rest, STR("*/"));
		if (end < 0)
			return fail(r, "a comment does not end");
		r->rest = str_drop(r->rest, (size_t)end + 2);
		return 0;
	}
	if (pipeline(r, &v))
		return -1;
	return r->live && v.is_labels ? fail(r, "use index " LABELS " \"NAME\"") : emit(r, v.text);
}

/* Returns where it has stopped, or -1. */
static int block(struct run *r)
{
	for (;;) {
		int found = action_open(r);

		if (found <= 0)
			return found < 0 ? -1 : AT_EOF;
		if (takes_word(r, "else"))
			return AT_ELSE;
		if (takes_word(r, "end"))
			return AT_END;
		if (action(r) || action_close(r))
			return -1;
	}
}

int template_write(struct str text, struct template_context *c, struct buf *out, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct run r = { &a, c, text, text, out, .live = out != NULL, .e = e };
	int stop = block(&r);

	return stop > AT_EOF ? fail(&r, "an else or end has no if") : stop;
}

int template_check_file(struct str text, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct template_context c = {
		.fields = placeholder_fields(&a, NULL),
		.in_file = true,
	};

	return template_write(text, &c, NULL, e);
}

int template_render(struct arena *a, struct str *text, struct template_context *c, struct err *e)
{
	auto_buf b = BUF_INIT(SIZE_MAX);

	if (!str_contains(*text, "{{"))
		return 0;
	if (template_write(*text, c, &b, e))
		return -1;
	*text = arena_str(a, buf_as_str(&b));
	return 0;
}

int template_render_config(struct arena *a, struct container_config *config,
                           struct template_context *c, struct err *e)
{
	struct strs given = config->env;

	if (template_render(a, &config->hostname, c, e))
		return err_wrap(e, "the host name");
	config->hostname = str_head(config->hostname, 64);
	config->env.v = arena_new_n(a, struct str, given.n);
	for (size_t i = 0; i < given.n; i++) {
		struct str name, value;

		config->env.v[i] = given.v[i];
		str_cut(given.v[i], '=', &name, &value);
		if (template_render(a, &config->env.v[i], c, e))
			return err_wrap(e, "variable %.*s", STR_ARG(str_head(name, 64)));
	}
	return 0;
}
