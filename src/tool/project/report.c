/* `triton project list` and `show`. */
#include "tool/project/verbs.h"

#include "base/clock.h"

#define COMMIT_SHOWN   12
#define RELEASES_SHOWN 10 /* and all that are kept */

#define TEXT(json, path) str_of(json_text(json, path))

const char *project_time(struct arena *a, const struct json *time)
{
	int64_t ns = 0;

	clock_parse(TEXT(time, ""), &ns);
	return arena_cstr(a, table_time(a, ns));
}

/* What follows the digits says that the folder had changes. */
static struct str commit_of(struct arena *a, const struct json *release)
{
	const char *commit = json_text(release, "commit");
	size_t digits = strspn(commit, "0123456789abcdef");

	return arena_printf(a, "%.*s%s", digits < COMMIT_SHOWN ? (int)digits : COMMIT_SHOWN, commit,
	                    commit + digits);
}

/* A port without an address of its own is on every node. */
static struct strs addresses_add(struct deploy *d, struct json *project)
{
	struct str node = url_authority(d->a, d->admin.http.host, 0, 0);
	struct strs all = { 0 };

	JSON_EACH (host, json_at(project, "hosts"))
		strs_add(d->a, &all, arena_printf(d->a, "https://%s", host->text));
	JSON_EACH (port, json_at(project, "ports"))
		strs_add(d->a, &all,
		         arena_printf(d->a, "%.*s%s", *port->text == ':' ? (int)node.n : 0, node.p,
		                      port->text));
	json_set(d->a, project, "addresses", json_parse(d->a, json_strings(d->a, all), NULL));
	return all;
}

static struct str release_of(const struct json *it)
{
	return json_has(it, "release") ? TEXT(it, "release") : STR("");
}

int project_list(struct project_call *c, struct err *e)
{
	struct deploy *d = &c->deploy;
	struct table t = table_make(d->a, "NAME|ADDRESS|HEALTH|>RELEASE|COMMIT|AT RISK|COPY OF");
	const struct json *all = remote_get(&d->dc, d->a, STR("/triton/v1/projects"), e);

	if (!all)
		return -1;
	JSON_EACH (p, all) {
		struct strs addresses = addresses_add(d, p);
		struct str first = addresses.n ? addresses.v[0] : STR("");

		if (addresses.n > 1)
			first = arena_printf(d->a, "%.*s (+%zu)", STR_ARG(first), addresses.n - 1);
		table_row(&t, TEXT(p, "name"), first, TEXT(p, "health"), release_of(p),
		          commit_of(d->a, p), TEXT(p, "at_risk"), TEXT(p, "copy_of"));
	}
	if (d->admin.json)
		return admin_puts(json_print(d->a, all)), 0;
	table_print(&t, stdout);
	fflush(stdout);
	JSON_EACH (p, all)
		if (json_has(p, "message"))
			fprintf(stderr, "warning: %s: %s\n", table_clean(d->a, TEXT(p, "name")).p,
			        table_clean(d->a, TEXT(p, "message")).p);
	return 0;
}

/* --- one project --- */

static void section_print(const struct table *t)
{
	if (t->cells.n <= (size_t)t->columns)
		return;
	putchar('\n');
	table_print(t, stdout);
}

static struct str list_of(struct arena *a, const struct json *it, const char *path)
{
	return str_of(words_join(a, words_of(a, json_at(it, path))));
}

static void parts_print(struct arena *a, const struct json *p)
{
	struct table services = table_make(a, "SERVICE|STATE|TASKS|IMAGE");
	struct table volumes = table_make(a, "VOLUME|NODE|STATE|AT RISK|MOUNTED AT|SHARED WITH");

	JSON_EACH (s, json_at(p, "services"))
		table_row(
			&services, TEXT(s, "name"), TEXT(s, "state"),
			arena_printf(a, "%s/%s", json_text(s, "running"), json_text(s, "desired")),
			str_head(TEXT(s, "image"), strcspn(json_text(s, "image"), "@")));
	JSON_EACH (v, json_at(p, "volumes"))
		table_row(&volumes, TEXT(v, "name"), TEXT(v, "node"), TEXT(v, "state"),
		          TEXT(v, "at_risk"), list_of(a, v, "mounts"), TEXT(v, "shared_with"));
	section_print(&services);
	section_print(&volumes);
}

/* Its health has only that of one service. */
static void causes_print(struct deploy *d, const struct json *p)
{
	const char *gap = "\n";

	JSON_EACH (s, json_is(p, "health", "down") ? json_at(p, "services") : NULL) {
		if (!json_is(s, "running", "0") || json_is(s, "desired", "0"))
			continue;
		fputs(gap, stdout);
		gap = "";
		deploy_say(d, "%s: %s", json_text(s, "name"), json_text(s, "message"));
	}
}

