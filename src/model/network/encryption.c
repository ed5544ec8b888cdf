#include "model/network/encryption.h"

#include <errno.h>

uint16_t tunnel_port(int64_t peer_port)
{
	bool usable = peer_port > 1 && peer_port < UINT16_MAX - 2 && peer_port + 1 != VXLAN_PORT;

	return usable ? (uint16_t)(peer_port + 1) : 0;
}

bool tunnel_address(struct str address, struct ip *ip, uint16_t *peer_port)
{
	struct str host, digits;
	int64_t port;

	if (!host_port_cut(address, &host, &digits) || !ip_parse(host, ip) || ip->family != 4 ||
	    !str_to_i64(digits, &port) || port < 1 || port > UINT16_MAX)
		return false;
	*peer_port = (uint16_t)port;
	return true;
}

bool encryption_waits_for(const struct node *n)
{
	return n->server && !str_is(n->state, "lost");
}

static int64_t goal_of(const struct cluster *dc)
{
	return dc->encrypt ? ENCRYPTION_ENFORCED : ENCRYPTION_OFF;
}

static bool is_behind(const struct cluster *dc, const struct node *n)
{
	return dc->encrypt ? n->tunnel.stage < dc->encryption_stage
	                   : n->tunnel.stage > dc->encryption_stage;
}

int64_t encryption_next_stage(const struct cluster *dc, const struct nodes *all)
{
	if (dc->encryption_stage == goal_of(dc))
		return dc->encryption_stage;
	for (const struct node *n = all->v; n < all->v + all->n; n++)
		if (encryption_waits_for(n) && is_behind(dc, n))
			return dc->encryption_stage;
	return dc->encryption_stage + (dc->encrypt ? 1 : -1);
}

struct str encryption_state(const struct cluster *dc)
{
	if (dc->encryption_stage == goal_of(dc))
		return dc->encrypt ? STR("on") : STR("off");
	return dc->encrypt ? STR("turning on") : STR("turning off");
}

struct pairs encryption_problems(struct arena *a, const struct cluster *dc, const struct nodes *all)
{
	struct pairs out = { 0 };

	for (const struct node *n = all->v; n < all->v + all->n; n++) {
		if (!n->server)
			continue;
		if (!encryption_waits_for(n)) {
			if (is_behind(dc, n))
				pairs_add(a, &out, n->name, STR(ENCRYPTION_LOST));
		} else if (n->tunnel.problem.n) {
			pairs_add(a, &out, n->name, n->tunnel.problem);
		} else if (is_behind(dc, n)) {
			pairs_add(a, &out, n->name, STR(ENCRYPTION_BEHIND));
		}
	}
	return out;
}

int encryption_value_check(struct str value, struct err *e)
{
	if (str_is(value, "on") || str_is(value, "off"))
		return 0;
	return err_set(e, EINVAL, "invalid value \"%.*s\" for encryption; use on or off",
	               STR_ARG(str_head(value, 40)));
}
