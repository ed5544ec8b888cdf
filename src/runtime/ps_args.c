#include "runtime/ps_args.h"

#include "base/find.h"

#include <errno.h>

#define FORMAT_UNIX      "pid,tname,time,ucmd"
#define FORMAT_BSD       "pid,tname,stat,bsdtime,args"
#define FORMAT_FULL      "user=UID,pid,ppid,c,stime,tname,time,cmd"
#define FORMAT_LONG      "s,uid,pid,ppid,c,pri,ni,sz,tname,time,ucmd"
#define FORMAT_FULL_LONG "s,user=UID,pid,ppid,c,pri,ni,sz,stime,tname,time,cmd"
#define FORMAT_JOBS      "pid,pgid,sid,tname,time,ucmd"
#define FORMAT_FULL_JOBS "user=UID,pid,ppid,pgid,sid,c,stime,tname,time,cmd"

enum action { ALL, WIDE, TREE, FULL, FORMAT, COLUMNS, SORT, SELECT };

static const struct ps_option {
	const char *names;
	enum action action;
	const char *columns;   /* FORMAT: what it shows; SELECT: what it compares */
	const char *with_full; /* FORMAT: what it shows together with -f, if that differs */
} options[] = {
	{ "-e -A -a -d -x a x", ALL, NULL, NULL },
	{ "-w w", WIDE, NULL, NULL },
	{ "-H f --forest", TREE, NULL, NULL },
	{ "-f", FULL, NULL, NULL },
	{ "-F", FORMAT, "user=UID,pid,ppid,c,sz,rss,stime,tname,time,cmd", NULL },
	{ "-l", FORMAT, FORMAT_LONG, FORMAT_FULL_LONG },
	{ "-j", FORMAT, FORMAT_JOBS, FORMAT_FULL_JOBS },
	{ "u", FORMAT, "user,pid,%cpu,%mem,vsz,rss,tname,stat,start_time,bsdtime,args", NULL },
	{ "j", FORMAT, "ppid,pid,pgid,sid,tname,tpgid,stat,uid,bsdtime,args", NULL },
	{ "l", FORMAT, "uid,pid,ppid,pri,ni,vsz,rss,stat,tname,bsdtime,args", NULL },
	{ "-o o --format", COLUMNS, NULL, NULL },
	{ "k --sort", SORT, NULL, NULL },
	{ "-p p -q q --pid", SELECT, "pid", NULL },
	{ "--ppid", SELECT, "ppid", NULL },
	{ "-u -U U --user", SELECT, "user", NULL },
	{ "-C", SELECT, "comm", NULL },
};

struct parser {
	struct str rest;
	ps_column_fn *find;
	struct ps_args *out;
	const struct ps_option *format;
	bool all, full, bsd;
};

static struct str next_word(struct parser *p)
{
	struct str word;

	while (str_next(&p->rest, ' ', &word))
		if (word.n)
			return word;
	return STR_NONE;
}

static const struct ps_option *option_find(struct str name, struct err *e)
{
	for (size_t i = 0; i < sizeof(options) / sizeof(*options); i++)
		if (str_lists(str_of(options[i].names), ' ', name))
			return &options[i];
	err_set(e, EINVAL,
	        "ps option \"%.*s\" is not supported; use -ef, aux, -o COLUMNS, "
	        "--sort COLUMNS, --forest, -p PID, -u USER or -C COMMAND",
	        STR_ARG(str_head(name, 32)));
	return NULL;
}

static bool takes_value(const struct ps_option *o)
{
	return o->action == COLUMNS || o->action == SORT || o->action == SELECT;
}

static int column_of(struct parser *p, struct str name, struct err *e)
{
	int column = p->find(name);

	if (column < 0)
		return err_set(e, EINVAL,
		               "ps: unknown column \"%.*s\"; known are pid, ppid, uid, user, "
		               "pcpu, pmem, vsz, rss, tty, stat, start, time, etime, comm, "
		               "args and a few more",
		               STR_ARG(str_head(name, 32)));
	return column;
}

/* NAME[:WIDTH][=TITLE],... The client lays out the table and cuts nothing, so widths do not matter.
 */
static int add_columns(struct parser *p, struct str list, struct err *e)
{
	struct str item, name, width;
	struct ps_column c;

	while (str_next(&list, ',', &item)) {
		if (!item.n)
			continue;
		str_cut(item, '=', &name, &c.title);
		str_cut(name, ':', &name, &width);
		c.column = column_of(p, name, e);
		if (c.column < 0)
			return -1;
		if (p->out->ncolumns == PS_COLUMNS_MAX)
			return err_set(e, EINVAL, "ps: more than %d columns", PS_COLUMNS_MAX);
		p->out->columns[p->out->ncolumns++] = c;
	}
	return 0;
}

