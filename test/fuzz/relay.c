/* Any bytes from another node on a relay with a descriptor of each kind: it ends, writes no more than came, and closes all. */
#include "fuzz/parts/fuzz.h"
#include "fuzz/parts/script.h"

#include "http/relay.h"

#include <fcntl.h>

static int on_message(void *ctx, struct relay *r, int type, struct str body, struct err *e)
{
	(void)ctx;
	HOLDS(type >= RELAY_MESSAGE && body.n <= RELAY_MESSAGE_MAX, "a message of type %d and %zu bytes", type, body.n);
	relay_send(r, type, body);
	if (type == RELAY_MESSAGE)
		relay_finish(r);
	return type == RELAY_MESSAGE + 1 && body.n ? relay_add(r, file_of(body), *body.p, e) : 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
	auto_fd ready = open("/dev/null", O_RDWR | O_CLOEXEC), readable = file_of(STR("out")), writable = file_of(STR(""));
	int were_open = open_fds();
	struct script *s = script_new(str_drop(str_make(p, n), n / 3));
	struct relay *r = relay_new(&s->conn, str_make(p, n / 3), -1, on_message, NULL, NULL);
	struct err e;

	s->conn.fd = ready;
	MUST(relay_add(r, dup(readable), 'r', &e), e);
	MUST(relay_add(r, dup(writable), 'w', &e), e);
	MUST(relay_add(r, dup(ready), 'b', &e), e);
	relay_run(r, &e);
	relay_free(r);
	HOLDS(lseek(readable, 0, SEEK_END) == 3 && lseek(writable, 0, SEEK_END) <= (off_t)n, "it wrote what it must not");
	HOLDS(open_fds() == were_open, "a descriptor is left open");
	return 0;
}
