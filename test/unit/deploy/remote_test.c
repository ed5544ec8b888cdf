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

static struct json *history_after(const struct turn *script, size_t count)
{
	struct http_client http = { .host = STR("dc"), .port = 80, .dial = dial };
	struct remote dc = { &a, "shop", &http, open_next, .pause = stop_waiting };
	struct json *history;

	turns = script;
	turns_left = count;
	history = history_read(&dc, &e);
	CHECK_INT(turns_left, 0);
	return history;
}

TEST(a_removal_may_end_between_the_record_and_its_release)
{
	const struct turn script[] = { { "/deploy", .body = DEPLOYED },
		                       { "/3", .code = EIO },
		                       { "/deploy", .body = REMOVED } };
	const struct json *history = history_after(script, 3);

	CHECK(history && !json_has(history, "record"));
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