/* [+|-]NAME,... */
static int add_sort(struct parser *p, struct str list, struct err *e)
{
	struct str item;

	while (str_next(&list, ',', &item)) {
		bool descending = str_starts(item, STR("-"));
		bool has_sign = descending || str_starts(item, STR("+"));
		int column = column_of(p, str_drop(item, has_sign), e);

		if (column < 0)
			return -1;
		if (p->out->nsort == PS_SORT_MAX)
			return err_set(e, EINVAL, "ps: more than %d sort keys", PS_SORT_MAX);
		p->out->sort[p->out->nsort++] = (struct ps_sort){ column, descending };
	}
	return 0;
}

static int add_selectors(struct parser *p, struct str name, struct str list, struct err *e)
{
	struct str value;
	uint64_t uid;

	while (str_next(&list, ',', &value)) {
		bool by_uid = str_is(name, "user") && !str_is(value, "root");
		int column = column_of(p, by_uid ? STR("uid") : name, e);

		if (column < 0)
			return -1;
		if (by_uid && !str_to_u64(value, &uid))
			return err_set(e, EINVAL, "ps: give user \"%.*s\" as a number",
			               STR_ARG(str_head(value, 32)));
		if (p->out->nselectors == PS_SELECTORS_MAX)
			return err_set(e, EINVAL, "ps: more than %d selections", PS_SELECTORS_MAX);
		p->out->selectors[p->out->nselectors++] = (struct ps_selector){ column, value };
	}
	return 0;
}

/* `value`: the rest of the option's word. Where that is empty, the value is the next word. */
static int apply(struct parser *p, const struct ps_option *o, struct str value, struct err *e)
{
	if (takes_value(o) && !value.n) {
		value = next_word(p);
		if (!value.n)
			return err_set(e, EINVAL, "ps: the last option needs a value");
	}
	switch (o->action) {
	case COLUMNS:
		return add_columns(p, value, e);
	case SORT:
		return add_sort(p, value, e);
	case SELECT:
		return add_selectors(p, str_of(o->columns), value, e);
	case FORMAT:
		p->format = o;
		break;
	case ALL:
		p->all = true;
		break;
	case FULL:
		p->full = true;
		break;
	case TREE:
		p->out->tree = true;
		break;
	case WIDE: /* lines are never cut to a terminal's width */
		break;
	}
	return 0;
}

static int parse_letters(struct parser *p, struct str letters, bool bsd, struct err *e)
{
	p->bsd |= bsd;
	for (size_t i = 0; i < letters.n; i++) {
		const char dashed[] = { '-', letters.p[i] };
		const struct ps_option *o = option_find(str_drop(str_make(dashed, 2), bsd), e);

		if (!o || apply(p, o, str_drop(letters, i + 1), e))
			return -1;
		if (takes_value(o))
			break;
	}
	return 0;
}

/* ps reads -aux and its like as BSD options in spite of the dash. */
static bool is_dashed_bsd(struct str letters)
{
	for (size_t i = 0; i < letters.n; i++)
		if (str_find(STR("auxwfjl"), letters.p[i]) < 0)
			return false;
	return str_find(letters, 'x') >= 0;
}

static int parse_word(struct parser *p, struct str word, struct err *e)
{
	struct str head, tail;

	if (str_starts(word, STR("--"))) {
		const struct ps_option *o;

		str_cut(word, '=', &head, &tail);
		o = option_find(head, e);
		return o ? apply(p, o, tail, e) : -1;
	}
	if (str_starts(word, STR("-")))
		return parse_letters(p, str_drop(word, 1), is_dashed_bsd(str_drop(word, 1)), e);
	str_cut(word, ',', &head, &tail);
	if (p->find(head) >= 0) /* -o "pid comm" arrives without its quotes */
		return add_columns(p, word, e);
	/* BSD's e would show the environment; "ef" is taken for -ef. */
	return parse_letters(p, word, word.p[0] != 'e', e);
}

static const char *format_of(const struct parser *p)
{
	if (p->format)
		return p->full && p->format->with_full ? p->format->with_full : p->format->columns;
	if (p->full)
		return FORMAT_FULL;
	return p->bsd ? FORMAT_BSD : FORMAT_UNIX;
}

int ps_args_parse(struct str text, ps_column_fn *find, struct ps_args *out, struct err *e)
{
	struct parser p = { .rest = str_trim(text), .find = find, .out = out };

	*out = (struct ps_args){ 0 };
	if (text.n > PS_ARGS_MAX)
		return err_set(e, EINVAL, "ps: more than %d bytes of arguments", PS_ARGS_MAX);
	p.full = p.rest.n == 0;
	for (struct str word = next_word(&p); word.n; word = next_word(&p))
		if (parse_word(&p, word, e))
			return -1;
	if (p.all) /* selections add up */
		out->nselectors = 0;
	return out->ncolumns ? 0 : add_columns(&p, str_of(format_of(&p)), e);
}
