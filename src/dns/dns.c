#include "dns/dns.h"
#include "dns/wire.h"

#include <errno.h>
#include <stdio.h>

#define WIRE_MAX    255                               /* of a name, RFC 1035 section 2.3.4 */
#define CLASS_ANY   255
#define SOA_NUMBERS 20                                /* bytes at the end of an SOA record; the serial is first */
#define EXTRA_MAX   16                                /* additional records in a query: an OPT, perhaps a signature */

/* Length of the encoded name at `at`, 0 when it is malformed. A pointer ends it; it is not followed. */
static size_t name_skip(struct str m, size_t at, bool pointer)
{
	size_t from = at;

	while (at < m.n) {
		uint8_t n = (uint8_t)m.p[at];

		if (n == 0)
			return at + 1 - from > WIRE_MAX ? 0 : at + 1 - from;
		if (n >= 0xc0)
			return pointer && at + 2 <= m.n && (u16(m, at) & 0x3fff) < from ? at + 2 - from : 0;
		if (n > LABEL_MAX)
			return 0;
		at += 1u + n;
	}
	return 0;
}

/* Labels to text: lower case, unusual bytes as \ddd, so that no label can pretend to be two. */
static struct str name_text(struct arena *a, struct str m, size_t at)
{
	char *out = arena_alloc(a, 4 * WIRE_MAX + 1);
	size_t n = 0;
	uint8_t len;

	while ((len = (uint8_t)m.p[at++]) != 0) {
		if (n)
			out[n++] = '.';
		for (; len; len--, at++) {
			uint8_t c = (uint8_t)m.p[at];

			if (c >= 'A' && c <= 'Z')
				c |= 0x20;
			if (c <= ' ' || c >= 0x7f || c == '.' || c == '\\')
				n += (size_t)snprintf(out + n, 5, "\\%03u", c);
			else
				out[n++] = (char)c;
		}
	}
	return str_make(out, n);
}

static bool additional(struct str m, size_t at, unsigned count, struct dns_query *q)
{
	if (count > EXTRA_MAX)
		return false;
	for (; count; count--) {
		size_t name = name_skip(m, at, true);
		bool root = name == 1;

		if (!name || m.n - at < name + 10)
			return false;
		at += name;
		if (u16(m, at) == DNS_OPT && root) {
			size_t max = u16(m, at + 2);              /* the class says what fits into the client */

			if (q->edns)
				return false;
			q->edns = true;
			q->dnssec_ok = m.p[at + 6] & 0x80;
			q->edns_version = (uint8_t)m.p[at + 5];
			q->udp_max = max < DNS_UDP_MAX ? DNS_UDP_MAX : max > DNS_EDNS_MAX ? DNS_EDNS_MAX : max;
		}
		if (m.n - at - 10 < u16(m, at + 8))
			return false;
		bool soa = u16(m, at) == DNS_SOA && u16(m, at + 8) >= SOA_NUMBERS;

		at += 10u + u16(m, at + 8);
		if (soa)
			q->serial = (uint32_t)u16(m, at - SOA_NUMBERS) << 16 | u16(m, at - SOA_NUMBERS + 2);
	}
	return at == m.n;
}

/* The answer to a message that is not understood still has an OPT record if the message has one (RFC 6891 section 6.1.1). */
static int refuse(struct str m, struct dns_query *q, enum dns_rcode rcode)
{
	size_t at = HEADER, n = 1;

	for (unsigned left = u16(m, 4); left && n; left--) {
		n = name_skip(m, at, true);
		at += n + 4;
	}
	if (n && at <= m.n)
		additional(m, at, (unsigned)u16(m, 6) + u16(m, 8) + u16(m, 10), q);
	return (int)rcode;
}

int dns_parse(struct arena *a, struct str m, struct dns_query *q)
{
	uint16_t flags;
	size_t n;

	*q = (struct dns_query){ .udp_max = DNS_UDP_MAX };
	if (m.n < HEADER || m.n > DNS_MESSAGE_MAX)
		return -1;
	q->id = u16(m, 0);
	flags = u16(m, 2);
	if (flags & QR)
		return -1;
	q->opcode = flags >> 11 & 15;
	q->recursion = flags & RD;
	if (q->opcode != 0)
		return refuse(m, q, DNS_NOTIMP);
	if (u16(m, 4) != 1 || u16(m, 6) != 0)
		return refuse(m, q, DNS_FORMERR);
	n = name_skip(m, HEADER, false);
	if (!n || m.n < HEADER + n + 4)
		return DNS_FORMERR;
	q->name = name_text(a, m, HEADER);
	q->type = u16(m, HEADER + n);
	q->klass = u16(m, HEADER + n + 2);
	q->question = str_make(m.p + HEADER, n + 4);
	if (u16(m, 8) > (q->type == DNS_IXFR))
		return refuse(m, q, DNS_FORMERR);
	if (!additional(m, HEADER + n + 4, u16(m, 8) + u16(m, 10), q))
		return DNS_FORMERR;
	if (q->klass != CLASS_IN && q->klass != CLASS_ANY)
		return DNS_REFUSED;
	return 0;
}

