/* `triton storage`: the object store for operators. */
#include "tool/verbs.h"

#include "base/clock.h"
#include "base/size.h"
#include "model/billing/billing.h"
#include "model/object/storage_report.h"
#include "portable/client.h"
#include "tool/commands.h"
#include "tool/object/bucket_env.h"
#include "tool/request.h"

#include <errno.h>

#define POLL_MS 500

const char storage_usage[] =
	"usage: triton storage status               health, settings, and what each node holds\n"
	"       triton storage check [PATH] [--all]  list unreadable objects; fails if any is\n"
	"       triton storage prune                restore lost objects, or give them up\n"
	"       triton storage scrub                verify every copy now, in buckets too\n"
	"       triton storage adopt DIR            take in the objects of an old data directory\n"
	"       triton storage price PRICE [--from DAY]    per GiB and hour, for each copy\n"
	"       triton storage set NAME VALUE\n"
	"\n"
	"@prune\n"
	"`prune` restores the lost objects that the scheduled backup has. It then deletes the\n"
	"snapshots and logs that are still lost.\n"
	"\n"
	"@set\n"
	"Settings, with their defaults:\n"
	"  ceiling 3000000     objects and directories in the data center\n"
	"  encrypted-disks no  yes declares that all disks with objects are encrypted, so\n"
	"                      that S3 accepts AES256; dm-crypt is recognized without it\n"
	"  grace 1m            until the space of a deleted object is freed\n"
	"  repair-after 10m    until the copies of a lost node are made again\n"
	"  repair-rate 100m    bytes per second that a node repairs, and that it scrubs\n"
	"  s3 off              or https://HOST/BUCKET[/PREFIX], where new objects' bytes go;\n"
	"                      reads AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_REGION or\n"
	"                      AWS_DEFAULT_REGION, and AWS_CA_BUNDLE\n";

const struct option storage_options[] = {
	OPTION_SWITCH_OF("check", admin, all, "all", 0,
	                 "check: also those that are short of copies"),
	OPTION_VALUE_OF("price", admin, price.from, "from", 0, "DAY",
	                "price: its first day (default tomorrow)"),
	ADMIN_OPTIONS,
	OPTION_END,
};

void storage_health_print(struct arena *a, const struct storage_health *h)
{
	printf("Objects      %lld, in %s; ", (long long)h->objects, table_size(a, h->bytes).p);
	if (h->degraded || h->unavailable || h->lost)
		printf("%lld short of copies, %lld unavailable, %lld lost (`triton storage check "
		       "--all`)\n",
		       (long long)h->degraded, (long long)h->unavailable, (long long)h->lost);
	else
		puts("none is short of copies");
}

/* With `change`, makes that first. */
static int fetch(struct admin *c, const struct storage *change, struct storage_report *out,
                 struct err *e)
{
	*out = (struct storage_report){ 0 };
	if (admin_send(c, change ? "POST" : "GET", STR("/triton/v1/storage"), storage_fields,
	               change, e))
		return -1;
	return admin_decode(c, storage_report_fields, out, e);
}

static int show(struct admin *c, const struct storage *change, struct err *e)
{
	struct arena *a = &c->arena;
	struct table t = table_make(a, "NODE|STATE|>COPIES|>ONLY COPIES|>SIZE|>FREE");
	struct storage_report r;

	if (fetch(c, change, &r, e))
		return -1;
	if (c->json) {
		admin_puts(c->answer);
		return 0;
	}
	storage_health_print(a, &r.health);
	for (size_t i = 0; i < r.buckets.n; i++) {
		const struct storage_node *b = &r.buckets.v[i];

		printf("Bucket       %.*s (%.*s): %lld objects and parts, %s\n", STR_ARG(b->name),
		       STR_ARG(b->state), (long long)b->copies, table_size(a, b->bytes).p);
		if (b->versioned)
			printf("             warning: it keeps versions, so deleting frees "
			       "nothing. Give it a lifecycle rule\n"
			       "             " BUCKET_VERSIONS_REMEDY ".\n");
	}
	printf("Settings     ceiling %lld, grace %s, repair-after %s, repair-rate %s%s\n\n",
	       (long long)r.settings.ceiling, table_span(a, r.settings.grace_s).p,
	       table_span(a, r.settings.repair_after_s).p, table_size(a, r.settings.repair_rate).p,
	       str_is(r.settings.encrypted_disks, "yes") ? ", encrypted-disks yes" : "");
	for (size_t i = 0; i < r.nodes.n; i++) {
		const struct storage_node *n = &r.nodes.v[i];

		table_cell(&t, n->name);
		table_cellf(&t, "%.*s%s", STR_ARG(n->state), n->scrubbing ? ", scrubbing" : "");
		table_row(&t, table_number(&t, n->copies), table_number(&t, n->only_copies),
		          table_size(a, n->bytes), n->free < 0 ? STR_NONE : table_size(a, n->free));
	}
	table_print(&t, stdout);
	return 0;
}

static int storage_status(struct admin *c, char **word, struct err *e)
{
	(void)word;
	return show(c, NULL, e);
}

static int seconds_read(char **word, int64_t *out, struct err *e)
{
	if (!clock_parse_span(str_of(word[1]), out) || (*out /= NS_PER_SECOND) < 1)
		return err_set(e, EINVAL, "%s takes a time of 1s or more, such as 10m or 24h",
		               word[0]);
	return 0;
}

