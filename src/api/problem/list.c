#include "api/problem/list.h"

#include "api/auth/resource.h"
#include "api/handler.h"
#include "api/problem/cache.h"
#include "base/agreed_time.h"
#include "codec/rec.h"
#include "model/alert.h"
#include "model/intent.h"
#include "model/node/disk_holding.h"
#include "model/project/project.h"
#include "model/remedy.h"
#include "model/service/service.h"
#include "model/volume/drbd_volume.h"
#include "model/volume/removed_volume.h"
#include "model/volume/volume_snapshot.h"
#include "store/view_records.h"

#define RECORDS_OF(key, type) .records = { key, type##_fields, sizeof(struct type) }

/* Causes come before their effects, since the list keeps this order within a level. Each type has
 * one of the three functions. */
static const struct problem_type {
	const char *name;
	problem_finder *find;
	node_check *check_node;
	record_check *check_record;
	struct {
		const char *key;
		const struct field *fields;
		size_t size;
	} records;
	bool for_accounts; /* implied by `check_record`; other types are for operators only */
	bool for_tenants;  /* it is none unless the data center hosts tenants */
} types[] = {
	{ PROBLEM_NODE_DOWN, .find = find_down_nodes },
	{ "removal", .find = find_unfinished_removals },
	{ "drained", .find = find_no_active_node },
	{ "disk", .check_node = check_node_disk },
	{ "raid", .check_node = check_node_raid },
	{ "filesystem", .check_node = check_node_filesystem },
	{ "host", .check_node = check_node_host },
	{ "connectivity", .find = find_unreachable_nodes, .for_accounts = true },
	{ "port", .find = find_taken_ports, .for_accounts = true },
	{ "clock", .check_node = check_node_clock },
	{ "encryption", .find = find_encryption_problems },
	{ "groups", .find = find_group_problems },
	{ "links", .find = find_exposed_links },
	{ "voters", .find = find_missing_voters },
	{ "door", .find = find_closed_doors },
	{ "door-dns", .find = find_silent_name_servers },
	{ "door-image", .find = find_old_door_image },
	{ "ca", .find = find_expiring_ca },
	{ "quotas", .check_node = check_node_quotas, .for_tenants = true },
	{ "io-shares", .check_node = check_node_io_shares, .for_tenants = true },
	{ "limits", .find = find_unlimited_accounts, .for_tenants = true },
	{ "price", .find = find_unpriced_packages, .for_tenants = true },
	{ "memory", .find = find_reserved_memory, .for_tenants = true },
	{ "clear-text", .find = find_clear_text, .for_tenants = true },
	{ "private-ranges", .find = find_newly_closed_ranges, .for_tenants = true },
	{ "pool", .find = find_missing_pool, .for_tenants = true },
	{ "full", .find = find_full_quotas, .for_accounts = true },
	{ "disk-limit", .find = find_reached_disk_limits, .for_accounts = true },
	{ "no-room", .check_record = check_disk_holding,
	  RECORDS_OF(KEY_DISK_HOLDING, disk_holding) },
	{ "service", .check_record = check_service_tasks, RECORDS_OF(KEY_SERVICE, service) },
	{ "job", .check_record = check_job_run, RECORDS_OF(KEY_SERVICE, service) },
	{ "container", .find = find_container_problems, .for_accounts = true },
	{ "restart", .find = find_restart_problems, .for_accounts = true },
	{ "logs", .check_record = check_kept_logs, RECORDS_OF(KEY_SERVICE, service) },
	{ "shared-writes", .check_record = check_shared_writes, RECORDS_OF(KEY_SERVICE, service) },
	{ "label", .find = find_label_problems, .for_accounts = true },
	{ "certificate", .find = find_certificate_problems, .for_accounts = true },
	{ "site", .find = find_failing_sites, .for_accounts = true },
	{ "operation", .check_record = check_operation, RECORDS_OF(KEY_PROJECT, project_record) },
	{ "command", .check_record = check_intent, RECORDS_OF(KEY_INTENT, intent) },
	{ "restore", .check_record = check_project_restore,
	  RECORDS_OF(KEY_PROJECT, project_record) },
	{ "open-port", .check_record = check_open_ports, RECORDS_OF(KEY_SERVICE, service) },
	{ "divided", .find = find_divided_projects, .for_accounts = true },
	{ "copies", .check_record = check_copies,
	  .records = { KEY_DRBD_VOLUME, drbd_volume_public_fields, sizeof(struct drbd_volume) } },
	{ "snapshot", .check_record = check_snapshots,
	  RECORDS_OF(KEY_SNAPSHOT_PLAN, snapshot_plan) },
	{ "default-snapshot", .find = find_default_snapshot_problems, .for_accounts = true },
	{ "pause", .check_record = check_pause, RECORDS_OF(KEY_SNAPSHOT_PLAN, snapshot_plan) },
	{ "unprotected", .find = find_unprotected_volumes, .for_accounts = true },
	{ "failover", .find = find_failover_problems, .for_accounts = true },
	{ PROBLEM_LOST_WRITES, .find = find_lost_writes, .for_accounts = true },
	{ "unchecked-move", .check_record = check_old_copy,
	  RECORDS_OF(KEY_REMOVED, removed_volume) },
	{ "backup", .find = find_backup_problems },
	{ "objects", .find = find_object_problems },
	{ "images", .find = find_image_problems },
	{ "receiver", .check_record = check_receiver, RECORDS_OF(KEY_ALERT_REPORT, alert_report) },
	{ 0 },
};

