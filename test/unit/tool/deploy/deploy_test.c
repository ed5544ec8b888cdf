/* The plan of a deploy, against the data center's own reading of the specs. */
#include "unit/test.h"

#include "api/service/spec.h"
#include "api/volume/deploy_snapshots.h"
#include "base/find.h"
#include "model/service/template.h"
#include "tool/deploy/release.h"

#define ROUNDS 60

static struct arena a;
static struct findings found;
static struct err err;
static const struct stack empty;

#define PICK(...)                                  \
	pick((const char *const[]){ __VA_ARGS__ }, \
	     sizeof((const char *[]){ __VA_ARGS__ }) / sizeof(char *))

static const char *pick(const char *const *choices, size_t n)
{
	return choices[test_rand() % n];
}

/* With ' for ". */
static struct json *parsed(const char *text)
{
	char *copy = arena_cstr(&a, str_of(text));

	for (char *quote = copy; (quote = strchr(quote, '\''));)
		*quote = '"';
	return json_parse(&a, str_of(copy), NULL);
}

static struct json *release_for(const struct json *services, const struct stack *s,
                                const char *host)
{
	struct project p = { .name = "p",
		             .compose = parsed("{'networks':{'default':{'name':'p_default'}}}") };

	found = (struct findings){ .a = &a };
	REQUIRE(json_set(&a, p.compose, "services", services));
	if (host)
		strs_add(&a, &p.hosts, str_of(host));
	return release_make(&p, s, &found);
}

/* As the data center stores the specs and returns them. */
static struct stack deployed(const struct json *release)
{
	struct stack s = { .services = parsed("{}"), .volumes = parsed("[{'Name':'data'}]") };

	JSON_EACH (spec, release) {
		struct service_request q;

		REQUIRE_OK(service_decode(&a, json_print(&a, spec), &q, &err), err);
		service_encode(&a, &q);
		json_set(&a, s.services, spec->name,
		         json_make(&a, "{'Spec':%.*s}",
		                   STR_ARG(service_read_back(&a, &q.spec, false).json)));
	}
	return s;
}

static const char *any_setting(void)
{
	return PICK("{'restart':'always'}", "{'restart':'on-failure:2'}", "{'scale':3}",
	            "{'cpus':0.3}", "{'mem_limit':'67108864'}", "{'entrypoint':[]}",
	            "{'command':['a','']}", "{'deploy':{'mode':'global'}}",
	            "{'stop_grace_period':'0s'}", "{'tmpfs':['/t:exec']}",
	            "{'deploy':{'update_config':{'parallelism':0,'max_failure_ratio':0.1}}}",
	            "{'labels':{'a/b':'c'}}", "{'ports':[{'target':80}]}", "{'expose':['5432']}",
	            "{'healthcheck':{'test':['CMD','true'],'interval':'1m30s'}}",
	            "{'volumes':[{'type':'volume','source':'data','target':'/d'}]}",
	            "{'volumes':[{'type':'volume','target':'/anonymous/'}]}");
}

/* Each depends only on later ones, so there is no circle. */
static struct json *any_services(void)
{
	struct json *services = parsed("{}");
	int count = 1 + (int)(test_rand() % 6);

	for (int i = 0; i < count; i++) {
		struct json *it = json_set(&a, services, arena_printf(&a, "s%d", i).p,
		                           parsed("{'networks':{'default':null}}"));

		while (test_rand() % 4)
			JSON_EACH (setting, parsed(any_setting()))
				json_set(&a, it, setting->name, setting);
		for (int k = i + 1; k < count; k++)
			if (test_rand() % 3 == 0)
				json_put(&a, it, arena_printf(&a, "depends_on/s%d/condition", k).p,
				         json_string(&a, PICK("service_started", "service_healthy",
				                              "service_completed_successfully")));
	}
	return services;
}

TEST(deploy_of_an_unchanged_file_changes_nothing)
{
	for (int round = 0; round < ROUNDS; round++, arena_release(&a)) {
		const struct json *services = any_services();
		struct stack s = deployed(release_for(services, &empty, "a.example=s0"));
		struct plan plan = release_plan(&a, &s, release_for(services, &s, NULL), false);

		CHECK_INT(found.refusals.n, 0);
		CHECK(!plan.changes && !plan.snapshots.n);
	}
}

TEST(deploy_plans_each_service_once_and_after_its_dependencies)
{
	for (int round = 0; round < ROUNDS; round++, arena_release(&a)) {
		struct stack s = deployed(release_for(any_services(), &empty, NULL));
		const struct json *release = release_for(any_services(), &s, NULL);
		struct plan plan = release_plan(&a, &s, release, round % 2);

		JSON_EACH (service, s.services)
			CHECK(FIND_BY(&plan.steps, name, str_of(service->name)));
		JSON_EACH (spec, release)
			CHECK(FIND_BY(&plan.steps, name, str_of(spec->name)));
		for (const struct step *step = plan.steps.v; step < plan.steps.v + plan.steps.n;
		     step++) {
			CHECK(FIND_BY(&plan.steps, name, step->name) == step);
			CHECK((step->action == ACTION_REMOVE) ==
			      !json_member(release, step->name.p));
			CHECK(round % 2 == 0 || step->action != ACTION_RUN);
			for (const struct step *earlier = plan.steps.v; earlier < step; earlier++)
				CHECK(step->action == ACTION_REMOVE ||
				      !spec_depends_on(earlier->spec, step->name.p));
		}
	}
}