static void history_print(struct arena *a, const struct json *p)
{
	struct table snapshots = table_make(a, "SNAPSHOT|TAKEN|BY|>RELEASE");
	struct table releases = table_make(a, ">RELEASE|DEPLOYED|BY|COMMIT|STATE");
	size_t left = json_count(json_at(p, "releases"));

	JSON_EACH (s, json_at(p, "snapshots"))
		table_row(&snapshots, TEXT(s, "label"),
		          str_of(project_time(a, json_at(s, "created"))), TEXT(s, "author"),
		          release_of(s));
	JSON_EACH (r, json_at(p, "releases")) {
		if (left-- > RELEASES_SHOWN && !json_has(r, "kept"))
			continue;
		table_row(&releases, TEXT(r, "number"),
		          str_of(project_time(a, json_at(r, "created"))),
		          json_has(r, "author") ? TEXT(r, "author") : STR("(no deploy)"),
		          commit_of(a, r),
		          str_of(json_is(r, "number", json_text(p, "release")) ? "current"
		                 : json_has(r, "kept")                         ? "kept"
		                                                               : "given up"));
	}
	section_print(&snapshots);
	section_print(&releases);
}

/* Of one that is done or has gone back, only the steps that have failed say anything. */
static void operation_print(struct deploy *d, const struct json *op)
{
	struct table steps = table_make(d->a, "STEP|ACTION|STATE|DETAIL");
	bool is_done = json_is(op, "phase", "done");

	if (!op)
		return;
	putchar('\n');
	deploy_say(d, "Operation %s, a %s by %s at %s: %s%s%s", json_text(op, "number"),
	           operation_noun(operation_kind_named(TEXT(op, "kind"))), json_text(op, "author"),
	           project_time(d->a, json_at(op, "began")), json_text(op, "phase"),
	           json_has(op, "error") || json_has(op, "activity") ? "; " : "",
	           json_text(op, json_has(op, "error") ? "error" : "activity"));
	JSON_EACH (s, is_done ? NULL : json_at(op, "steps"))
		if (!json_is(op, "phase", "gone-back") || json_is(s, "state", "failed"))
			table_row(&steps, TEXT(s, "name"), TEXT(s, "action"), TEXT(s, "state"),
			          TEXT(s, "message"));
	section_print(&steps);
	JSON_EACH (line, is_done ? NULL : json_at(op, "log"))
		if (json_is(line, "kind", "output"))
			deploy_say(d, "%s", json_text(line, "text"));
}

int project_show(struct project_call *c, struct err *e)
{
	struct deploy *d = &c->deploy;
	struct json *p = json_copy(d->a, c->shown);
	struct strs addresses = addresses_add(d, p);

	(void)e;
	if (d->admin.json)
		return admin_puts(json_print(d->a, p)), 0;
	deploy_say(d, "Project  %s", json_text(p, "name"));
	deploy_say(d, "Address  %s", addresses.n ? words_join(d->a, addresses) : "none");
	deploy_say(d, "Health   %s%s%s", json_text(p, "health"), json_has(p, "message") ? ": " : "",
	           json_text(p, "message"));
	deploy_say(d, "Release  %s%s%s", json_has(p, "release") ? json_text(p, "release") : "none",
	           json_has(p, "commit") ? ", commit " : "", commit_of(d->a, p).p);
	deploy_say(d, "At risk  %s, if a server is lost", json_text(p, "at_risk"));
	if (json_has(p, "failover") && json_has(p, "failover_refusal"))
		deploy_say(d, "Failover on, but %s", json_text(p, "failover_refusal"));
	else if (json_at(p, "failover"))
		deploy_say(d, "Failover %s%s%s", json_has(p, "failover") ? "on" : "off",
		           json_has(p, "standby") ? "; its standby is " : "",
		           json_text(p, "standby"));
	JSON_EACH (it, json_at(p, "lost_writes"))
		deploy_say(d, "Lost     writes on %s%s: %s", json_text(it, "node"),
		           json_has(it, "reachable") ? "" : ", once it is back",
		           project_rescue_command(d->a, str_of(json_text(p, "name")),
		                                  str_of(json_text(it, "label")))
		                   .p);
	if (json_has(p, "copy_of"))
		deploy_say(d, "Copy of  %s, %s", json_text(p, "copy_of"),
		           json_has(p, "online") ? "online" : "offline");
	if (json_has(p, "shared_paths"))
		deploy_say(d, "Shares   %s, in the account's tree and in none of its snapshots",
		           list_of(d->a, p, "shared_paths").p);
	operation_print(d, json_at(p, "operation"));
	parts_print(d->a, p);
	causes_print(d, p);
	history_print(d->a, p);
	return 0;
}
