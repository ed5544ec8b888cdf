#include "store/service/route_guard.h"

#include "base/ip.h"

DEFINE_LIST(subnets, struct cidr);

static struct subnets subnets_of(struct arena *a, struct str list)
{
	struct subnets all = { 0 };
	struct cidr subnet;
	struct str one;

	while (str_next(&list, ',', &one))
		if (cidr_or_ip_parse(str_trim(one), &subnet))
			ARENA_APPEND(a, &all, cidr_network(subnet));
	return all;
}

static bool is_listed(struct cidr subnet, const struct subnets *list)
{
	for (const struct cidr *it = list->v; it < list->v + list->n; it++)
		if (it->bits <= subnet.bits && cidr_has(*it, subnet.ip))
			return true;
	return false;
}

/* Two subnets are either disjoint, or one contains the other. So what two lists have in common is
 * the subnets of each that the other contains. */
struct str allow_lists_intersect(struct arena *a, struct str one, struct str other)
{
	auto_arena scratch = ARENA_INIT;
	struct strs common = { 0 };
	struct subnets lists[2];
	size_t bytes = 0;

	if (!one.n || !other.n || str_eq(one, other))
		return one.n ? one : other;
	lists[0] = subnets_of(&scratch, one);
	lists[1] = subnets_of(&scratch, other);
	for (int k = 0; k < 2; k++) {
		for (const struct cidr *it = lists[k].v; it < lists[k].v + lists[k].n; it++) {
			char room[IP_TEXT_MAX + 4];
			struct str text = cidr_format(*it, room);

			if (!is_listed(*it, &lists[!k]) || strs_has(&common, text) ||
			    bytes + text.n >= ALLOW_JOINED_MAX)
				continue;
			strs_add(&scratch, &common, arena_str(&scratch, text));
			bytes += text.n + 1;
		}
	}
	return common.n ? arena_str(a, strs_join(&scratch, &common, ',')) : STR(ALLOW_NOBODY);
}
