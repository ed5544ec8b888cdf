/* Frames must read alike however they are cut into pieces. The first byte is the size of the pieces. A bridge that gets the same bytes from both sides ends,
 * and passes on no more than their messages hold. */
#include "fuzz/parts/fuzz.h"

#include "http/websocket.h"

#include <sys/socket.h>

struct outcome { uint64_t sum, data; int last; };

static struct outcome decode(const uint8_t *all, size_t n, size_t step)
{
	unsigned char *bytes = malloc(n + 1), *p = bytes;
	struct websocket w = { 0 };
	struct outcome o = { 0 };
	struct str out;
	struct err e;
	size_t left = 0;

	memcpy(bytes, all, n);
	while (n || left) {
		size_t more = left ? 0 : n < step ? n : step;

		n -= more;
		left += more;
		o.last = websocket_next(&w, &p, &left, &out, &e);
		if (o.last == -2)
			break;
		if (o.last == WEBSOCKET_MORE && left)
			abort();
		if (o.last == WEBSOCKET_MORE)
			continue;
		if (o.last == WEBSOCKET_DATA)
			o.data += out.n;
		else
			o.sum = o.sum * 31 + (unsigned)o.last;
		for (size_t i = 0; i < out.n; i++)
			o.sum = o.sum * 31 + (unsigned char)out.p[i];
	}
	free(bytes);
	return o;
}

static void says(int pair[2], struct str text)
{
	socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair);
	HOLDS(write(pair[0], text.p, text.n) == (ssize_t)text.n && !shutdown(pair[0], SHUT_WR), "no socket");
}

/* Short, so that its answers fit into a socket that nobody reads. */
static void bridge(struct str text, size_t ahead, uint64_t most)
{
	auto_arena a = ARENA_INIT;
	int client[2], container[2];
	char got[400];

	text = str_head(text, sizeof got);
	says(client, str_drop(text, ahead));
	says(container, text);
	websocket_bridge(conn_plain(client[1]), arena_str(&a, str_head(text, ahead)), container[1], -1, ahead & 1);
	HOLDS(read(container[0], got, sizeof got) <= (ssize_t)most, "the container got more than was sent");
	close(client[0]);
	close(container[0]);
}

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
	struct outcome whole, pieces;

	if (n < 1)
		return 0;
	whole = decode(p + 1, n - 1, n);
	pieces = decode(p + 1, n - 1, (size_t)p[0] + 1);
	if (whole.sum != pieces.sum || whole.data != pieces.data || (whole.last == -2) != (pieces.last == -2))
		abort();
	bridge(str_make(p + 1, n - 1), p[0], whole.data);
	return 0;
}