/* 32 digits, the last first (RFC 3596 section 2.5). */
static bool reverse6(struct str digits, struct ip *out)
{
	struct ip ip = { .family = 6 };

	if (digits.n != 63)
		return false;
	for (size_t i = 0; i < 32; i++) {
		char c = digits.p[2 * i];
		int value = c >= '0' && c <= '9' ? c - '0' : c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1;

		if (value < 0 || (i < 31 && digits.p[2 * i + 1] != '.'))
			return false;
		ip.b[15 - i / 2] |= (uint8_t)(i % 2 ? value << 4 : value);
	}
	*out = ip;
	return true;
}

bool dns_reverse(struct str name, struct ip *out)
{
	static const struct str zone6 = { ".ip6.arpa", 9 };
	static const struct str zone = { ".in-addr.arpa", 13 };
	struct ip back;

	if (str_ends(name, zone6))
		return reverse6(str_head(name, name.n - zone6.n), out);
	if (!str_ends(name, zone) || !ip_parse(str_head(name, name.n - zone.n), &back) || back.family != 4)
		return false;
	*out = (struct ip){ .family = 4, .b = { back.b[3], back.b[2], back.b[1], back.b[0] } };
	return true;
}

/* --- answers --- */

static void header(struct buf *b, const struct dns_query *q, unsigned flags, unsigned answers, bool edns)
{
	put16(b, q->id);
	put16(b, QR | RA | flags | (unsigned)q->opcode << 11 | (q->recursion ? RD : 0));
	put16(b, q->question.n ? 1 : 0);
	put16(b, answers);
	put16(b, 0);
	put16(b, edns ? 1 : 0);
	buf_str(b, q->question);
}

void dns_put_opt(struct buf *b, const struct dns_query *q, unsigned rcode)
{
	buf_char(b, 0);
	put16(b, DNS_OPT);
	put16(b, DNS_EDNS_MAX);
	buf_be32(b, rcode >> 4 << 24 | (unsigned)q->dnssec_ok << 15);
	put16(b, 0);
}

struct section { struct buf b; size_t room; unsigned count; bool cut; };

static void record(struct section *s, unsigned type, uint32_t ttl, struct str data)
{
	s->cut = s->cut || s->b.n + 12 + data.n > s->room;
	if (s->cut)
		return;
	put16(&s->b, 0xc000 | HEADER);                    /* the name in the question */
	put16(&s->b, type);
	put16(&s->b, CLASS_IN);
	buf_be32(&s->b, ttl);
	put16(&s->b, (unsigned)data.n);
	buf_str(&s->b, data);
	s->count++;
}

bool name_wire(struct str name, struct buf *b)
{
	struct str label;

	if (!name.n || name.n > WIRE_MAX - 2)
		return false;
	while (str_next(&name, '.', &label)) {
		if (!label.n || label.n > LABEL_MAX)
			return false;
		buf_char(b, (char)label.n);
		buf_str(b, label);
	}
	buf_char(b, 0);
	return true;
}

static struct str finish(struct arena *a, const struct buf *b)
{
	return arena_str(a, buf_as_str(b));
}

static void names_answer(struct section *s, const struct dns_records *r)
{
	for (size_t i = 0; i < r->names.n; i++) {
		auto_buf data = BUF_INIT(WIRE_MAX + 1);

		if (name_wire(r->names.v[i], &data) && buf_ok(&data))
			record(s, DNS_PTR, r->ttl, buf_as_str(&data));
	}
}

static void servers_answer(struct section *s, const struct dns_records *r)
{
	for (size_t i = 0; i < r->nservers; i++) {
		const struct dns_server *to = &r->servers[i];
		auto_buf data = BUF_INIT(6 + WIRE_MAX + 1);

		put16(&data, to->priority);
		put16(&data, to->weight);
		put16(&data, to->port);
		if (name_wire(to->target, &data) && buf_ok(&data))
			record(s, DNS_SRV, r->ttl, buf_as_str(&data));
	}
}

