#include "tool/help_page.h"

#include <ctype.h>
#include <sys/param.h>

#define WIDTH           80
#define SYNOPSIS_COLUMN 7  /* after "usage: " */
#define FLAG_COLUMN     29 /* of a flag's description */
#define SUMMARY_COLUMN  48 /* of a synopsis's, at most */
#define EXAMPLE_DEPTH   8  /* a line that is indented further is a description */

struct synopsis {
	struct str call, summary; /* the call begins with "triton" */
};

struct page {
	struct arena *a;
	FILE *to;
	struct str command; /* "triton volume" */
	struct str subcommand;
	LIST_OF(struct synopsis) synopses;
	bool owes_gap; /* an empty line, if anything follows */
};

/* --- lines --- */

static size_t indent_of(struct str line)
{
	size_t n = 0;

	while (n < line.n && line.p[n] == ' ')
		n++;
	return n;
}

/* Where the text after the first two spaces within the line begins, or 0. */
static size_t second_column(struct str line)
{
	const size_t indent = indent_of(line);
	const ptrdiff_t gap = str_find_str(str_drop(line, indent), STR("  "));

	return gap < 0 ? 0 : indent + (size_t)gap + indent_of(str_drop(line, indent + (size_t)gap));
}

/* No line ends within backquotes, or between a flag and its value. */
static size_t word_length(struct str text)
{
	const bool is_flag = str_starts(text, STR("-")) || str_starts(text, STR("[-"));
	bool quoted = false;
	size_t n = 0;

	for (; n < text.n; n++) {
		quoted ^= text.p[n] == '`';
		if (text.p[n] == ' ' && !quoted &&
		    !(is_flag && n + 2 < text.n && islower(text.p[n - 1]) &&
		      isupper(text.p[n + 1]) && isupper(text.p[n + 2])))
			break;
	}
	return n;
}

/* Prints `head`, and `text` from `column` on, in as many lines as that takes. */
static void hang(struct page *p, struct str head, size_t column, struct str text)
{
	size_t at = head.n;

	fprintf(p->to, "%s%.*s", p->owes_gap ? "\n" : "", STR_ARG(head));
	p->owes_gap = false;
	for (bool is_first = true; (text = str_trim(text)).n; is_first = false) {
		const struct str word = str_head(text, word_length(text));
		size_t start = is_first ? column : at + 1;

		if (is_first ? at && at >= column : start + word.n > WIDTH) {
			fputc('\n', p->to);
			at = 0;
			start = column;
		}
		fprintf(p->to, "%*s%.*s", (int)(start - at), "", STR_ARG(word));
		at = start + word.n;
		text = str_drop(text, word.n);
	}
	fputc('\n', p->to);
}

/* --- subcommands --- */

static bool begins_with(struct str words, struct str first)
{
	for (struct str wanted, word; first.n && str_next(&first, ' ', &wanted);)
		if (!str_next(&words, ' ', &word) ||
		    !str_eq(verb_long_form(word), verb_long_form(wanted)))
			return false;
	return true;
}

static bool is_of(const struct page *p, const struct synopsis *s, struct str subcommand)
{
	return begins_with(str_drop(s->call, p->command.n + 1), subcommand);
}

static bool is_subcommand(const struct page *p, struct str words)
{
	for (size_t i = 0; i < p->synopses.n; i++)
		if (is_of(p, &p->synopses.v[i], words))
			return words.n && islower(words.p[0]);
	return false;
}

/* `list` has subcommands with commas between them. An empty one means all. */
static bool is_wanted(const struct page *p, struct str list)
{
	for (struct str one; str_next(&list, ',', &one);)
		if (begins_with(str_trim(one), p->subcommand) ||
		    begins_with(p->subcommand, str_trim(one)))
			return true;
	return false;
}

/* --- the parts of a page --- */

/* Returns the text after them. */
static struct str synopses_read(struct page *p, const struct applet *command)
{
	struct str text = str_of(command->usage);

	p->command = arena_printf(p->a, "triton %s", command->name);
	for (struct str line; str_next(&text, '\n', &line) && line.n;) {
		const struct str all = str_drop(line, SYNOPSIS_COLUMN);
		const size_t summary_at = second_column(all) ?: all.n;

		ARENA_APPEND(p->a, &p->synopses,
		             (struct synopsis){ str_trim(str_head(all, summary_at)),
		                                str_drop(all, summary_at) });
	}
	return text;
}

