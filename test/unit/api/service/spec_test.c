#include "api/service/spec.h"

#include "model/network/network_ids.h"
#include "model/service/placeholder.h"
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

TEST(a_rollback_that_fails_pauses_even_if_it_is_told_to_roll_back)
{
	REQUIRE_OK(decode("\"RollbackConfig\":{\"FailureAction\":\"rollback\"},", "", ""), e);
	CHECK_INT(q.spec.rollback.failure_action, ON_FAILURE_PAUSE);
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
		{ "", "",
		  "\"Mounts\":[{\"VolumeOptions\":{\"DriverConfig\":{\"Options\":"
		  "{\"o\":\"addr={{.Task.Slot}}\"}}}}],",
		  "plain placeholders in device" },
		{ "", "", "\"Env\":[\"A={{.Task.Age}}\"],", "variable A: line 1" },
		{ "", "", "\"Env\":[\"A={{secret `a`}}\"],", "only in a secret or config" },
		{ "", "", "\"Mounts\":[{\"Type\":\"volume\",\"Source\":\"{{or .Task.Slot 1}}\"}],",
		  "only be printed" },
		{ "", "\"Placement\":{\"Constraints\":[\"node.ip==n1\"]},", "", "or a subnet" },
		{ "", "\"Placement\":{\"Preferences\":[{},{},{},{},{}]},", "", "at most 4" },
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

TEST(only_plain_fields_remain_in_the_name_of_a_volume)
{
	REQUIRE_OK(decode("\"Labels\":{\"stack\":\"shop\"},", "",
	                  "\"Mounts\":[{\"Type\":\"volume\",\"Source\":"
	                  "\"{{index .Service.Labels `stack` | printf `%s_%s` .Task.Slot}}\"}],"),
	           e);
	CHECK_STR(q.create.host.mounts.v[0].source, "{{.Task.Slot}}_shop");
}

static const char *read_back(bool inserted)
{
	service_encode(&a, &q);
	return service_read_back(&a, &q.spec, inserted).json.p;
}

TEST(a_spec_reads_back_with_the_defaults_of_swarm)
{
	REQUIRE_OK(
		decode("\"UpdateConfig\":{},",
	               "\"RestartPolicy\":{\"Condition\":\"\"},\"Networks\":[],\"LogDriver\":null,",
	               "\"Env\":null,"),
		e);
	CHECK(strstr(read_back(false), "{\"Condition\":\"any\",\"MaxAttempts\":0}"));
	CHECK(strstr(read_back(false), "{\"Image\":\"x\"},\"ForceUpdate\":0,\"Runtime\":"));
	CHECK(!strstr(read_back(false), "Networks") && !strstr(read_back(false), "null"));
	CHECK(strstr(read_back(false), "\"UpdateConfig\":{\"Parallelism\":1,\"FailureAction\":"
	                               "\"pause\",\"MaxFailureRatio\":0}"));
	CHECK(!strstr(read_back(false), "RollbackConfig"));
	CHECK(strstr(read_back(true), "\"StopGracePeriod\":10000000000"));
}

TEST(the_default_order_does_not_stay_when_a_client_writes_it_back)
{
	struct service_request first;

	REQUIRE_OK(decode("", "", ""), e);
	first = q;
	CHECK(strstr(read_back(true), "\"Order\":\"start-first\""));
	REQUIRE_OK(service_decode(&a, str_of(read_back(true)), &q, &e), e);
	CHECK(!strstr(read_back(false), "Order"));
	CHECK(q.spec.update.start_first && q.spec.grace_ns == first.spec.grace_ns &&
	      q.spec.update.monitor_ns == first.spec.update.monitor_ns &&
	      q.spec.restart.delay_ns == first.spec.restart.delay_ns);
	REQUIRE_OK(decode("\"UpdateConfig\":{\"Order\":\"start-first\"},", "", ""), e);
	REQUIRE_OK(service_decode(&a, str_of(read_back(true)), &q, &e), e);
	CHECK(strstr(read_back(false), "\"Order\":\"start-first\""));
}
