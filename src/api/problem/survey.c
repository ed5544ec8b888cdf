/* The facts from which an operator's problems follow: the replicated state's view of the data
 * center, and what each node reports now. */
#include "api/problem/list.h"

#include "api/object/objects.h"
#include "base/agreed_time.h"
#include "codec/rec.h"
#include "model/network/encryption.h"
#include "model/node/node_kind.h"
#include "model/node/shutdown.h"
#include "store/account/tenancy.h"
#include "store/image/image_census.h"

#include <errno.h>
#include <pthread.h>
#include <stdlib.h>

#define PROBE_THREADS 128

static int compare_names(const void *a, const void *b)
{
	return node_name_compare(((const struct node_status *)a)->name,
	                         ((const struct node_status *)b)->name);
}

static int read_nodes(struct req *r, struct view_txn *t, struct status *s, struct err *e)
{
	struct arena *a = &r->arena;
	struct nodes nodes = { 0 };
	struct cluster dc = { 0 };
	struct tenancy tenancy;

	if (view_nodes(t, a, &nodes, e) || view_cluster(t, a, &dc, e) < 0 ||
	    tenancy_read(t, a, &tenancy, e))
		return -1;
	s->tenants = tenancy.on;
	s->encryption = encryption_state(&dc);
	s->encryption_problems = encryption_problems(a, &dc, &nodes);
	s->nodes = (struct node_statuses){ arena_new_n(a, struct node_status, nodes.n), nodes.n };
	for (size_t i = 0; i < nodes.n; i++) {
		const struct node *n = &nodes.v[i];

		s->nodes.v[i] = (struct node_status){
			.id = n->id,
			.name = n->name,
			.kernel = n->kernel,
			.os = n->os,
			.arch = n->arch,
			.cpus = n->cpus,
			.memory = n->memory,
			.disk = n->disk,
			.server = n->server,
			.state = n->state.n ? n->state : STR("up"),
			.planned = n->shutdown ? node_state_name(n) : STR_NONE,
			.availability = n->availability.n ? n->availability : STR("active"),
			.role = node_kind_name(n),
			.group = n->group,
			.stale = true,
		};
	}
	if (nodes.n)
		qsort(s->nodes.v, nodes.n, sizeof(*s->nodes.v), compare_names);
	return 0;
}

struct probe {
	struct req *r;
	struct node_status *node;
	struct arena arena; /* the request's is not thread safe */
	struct node_info info;
	struct err err;
	int64_t answered_ns;
	pthread_t thread;
	bool threaded, answered;
};

static void *probe_run(void *arg)
{
	struct probe *p = arg;
	struct ipc_call call = { .op = OP_NODE_INFO,
		                 .out_fields = node_info_fields,
		                 .out = &p->info,
		                 .timeout_ms = SURVEY_WAIT_MS };

	p->answered = api_ask(p->r, &p->arena, p->node->id, &call, &p->err) == 0;
	p->answered_ns = agreed_now_ns();
	return NULL;
}

static void probe_finish(struct probe *p)
{
	struct node_status *node = p->node;
	struct arena *a = &p->r->arena;

	if (p->threaded)
		pthread_join(p->thread, NULL);
	else
		probe_run(p);
	if (p->answered) {
		node->stale = false;
		node->memory = p->info.memory;
		node->memory_free = p->info.memory_free;
		node->disk = p->info.disk;
		node->disk_free = p->info.disk_free;
		rec_copy(a, disk_health_fields, &node->disks, &p->info.disks);
		node->cgroup = arena_str(a, p->info.cgroup_version);
		node->quotas = p->info.quotas;
		node->io_controller = arena_str(a, p->info.io_controller);
		node->io_problem = arena_str(a, p->info.io_problem);
		for (size_t i = 0; i < p->info.warnings.n; i++)
			strs_add(a, &node->warnings, arena_str(a, p->info.warnings.v[i]));
		if (p->info.now.ns && !api_of(p->r)->alone)
			node->clock_ahead_s =
				p->info.now.ns / NS_PER_SECOND - p->answered_ns / NS_PER_SECOND;
	} else {
		node->problem = p->err.code == ETIMEDOUT ? STR("it does not respond")
		                                         : arena_str(a, str_of(p->err.msg));
		if (str_is(node->state, "up"))
			node->state = STR("unreachable");
	}
	arena_release(&p->arena);
}

/* In parallel: each node that is down takes the whole timeout. */
static void probe_nodes(struct req *r, enum survey_extent extent, struct node_statuses *nodes)
{
	struct probe *probes = arena_new_n(&r->arena, struct probe, nodes->n);
	size_t started = 0, finished = 0;

	for (size_t i = 0; i < nodes->n; i++) {
		struct probe *p = &probes[started];
		bool self = str_eq(nodes->v[i].id, api_of(r)->node_id);
		bool wanted = extent == ASK_ALL_NODES ||
		              (extent == ASK_LIVE_NODES && str_is(nodes->v[i].state, "up"));

		if (!self &&
		    (!wanted || !nodes->v[i].server)) /* no server id: a node of a backup */
			continue;
		if (started++ - finished == PROBE_THREADS)
			probe_finish(&probes[finished++]);
		*p = (struct probe){ .r = r, .node = &nodes->v[i] };
		p->threaded = !self && pthread_create(&p->thread, NULL, probe_run, p) == 0;
	}
	while (finished < started)
		probe_finish(&probes[finished++]);
}

int status_survey(struct req *r, enum survey_extent extent, struct status *s, struct err *e)
{
	auto_arena scratch = ARENA_INIT;
	auto_view t = { 0 };
	struct image_census census;

	if (api_view(r, &t, e) || read_nodes(r, &t, s, e) ||
	    image_census_take(&t, &scratch, &census, e) ||
	    storage_health_read(&t, &s->storage, e) ||
	    view_get(&t, &r->arena, STR(KEY_BACKUP), backup_status_fields, &s->backup, e) < 0)
		return -1;
	s->images_short_of_copies = image_census_short(&census);
	view_end(&t);
	probe_nodes(r, api_of(r)->worker ? ASK_THIS_NODE : extent,
	            &s->nodes); /* it may ask no other */
	return 0;
}

struct strs survey_silent_nodes(struct req *r, const struct status *dc)
{
	struct status own = { 0 };
	struct strs ids = { 0 };

	if (!who(r)->stale || (!dc && status_survey(r, ASK_LIVE_NODES, &own, &(struct err){ 0 })))
		return ids;
	dc = dc ?: &own;
	for (size_t i = 0; i < dc->nodes.n; i++)
		if (!str_is(dc->nodes.v[i].state, "up"))
			strs_add(&r->arena, &ids, dc->nodes.v[i].id);
	return ids;
}
