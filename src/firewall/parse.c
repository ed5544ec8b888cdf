/* A top-down parser with one token of lookahead. */
#include "firewall/rule.h"

#include "base/ip.h"
#include "base/scan.h"
#include "codec/uuid.h"
#include "firewall/lexer.h"

#include <errno.h>
#include <netinet/in.h>
#include <stdlib.h>

#define QUOTED_MAX 24 /* bytes of the rule that an error repeats */

struct parser {
	struct arena *a;
	struct str text, rest;
	struct fw_token token;
	bool has_ipv4, has_ipv6, has_container;
	struct err *e;
};

static int advance(struct parser *p)
{
	p->token = fw_token_next(&p->rest);
	return 0;
}

static int expected(struct parser *p, const char *what)
{
	size_t offset = p->text.n - p->rest.n - p->token.text.n, column = 1;
	struct str found = utf8_head(str_drop(p->text, offset), QUOTED_MAX);
	auto_buf b = BUF_INIT(ERR_MSG_MAX);

	for (size_t i = 0; i < offset; i++)
		column += (p->text.p[i] & 0xc0) != 0x80;
	if (found.n)
		fw_quote(&b, found);
	else
		buf_puts(&b, "the end");
	return err_set(p->e, EINVAL, "invalid rule: column %zu, at %.*s: expected %s", column,
	               STR_ARG(buf_as_str(&b)), what);
}

static bool take(struct parser *p, const char *keyword)
{
	if (p->token.kind != TOKEN_KEYWORD || !str_eq_nocase(p->token.text, str_of(keyword)))
		return false;
	advance(p);
	return true;
}

static int need(struct parser *p, const char *keyword)
{
	return take(p, keyword) ? 0 : expected(p, keyword);
}

/* --- targets --- */

static int tag_string(struct parser *p, struct str *out)
{
	bool cut_short = p->rest.n && str_find(STR(".:/"), p->rest.p[0]) >= 0;

	if (p->token.kind == TOKEN_QUOTED)
		return fw_unquote(p->a, p->token.text, out)
		               ? advance(p)
		               : expected(p, "a string with valid escapes");
	if (p->token.kind != TOKEN_WORD || cut_short)
		return expected(p, "a tag; keywords and characters other than a-z, A-Z, 0-9, "
		                   "- and _ need double quotes");
	*out = p->token.text;
	return advance(p);
}

static int address(struct parser *p, struct fw_target *t)
{
	struct cidr c;

	t->name = p->token.text;
	if (p->token.kind != TOKEN_ADDRESS || !ip_parse(t->name, &c.ip))
		return expected(p, "an IPv4 address, or an IPv6 address in lower case");
	if (t->kind == FW_IP && (str_is(t->name, "0.0.0.0") || str_is(t->name, "255.255.255.255")))
		return expected(p, "the address of a host");
	*(c.ip.family == 4 ? &p->has_ipv4 : &p->has_ipv6) = true;
	advance(p);
	if (t->kind == FW_IP)
		return 0;
	t->name = arena_printf(p->a, "%.*s%.*s", STR_ARG(t->name), STR_ARG(p->token.text));
	if (p->token.kind != TOKEN_PREFIX || !cidr_parse(t->name, &c))
		return expected(p, "a prefix length such as /24");
	return advance(p);
}

static bool is_uuid(struct arena *a, struct str s)
{
	return s.n && str_eq(s, uuid_of_id(a, uuid_digits(a, s)));
}

static int target(struct parser *p, struct fw_target *t, bool first)
{
	if (take(p, "ip")) {
		t->kind = FW_IP;
		return address(p, t);
	}
	if (take(p, "subnet")) {
		t->kind = FW_SUBNET;
		return address(p, t);
	}
	if (first && take(p, "any")) {
		t->kind = FW_ANY;
		return 0;
	}
	p->has_container = true;
	if (first && take(p, "all")) {
		t->kind = FW_ALL_VMS;
		return need(p, "vms");
	}
	if (take(p, "vm")) {
		*t = (struct fw_target){ .kind = FW_VM, .name = p->token.text };
		return is_uuid(p->a, t->name) ? advance(p) : expected(p, "a UUID in lower case");
	}
	if (!take(p, "tag"))
		return expected(p, first ? "any, all vms, ip, subnet, tag or vm"
		                         : "ip, subnet, tag or vm");
	t->kind = FW_TAG;
	if (tag_string(p, &t->name))
		return -1;
	t->has_value = take(p, "=");
	return t->has_value ? tag_string(p, &t->value) : 0;
}

static int target_cmp(const void *a, const void *b)
{
	const struct fw_target *x = a, *y = b;

	if (x->kind != y->kind)
		return (int)x->kind - (int)y->kind;
	if (!str_eq(x->name, y->name))
		return str_cmp(x->name, y->name);
	return x->has_value != y->has_value ? x->has_value - y->has_value
	                                    : str_cmp(x->value, y->value);
}

static bool target_covers(const struct fw_target *x, const struct fw_target *y)
{
	return x->kind == y->kind && str_eq(x->name, y->name) &&
	       (!x->has_value || str_eq(x->value, y->value));
}

static int side(struct parser *p, struct fw_targets *out)
{
	struct fw_target *v = arena_new_n(p->a, struct fw_target, FWRULE_LIST_MAX);
	bool list = take(p, "(");
	size_t n = 0;

	do {
		if (n == FWRULE_LIST_MAX)
			return expected(p, "at most 24 targets on one side");
		if (target(p, &v[n], n == 0))
			return -1;
		n++;
	} while (list && v->kind != FW_ANY && v->kind != FW_ALL_VMS && take(p, "OR"));
	qsort(v, n, sizeof *v, target_cmp);
	*out = (struct fw_targets){ v, 1 };
	for (size_t i = 1; i < n; i++)
		if (!target_covers(&v[out->n - 1], &v[i]))
			v[out->n++] = v[i];
	return list ? need(p, ")") : 0;
}

