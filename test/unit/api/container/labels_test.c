#include "api/container/labels.h"

#include "base/buf.h"
#include "unit/test.h"

#include <stdio.h>
#include <stdlib.h>

#define PAGE    "docs/labels.md"
#define HEADING "| label | goes on | sets |\n"

static struct arena a;

static struct pairs one(const char *key, const char *value)
{
	struct pairs labels = { 0 };

	pairs_add(&a, &labels, str_of(key), str_of(value));
	return labels;
}

/* What is wrong with the label, or "". */
static const char *fault(const char *key, const char *value, enum label_place place)
{
	struct pairs labels = one(key, value);
	struct err e;

	return labels_check(&a, &labels, place, &e) ? arena_printf(&a, "%s", e.msg).p : "";
}

#define CHECK_FAULT(key, value, place, part) \
	CHECK_STR(strstr(fault(key, value, place), part) ? (part) : fault(key, value, place), part)

TEST(the_manual_lists_what_the_table_has)
{
	auto_buf page = BUF_INIT(1 << 16);
	static char text[1 << 16];
	FILE *f = fopen(PAGE, "re");

	REQUIRE(f && fread(text, 1, sizeof text - 1, f) && fclose(f) == 0);
	REQUIRE(strstr(text, HEADING));
	buf_str(&page, str_make(text, (size_t)(strstr(text, HEADING) - text)));
	buf_puts(&page, HEADING "|---|---|---|\n");
	for (const struct label *row = label_table; row->key; row++)
		if (row->meaning)
			buf_printf(&page, "| `%s` | %s | %s |\n", row->key,
			           label_places_text(&a, row->places).p, row->meaning);
	if (getenv("LABEL_TABLE")) {
		REQUIRE((f = fopen(PAGE, "we")));
		fprintf(f, "%.*s", STR_ARG(buf_as_str(&page)));
		REQUIRE(fclose(f) == 0);
	} else if (!str_is(buf_as_str(&page), text)) {
		test_failed(__FILE__, __LINE__,
		            PAGE
		            " is out of date: run `LABEL_TABLE=write build/unit container/labels`");
	}
}

TEST(an_unknown_label_gets_the_nearest_right_one)
{
	static const char *const cases[][2] = {
		{ "triton.schedule.timezone", "triton.schedule.zone?" },
		{ "triton.scale.maximum", "triton.scale.max?" },
		{ "triton.https.hosts", "triton.http.host?" },
		{ "triton.http.user", "triton.http.users?" },
		{ "triton.cns.service", "triton.cns.services?" },
		{ "triton.firewall", "com.triton.firewall?" },
		{ "com.triton.http.allow", "triton.http.allow?" },
		{ "Triton.HTTP.Host", "triton.http.host?" },
		{ " triton.http.host ", "triton.http.host?" },
		{ "trition.http.allow", "triton.http.allow?" },
		{ "tritno.schedule", "triton.schedule?" },
		{ "triton.team", "your own need another prefix" },
		{ "triton.", "your own need another prefix" },
	};

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
		CHECK_FAULT(cases[i][0], "x", ON_SERVICE, cases[i][1]);
	CHECK_STR(fault("trion.version", "x", ON_SERVICE), "");
	CHECK_STR(fault("tritonserver.version", "x", ON_SERVICE), "");
	CHECK_STR(fault("com.nvidia.triton.version", "x", ON_SERVICE), "");
}

TEST(a_dropped_character_never_goes_unnoticed)
{
	for (const struct label *row = label_table; row->key; row++) {
		size_t name_at = (size_t)(strstr(row->key, "triton.") - row->key) + 7;

		for (size_t i = name_at; row->meaning && row->key[i]; i++) {
			const char *key =
				arena_printf(&a, "%.*s%s", (int)i, row->key, row->key + i + 1).p;

			if (!strchr(row->key, '*'))
				CHECK_FAULT(key, "x", ON_SERVICE, "did you mean");
		}
	}
}

