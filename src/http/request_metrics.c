#include "http/request_metrics.h"

#include "base/cond.h"
#include "base/map.h"
#include "codec/exposition.h"

#include <stdio.h>

struct status_count {
	struct status_count *next;
	int status;
	struct str code;
	int64_t count;
};

struct route {
	struct route *next;
	struct str api, endpoint;
	struct status_count *statuses;
	struct histogram durations;
};

static struct {
	pthread_mutex_t lock;
	struct arena arena;
	struct map by_name;
	struct route *first;
} routes = { .lock = PTHREAD_MUTEX_INITIALIZER };

static struct route *route_of(const struct req *r)
{
	struct str api = str_of(r->listener->name);
	struct route *route;
	char name[200];

	if (r->endpoint)
		snprintf(name, sizeof name, "%s %.*s %s", api.p, STR_ARG(r->head.method),
		         r->endpoint->path);
	else
		snprintf(name, sizeof name, "%s other", api.p);
	route = map_get(&routes.by_name, str_of(name));
	if (route)
		return route;
	route = arena_new(&routes.arena, struct route);
	route->api = arena_str(&routes.arena, api);
	route->endpoint = arena_str(&routes.arena, str_drop(str_of(name), api.n + 1));
	route->next = routes.first;
	routes.first = route;
	map_put(&routes.by_name, str_of(name), route);
	return route;
}

static struct status_count *count_of(struct route *route, int status)
{
	struct status_count *c;

	for (c = route->statuses; c; c = c->next)
		if (c->status == status)
			return c;
	c = arena_new(&routes.arena, struct status_count);
	*c = (struct status_count){ route->statuses, status,
		                    arena_printf(&routes.arena, "%d", status), 0 };
	route->statuses = c;
	return c;
}

void request_metrics_observe(const struct req *r)
{
	int64_t took_ns = clock_mono_ns() - r->start_ns;
	struct route *route;

	LOCK_GUARD(&routes.lock);
	route = route_of(r);
	count_of(route, r->status)->count++;
	histogram_observe(&route->durations, took_ns);
}

void request_metrics_write(struct buf *out)
{
	struct metric_family f =
		metric_family(out, "triton_http_requests_total", "counter", "Requests answered.");

	LOCK_GUARD(&routes.lock);
	for (const struct route *r = routes.first; r; r = r->next)
		for (const struct status_count *c = r->statuses; c; c = c->next)
			metric_sample(f,
			              LABELS({ "api", r->api }, { "endpoint", r->endpoint },
			                     { "code", c->code }),
			              c->count);
	f = metric_family(out, "triton_http_request_seconds", "histogram",
	                  "Time to answer a request.");
	for (const struct route *r = routes.first; r; r = r->next)
		metric_histogram(f, LABELS({ "api", r->api }, { "endpoint", r->endpoint }),
		                 &r->durations);
}
