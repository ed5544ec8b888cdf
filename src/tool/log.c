/* `triton log`: the log of a node. */
#include "base/clock.h"
#include "codec/logline.h"
#include "ipc/rundir.h"
#include "tool/commands.h"
#include "tool/request.h"

#include <errno.h>
#include <unistd.h>

const char log_usage[] =
	"usage: triton log [--node NODE] [-f] [--tail N]\n"
	"\n"
	"Prints a node's current log file: formatted on a terminal (times are UTC), otherwise\n"
	"as bunyan JSON lines. Works without a quorum, and on a node while serve is down.\n";

struct log_command {
	struct admin admin;
	const char *node, *tail;
	bool follow;
	struct buf line; /* not complete yet */
};

const struct option log_options[] = {
	OPTION_VALUE(log_command, node, "node", 0, "NODE",
	             "this node's (default: the one that is asked)"),
	OPTION_SWITCH(log_command, follow, "follow", 'f', "wait for new lines"),
	OPTION_VALUE(log_command, tail, "tail", 'n', "N", "only the last N lines (default: all)"),
	OPTION_SWITCH(log_command, admin.json, "json", 0, "print JSON on a terminal too"),
	ADMIN_TARGET_OPTIONS(log_command),
	OPTION_END,
};

static void print_formatted(struct buf *line, struct str text)
{
	while (text.n) {
		auto_arena a = ARENA_INIT;
		auto_buf out = BUF_INIT(1 << 20);
		struct str part;
		bool complete = str_cut(text, '\n', &part, &text);

		buf_str(line, str_head(part, line->max - line->n));
		if (!complete)
			return;
		logline_format(buf_as_str(line), &out);
		admin_puts(table_clean(&a, str_make(out.p, out.n - 1)));
		line->n = 0;
	}
}

static int print(struct log_command *c, struct str text, struct err *e)
{
	if (!c->admin.json && isatty(STDOUT_FILENO))
		print_formatted(&c->line, text);
	else if (text.n)
		fwrite(text.p, 1, text.n, stdout);
	return fflush(stdout) || ferror(stdout) ? err_sys(e, "cannot write the output") : 0;
}

static int from_file(struct log_command *c, int64_t tail, struct err *e)
{
	struct log_cursor at = { .tail = tail };

	do {
		auto_arena a = ARENA_INIT;

		if (rundir_log(&a, c->admin.run_dir, &at, e) || print(c, at.text, e))
			return -1;
		if (!at.text.n && c->follow)
			clock_sleep_ms(LOG_POLL_MS);
	} while (at.text.n || c->follow);
	return 0;
}

static int from_api(struct log_command *c, int64_t tail, struct err *e)
{
	struct admin *admin = &c->admin;
	struct str prefix =
		arena_printf(&admin->arena, "/triton/v1/log?follow=%d&tail=%lld&node=", c->follow,
	                     (long long)tail);
	char chunk[16 << 10];
	ssize_t n;

	if (c->follow)
		admin->http.stall_ms = -1;
	if (admin_open(admin, "GET", admin_path(admin, prefix.p, c->node, ""), STR_NONE, e))
		return -1;
	while ((n = http_body_read(&admin->http, chunk, sizeof(chunk), e)) > 0)
		if (print(c, str_make(chunk, (size_t)n), e))
			return -1;
	return n < 0 ? err_wrap(e, "the node stopped responding") : 0;
}

int tool_log(int argc, char **argv)
{
	struct log_command c = { .admin = ADMIN_INIT,
		                 .tail = "all",
		                 .line = BUF_INIT(LOGLINE_MAX_BYTES) };
	struct err e = { 0 };
	int64_t tail = -1;
	int rc = options_parse(log_options, "log", argc, argv, &c, &e);

	if (rc > 0)
		err_set(&e, EINVAL, "unexpected argument %s; name a node with --node", argv[1]);
	if (rc == 0 && strcmp(c.tail, "all") != 0 &&
	    (!str_to_i64(str_of(c.tail), &tail) || tail < 0))
		rc = err_set(&e, EINVAL, "--tail %s: a number of lines, or all", c.tail);
	if (rc)
		return admin_misuse("log", e.msg);
	rc = admin_choose(&c.admin, &e);
	if (rc == 0)
		rc = c.admin.as || c.node ? from_api(&c, tail, &e) : from_file(&c, tail, &e);
	buf_release(&c.line);
	return admin_finish(&c.admin, "log", rc, &e);
}
