#include "model/service/template.h"

#include "unit/test.h"

static struct arena a;
static struct err e;
static struct str text;

static int render(const char *template)
{
	struct template_context c = {
		.fields = placeholder_fields(&a,
		                             &(struct placeholder_values){ .task_slot = STR("2") }),
		.work = TEMPLATE_SPEC_WORK,
		.in_file = true,
	};

	pairs_add(&a, &c.labels, STR("a.b"), STR("label"));
	pairs_add(&a, &c.labels, STR("tier"), STR("web"));
	strs_add(&a, &c.env, STR("A=first"));
	strs_add(&a, &c.env, STR("A=x=y"));
	pairs_add(&a, &c.secrets, STR("/run/secrets/word"), STR("hunter2"));
	pairs_add(&a, &c.configs, STR("/etc/c"), STR("{{secret `word`}}"));
	text = str_of(template);
	return template_render(&a, &text, &c, &e);
}

TEST(templates_give_what_go_gives)
{
	static const char *const cases[][2] = {
		{ "a{{.Task.Slot}}{ }}", "a2{ }}" },
		{ "a \n{{- .Task.Slot -}}\n b {{/* }} */}}c", "a2b c" },
		{ "{{index .Service.Labels \"a.b\"}},{{index .Service.Labels `no`}}", "label," },
		{ "{{.Service.Labels.tier}}", "web" },
		{ "{{env \"A\"}},{{env \"B\"}},{{or (env \"B\") \"else\"}}", "x=y,,else" },
		{ "{{secret \"word\"}} {{\"/run/secrets/word\" | secret}}", "hunter2 hunter2" },
		{ "{{config \"/etc/c\"}}", "{{secret `word`}}" },
		{ "{{join \"-\" \"a\" .Task.Slot \"}}\\\"\"}}", "a-2-}}\"" },
		{ "{{printf \"%s%%%v\\n\" 1 true}}{{print `a` `b`}}", "1%true\nab" },
		{ "{{if eq .Task.Slot \"1\"}}a{{else if ne .Task.Slot `2`}}b{{else}}c{{end}}",
		  "c" },
		{ "{{if eq .Task.Slot `1` `2`}}a{{else if true}}b{{else}}c{{end}}", "a" },
		{ "{{if env `B`}}{{secret `none`}}{{if 1}}a{{else}}b{{end}}{{end}}.", "." },
		{ "{{and 1 0 2}} {{not 0}} {{if and `a` (not ``)}}y{{end}}", "0 true y" },
	};

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		REQUIRE_OK(template_check_file(str_of(cases[i][0]), &e), e);
		REQUIRE_OK(render(cases[i][0]), e);
		CHECK_STR(text, cases[i][1]);
	}
}

TEST(an_error_has_the_line_and_quotes_nothing)
{
	static const char *const cases[][2] = {
		{ "\n\n{{hunter2}}", "line 3" },
		{ "{{secret (secret `word`)}}", "no secret with that target" },
		{ "{{config `word`}}", "no config with that target" },
		{ "{{printf `%hunter2`}}", "printf takes" },
		{ "{{.hunter2}}", "no such field" },
		{ "{{.Service.Labels.hunter2}}", "no such label" },
		{ "{{.Service.Labels}}", "use index" },
		{ "{{range .Service.Labels}}{{end}}", "are supported" },
		{ "{{if 1}}", "has no end" },
		{ "{{if 1}}{{else}}{{else}}{{end}}", "has no end" },
		{ "{{end}}", "has no if" },
		{ "{{`hunter2}}", "does not end" },
		{ "{{env}}", "number of arguments" },
		{ "{{print 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1}}", "number of arguments" },
		{ "{{1 | 2}}", "must follow" },
		{ "{{(1}}", ") is missing" },
		{ "{{1", "}} is missing" },
		{ "{{(((((((((((((((((1)))))))))))))))))}}", "too deeply" },
	};

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		CHECK_ERR(render(cases[i][0]), e, cases[i][1]);
		CHECK(!strstr(e.msg, "hunter2"));
	}
}

TEST(a_short_template_cannot_grow_without_bounds)
{
	struct str inner = STR("`ab`");

	for (int i = 0; i < 12; i++)
		inner = arena_printf(&a, "(join %s 1 1 1 1 1 1 1 1)", inner.p);
	CHECK_ERR(render(arena_printf(&a, "{{%s}}", inner.p).p), e, "too large");
}