static void append(struct problem_search *s, struct problem p)
{
	p.text = str_head(p.text, PROBLEM_TEXT_MAX);
	p.severity = problem_severity(p.level);
	s->found.v = arena_more(s->lasting, s->found.v, s->found.n, sizeof p);
	rec_copy(s->lasting, problem_fields, &s->found.v[s->found.n++], &p);
}

/* One account must not push the problems of the others out of the operators' list. */
static bool has_room(const struct problem_search *s, struct str account)
{
	size_t own = 0;

	for (size_t i = s->found.n - s->kept; account.n && !s->account.n && i < s->found.n; i++)
		own += str_eq(s->found.v[i].account, account);
	return s->kept < PROBLEMS_MAX && own < PROBLEMS_SHARE;
}

/* Their usual remedies would give up what the restore is about to bring back. */
static bool needs_data(const struct problem *p)
{
	return str_is(p->kind, "service") || str_is(p->kind, "container") ||
	       str_is(p->kind, "volume") || str_is(p->kind, "objects") || str_is(p->kind, "images");
}

void problem_report(struct problem_search *s, struct problem p)
{
	if ((s->account.n && !str_eq(s->account, p.account)) || problem_is_of_paused_backups(s, &p))
		return;
	if (str_is(p.kind, "service") && account_is_suspended_in(s->t, p.account))
		return;
	if (s->restoring && needs_data(&p)) {
		p.text = STR(
			"it waits for the data of the backup, which the restore of the data center "
			"brings back");
		p.level = PROBLEM_NOTICE;
	}
	if (s->restoring && p.wait == WAIT_USUAL) /* nobody is alerted to the restore's own work */
		p.wait = WAIT_LONG;
	if (has_room(s, p.account)) {
		if (!s->account.n)
			p.text = remedy_text_for(s->lasting, p.text, p.account);
		append(s, p);
		s->kept++;
	} else {
		s->left_out++;
	}
}

void problem_reportf(struct problem_search *s, struct problem p, const char *fmt, ...)
{
	va_list args;

	va_start(args, fmt);
	p.text = arena_vprintf(s->a, fmt, args);
	va_end(args);
	problem_report(s, p);
}

struct str problem_prefix(const struct problem_search *s, const char *kind)
{
	return s->account.n ? key_prefix(s->a, kind, s->account) : arena_printf(s->a, "%s/", kind);
}

static int check_records(struct problem_search *s, const struct problem_type *type, struct err *e)
{
	struct str prefix = problem_prefix(s, type->records.key);
	auto_records all = view_records(s->t, prefix, type->records.fields, e);
	void *record = arena_alloc(s->a, type->records.size);
	int rc = 0;

	s->a = &all.a;
	while (!rc && view_records_next(&all, record, type->records.size))
		rc = type->check_record(s, record, e);
	s->a = NULL;
	return all.failed ? -1 : rc;
}

