#include "deploy/remote.h"

#include "unit/test.h"

#include <errno.h>
#include <stdio.h>
#include <sys/socket.h>

#define DEPLOYED "{\"has_operations\":true,\"record\":{\"current\":3}}"
#define REMOVED  "{\"has_operations\":true}"

/* What the data center does with one request: it answers with `body`, or fails with `code`. */
struct turn {
	const char *target_end, *body;
	int code;
};

static const struct turn *turns;
static size_t turns_left;
static struct arena a;
static struct err e;

static int dial(void *body, int port, struct err *why)
{
	int ends[2];

	(void)port, (void)why;
	REQUIRE(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends) == 0);
	dprintf(ends[1], "HTTP/1.1 200 OK\r\nContent-Length: %zu\r\n\r\n%s", strlen(body),
	        (const char *)body);
	return ends[0];
}

static int open_next(struct remote *dc, const char *method, struct str target, struct str body,
                     struct err *why)
{
	const struct turn *turn = turns++;
	struct http_head head;

	REQUIRE(turns_left-- > 0);
	CHECK(str_ends(target, str_of(turn->target_end)));
	if (turn->code)
		return err_set(why, turn->code, "refused");
	http_client_release(dc->http);
	dc->http->dial_ctx = (void *)turn->body;
	return http_request(dc->http, method, target, STR_NONE, body, &head, why);
}

static int stop_waiting(struct remote *dc, int ms, struct err *why)
{
	(void)dc, (void)ms;
	return err_set(why, ECANCELED, "no longer wanted");
}

static const struct history *history_after(const struct turn *script, size_t count)
{
	struct http_client http = { .host = STR("dc"), .port = 80, .dial = dial };
	struct remote dc = { &a, "shop", &http, open_next, .pause = stop_waiting };
	static struct history history;
	int rc;

	turns = script;
	turns_left = count;
	rc = history_read(&dc, &history, &e);
	CHECK_INT(turns_left, 0);
	CHECK(history.is_read == (rc == 0));
	return rc ? NULL : &history;
}

/* That release sends "deploying" in place of "change". */
TEST(the_answers_of_0_8_0_are_decoded)
{
	struct str state = json_format(
		&a, "{'supported':true,'has_tree':true,'has_operations':true,'locked':true,"
		    "'operation':{'number':7,'kind':'rollback','phase':'rolling-out',"
		    "'author':'ann','target':2,'has_begun':true,'steps':[],'log':[]},"
		    "'lost_volumes':{'shop_data':'n2'},'deploying':{'holder':'x','goal':null},"
		    "'record':{'hosts':[],'current':3,'previous':2,'operation':7,"
		    "'has_former_release':true,'copy_of':{'project':'','online':false},"
		    "'releases':[{'number':3,'created':'2027-01-02T03:04:05Z','kept':true}]}}");
	struct str current = json_format(
		&a, "{'lost':[],'inputs':{'folder':9},'services':[{'Name':'shop_web'}]}");
	struct str former = json_format(&a, "{'lost':[],'inputs':null,'services':[]}");
	const struct turn script[] = { { "/deploy", .body = state.p },
		                       { "/3", .body = current.p },
		                       { "/former", .body = former.p } };
	const struct history *h = history_after(script, 3);

	REQUIRE(h);
	CHECK(h->state.has_tree && h->state.locked && !h->state.change.has_begun);
	CHECK(str_is(pairs_value(&h->state.lost_volumes, "shop_data"), "n2"));
	CHECK(history_release(h, 3) && history_release(h, 3)->kept && !history_release(h, 2));
	CHECK(h->last.number == 7 && h->last.kind == OPERATION_ROLLBACK && h->last.target == 2);
	CHECK(h->last.progress.phase == PHASE_ROLLING_OUT && h->last.progress.has_begun);
	CHECK(str_is(h->last.author.login, "ann") && !h->last.ended.ns);
	CHECK(json_member(h->current, "shop_web") && h->former && !json_first(h->former));
	CHECK_INT(json_int(h->inputs, "folder"), 9);
}

TEST(an_operation_is_read_as_the_api_writes_it)
{
	const struct operation op = { .number = 4,
		                      .kind = OPERATION_RESTORE,
		                      .fingerprint = STR("f00d"),
		                      .ended.ns = 1800000000000000000,
		                      .cancelled_by = STR("joe"),
		                      .watched = true,
		                      .dismissed = true,
		                      .progress.phase = PHASE_GONE_BACK };
	struct deploy_state state = { 0 };
	struct operation got;

	CHECK(deploy_state_operation(&a, &state, &got, &e) == 0 && !got.number && !got.kind);
	state.operation.json = operation_json(&a, &op, (struct operation_view){ 0 });
	REQUIRE(deploy_state_operation(&a, &state, &got, &e) == 0);
	CHECK(got.number == 4 && got.kind == op.kind && got.progress.phase == PHASE_GONE_BACK);
	CHECK(got.ended.ns == op.ended.ns && got.watched && got.dismissed);
	CHECK(str_is(got.fingerprint, "f00d") && str_is(got.cancelled_by, "joe"));
}

TEST(a_removal_may_end_between_the_record_and_its_release)
{
	const struct turn script[] = { { "/deploy", .body = DEPLOYED },
		                       { "/3", .code = EIO },
		                       { "/deploy", .body = REMOVED } };
	const struct history *history = history_after(script, 3);

	CHECK(history && !history->state.record.current);
}

TEST(a_release_that_stays_unreadable_is_an_error)
{
	struct turn script[6];

	for (size_t i = 0; i < 6; i += 2) {
		script[i] = (struct turn){ "/deploy", .body = DEPLOYED };
		script[i + 1] = (struct turn){ "/3", .code = EIO };
	}
	CHECK(!history_after(script, 6) && e.code == EIO);
}

TEST(a_data_center_without_operations_is_refused_with_the_remedy)
{
	const struct turn script[] = { { "/deploy", .body = "{\"supported\":true}" } };

	CHECK(!history_after(script, 1) && e.code == ENOTSUP);
	CHECK(strstr(e.msg, "triton install") && strstr(e.msg, "curl"));
}

TEST(a_read_that_was_given_up_does_not_begin_again)
{
	const struct turn script[] = { { "/deploy", .body = DEPLOYED },
		                       { "/3", .code = ECONNRESET } };

	CHECK(!history_after(script, 2) && e.code == ECANCELED);
}
