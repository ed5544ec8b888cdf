#include "boot/node_time.h"

#include "base/clock.h"
#include "base/ip.h"
#include "boot/files.h"
#include "model/admin.h"
#include "tool/request.h"

#define PEER_PORT      2377
#define CONNECT_MS     2000
#define HALF_SECOND_NS 500000000

/* From the Date of an answer of the peer port. Like SNTP it is not
 * authenticated: with a wrong clock no certificate is valid. */
bool node_time_query(const char *peer, int64_t *offset_ns)
{
	struct http_client c = { .tls = true, .trust.insecure = true, .connect_ms = CONNECT_MS };
	struct http_head head = { 0 };
	struct str digits;
	int64_t port = PEER_PORT, date_ns;
	struct err e;

	if (!host_port_cut(str_of(peer), &c.host, &digits) || !str_to_i64(digits, &port))
		c.host = str_of(peer);
	c.port = (int)port;
	if (http_request(&c, "GET", STR("/join"), STR(""), STR_NONE, &head, &e) ||
	    !clock_parse_http_date(http_header(&head, "Date"), &date_ns))
		return false;
	*offset_ns = date_ns + HALF_SECOND_NS - clock_wall_ns();
	return true;
}

const char *leader_address(struct arena *a)
{
	struct admin c = { .run_dir = RUN_DIR, .old = true };
	struct node_details nodes = { 0 };
	struct status s = { 0 };
	const char *address = "";
	struct err e;

	if (file_exists(URL_FILE) &&
	    !admin_ask(&c, "GET", STR("/triton/v1/status?local=1"), status_fields, &s, &e) &&
	    !admin_do(&c, "GET", STR("/triton/v1/nodes"), &e) && s.quorum)
		admin_decode_list(&c, node_detail_fields, &nodes, &e);
	for (size_t i = 0; i < nodes.n; i++)
		if (nodes.v[i].node.server == s.state.leader_server)
			address = arena_cstr(a, nodes.v[i].node.address);
	admin_finish(&c, "init", 0, &e);
	return address;
}
