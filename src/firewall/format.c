/* The canonical text of a rule. Clients such as Terraform compare it with what they sent. */
#include "firewall/rule.h"

#include "firewall/lexer.h"

#include <netinet/in.h>

const struct fw_protocol fw_protocols[] = {
	{ "tcp", IPPROTO_TCP },
	{ "udp", IPPROTO_UDP },
	{ "icmp", IPPROTO_ICMP },
	{ "icmp6", IPPROTO_ICMPV6 },
	{ "ah", IPPROTO_AH },
	{ "esp", IPPROTO_ESP },
	{ 0 },
};

bool fw_is_icmp(uint32_t protocol)
{
	return protocol == IPPROTO_ICMP || protocol == IPPROTO_ICMPV6;
}

static void put_side(struct buf *b, const struct fw_targets *l)
{
	static const char *const kinds[] = { "any", "all vms", "ip ", "subnet ", "tag ", "vm " };

	buf_puts(b, l->n > 1 ? "(" : "");
	for (size_t i = 0; i < l->n; i++) {
		const struct fw_target *t = &l->v[i];

		buf_printf(b, "%s%s", i ? " OR " : "", kinds[t->kind]);
		(t->kind == FW_TAG ? fw_quote : buf_str)(b, t->name);
		if (t->has_value) {
			buf_puts(b, " = ");
			fw_quote(b, t->value);
		}
	}
	buf_puts(b, l->n > 1 ? ")" : "");
}

static void put_ranges(struct buf *b, const struct fw_ports *l)
{
	for (size_t i = 0; i < l->n; i++) {
		buf_printf(b, "%s %u", i ? "," : " PORTS", l->v[i].first);
		if (l->v[i].range)
			buf_printf(b, " - %u", l->v[i].last);
	}
}

static void put_list(struct buf *b, const struct fw_ports *l, bool icmp)
{
	const char *word = icmp ? "TYPE" : "PORT";

	buf_puts(b, l->n > 1 ? " (" : " ");
	if (!l->n)
		buf_printf(b, "%s all", word);
	for (size_t i = 0; i < l->n; i++) {
		buf_printf(b, "%s%s %u", i ? " AND " : "", word, l->v[i].first >> (icmp ? 8 : 0));
		if (icmp && !l->v[i].range)
			buf_printf(b, " CODE %u", l->v[i].first & 0xff);
	}
	buf_puts(b, l->n > 1 ? ")" : "");
}

struct str fwrule_format(struct arena *a, const struct fw_match *m)
{
	auto_buf b = BUF_INIT(FWRULE_TEXT_MAX);
	bool ranges = false;

	buf_puts(&b, "FROM ");
	put_side(&b, &m->from);
	buf_puts(&b, " TO ");
	put_side(&b, &m->to);
	for (const struct fw_protocol *p = fw_protocols; p->name; p++)
		if (p->number == m->protocol)
			buf_printf(&b, " %s %s", m->allow ? "ALLOW" : "BLOCK", p->name);
	for (size_t i = 0; i < m->ports.n; i++)
		ranges |= m->ports.v[i].range;
	if (ranges && !fw_is_icmp(m->protocol))
		put_ranges(&b, &m->ports);
	else if (m->protocol != IPPROTO_AH && m->protocol != IPPROTO_ESP)
		put_list(&b, &m->ports, fw_is_icmp(m->protocol));
	if (m->priority)
		buf_printf(&b, " PRIORITY %u", m->priority);
	return buf_ok(&b) ? arena_str(a, buf_as_str(&b)) : STR_NONE;
}