static int setting_read(char **word, struct storage *s, struct err *e)
{
	struct str name = str_of(word[0]), value = str_of(word[1]);

	if (str_is(name, "grace"))
		return seconds_read(word, &s->grace_s, e);
	if (str_is(name, "repair-after"))
		return seconds_read(word, &s->repair_after_s, e);
	if (str_is(name, "encrypted-disks")) {
		bool on;

		if (!str_to_switch(value, &on))
			return err_set(e, EINVAL, "encrypted-disks takes yes or no");
		s->encrypted_disks = on ? STR("yes") : STR("no");
		return 0;
	}
	if (str_is(name, "ceiling")) {
		if (!str_to_i64(value, &s->ceiling) || s->ceiling < 1)
			return err_set(e, EINVAL, "ceiling takes a number above 0");
		return 0;
	}
	if (!str_is(name, "repair-rate"))
		return err_set(e, EINVAL,
		               "there is no setting \"%.40s\"; see `triton help storage`", word[0]);
	if (size_parse(value, &s->repair_rate, e) || s->repair_rate < 1 << 20)
		return err_set(e, EINVAL, "repair-rate takes a size of 1m or more");
	return 0;
}

static int storage_set(struct admin *c, char **word, struct err *e)
{
	struct storage change = { 0 };

	if (strcmp(word[0], "s3") == 0)
		return storage_bucket_set(c, str_of(word[1]), e) ?: show(c, NULL, e);
	return setting_read(word, &change, e) ? -1 : show(c, &change, e);
}

static int check_complete(const struct storage_report *r, struct err *e)
{
	for (size_t i = 0; i < r->nodes.n; i++)
		if (r->nodes.v[i].unchecked)
			return err_set(e, EIO,
			               "%lld objects were not checked: their bucket cannot be "
			               "read; see the log of node %.*s",
			               (long long)r->nodes.v[i].unchecked,
			               STR_ARG(r->nodes.v[i].name));
	return 0;
}

static int storage_scrub(struct admin *c, char **word, struct err *e)
{
	size_t before = 0;

	(void)word;
	for (int64_t polls = 0;; polls++) {
		struct strs busy = { 0 };
		struct storage_report r;

		if (fetch(c, polls ? NULL : &(struct storage){ .scrubs = 1 }, &r, e))
			return -1;
		for (size_t i = 0; i < r.nodes.n; i++)
			if (r.nodes.v[i].scrubbing)
				strs_add(&c->arena, &busy, r.nodes.v[i].name);
		if (!busy.n)
			return show(c, NULL, e) ?: check_complete(&r, e);
		if (busy.n != before)
			fprintf(stderr, "Scrubbing on %.*s; it goes on if you interrupt this.\n",
			        STR_ARG(strs_join(&c->arena, &busy, ' ')));
		before = busy.n;
		clock_sleep_ms(polls < 60 ? POLL_MS : 20 * POLL_MS);
	}
}

static int storage_adopt(struct admin *c, char **word, struct err *e)
{
	if (CLIENT_BUILD)
		return err_set(e, ENOTSUP, "adopt" NEEDS_LINUX);
	return storage_import(c, word[0], e) ? -1 : storage_scrub(c, word, e);
}

static int storage_check(struct admin *c, char **word, struct err *e)
{
	struct str target =
		admin_path(c, "/triton/v1/storage/check?path=", word[0], c->all ? "&all=1" : "");
	LIST_OF(struct storage_problem) all = { 0 };

	c->http.stall_ms = -1; /* it may walk every object */
	if (admin_get_list(c, target, storage_problem_fields, &all, e))
		return -1;
	if (c->json)
		admin_puts(c->answer);
	else if (!all.n)
		puts(c->all ? "Every object has its copies." : "Every object has a good copy.");
	for (size_t i = 0; i < all.n && !c->json; i++)
		printf("%-12.*s%.*s\n", STR_ARG(all.v[i].state),
		       STR_ARG(table_clean(&c->arena, all.v[i].path)));
	fflush(stdout);
	return all.n ? err_set(e, EIO, "objects affected: %zu", all.n) : 0;
}

static int storage_prune(struct admin *c, char **word, struct err *e)
{
	LIST_OF(struct storage_problem) all = { 0 };

	(void)word;
	c->http.stall_ms = -1;
	if (admin_do(c, "POST", STR("/triton/v1/storage/prune"), e) ||
	    json_decode_list(&c->arena, c->answer, storage_problem_fields, sizeof *all.v, &all, e))
		return -1;
	for (size_t i = 0; i < all.n && !c->json; i++)
		admin_puts(table_clean(&c->arena, all.v[i].path));
	admin_report(c, "Lost snapshots and logs deleted: %zu.", all.n);
	return 0;
}

static int storage_price(struct admin *c, char **word, struct err *e)
{
	struct price_text p = {
		.package = STR(STORAGE_PACKAGE),
		.running = str_of(word[0]),
		.from = str_of(c->price.from),
	};

	if (admin_send(c, "POST", STR("/triton/v1/prices"), price_text_fields, &p, e) ||
	    admin_decode(c, price_text_fields, &p, e))
		return -1;
	admin_report(c, "From %.*s 00:00 UTC, a stored GiB costs %.*s per hour.", STR_ARG(p.from),
	             STR_ARG(p.running));
	return 0;
}

int tool_storage(int argc, char **argv)
{
	static const struct admin_verb verbs[] = {
		{ "status", 0, storage_status, 0 },
		{ "prune", 0, storage_prune, 0 },
		{ "check", 0, storage_check, ADMIN_OPTIONAL_WORD },
		{ "scrub", 0, storage_scrub, 0 },
		{ "adopt", 1, storage_adopt, 0 },
		{ "price", 1, storage_price, 0 },
		{ "set", 2, storage_set, 0 },
		{ 0 },
	};

	return admin_verbs("storage", storage_options, verbs, argc, argv);
}