TEST(a_misplaced_label_is_told_where_it_works)
{
	CHECK_FAULT("com.triton.firewall", "on", ON_SERVICE, "--container-label");
	CHECK_FAULT("triton.network.address", "192.0.2.1", ON_TASK, "below `deploy`");
	CHECK_FAULT("triton.schedule", "@daily", ON_CONTAINER, "it belongs on a service");
	CHECK_FAULT("triton.vm.disks", "1g", ON_CONTAINER, "it belongs on a VM");
	CHECK_FAULT("triton.cns.address", "192.0.2.1", ON_VM, "it belongs on a node");
	CHECK_FAULT("triton.http.host", "a.test", ON_OTHER, "on a container or a service");
	CHECK_STR(fault("triton.schedule", "@daily", ON_TASK), "");
	CHECK_STR(fault("triton.vm.accelerator", "kvm", ON_CONTAINER), "");
}

TEST(values_are_checked)
{
	CHECK_FAULT("triton.cns.services", "web:http", ON_TASK, "\"web:http\" is not a service");
	CHECK_FAULT("triton.cns.services", "web api", ON_TASK, "\"web api\" is not a service");
	CHECK_FAULT("triton.cns.status", "off", ON_TASK, "use up or down");
	CHECK_FAULT("triton.cns.disable", "no", ON_TASK, "\"no\" counts as true");
	CHECK_FAULT("triton.cns.reverse_ptr", "a b", ON_TASK, "not a host name");
	CHECK_FAULT("triton.cns.address", "192.0.2.1,n1", ON_NODE, "\"n1\" is not an IP address");
	CHECK_FAULT("triton.vm", "on", ON_NODE, "use kvm, emulated or off");
	CHECK_FAULT("com.triton.firewall", "yes", ON_TASK, "use on or off");
	CHECK_FAULT("triton.schedule.zone", "Mars", ON_SERVICE, "unknown time zone");
	CHECK_STR(fault("triton.cns.services", "web:80,\n  api:port=9:weight=5\ndb\n", ON_TASK),
	          "");
	CHECK_STR(fault("triton.vm.disks", "10g,\r\n20g\r\n", ON_VM), "");
}

/* YAML's `>` ends a value with a line break, and a list of KEY=VALUE keeps the quotes. */
TEST(a_value_may_have_white_space_or_quotes_around_it)
{
	CHECK_STR(fault("triton.schedule", "CRON_TZ=Asia/Tokyo 0 3 * * mon-fri\n", ON_SERVICE), "");
	CHECK_STR(fault("triton.schedule", "\"0 3 * * *\"", ON_SERVICE), "");
	CHECK_STR(fault("triton.schedule.zone", "Europe/Berlin \r\n", ON_SERVICE), "");
	CHECK_STR(fault("triton.schedule.timeout", "'30m'", ON_SERVICE), "");
	CHECK_STR(fault("triton.scale.max", "3\n", ON_SERVICE), "");
}

TEST(what_was_accepted_before_is_only_warned_of)
{
	struct pairs misspelt = one("triton.schedule.timezone", "Asia/Tokyo"), none = { 0 };
	struct pairs before = one("triton.schedule.timezone", "UTC"), own = one("triton.team", "a");
	struct strs warnings = { 0 };
	struct err e;

	CHECK_ERR(labels_admit(&a, &misspelt, ON_SERVICE, &none, &e), e, "did you mean");
	REQUIRE_OK(labels_admit(&a, &misspelt, ON_SERVICE, &before, &e), e);
	REQUIRE_OK(labels_admit(&a, &own, ON_SERVICE, &none, &e), e);
	labels_warn(&a, &misspelt, ON_SERVICE, &warnings);
	REQUIRE(warnings.n == 1);
	CHECK_STR(warnings.v[0], "The label triton.schedule.timezone is unknown; did you mean "
	                         "triton.schedule.zone?");
}
