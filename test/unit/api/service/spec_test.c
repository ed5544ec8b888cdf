#include "api/service/spec.h"

#include "model/network_ids.h"
#include "model/placeholder.h"
#include "unit/test.h"

static struct arena a;
static struct service_request q;
static struct err e;

/* Members of the spec, its TaskTemplate and its ContainerSpec, each with a comma at the end. */
static int decode(const char *spec, const char *task, const char *container)
{
	return service_decode(
		&a,
		arena_printf(&a, "{%s\"TaskTemplate\":{%s\"ContainerSpec\":{%s\"Image\":\"x\"}}}",
	                     spec, task, container),
		&q, &e);
}

TEST(a_spec_becomes_a_request_for_a_container)
{
	REQUIRE_OK(decode("",
	                  "\"Placement\":{\"Constraints\":[\"node.labels.disk != "
	                  "ssd\",\"node.role==manager\"]},"
	                  "\"Resources\":{\"Limits\":{\"MemoryBytes\":1048576}},",
	                  "\"Command\":[\"sh\"],\"Args\":[\"-x\"],\"Hosts\":[\"10.0.0.1 a "
	                  "b\"],\"StopGracePeriod\":1500000000,"),
	           e);
	CHECK_STR(q.create.config.entrypoint.v[0], "sh");
	CHECK_STR(strs_join(&a, &q.create.host.extra_hosts, ' '), "a:10.0.0.1 b:10.0.0.1");
	CHECK_STR(strs_join(&a, &q.create.config.env, ' '), "constraint:disk!=ssd " ONLY_MANAGERS);
	CHECK_STR(q.create.config.stop_timeout_json.json, "2");
	CHECK_INT(q.create.host.memory, 1 << 20);
	CHECK(q.spec.replicas == 1 && q.spec.update.parallelism == 1 && q.spec.update.start_first);
}

TEST(tasks_with_a_writable_volume_do_not_overlap_unless_asked)
{
	const char *mount =
		"\"Mounts\":[{\"Type\":\"volume\",\"Source\":\"v\",\"Target\":\"/v\"}],";

	REQUIRE_OK(decode("", "", mount), e);
	CHECK(!q.spec.update.start_first && !q.spec.rollback.start_first);
	REQUIRE_OK(decode("\"UpdateConfig\":{\"Order\":\"start-first\"},", "", mount), e);
	CHECK(q.spec.update.start_first);
}

/* The client turns the name into the id. */
TEST(tasks_on_the_network_of_the_host_do_not_overlap)
{
	REQUIRE_OK(decode("", "\"Networks\":[{\"Target\":\"" NETWORK_ID_HOST "\"}],", ""), e);
	CHECK(!q.spec.update.start_first && !q.spec.rollback.start_first);
}

TEST(the_counts_of_a_job_come_back)
{
	REQUIRE_OK(decode("\"Mode\":{\"ReplicatedJob\":{\"MaxConcurrent\":3}},", "", ""), e);
	service_encode(&a, &q);
	CHECK(strstr(q.spec.json.json.p, "{\"MaxConcurrent\":3,\"TotalCompletions\":3}"));
}

TEST(what_is_wrong_or_not_supported_is_named)
{
	static const struct {
		const char *spec, *task, *container, *words;
	} cases[] = {
		{ "\"Name\":\"a.b\",", "", "", "invalid service name" },
		{ "\"Mode\":{\"Replicated\":{\"Replicas\":1001}},", "", "", "0 to 1000 replicas" },
		{ "\"Mode\":{\"Replicated\":{},\"Global\":{}},", "", "", "one mode" },
		{ "\"UpdateConfig\":{\"Order\":\"any\"},", "", "", "invalid order" },
		{ "\"UpdateConfig\":{\"Delay\":9223372036854775807},", "", "", "Delay must be" },
		{ "\"UpdateConfig\":{\"MaxFailureRatio\":2},", "", "", "MaxFailureRatio" },
		{ "\"EndpointSpec\":{\"Mode\":\"dnsrr\",\"Ports\":[{\"TargetPort\":1}]},", "", "",
		  "dnsrr" },
		{ "", "\"Runtime\":\"plugin\",", "", "plugins" },
		{ "", "\"Placement\":{\"Constraints\":[\"zone==a\"]},", "", "node.labels.NAME" },
		{ "", "\"Resources\":{\"Reservations\":{\"GenericResources\":[{}]}},", "",
		  "generic" },
		{ "", "", "\"Privileges\":{\"CredentialSpec\":{\"File\":\"f\"}},",
		  "credential specs" },
		{ "", "", "\"Mounts\":[{\"Type\":\"cluster\"}],", "cluster volumes" },
		{ "", "", "\"Mounts\":[{\"Type\":\"bind\",\"Source\":\"/{{.Task.ID}}\"}],",
		  "placeholders" },
		{ "", "", "\"Env\":[\"A={{index .Service.Labels 1}}\"],", "{{index" },
	};

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
		CHECK_ERR(decode(cases[i].spec, cases[i].task, cases[i].container), e,
		          cases[i].words);
}

TEST(placeholders_without_a_value_stay)
{
	const struct placeholder_values v = { .task_slot = STR("2") };

	CHECK_STR(placeholders_expand(&a, STR("a{{ .Task.Slot }}{{.Node.ID}}{{x}}{{"), &v),
	          "a2{{.Node.ID}}{{x}}{{");
}
