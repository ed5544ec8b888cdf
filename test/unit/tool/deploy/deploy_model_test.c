#include "tool/deploy/model.h"

#include "base/ip.h"
#include "unit/test.h"

static struct arena a;
static struct findings found = { .a = &a };
static struct err err;

TEST(deploy_names_the_versions_of_compose_whose_output_is_wrong)
{
	CHECK(!model_parse(STR("name: shop\n"), &found, &err) && strstr(err.msg, "2.25.0"));
	CHECK(!model_parse(json_format(&a, "{'services':{'web':{'env_file':['a']}}}"), &found,
	                   &err));
	CHECK(strstr(err.msg, "2.24.7"));
}

TEST(deploy_keeps_tasks_away_from_fixed_addresses)
{
	for (int round = 0; round < 100; round++, arena_release(&a)) {
		struct json *model = json_make(
			&a, "{'networks':{'n':{'ipam':{'config':[{'subnet':'10.0.0.0/24'}]}}}}");
		struct cidr range;
		struct ip ip;

		for (int i = (int)(test_rand() % 7); i >= 0; i--)
			json_put(&a, model,
			         arena_printf(&a, "services/s%d/networks/n/ipv4_address", i).p,
			         json_make(&a, "'10.0.0.%d'", 2 + (int)(test_rand() % 253)));
		REQUIRE((model = model_parse(json_print(&a, model), &found, &err)));
		REQUIRE(cidr_parse(str_of(json_text(json_at(model, "networks/n/ipam/config")->first,
		                                    "ip_range")),
		                   &range));
		JSON_EACH (service, json_at(model, "services"))
			CHECK(ip_parse(str_of(json_text(service, "networks/n/ipv4_address")),
			               &ip) &&
			      !cidr_has(range, ip));
	}
}

TEST(deploy_puts_a_host_in_place_of_port_8443)
{
	struct project p = {
		.name = "p",
		.compose = json_make(
			&a,
			"{'services':{'web':{'ports':[{'target':8443,'published':'8443'}]}}}")
	};
	const struct json *release;

	strs_add(&a, &p.hosts, STR("a.example=web"));
	release = release_make(&p, &(struct stack){ 0 }, &found);
	CHECK_STR(json_text(release, "p_web/Labels/triton.http.port"), "8443");
	CHECK(!json_has(release, "p_web/EndpointSpec/Ports"));
}