static void synopses_print(struct page *p)
{
	const char *label = "usage:";
	size_t column = 0;

	for (const struct synopsis *s = p->synopses.v; s < p->synopses.v + p->synopses.n; s++)
		if (s->summary.n && is_of(p, s, p->subcommand))
			column = MAX(column, MIN(SYNOPSIS_COLUMN + s->call.n + 2, SUMMARY_COLUMN));
	for (const struct synopsis *s = p->synopses.v; s < p->synopses.v + p->synopses.n; s++) {
		const struct str line =
			arena_printf(p->a, "%-*s%.*s", SYNOPSIS_COLUMN, label, STR_ARG(s->call));
		const size_t head = SYNOPSIS_COLUMN + p->command.n;

		if (!is_of(p, s, p->subcommand))
			continue;
		if (s->summary.n)
			hang(p, line, column, s->summary);
		else
			hang(p, str_head(line, head), head + 1, str_drop(line, head));
		label = "";
	}
}

/* The lines that are wanted, and all empty ones. A paragraph or description becomes one line. */
static struct strs lines_select(struct page *p, struct str text)
{
	struct strs lines = { 0 };
	size_t goes_on = SIZE_MAX; /* the indentation of a line that continues the last */
	bool wanted = true;

	for (struct str line; str_next(&text, '\n', &line);) {
		const size_t indent = indent_of(line);

		if (str_starts(line, STR("@"))) {
			wanted = is_wanted(p, str_drop(line, 1));
		} else if (wanted && line.n && indent == goes_on) {
			lines.v[lines.n - 1] =
				arena_printf(p->a, "%.*s %.*s", STR_ARG(lines.v[lines.n - 1]),
			                     STR_ARG(str_trim(line)));
		} else if (wanted || !line.n) {
			strs_add(p->a, &lines, line);
			if (line.n && (!indent || indent > EXAMPLE_DEPTH))
				goes_on = indent;
			else
				goes_on = second_column(line) ?: SIZE_MAX;
		}
	}
	return lines;
}

static void text_print(struct page *p, struct str text)
{
	const struct strs lines = lines_select(p, text);

	for (const struct str *line = lines.v; line < lines.v + lines.n; line++) {
		const size_t indent = indent_of(*line), column = second_column(*line);

		if (!line->n)
			p->owes_gap = true;
		else if (!indent || indent > EXAMPLE_DEPTH)
			hang(p, STR(""), indent, *line);
		else if (column)
			hang(p, str_head(*line, column - 1), column, str_drop(*line, column));
		else
			hang(p, *line, 0, STR_NONE);
	}
}

/* What a flag's description says of this subcommand, which may be nothing. */
static struct str description_select(struct page *p, struct str text)
{
	struct strs kept = { 0 };
	struct str list, rest, first;
	bool wanted = true;

	if (str_starts(text, STR("@")) && str_cut(str_drop(text, 1), '\n', &list, &text))
		wanted = is_wanted(p, list);
	if (!p->subcommand.n)
		return text;
	for (struct str clause; str_next(&text, ';', &clause);) {
		str_cut(clause, ':', &list, &rest);
		str_cut(str_trim(list), ',', &first, &(struct str){ 0 });
		if (rest.n && is_subcommand(p, first)) {
			wanted = is_wanted(p, list);
			/* It stays if it narrows this subcommand down. */
			if (!begins_with(first, p->subcommand) || begins_with(p->subcommand, first))
				clause = rest;
		}
		if (wanted)
			strs_add(p->a, &kept, clause);
	}
	return strs_join(p->a, &kept, ';');
}

static void flag_print(struct page *p, const struct option *o)
{
	const struct str text = description_select(p, str_of(o->help));
	const char letter[] = { '-', o->letter, ',', 0 };

	if (text.n)
		hang(p,
		     arena_printf(p->a, "  %3s --%s%s%s", o->letter ? letter : "", o->name,
		                  o->value ? " " : "", o->value ?: ""),
		     FLAG_COLUMN, text);
}

void help_page_print_usage(const struct applet *command, const char *subcommand, FILE *to)
{
	auto_arena a = ARENA_INIT;
	struct page p = { .a = &a, .to = to, .subcommand = str_of(subcommand) };

	synopses_read(&p, command);
	synopses_print(&p);
}

void help_page_print(const struct applet *command, int count, char **words, FILE *to)
{
	auto_arena a = ARENA_INIT;
	struct page p = { .a = &a, .to = to, .subcommand = STR("") };
	const struct str text = synopses_read(&p, command);

	for (int i = 0; i < count; i++) {
		const struct str longer =
			str_trim(arena_printf(&a, "%.*s %s", STR_ARG(p.subcommand), words[i]));

		if (islower((unsigned char)words[i][0]) && is_subcommand(&p, longer))
			p.subcommand = longer;
	}
	synopses_print(&p);
	p.owes_gap = true;
	text_print(&p, text);
	p.owes_gap = true;
	for (const struct option *o = command->options; o && o->name; o++)
		flag_print(&p, o);
}