static void check_nodes(struct problem_search *s, node_check *check)
{
	for (size_t i = 0; i < s->dc->nodes.n; i++) {
		const struct node_status *n = &s->dc->nodes.v[i];
		struct problem p = { .kind = STR("node"), .name = n->name };

		check(s->a, n, &p);
		if (p.text.n)
			problem_report(s, p);
	}
}

static int search_type(struct problem_search *s, const struct problem_type *type, struct err *e)
{
	auto_arena scratch = ARENA_INIT;
	size_t first = s->found.n;
	int rc = 0;

	s->a = &scratch;
	s->kept = s->left_out = 0;
	if (type->find)
		rc = type->find(s, e);
	else if (type->check_record)
		rc = check_records(s, type, e);
	else
		check_nodes(s, type->check_node);
	s->a = NULL;
	if (s->left_out)
		append(s, (struct problem){
				  .kind = STR(PROBLEM_LEFT_OUT),
				  .text = arena_printf(&scratch,
		                                       "%zu more problems of type %s are left out",
		                                       s->left_out, type->name) });
	for (size_t i = first; i < s->found.n; i++)
		s->found.v[i].type = str_of(type->name);
	return rc;
}

static int search_type_or_recall(struct problem_search *s, const struct problem_type *type,
                                 struct err *e)
{
	struct str key = arena_printf(s->lasting, "%s/%.*s", type->name, STR_ARG(s->account));
	size_t first = s->found.n;
	struct problems kept;

	if (problem_cache_get(key, clock_mono_ms(), s->lasting, &kept)) {
		for (size_t i = 0; i < kept.n; i++)
			ARENA_APPEND(s->lasting, &s->found, kept.v[i]);
		return 0;
	}
	s->work = 0;
	if (search_type(s, type, e))
		return -1;
	problem_cache_put(key, clock_mono_ms(), s->work,
	                  (struct problems){ s->found.v + first, s->found.n - first });
	return 0;
}

bool problem_is_visible(struct req *r, const struct problem *p)
{
	if (!who(r)->user.n)
		return true;
	if (str_is(p->kind, "service"))
		return resource_allows(r, "getservice", "services", p->name);
	if (str_is(p->kind, "volume"))
		return resource_allows(r, "getvolume", "volumes", p->name);
	if (str_is(p->kind, "receiver"))
		return resource_allows(r, "listalerts", "alerts", STR_NONE);
	return resource_allows(r, "listmachines", "machines", STR_NONE);
}

static int search(struct req *r, const struct status *dc, struct problems *out, struct err *e)
{
	auto_view t = { 0 };
	struct problem_search s = { .t = &t,
		                    .account = dc ? STR_NONE : who(r)->login,
		                    .now_ns = agreed_now_ns(),
		                    .dc = dc,
		                    .api = api_of(r),
		                    .listener = r->listener,
		                    .stale = who(r)->stale,
		                    .lasting = &r->arena };
	struct strs silent = survey_silent_nodes(r, dc);
	struct backup_status backup = { 0 };

	if (api_view(r, &t, e) ||
	    view_get(&t, &r->arena, STR(KEY_BACKUP), backup_status_fields, &backup, e) < 0)
		return -1;
	t.silent = silent;
	s.restoring = backup.restoring.n;
	for (const struct problem_type *type = types; type->name; type++)
		if ((dc || type->check_record || type->for_accounts) &&
		    (!type->for_tenants || (dc && dc->tenants)) &&
		    search_type_or_recall(&s, type, e))
			return -1;
	view_end(&t);
	*out = (struct problems){ .v = arena_new_n(&r->arena, struct problem, s.found.n) };
	for (int level = PROBLEM_CRITICAL; level >= PROBLEM_NOTICE; level--)
		for (const struct problem *p = s.found.v; p < s.found.v + s.found.n; p++)
			if (p->level == level && problem_is_visible(r, p))
				out->v[out->n++] = *p;
	return 0;
}

int problems_read_own(struct req *r, struct problems *out, struct err *e)
{
	return search(r, NULL, out, e);
}

int problems_read(struct req *r, const struct status *dc, struct problems *out, struct err *e)
{
	struct status own = { 0 };

	if (!who(r)->operator_)
		return search(r, NULL, out, e);
	if (!dc && status_survey(r, ASK_LIVE_NODES, &own, e))
		return -1;
	return search(r, dc ?: &own, out, e);
}
