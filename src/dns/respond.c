#include "dns/respond.h"

#include "dns/wire.h"
#include "model/network/cns.h"

#define NEGATIVE_TTL  5
#define NS_TTL        3600
#define REFRESH_S     30 /* also the cost of a lost NOTIFY */
#define RETRY_S       10
#define EXPIRE_S      (7 * 86400)
#define OPT_SIZE      11
#define OPCODE_NOTIFY 4
#define TRANSFER_STEP 16384 /* bytes of records after which a transfer starts a new message */

enum { NOTAUTH = 9, BADVERS = 16 };

struct response {
	const struct zone *zone;
	struct dns_query q;
	struct dns_client client;
	struct buf records, *out;
	unsigned flags, answers, authorities;
};

static void put_data(struct buf *b, const struct zone_record *r, uint32_t serial)
{
	switch (r->type) {
	case DNS_A:
	case DNS_AAAA:
		buf_add(b, r->ip.b, r->type == DNS_A ? 4 : 16);
		break;
	case DNS_TXT:
		buf_char(b, (char)r->data.target.n);
		buf_str(b, r->data.target);
		break;
	case DNS_SRV:
		put16(b, r->data.priority);
		put16(b, r->data.weight);
		put16(b, r->data.port);
		name_wire(r->data.target, b);
		break;
	case DNS_SOA:
		name_wire(r->data.target, b);
		name_wire(STR("nobody.invalid"), b); /* no mailbox, as in RFC 6303 */
		buf_be32(b, serial);
		buf_be32(b, REFRESH_S);
		buf_be32(b, RETRY_S);
		buf_be32(b, EXPIRE_S);
		buf_be32(b, NEGATIVE_TTL);
		break;
	default:
		name_wire(r->data.target, b);
	}
}

static void put_record(struct response *r, struct str owner, const struct zone_record *record)
{
	enum dns_type type = record->type;
	uint32_t ttl = r->zone->ttl ?: CNS_TTL;
	auto_buf data = BUF_INIT(DNS_UDP_MAX);

	if (str_eq(owner, r->q.name))
		put16(&r->records, 0xc000 | HEADER); /* points to the question */
	else
		name_wire(owner, &r->records);
	put16(&r->records, type);
	put16(&r->records, CLASS_IN);
	buf_be32(&r->records, type == DNS_SOA ? NEGATIVE_TTL : type == DNS_NS ? NS_TTL : ttl);
	put_data(&data, record, r->zone->serial);
	put16(&r->records, data.n);
	buf_str(&r->records, buf_as_str(&data));
}

static void put_soa(struct response *r, struct str apex)
{
	put_record(r, apex, zone_find(r->zone, apex)->records);
}

static void clear_records(struct response *r)
{
	buf_release(&r->records);
	r->answers = r->authorities = 0;
}

static void end_message(struct response *r, unsigned rcode)
{
	size_t size = HEADER + r->q.question.n + r->records.n + (r->q.edns ? OPT_SIZE : 0);

	if (r->client.tcp) {
		put16(r->out, size);
	} else if (size > r->q.udp_max || r->client.throttled) {
		r->flags |= TC;
		clear_records(r);
	}
	put16(r->out, r->q.id);
	put16(r->out, r->flags | (rcode & 15));
	put16(r->out, r->q.question.n != 0);
	put16(r->out, r->answers);
	put16(r->out, r->authorities);
	put16(r->out, r->q.edns);
	buf_str(r->out, r->q.question);
	buf_str(r->out, buf_as_str(&r->records));
	if (r->q.edns)
		dns_put_opt(r->out, &r->q, rcode);
	clear_records(r);
}

static void transfer_name(struct response *r, struct str owner, const struct zone_name *name)
{
	for (const struct zone_record *i = name->records; i; i = i->next) {
		if (i->type == DNS_SOA)
			continue;
		put_record(r, owner, i);
		r->answers++;
		if (r->records.n >= TRANSFER_STEP)
			end_message(r, DNS_NOERROR);
	}
}

/* IXFR gets the whole zone too, or the SOA alone if the client is up to date or must use TCP. */
static unsigned transfer(struct response *r, struct str apex)
{
	struct str owner;
	void *name;

	if (!r->client.may_transfer || (r->q.type == DNS_AXFR && !r->client.tcp))
		return DNS_REFUSED;
	if (!str_eq(apex, r->q.name))
		return NOTAUTH;
	r->flags |= AA;
	put_soa(r, apex);
	r->answers++;
	if (r->q.type == DNS_IXFR && (!r->client.tcp || r->q.serial == r->zone->serial))
		return DNS_NOERROR;
	for (size_t at = 0; map_next(&r->zone->names, &at, &owner, &name);)
		if (str_eq(zone_apex_of(r->zone, owner), apex))
			transfer_name(r, owner, name);
	put_soa(r, apex);
	r->answers++;
	return DNS_NOERROR;
}

static unsigned lookup(struct response *r, struct str apex)
{
	const struct zone_name *name = zone_match(r->zone, r->q.name);
	const struct zone_record *first = name ? name->records : NULL, *set[ZONE_RRSET_MAX];
	unsigned type = r->q.type == DNS_ANY && first ? first->type : r->q.type; /* RFC 8482 */
	unsigned n = 0;

	for (const struct zone_record *i = first; i; i = i->next)
		if (i->type == type)
			set[n++] = i;
	for (unsigned i = 0; i < n; i++) /* ids are random, so this spreads the clients */
		put_record(r, r->q.name, set[(r->q.id + i) % n]);
	r->flags |= AA;
	r->answers = n;
	if (!n) {
		put_soa(r, apex);
		r->authorities = 1;
	}
	return name ? DNS_NOERROR : DNS_NXDOMAIN;
}

static unsigned answer(struct response *r)
{
	struct str apex;

	if (r->q.edns_version)
		return BADVERS;
	if (!r->zone)
		return DNS_SERVFAIL;
	apex = zone_apex_of(r->zone, r->q.name);
	if (!apex.n)
		return DNS_REFUSED;
	return r->q.type == DNS_AXFR || r->q.type == DNS_IXFR ? transfer(r, apex) : lookup(r, apex);
}

void dns_respond(const struct zone *z, struct str query, struct dns_client client, struct buf *out)
{
	auto_arena a = ARENA_INIT;
	struct response r = { .zone = z, .client = client, .out = out };
	int rcode = dns_parse(&a, query, &r.q);

	if (rcode < 0)
		return;
	r.records = BUF_INIT(DNS_MESSAGE_MAX);
	r.flags = QR | (unsigned)r.q.opcode << 11 | (r.q.recursion ? RD : 0);
	end_message(&r, rcode ? (unsigned)rcode : answer(&r));
}

void dns_notify(struct str apex, uint16_t id, struct buf *out)
{
	const uint16_t header[] = { id, OPCODE_NOTIFY << 11 | AA, 1, 0, 0, 0 };

	for (size_t i = 0; i < HEADER / 2; i++)
		put16(out, header[i]);
	name_wire(apex, out);
	put16(out, DNS_SOA);
	put16(out, CLASS_IN);
}