TEST(deploy_restarts_those_that_knew_a_service_which_comes_back)
{
	for (int round = 0; round < ROUNDS; round++, arena_release(&a)) {
		const struct json *release = release_for(any_services(), &empty, NULL);
		const struct json *gone = json_member(release, PICK("p_s1", "p_s2"));
		struct stack s = deployed(release);
		struct plan plan;

		if (!gone)
			continue;
		json_set(&a, s.services, gone->name, NULL);
		plan = release_plan(&a, &s, release, round % 2);
		for (const struct step *step = plan.steps.v; step < plan.steps.v + plan.steps.n;
		     step++)
			CHECK_INT(step->action == ACTION_RESTART,
			          spec_depends_on(step->spec, gone->name) && !spec_is_job(gone) &&
			                  !spec_is_job(step->spec));
	}
}

TEST(deploy_of_one_variable_changes_its_service_and_runs_its_migrations)
{
	for (int round = 0; round < ROUNDS; round++, arena_release(&a)) {
		struct json *services = any_services();
		struct stack s = deployed(release_for(services, &empty, NULL));
		const struct step *changed;
		struct plan plan;

		json_put(&a, services, "s0/environment/KEY", json_string(&a, "hunter2"));
		plan = release_plan(&a, &s, release_for(services, &s, NULL), false);
		changed = FIND_BY(&plan.steps, name, STR("p_s0"));
		CHECK_STR(strs_join(&a, &changed->changes, ' '), "KEY");
		for (const struct step *step = plan.steps.v; step < plan.steps.v + plan.steps.n;
		     step++) {
			if (!spec_is_job(step->spec)) {
				CHECK_INT(step->action,
				          step == changed ? ACTION_UPDATE : ACTION_NONE);
			} else if (spec_depends_on(changed->spec, step->name.p)) {
				CHECK_INT(step->action, ACTION_RUN);
				CHECK_INT(plan.snapshots.n,
				          str_contains(json_print(&a, services), "\"data\""));
			}
		}
	}
}

TEST(deploy_delivers_any_value_as_it_is)
{
	for (int round = 0; round < 10 * ROUNDS; round++, arena_release(&a)) {
		struct template_context context = { .fields = placeholder_fields(&a, NULL),
			                            .work = TEMPLATE_SPEC_WORK };
		struct json *services = parsed("{}");
		struct service_request q;
		const char *value = "";

		while (test_rand() % 8)
			value = arena_printf(&a, "%s%s", value,
			                     PICK("{", "{{", "}}", "{{- ", ".Task.ID", "$", "\"",
			                          "'", "\\", "\n", " ", "=", "é"))
			                .p;
		json_put(&a, services, "web/environment/V", json_string(&a, value));
		REQUIRE_OK(service_decode(
				   &a, json_print(&a, release_for(services, &empty, NULL)->first),
				   &q, &err),
		           err);
		REQUIRE_OK(template_render_config(&a, &q.create.config, &context, &err), err);
		CHECK_STR(str_drop(q.create.config.env.v[0], 2), value);
	}
}

TEST(deploy_puts_a_host_in_place_of_ports_80_and_443)
{
	const struct json *services = parsed(
		"{'web':{'ports':[{'target':8443,'published':'443'},{'target':8000,'published':'80'"
		"},"
		"{'target':22,'published':'2222'},{'target':9,'published':'9','host_ip':'::1'}]}}");
	const struct json *release = release_for(services, &empty, "A.example=web");
	struct stack s = deployed(release);

	CHECK_STR(json_text(release, "p_web/Labels/triton.http.port"), "8000");
	CHECK_INT(json_count(json_at(release, "p_web/EndpointSpec/Ports")), 0);
	release = release_for(services, &s, "b.example=web:9");
	CHECK_STR(json_text(release, "p_web/Labels/triton.http.host"), "a.example");
	CHECK_STR(json_text(release, "p_web/Labels/triton.http.port9.host"), "b.example");
	release = release_for(services, &s, "a.example=");
	CHECK_INT(spec_hosts(&a, release->first).n, 0);
	CHECK_INT(json_count(json_at(release, "p_web/EndpointSpec/Ports")), 3);
}

