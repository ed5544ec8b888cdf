/* POST /probe: can this node reach a machine that wants to join? Anybody may ask, so only the
 * address that the request came from is dialled, and the sender chooses none of the bytes sent. */
#include "role/peer/peer.h"

#include "base/budget.h"
#include "base/clock.h"
#include "base/fd.h"
#include "base/ip.h"
#include "codec/json.h"
#include "http/dial.h"
#include "model/network/encryption.h"
#include "model/node/check.h"

#include <errno.h>
#include <netinet/in.h>

#define REQUEST_BYTES 1024
#define AT_ONCE       8
#define CONNECT_MS    4000 /* three SYNs */

static void send_empty_datagram(struct ip ip, uint16_t port)
{
	auto_fd s = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	struct sockaddr_in to = { .sin_family = AF_INET,
		                  .sin_port = htons(port),
		                  .sin_addr.s_addr = htonl(ip_v4(ip)) };

	sendto(s, "", 0, 0, (struct sockaddr *)&to, sizeof to);
}

static bool encrypts(const struct peer *p, struct arena *a)
{
	struct cluster dc = { 0 };
	auto_view t = { 0 };
	struct err e;

	return view_begin(p->view, &t, &e) == 0 && view_cluster(&t, a, &dc, &e) == 1 && dc.encrypt;
}

static struct str dial_back(struct arena *a, struct str host, struct ip ip, uint16_t port,
                            bool encrypted)
{
	struct err e;
	auto_fd s = dial((struct strs){ &host, 1 }, port, CONNECT_MS, &e);

	if (s < 0)
		return arena_str(a, str_of(e.msg));
	if (encrypted) { /* the other two would be dropped as clear text */
		send_empty_datagram(ip, tunnel_port(port));
	} else {
		send_empty_datagram(ip, port);
		send_empty_datagram(ip, VXLAN_PORT);
	}
	return STR_NONE;
}

int peer_probe(struct req *r, struct err *e)
{
	static atomic_int running;
	const struct peer *p = r->listener->ctx;
	struct probe_request q = { 0 };
	struct probe_answer out = { 0 };
	struct str body, host, digits;
	struct ip ip;
	int64_t port;

	if (req_body(r, REQUEST_BYTES, &body, e) ||
	    json_decode(&r->arena, body, probe_request_fields, &q, e))
		return -1;
	if (!host_port_cut(q.address, &host, &digits) || !ip_parse(host, &ip) || ip.family != 4 ||
	    !str_to_i64(digits, &port) || port < 1 || port > UINT16_MAX)
		return err_set(e, EINVAL, "address must be an IPv4 address and a port");
	host_port_cut(str_of(r->conn->peer), &out.seen, &digits);
	if (str_starts(out.seen, STR("::ffff:")))
		out.seen = str_drop(out.seen, 7);
	out.direct = str_eq(q.dialled, p->address);
	out.encrypted = encrypts(p, &r->arena);
	if (str_eq(out.seen, host)) {
		bool admitted = running++ < AT_ONCE;

		budget_rest();
		if (admitted)
			out.problem = dial_back(&r->arena, host, ip, (uint16_t)port, out.encrypted);
		running--;
		if (!admitted)
			return err_set(e, EAGAIN, "too many machines ask at once; try again");
	}
	out.now.ns = clock_wall_ns();
	return reply(r, 200, probe_answer_fields, &out, e);
}
