/* Each account has its own share of the events: a neighbour's churn removes none of the owner's,
 * their sum stays bounded, and a reader who has fallen behind learns that some are gone. */
#include "sim/year.h"

#include "codec/rec.h"
#include "store/event_trim.h"

#define CHURNER     "mallory"
#define LABEL_BYTES 15000

static struct strs events_of(const char *account, size_t *bytes)
{
	struct pairs all = year_scan(STR(KEY_EVENT "/"));
	struct strs keys = { 0 };

	*bytes = 0;
	EACH_IN (one, all) {
		struct event ev = { 0 };

		rec_decode(&year.tick, one->val, event_fields, &ev, NULL);
		if (str_is(ev.account, account))
			strs_add(&year.tick, &keys, one->key);
		*bytes += one->val.n;
	}
	return keys;
}

static bool has_events_since(int64_t revision)
{
	auto_view t = { 0 };

	return view_begin(year.view, &t, NULL) == 0 && view_has_events_since(&t, revision);
}

/* Its events carry the labels. It writes more than all accounts together may keep. */
static void churn(void)
{
	char *text = memset(arena_alloc(&year.tick, LABEL_BYTES), 'x', LABEL_BYTES);
	struct image_put put = { .image.id = arena_printf(&year.tick, "sha256:c%063d", 0) };
	struct container_event ev = { .id = put.image.id, .action = STR("save") };
	bool ok;

	pairs_add(&year.tick, &put.image.config.labels, STR("text"), str_make(text, LABEL_BYTES));
	ok = year_send(NULL, CHURNER, CMD_IMAGE_PUT, image_put_fields, &put);
	for (int i = 0; ok && i < (EVENT_BYTES + EVENT_LEEWAY) / LABEL_BYTES; i++)
		ok = year_send(NULL, CHURNER, CMD_IMAGE_EVENT, container_event_fields, &ev);
	if (!ok)
		year_fail("the neighbour is refused: %s", year.e.msg);
}

static void neighbour_churns(const void *unused)
{
	size_t bytes;
	const struct strs before = events_of(OWNER, &bytes);
	int64_t began;
	struct strs after;

	(void)unused;
	AS_OPERATOR(NULL, CMD_ACCOUNT_PUT, account_put, { .account.login = STR(CHURNER) });
	began = year_revision();
	churn();
	after = events_of(OWNER, &bytes);
	if (!before.n || !strs_eq(&before, &after))
		year_fail("of the owner's %zu events, %zu are left", before.n, after.n);
	if (bytes > EVENT_ACCOUNT_BYTES + 2 * EVENT_LEEWAY)
		year_fail("the events take %zu bytes", bytes);
	if (has_events_since(began) || !has_events_since(year_revision() - 1))
		year_fail("a reader cannot tell whether it has missed events");
}

void check_shares(void)
{
	year_check_copy(STR("while a neighbour churns"), neighbour_churns, NULL);
}
