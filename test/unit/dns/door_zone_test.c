/* The door's name: which names are taken, and which addresses it has. */
#include "dns/door_zone.h"
#include "model/node/node_address.h"
#include "unit/test.h"

#define NAME "door.dc1.example.com"

static struct arena a;
static struct err e;

/* Node I is at 192.0.2.I, if it is public. Returns the set of those in the answer. */
static unsigned answer(const struct door_survey *s)
{
	struct zone z = { 0 };
	unsigned set = 0;

	door_zone_fill(&z, s);
	CHECK(z.names.n <= 1);
	for (const struct zone_record *r = z.names.n ? zone_find(&z, s->name)->records : NULL; r;
	     r = r->next) {
		if (r->type != DNS_A) {
			CHECK(str_starts(r->data.target, STR("ns-192-0-2-")));
			CHECK(str_ends(r->data.target, STR(".dc1.example.com")));
			continue;
		}
		CHECK_INT(ip_v4(r->ip) >> 8, 0xc00002);
		set |= 1u << r->ip.b[3];
	}
	zone_release(&z);
	return set;
}

static bool one_in(unsigned n)
{
	return test_rand() % n == 0;
}

/* Its public address is on its only link, on another one, or behind NAT. */
static void give_public_address(struct node *n, struct str ip)
{
	if (one_in(3))
		n->address = arena_printf(&a, "%s:2377", ip.p);
	else if (one_in(2))
		strs_add(&a, &n->other_ips, ip);
	else
		pairs_add(&a, &n->labels, STR(LABEL_PUBLIC_IP), ip);
}

TEST(the_answer_is_the_public_doors_that_are_up)
{
	for (int round = 0; round < 2000; round++) {
		struct node nodes[5];
		struct door_survey s = { STR(NAME), .nodes = { nodes, 5 } };
		unsigned managers = 0, up = 0, open = 0;

		for (unsigned i = 0; i < 5; i++) {
			struct node *n = &nodes[i];
			bool is_public = !one_in(4), serves = !one_in(3);

			*n = (struct node){ .id = arena_printf(&a, "n%u", i),
				            .address = arena_printf(&a, "10.0.0.%u:2377", i),
				            .server = !one_in(8),
				            .worker = one_in(4),
				            .shutdown = one_in(6),
				            .state = one_in(3) ? STR("lost") : STR("up") };
			strs_add(&a, &n->other_ips, STR("100.64.0.1"));
			if (is_public)
				give_public_address(n, arena_printf(&a, "192.0.2.%u", i));
			if (serves)
				strs_add(&a, &s.serving, n->id);
			managers |= (unsigned)(is_public && n->server && !n->worker) << i;
			up |= managers & (unsigned)str_is(n->state, "up") << i;
			open |= up & (unsigned)(serves && !n->shutdown) << i;
		}
		CHECK_INT(answer(&s), open ?: up ?: managers);
		s.name = STR_NONE;
		CHECK_INT(answer(&s), 0);
	}
}

static int parse(const char *text)
{
	struct str name;

	return door_dns_name_parse(&a, str_of(text), &name, &e);
}

TEST(the_doors_name_is_an_unused_one_in_a_domain)
{
	struct str name;

	REQUIRE_OK(door_dns_name_parse(&a, STR("Door.DC1.example.com."), &name, &e), e);
	CHECK_STR(name, NAME);
	CHECK_ERR(parse(""), e, "not a host name");
	CHECK_ERR(parse("*.example.com"), e, "not a host name");
	CHECK_ERR(parse("192.0.2.1"), e, "not a host name");
	CHECK_ERR(parse("example.com"), e, "such as door.example.com");
	CHECK_ERR(parse(arena_printf(&a, "%060d.%060d.%060d.%060d.com", 1, 2, 3, 4).p), e, "200");
	CHECK_ERR(door_dns_domain_check(name, name, &e), e, "would hide");
	CHECK_ERR(door_dns_domain_check(name, STR("a." NAME), &e), e, "would hide");
	CHECK_INT(door_dns_domain_check(name, STR("example.com"), &e), 0);
	CHECK_INT(door_dns_domain_check(name, STR("in" NAME), &e), 0);
}
