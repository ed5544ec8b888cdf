#include "dns/zone.h"

#include "base/map_values.h"
#include "dns/wire.h"

void zone_release(struct zone *z)
{
	map_release(&z->names);
	arena_release(&z->arena);
	*z = (struct zone){ 0 };
}

bool zone_name_is_valid(struct str name)
{
	size_t label = 0;

	for (size_t i = 0; i < name.n; i++) {
		char c = name.p[i];

		if (!str_name_char(c, false) || (c >= 'A' && c <= 'Z') || (c == '.' && !label))
			return false;
		label = c == '.' ? 0 : label + 1;
		if (label > LABEL_MAX)
			return false;
	}
	return label && name.n <= DNS_NAME_MAX - 2;
}

bool zone_name_is_within(struct str name, struct str parent)
{
	return str_ends(name, parent) &&
	       (name.n == parent.n || name.p[name.n - parent.n - 1] == '.');
}

struct str zone_reverse_name(struct arena *a, struct cidr prefix)
{
	auto_buf b = BUF_INIT(DNS_NAME_MAX);

	if (prefix.ip.family == 4)
		for (int i = prefix.bits / 8; i--;)
			buf_printf(&b, "%d.", prefix.ip.b[i]);
	else
		for (int i = prefix.bits / 4; i--;)
			buf_printf(&b, "%x.", prefix.ip.b[i / 2] >> (i % 2 ? 0 : 4) & 15);
	buf_puts(&b, prefix.ip.family == 4 ? "in-addr.arpa" : "ip6.arpa");
	return arena_str(a, buf_as_str(&b));
}

static struct str parent_of(struct str name)
{
	struct str label;

	str_cut(name, '.', &label, &name);
	return name;
}

const struct zone_name *zone_find(const struct zone *z, struct str name)
{
	return map_get(&z->names, name);
}

/* RFC 4592: only the nearest name above that exists may have the wildcard. */
const struct zone_name *zone_match(const struct zone *z, struct str name)
{
	const struct zone_name *exact = zone_find(z, name);
	auto_arena a = ARENA_INIT;

	while (name.n && !zone_find(z, name))
		name = parent_of(name);
	return exact ?: zone_find(z, arena_printf(&a, "*.%.*s", STR_ARG(name)));
}

struct str zone_apex_of(const struct zone *z, struct str name)
{
	for (; name.n; name = parent_of(name)) {
		const struct zone_name *n = zone_find(z, name);

		if (n && n->apex)
			break;
	}
	return name;
}

/* The names between it and the apex exist too: NXDOMAIN denies all names below (RFC 8020). */
static struct zone_name *find_or_create(struct zone *z, struct str name)
{
	struct zone_name *n = map_get(&z->names, name);

	if (n || !zone_name_is_valid(name) || !zone_apex_of(z, name).n)
		return n;
	for (struct str at = name; !zone_find(z, at); at = parent_of(at))
		map_put(&z->names, at, arena_new(&z->arena, struct zone_name));
	return map_get(&z->names, name);
}

static bool record_eq(const struct zone_record *a, const struct zone_record *b)
{
	return a->type == b->type && ip_eq(a->ip, b->ip) && a->data.port == b->data.port &&
	       a->data.priority == b->data.priority && a->data.weight == b->data.weight &&
	       str_eq(a->data.target, b->data.target);
}

void zone_add(struct zone *z, struct str name, int rank, struct zone_record r)
{
	bool valid = r.ip.family || r.type == DNS_TXT || zone_name_is_valid(r.data.target);
	struct zone_name *n = valid ? find_or_create(z, name) : NULL;
	struct zone_record **end;
	size_t count = 0;

	if (!n || rank < n->rank)
		return;
	if (rank > n->rank)
		n->records = NULL;
	n->rank = rank;
	for (end = &n->records; *end; end = &(*end)->next)
		if ((*end)->type == r.type && (++count == ZONE_RRSET_MAX || record_eq(*end, &r)))
			return;
	r.data.target = arena_str(&z->arena, r.data.target);
	*end = arena_new(&z->arena, struct zone_record);
	**end = r;
}

void zone_add_address(struct zone *z, struct str name, int rank, struct ip ip)
{
	struct zone_record r = { .type = ip.family == 6 ? DNS_AAAA : DNS_A, .ip = ip };

	zone_add(z, name, rank, r);
}

void zone_add_wildcard(struct zone *z, struct str name, struct ip ip)
{
	struct str below = arena_printf(&z->arena, "*.%.*s", STR_ARG(name));

	zone_add_address(z, name, 0, ip);
	if (zone_find(z, name) && !zone_find(z, below))
		map_put(&z->names, below, arena_new(&z->arena, struct zone_name));
	zone_add_address(z, below, 0, ip);
}

void zone_add_apex(struct zone *z, struct str apex, const struct strs *servers)
{
	struct zone_record r = { .type = DNS_SOA, .data.target = servers->v[0] };
	struct zone_name *n;

	if (!zone_name_is_valid(apex) || !zone_name_is_valid(r.data.target) || zone_find(z, apex))
		return;
	n = arena_new(&z->arena, struct zone_name);
	n->apex = true;
	map_put(&z->names, apex, n);
	strs_add(&z->arena, &z->apexes, arena_str(&z->arena, apex));
	zone_add(z, apex, 0, r);
	r.type = DNS_NS;
	for (size_t i = 0; i < servers->n; i++) {
		r.data.target = servers->v[i];
		zone_add(z, apex, 0, r);
	}
}

static bool name_eq(const struct zone_name *a, const struct zone_name *b)
{
	const struct zone_record *x = a->records, *y = b->records;

	for (; x && y && record_eq(x, y); y = y->next)
		x = x->next;
	return !x && !y;
}

bool zone_eq(const struct zone *a, const struct zone *b)
{
	for (struct map_entry it = { 0 }; map_next_entry(&a->names, &it);) {
		const struct zone_name *other = zone_find(b, it.key);

		if (!other || !name_eq(it.val, other))
			return false;
	}
	return a->names.n == b->names.n;
}