/* --- ports and ICMP types --- */

static bool in_range(struct str digits, uint32_t least, uint32_t most, uint32_t *out)
{
	uint64_t n;

	if (!str_to_u64(digits, &n) || n < least || n > most)
		return false;
	*out = (uint32_t)n;
	return true;
}

static int number(struct parser *p, uint32_t least, uint32_t most, uint32_t *out)
{
	if (in_range(p->token.text, least, most, out))
		return advance(p);
	return expected(p, arena_printf(p->a, "a number from %u to %u", least, most).p);
}

static int single_port(struct parser *p, struct fw_port *out)
{
	if (number(p, 1, UINT16_MAX, &out->first))
		return -1;
	out->last = out->first;
	return 0;
}

/* "20-30" is one token, "20 - 30" three. */
static int port_range(struct parser *p, struct fw_port *out)
{
	struct str first, last;

	out->range = str_cut(p->token.text, '-', &first, &last);
	if (out->range) {
		if (in_range(first, 1, UINT16_MAX, &out->first) &&
		    in_range(last, out->first, UINT16_MAX, &out->last))
			return advance(p);
		return expected(p, "an ascending range within 1-65535");
	}
	if (single_port(p, out))
		return -1;
	out->range = take(p, "-");
	return out->range ? number(p, out->first, UINT16_MAX, &out->last) : 0;
}

static int icmp_type(struct parser *p, struct fw_port *out)
{
	uint32_t type = 0, code = 0;

	if (number(p, 0, UINT8_MAX, &type))
		return -1;
	out->range = !take(p, "CODE");
	if (!out->range && number(p, 0, UINT8_MAX, &code))
		return -1;
	out->first = type << 8 | code;
	out->last = type << 8 | (out->range ? UINT8_MAX : code);
	return 0;
}

static int port_insert(struct parser *p, struct fw_ports *l,
                       int (*parse)(struct parser *, struct fw_port *))
{
	struct fw_port port = { 0 };
	size_t i;

	if (l->n == FWRULE_LIST_MAX)
		return expected(p, "at most 24 ports, ranges or types");
	if (parse(p, &port))
		return -1;
	for (i = l->n++; i > 0 && l->v[i - 1].first > port.first; i--)
		l->v[i] = l->v[i - 1];
	l->v[i] = port;
	return 0;
}

/* The original takes lists and ranges only after PORTS. */
static int port_list(struct parser *p, struct fw_ports *out)
{
	do {
		if (port_insert(p, out, port_range))
			return -1;
	} while (take(p, ","));
	return 0;
}

static int ports(struct parser *p, bool icmp, struct fw_ports *out)
{
	bool list;

	out->v = arena_new_n(p->a, struct fw_port, FWRULE_LIST_MAX);
	if (!icmp && take(p, "PORTS"))
		return port_list(p, out);
	list = take(p, "(");
	do {
		if (need(p, icmp ? "TYPE" : "PORT"))
			return -1;
		if (!out->n && take(p, "all"))
			break;
		if (icmp ? port_insert(p, out, icmp_type) : port_list(p, out))
			return -1;
	} while (list && take(p, "AND"));
	return list ? need(p, ")") : 0;
}

static int protocol(struct parser *p, struct fw_match *m)
{
	const struct fw_protocol *known = fw_protocols;

	if (p->has_ipv6 && str_eq_nocase(p->token.text, STR("icmp")))
		return expected(p, "icmp6, because the rule has an IPv6 address");
	if (p->has_ipv4 && str_eq_nocase(p->token.text, STR("icmp6")))
		return expected(p, "icmp, because the rule has an IPv4 address");
	while (known->name && !take(p, known->name))
		known++;
	if (!known->name)
		return expected(p, "tcp, udp, icmp, icmp6, ah or esp");
	m->protocol = known->number;
	if (m->protocol == IPPROTO_AH || m->protocol == IPPROTO_ESP)
		return 0;
	return ports(p, fw_is_icmp(m->protocol), &m->ports);
}

static int rule(struct parser *p, struct fw_match *m)
{
	if (need(p, "FROM") || side(p, &m->from) || need(p, "TO") || side(p, &m->to))
		return -1;
	m->allow = take(p, "ALLOW");
	if (!m->allow && !take(p, "BLOCK"))
		return expected(p, "ALLOW or BLOCK");
	if (protocol(p, m) || (take(p, "PRIORITY") && number(p, 0, 100, &m->priority)))
		return -1;
	return p->token.kind == TOKEN_END ? 0 : expected(p, "the end of the rule");
}

static int too_long(struct err *e)
{
	return err_set(e, EINVAL, "invalid rule: longer than %d bytes; split it", FWRULE_TEXT_MAX);
}

int fwrule_parse(struct arena *a, struct str text, struct fw_match *out, struct err *e)
{
	struct parser p = { .a = a, .text = text, .rest = text, .e = e };

	*out = (struct fw_match){ 0 };
	if (text.n > FWRULE_TEXT_MAX)
		return too_long(e);
	if (!str_is_utf8(text))
		return err_set(e, EINVAL, "invalid rule: not UTF-8");
	advance(&p);
	if (rule(&p, out))
		return -1;
	if (!p.has_container)
		return err_set(e, EINVAL,
		               "invalid rule: it affects no container; "
		               "use tag, vm or all vms on one side");
	return fwrule_format(a, out).n ? 0 : too_long(e);
}