TEST(deploy_ignores_no_key_silently)
{
	release_for(parsed("{'web':{'novel':1,'x-mine':1,'privileged':false,'cpuset':'1',"
	                   "'environment':{'novel':'1'},'ports':[{'target':1,'novel':1}]}}"),
	            &empty, NULL);
	REQUIRE(found.refusals.n == 2 && found.notes.n == 1);
	CHECK(str_starts(found.refusals.v[0], STR("services.web.novel:")));
	CHECK(str_starts(found.refusals.v[1], STR("services.web.ports.novel:")));
	CHECK(str_starts(found.notes.v[0], STR("services.web.cpuset has no effect")));
}

TEST(deploy_has_every_key_in_the_manual)
{
	struct str page = test_file("../../docs/applications/compose-keys.md");

	for (const struct compose_keys *row = compose_keys; row->section; row++) {
		struct strs keys = { 0 };
		struct str line;

		for (struct str rest = str_of(row->keys), key; str_next(&rest, ' ', &key);)
			strs_add(&a, &keys, arena_printf(&a, " `%.*s`", STR_ARG(key)));
		line = arena_printf(&a, "| %s |%.*s |%s\n",
		                    *row->section ? arena_printf(&a, "`%s`", row->section).p
		                                  : "the top",
		                    STR_ARG(strs_join(&a, &keys, ',')),
		                    row->remark ? arena_printf(&a, " %s |", row->remark).p : "");
		if (!str_contains(page, line.p))
			test_failed(__FILE__, __LINE__,
			            "docs/applications/compose-keys.md lacks: %s", line.p);
	}
}

TEST(deploy_snapshots_expire_and_no_others)
{
	struct volume_snapshot s = { .name = STR("before-deploy.20270101120000000") };

	CHECK(!deploy_snapshot_has_expired(&s, 6 * NS_PER_DAY));
	CHECK(deploy_snapshot_has_expired(&s, 8 * NS_PER_DAY));
	s.name = STR("before-deploy.20270101");
	CHECK(!deploy_snapshot_has_expired(&s, 8 * NS_PER_DAY));
}

TEST(deploy_takes_a_snapshot_of_the_tree_for_a_volume_that_is_a_bind)
{
	struct stack s = deployed(release_for(parsed("{'old':{}}"), &empty, NULL));
	const struct json *release = release_for(
		parsed("{'db':{'volumes':[{'type':'volume','source':'data','target':'/d'}]}}"), &s,
		NULL);
	struct plan plan;

	s.volumes = parsed("[{'Name':'data','Options':{'type':'none','o':'bind'}},"
	                   "{'Name':'triton-binds'}]");
	plan = release_plan(&a, &s, release, false);
	CHECK_STR(strs_join(&a, &plan.snapshots, ' '), "triton-binds");
}

/* --- copies --- */

static struct project copy_of(const struct json *services)
{
	struct project p = { .name = "c", .is_copy = true };

	found = (struct findings){ .a = &a };
	p.compose = parsed("{'networks':{'default':{'name':'proxy','external':true}},"
	                   "'volumes':{'data':{'name':'data','external':true}}}");
	json_set(&a, p.compose, "services", services);
	copy_model_fit(&p, &found);
	return p;
}

TEST(deploy_keeps_any_copy_to_itself)
{
	for (int round = 0; round < ROUNDS; round++, arena_release(&a)) {
		struct json *services = any_services();
		struct project p;

		json_put(&a, services->first, "labels/triton.schedule", json_string(&a, "@daily"));
		p = copy_of(services);
		JSON_EACH (spec, release_make(&p, &empty, &found)) {
			CHECK(!json_has(spec, "EndpointSpec/Ports") &&
			      !json_has(spec, "Labels/triton.schedule"));
			JSON_EACH (on, json_at(spec, "TaskTemplate/Networks"))
				CHECK(json_is(on, "Target", "c_default"));
			JSON_EACH (mount, json_at(spec, CONTAINER "Mounts"))
				CHECK(!json_has(mount, "Source") ||
				      (str_starts(str_of(json_text(mount, "Source")), STR("c_")) &&
				       json_is(mount, "VolumeOptions/Labels/" LABEL_COPY, "c")));
		}
		CHECK_INT(found.refusals.n, 0);
	}
}

TEST(deploy_gives_a_copy_only_the_names_of_its_flags)
{
	struct project p = copy_of(parsed(
		"{'web':{'labels':{'triton.http.host':'a.test','triton.http.users':'staff','triton."
		"http.redirect':'www.a.test'}},"
		"'api':{'labels':{'triton.http.host':'a.test','triton.http.path':'/api'}},"
		"'admin':{'labels':{'triton.http.host':'b.test','triton.http.port':'81'}}}"));
	const struct json *release;

	strs_add(&a, &p.hosts, STR("c.test=web"));
	release = release_make(&p, &empty, &found);
	CHECK(!str_contains(json_print(&a, release), "a.test"));
	CHECK(json_is(release, "c_web/Labels/triton.http.users", "staff"));
	CHECK(json_is(release, "c_api/Labels/triton.http.host", "c.test"));
	CHECK(json_is(release, "c_api/Labels/triton.http.path", "/api"));
	CHECK(!str_contains(json_print(&a, json_at(release, "c_admin")), "triton.http"));
}
