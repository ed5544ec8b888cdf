/* The maps of the short way. short_way_program.c has what runs in the kernel. */
#include "os/net/short_way.h"

#include "base/fd.h"
#include "base/map_values.h"
#include "os/bpf.h"
#include "os/net/short_way_maps.h"

#include <string.h>
#include <unistd.h>

#define WAYS  4096
#define RULES 8192

#define CONNECTIONS_NAME "triton_conns_1"
#define RULES_NAME       "triton_rules_1"

int short_way_open(struct short_way *w, struct short_way_ids earlier, struct err *e)
{
	auto_fd connections = bpf_map_reopen(earlier.connections, CONNECTIONS_NAME);
	auto_fd rules = bpf_map_reopen(earlier.rules, RULES_NAME), ways = -1;

	if (rules < 0)
		rules = bpf_map_new(BPF_MAP_TYPE_HASH, RULES_NAME, sizeof(struct rule), 1, RULES,
		                    e);
	if (rules < 0 || bpf_map_clear(rules, e))
		return -1;
	if (connections < 0)
		connections = bpf_map_new(BPF_MAP_TYPE_ARRAY, CONNECTIONS_NAME, sizeof(uint32_t),
		                          sizeof(struct connection), 1 << SLOT_BITS, e);
	if (connections < 0)
		return -1;
	ways = bpf_map_new(BPF_MAP_TYPE_LRU_HASH, "triton_ways", sizeof(struct way_key),
	                   sizeof(struct way), WAYS, e);
	if (ways < 0)
		return -1;
	*w = (struct short_way){ .open = true,
		                 .connections = fd_take(&connections),
		                 .ways = fd_take(&ways),
		                 .rules = fd_take(&rules) };
	return 0;
}

struct short_way_ids short_way_ids(const struct short_way *w)
{
	return (struct short_way_ids){ bpf_map_id(w->connections), bpf_map_id(w->rules) };
}

void short_way_close(struct short_way *w)
{
	if (!w->open)
		return;
	close(w->connections);
	close(w->ways);
	close(w->rules);
	w->open = false;
}

static int set_rule(const struct short_way *w, struct rule r, bool present, struct err *e)
{
	return present ? bpf_map_set(w->rules, &r, "", e) : bpf_map_delete(w->rules, &r, e);
}

/* Those of `all` that are not among `but`. */
static int set_barred(const struct short_way *w, uint32_t zone, const struct map *all,
                      const struct map *but, bool present, struct err *e)
{
	for (struct map_entry it = { 0 }; map_next_entry(all, &it);) {
		struct rule r = { .zone = zone };

		memcpy(&r.client, it.key.p, sizeof r.client);
		if (r.client && !map_get(but, it.key) && set_rule(w, r, present, e))
			return -1;
	}
	return 0;
}

static int change_rules(const struct short_way *w, uint32_t zone, const struct short_way_rules *has,
                        const struct short_way_rules *want, struct err *e)
{
	struct rule open = { .zone = zone };

	if ((has->open && !want->open && set_rule(w, open, false, e)) ||
	    set_barred(w, zone, &has->barred, &want->barred, false, e) ||
	    set_barred(w, zone, &want->barred, &has->barred, true, e))
		return -1;
	return want->open && !has->open ? set_rule(w, open, true, e) : 0;
}

int short_way_rules_become(const struct short_way *w, uint32_t zone, struct short_way_rules *has,
                           struct short_way_rules *want, struct err *e)
{
	const struct short_way_rules closed = { 0 };
	int rc = change_rules(w, zone, has, want, e);

	if (rc) { /* the map is full */
		bool stuck = change_rules(w, zone, has, &closed, NULL) != 0;

		change_rules(w, zone, want, &closed, NULL);
		short_way_rules_release(want);
		want->open = stuck;
	}
	short_way_rules_release(has);
	*has = *want;
	*want = closed;
	return rc;
}

void short_way_rules_release(struct short_way_rules *r)
{
	map_release(&r->barred);
	*r = (struct short_way_rules){ 0 };
}