struct str dns_answer(struct arena *a, const struct dns_query *q, const struct dns_records *r, size_t max)
{
	size_t frame = HEADER + q->question.n + (q->edns ? 11 : 0);
	struct section s = { .b = BUF_INIT(DNS_MESSAGE_MAX), .room = max - frame };
	auto_buf out = BUF_INIT(DNS_MESSAGE_MAX);

	if (frame > max)
		return STR_NONE;
	for (size_t i = 0; i < r->nips; i++) {
		unsigned type = r->ips[i].family == 6 ? DNS_AAAA : DNS_A;

		if (q->type == type || q->type == DNS_ANY)
			record(&s, type, r->ttl, str_make(r->ips[i].b, type == DNS_AAAA ? 16 : 4));
	}
	if (q->type == DNS_PTR)
		names_answer(&s, r);
	if (q->type == DNS_SRV)
		servers_answer(&s, r);
	header(&out, q, AA | (s.cut ? TC : 0), s.count, q->edns);
	buf_str(&out, buf_as_str(&s.b));
	if (q->edns)
		dns_put_opt(&out, q, DNS_NOERROR);
	buf_release(&s.b);
	return finish(a, &out);
}

struct str dns_answer_error(struct arena *a, const struct dns_query *q, enum dns_rcode rcode)
{
	auto_buf out = BUF_INIT(DNS_UDP_MAX);

	header(&out, q, rcode == DNS_NXDOMAIN ? AA | rcode : rcode, 0, q->edns);
	if (q->edns)
		dns_put_opt(&out, q, DNS_NOERROR);
	return finish(a, &out);
}

/* --- forwarding --- */

struct str dns_forward(struct arena *a, struct str msg, uint16_t id)
{
	struct str copy = arena_str(a, msg);
	char *p = (char *)copy.p;

	p[0] = (char)(id >> 8);
	p[1] = (char)id;
	return copy;
}

bool dns_is_reply(struct str msg, const struct dns_query *q, uint16_t id)
{
	return msg.n >= HEADER + q->question.n && u16(msg, 0) == id && (u16(msg, 2) & QR) && u16(msg, 4) == 1 &&
	       str_eq_nocase(str_make(msg.p + HEADER, q->question.n), q->question);
}

struct str dns_reply(struct arena *a, struct str msg, const struct dns_query *q, size_t max)
{
	auto_buf out = BUF_INIT(DNS_UDP_MAX);

	if (msg.n <= max)
		return dns_forward(a, msg, q->id);
	put16(&out, q->id);
	put16(&out, u16(msg, 2) | TC);
	put16(&out, 1);
	put16(&out, 0);
	put16(&out, 0);
	put16(&out, 0);
	buf_str(&out, q->question);
	return finish(a, &out);
}

bool dns_truncated(struct str msg)
{
	return msg.n >= HEADER && u16(msg, 2) & TC;
}

bool dns_failed(struct str msg)
{
	unsigned rcode = msg.n >= HEADER ? u16(msg, 2) & 15 : DNS_SERVFAIL;

	return rcode == DNS_SERVFAIL || rcode == DNS_NOTIMP || rcode == DNS_REFUSED;
}

size_t dns_resolv_conf(struct str text, struct ip *out, size_t max)
{
	struct str line, word;
	size_t n = 0;

	while (n < max && str_next(&text, '\n', &line)) {
		line = str_trim(line);
		if (!str_starts(line, STR("nameserver")) || line.n == 10 || (line.p[10] != ' ' && line.p[10] != '\t'))
			continue;
		word = str_trim(str_drop(line, 10));
		for (size_t i = 0; i < word.n; i++)
			if (word.p[i] == ' ' || word.p[i] == '\t' || word.p[i] == '\r')
				word = str_head(word, i);
		if (ip_parse(word, &out[n]))              /* one with a scope (fe80::1%eth0) is left out */
			n++;
	}
	return n;
}

/* --- names --- */

static bool below(struct str name, struct str zone, struct str *rest)
{
	if (!zone.n || name.n <= zone.n || !str_ends(name, zone) || name.p[name.n - zone.n - 1] != '.')
		return false;
	*rest = str_head(name, name.n - zone.n - 1);
	return true;
}

bool dns_name_is_ours(struct str name, struct str zone)
{
	struct str rest;

	return (name.n && str_find(name, '.') < 0) || below(name, zone, &rest) || (zone.n && str_eq(name, zone));
}

bool dns_cns_name(struct str name, struct str zone, const char *kind, struct str *service, struct str *account)
{
	struct str rest, middle;

	/* An account's login may have dots: the service is the first label, the kind the second. */
	return below(name, zone, &rest) && str_cut(rest, '.', service, &middle) && service->n &&
	       str_cut(middle, '.', &rest, account) && str_is(rest, kind) && account->n;
}
