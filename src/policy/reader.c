#include "policy/reader.h"

#include "base/regex.h"
#include "base/scan.h"

#include <errno.h>

#define BLANKS      " \t\r\n"
#define PUNCTUATION ",()"
#define OPERATORS   "=!<>"

/* A regular expression may contain punctuation: how far does it certainly go? */
static size_t regex_span(const struct rule_reader *r)
{
	struct str word = str_head(r->rest, str_cspan(r->rest, BLANKS));
	ptrdiff_t end =
		rule_at(r, "like") ? str_rfind(word, '/') : str_find_str(word, STR("::regex"));

	return end > 0 ? (size_t)end : 0;
}

static size_t token_length(const struct rule_reader *r)
{
	size_t n = r->rest.p[0] == '/' ? regex_span(r) : 0;

	if (str_span(str_head(r->rest, 1), PUNCTUATION))
		return 1;
	if (r->in_condition && str_span(r->rest, OPERATORS))
		return str_span(r->rest, OPERATORS);
	return n + str_cspan(str_drop(r->rest, n),
	                     r->in_condition ? BLANKS PUNCTUATION OPERATORS : BLANKS PUNCTUATION);
}

void rule_next(struct rule_reader *r)
{
	r->rest = str_drop(r->rest, str_span(r->rest, BLANKS));
	r->column = r->text.n - r->rest.n + 1;
	r->quoted = r->rest.n && r->rest.p[0] == '"';
	if (r->failed || !r->rest.n) {
		r->token = STR_NONE;
	} else if (!r->quoted) {
		r->token = str_head(r->rest, token_length(r));
		r->rest = str_drop(r->rest, r->token.n);
	} else if (!str_cut(str_drop(r->rest, 1), '"', &r->token, &r->rest)) {
		rule_expected(r, "a closing quote");
	}
}

bool rule_at(const struct rule_reader *r, const char *keyword)
{
	return !r->quoted && r->token.n && (r->token.p[0] | 0x20) == (keyword[0] | 0x20) &&
	       str_eq_nocase(r->token, str_of(keyword));
}

bool rule_take(struct rule_reader *r, const char *keyword)
{
	if (!rule_at(r, keyword))
		return false;
	rule_next(r);
	return true;
}

bool rule_at_word(const struct rule_reader *r)
{
	static const char *const reserved[] = { ",",   "(",  ")",  "can",  "and",  "or",
		                                "not", "in", "if", "when", "where" };

	for (size_t i = 0; i < sizeof reserved / sizeof *reserved; i++)
		if (rule_at(r, reserved[i]))
			return false;
	return r->token.p != NULL;
}

bool rule_expected(struct rule_reader *r, const char *what)
{
	if (!r->failed && r->token.p)
		err_set(r->e, EINVAL, "column %zu: expected %s, found \"%.*s\"", r->column, what,
		        STR_ARG(str_head(r->token, 40)));
	else if (!r->failed)
		err_set(r->e, EINVAL, "column %zu: expected %s, found the end", r->column, what);
	r->failed = true;
	r->token = STR_NONE;
	return false;
}

bool rule_at_regex(const struct rule_reader *r)
{
	return str_ends(r->token, STR("::regex")) || str_ends(r->token, STR("::regexp"));
}

bool rule_regex_matches(struct rule_reader *r, struct str text)
{
	auto_arena a = ARENA_INIT;
	struct str s = r->token;
	const struct regex *compiled;
	struct err why;
	bool nocase;

	if (rule_at_regex(r))
		s.n = (size_t)str_rfind(s, ':') - 1;
	nocase = str_ends(s, STR("/i"));
	s.n -= nocase;
	if (s.n < 2 || s.p[0] != '/' || s.p[s.n - 1] != '/')
		return rule_expected(r, "/regex/ or /regex/i");
	s = arena_printf(&a, "%s%.*s", nocase ? "(?i)" : "", (int)s.n - 2, s.p + 1);
	compiled = regex_compile(&a, s, &why);
	if (!compiled)
		return rule_expected(r, arena_printf(&a, "a regular expression (%s)", why.msg).p);
	return regex_search(compiled, text);
}
