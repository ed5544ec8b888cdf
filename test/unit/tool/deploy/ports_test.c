/* Which ports a series of deploys opens. */
#include "unit/test.h"

#include "os/subprocess.h"
#include "tool/deploy/release.h"

#define WEB "'web':{'ports':[{'target':80,'published':'8080'}]}"
#define DB  "'db':{'ports':[{'target':5432,'published':'15432'}]}"
#define DEV "'dev':{'ports':[{'target':3000},{'target':9,'published':'9','host_ip':'::1'}]}"

static struct arena a;
static struct findings found;
static struct stack stack;
static struct json *last_inputs;

struct flags {
	const char *host, *publish, *unpublish, *base;
};

static struct strs list_of(const char *word)
{
	struct strs list = { 0 };

	if (word)
		strs_add(&a, &list, str_of(word));
	return list;
}

static struct json *model_of(const char *services)
{
	char *text = arena_cstr(&a, arena_printf(&a, "{'services':{%s}}", services));

	for (char *quote = text; (quote = strchr(quote, '\''));)
		*quote = '"';
	return json_parse(&a, str_of(text), NULL);
}

/* Returns the containers' ports that are open afterwards, or the first refusal. */
static const char *deploy(const char *services, struct flags f)
{
	struct project p = { .name = "p",
		             .compose = model_of(services),
		             .hosts = list_of(f.host),
		             .publish = list_of(f.publish),
		             .unpublish = list_of(f.unpublish),
		             .inputs = json_make(&a, "{}"),
		             .base = f.base ? model_of(f.base) : NULL };
	const struct json *release;
	struct strs open = { 0 };

	found = (struct findings){ .a = &a };
	ports_recall(&a, &stack, last_inputs, p.inputs);
	ports_choose(&p, &found);
	release = release_make(&p, &stack, &found);
	if (found.refusals.n)
		return found.refusals.v[0].p;
	last_inputs = json_parse(&a, json_print(&a, p.inputs), NULL);
	stack.services = json_make(&a, "{}");
	JSON_EACH (spec, release) {
		json_put(&a, json_set(&a, stack.services, spec->name, json_make(&a, "{}")), "Spec",
		         spec);
		JSON_EACH (port, json_at(spec, "EndpointSpec/Ports"))
			strs_add(&a, &open, str_of(json_text(port, "TargetPort")));
	}
	return arena_cstr(&a, strs_join(&a, &open, ' '));
}

#define DEPLOY(services, ...) deploy(services, (struct flags){ __VA_ARGS__ })

static void begin(void)
{
	stack = (struct stack){ 0 };
	last_inputs = NULL;
}

TEST(deploy_ports_of_a_database_or_an_override_file_stay_private)
{
	begin();
	CHECK_STR(DEPLOY(WEB "," DB "," DEV, .base = WEB "," DB), "80");
	CHECK(strstr(words_join(&a, found.notes), "--publish 15432"));
	CHECK(strstr(words_join(&a, found.notes), "--publish 3000"));
	CHECK_STR(DEPLOY(WEB "," DB "," DEV, 0), "80 3000");
}

TEST(deploy_ports_close_with_a_host_name_unless_a_flag_has_opened_them)
{
	begin();
	CHECK_STR(DEPLOY(WEB "," DB, 0), "80");
	CHECK_STR(DEPLOY(WEB "," DB, .host = "a.test=web"), "");
	CHECK_STR(DEPLOY(WEB "," DB, .publish = "8000-16000"), "80 5432");
	CHECK_STR(DEPLOY(WEB "," DB, .unpublish = "8080"), "5432");
	CHECK_STR(DEPLOY(WEB "," DB, .host = "a.test="), "5432");
	begin();
	CHECK_STR(DEPLOY(WEB ",'site':{'labels':{'triton.http.ui.host':'a.test'}}", 0), "");
}

TEST(deploy_ports_that_an_earlier_release_has_opened_stay_open)
{
	begin();
	CHECK_STR(DEPLOY(WEB "," DB, .host = "a.test=web", .publish = "1-65535"), "80 5432");
	last_inputs = json_make(&a, "{'folder':1}");
	CHECK_STR(DEPLOY(WEB "," DB "," DEV, 0), "80 5432");
	CHECK_STR(DEPLOY(WEB "," DB "," DEV, .unpublish = "15432"), "80");
	CHECK_STR(DEPLOY(WEB "," DB "," DEV, 0), "80");
}

TEST(deploy_ports_refuse_a_flag_that_would_do_nothing)
{
	begin();
	for (const char *const *bad = ARGV("80", "9", "", "web", "8080/tcp", "9000-8000"); *bad;
	     bad++)
		CHECK(strstr(DEPLOY(WEB "," DEV, .publish = *bad), "no service of this deploy"));
	CHECK(strstr(DEPLOY(WEB, .publish = "8080", .unpublish = "8080"), "both name port 8080"));
	CHECK(strstr(DEPLOY("'web':{'ports':[{'target':80,'published':'80'}]}",
	                    .host = "a.test=web", .publish = "80"),
	             "takes the place of port 80"));
}
