/* The addresses of a container that Compose replaces, in the orders of its versions. */
#include "store/service/service.h"
#include "unit/store/fixture.h"

static struct fixture f;

static void open_network(void)
{
	fixture_open(&f);
	REQUIRE_OK(RUN(&f, CMD_NETWORK_CREATE, network,
	               { .name = STR("shop"), .subnet = STR("10.9.0.0/24"), .ipv6 = true }),
	           f.e);
}

static struct container created(const char *number, const char *requested_ip)
{
	struct endpoint_settings ep = { .network = STR("shop"), .want_ip = str_of(requested_ip) };
	struct container_create q = { .c = { .image_id = f.image_id,
		                             .config.image = STR("busybox"),
		                             .host.network_mode = ep.network,
		                             .endpoints = { &ep, 1 } } };
	struct container c = { 0 };

	pairs_set(&f.a, &q.c.config.labels, STR(LABEL_COMPOSE_PROJECT), STR("shop"));
	pairs_set(&f.a, &q.c.config.labels, STR(LABEL_COMPOSE_SERVICE), STR("web"));
	pairs_set(&f.a, &q.c.config.labels, STR(LABEL_COMPOSE_NUMBER), str_of(number));
	REQUIRE_OK(fixture_run(&f, CMD_CONTAINER_CREATE, container_create_fields, &q,
	                       container_fields, &c),
	           f.e);
	return fixture_container(&f, c.id);
}

static void start(struct str id)
{
	REQUIRE_OK(RUN(&f, CMD_CONTAINER_START, by_id, { id }), f.e);
	fixture_started(&f, id);
}

static void discard(struct str id)
{
	REQUIRE_OK(RUN(&f, CMD_CONTAINER_REMOVE, container_remove, { .id = id, .force = true }),
	           f.e);
	REQUIRE_OK(RUN(&f, CMD_NODE_REPORT, node_report, { .id = id, .removed = true }), f.e);
}

/* Does the container have the addresses with which `first` was created? */
static bool has_addresses_of(struct str id, const struct container *first)
{
	const struct endpoint_settings *has = fixture_container(&f, id).endpoints.v;
	const struct endpoint_settings *had = first->endpoints.v;

	return str_eq(has->ip, had->ip) && str_eq(has->ip6, had->ip6) && str_eq(has->mac, had->mac);
}

TEST(a_replacement_inherits_the_addresses_in_either_order)
{
	struct container first, old;

	open_network();
	old = first = created("1", "");
	start(old.id);
	for (int round = 0; round < 4; round++) {
		struct container next = created("1", "");

		fixture_exited(&f, old.id, 0);
		if (round % 2) {
			start(next.id);
			discard(old.id);
		} else {
			discard(old.id);
			start(next.id);
		}
		CHECK(has_addresses_of(next.id, &first));
		CHECK_INT(fixture_count(&f, "A/"), 2);
		CHECK_INT(fixture_count(&f, "M/"), 1);
		old = next;
	}
	discard(old.id);
	CHECK_INT(fixture_count(&f, "A/") + fixture_count(&f, "M/"), 0);
	fixture_close(&f);
}

TEST(a_running_container_neither_gives_nor_inherits_addresses)
{
	struct container old, next;

	open_network();
	old = created("1", "");
	start(old.id);
	next = created("1", "");
	start(next.id);
	CHECK(has_addresses_of(old.id, &old));
	discard(old.id);
	CHECK(has_addresses_of(next.id, &next));
	fixture_close(&f);
}

TEST(nobody_inherits_from_another_number_or_against_a_request)
{
	struct container old, second, requesting;

	open_network();
	old = created("1", "");
	second = created("2", "");
	requesting = created("1", "10.9.0.77");
	discard(old.id);
	CHECK(has_addresses_of(second.id, &second));
	CHECK(has_addresses_of(requesting.id, &requesting));
	fixture_close(&f);
}
