#include "model/account/loss.h"

#include <stdlib.h>

const struct field loss_fields[] = {
	FIELD(1, loss, id, "id", 0),
	FIELD(2, loss, account, "account", 0),
	FIELD(3, loss, kind, "kind", 0),
	FIELD(4, loss, name, "name", 0),
	FIELD(5, loss, effect, "effect", 0),
	FIELD(6, loss, cause, "cause", 0),
	FIELD(7, loss, time, "time", 0),
	FIELD(8, loss, revision, "revision", FIELD_NO_JSON),
	FIELD(9, loss, since, "since", FIELD_OMIT_EMPTY),
	FIELD(10, loss, count, "count", FIELD_OMIT_EMPTY),
	FIELD(11, loss, bytes, "bytes", FIELD_OMIT_EMPTY),
	FIELD(12, loss, text, "text", 0),
	FIELD(13, loss, recovery, "recovery", FIELD_OMIT_EMPTY),
	FIELD(14, loss, kept, "kept", FIELD_NO_JSON),
	FIELD_KEEP_UNKNOWN(loss, unknown),
	FIELD_END,
};

const struct field problem_list_fields[] = {
	FIELD(0, problem_list, datacenter, "datacenter", 0),
	FIELD(0, problem_list, account, "account", 0),
	FIELD(0, problem_list, operator_, "operator", 0),
	FIELD_LIST(0, problem_list, problems, "problems", 0, problem_fields, struct problem),
	FIELD_LIST(0, problem_list, losses, "losses", 0, loss_fields, struct loss),
	FIELD_END,
};

struct str loss_id(struct arena *a, int64_t revision, size_t number)
{
	return arena_printf(a, "%015lld-%05zu", (long long)revision, number);
}

struct str loss_key(struct arena *a, const struct loss *l)
{
	return arena_printf(a, KEY_LOSS "/%.*s/%.*s", STR_ARG(l->account), STR_ARG(l->id));
}

bool loss_is_expired(const struct loss *l, int64_t now_ns)
{
	return now_ns - l->time.ns >= LOSS_KEEP_NS;
}

struct str loss_time_text(struct arena *a, int64_t ns)
{
	char text[RFC3339_MAX];

	clock_rfc3339(ns, text);
	return arena_printf(a, "%.10s %.5s UTC", text, text + strlen("2027-01-05T"));
}

struct str loss_instant_text(struct arena *a, int64_t ns)
{
	char text[RFC3339_MAX];

	clock_rfc3339(ns, text);
	return arena_printf(a, "%.10s %.8s UTC", text, text + strlen("2027-01-05T"));
}

static struct loss loss_of_all(struct str text)
{
	return (struct loss){ .account = STR(LOSS_OF_ALL),
		              .kind = STR("data center"),
		              .effect = STR(EFFECT_ROLLED_BACK),
		              .cause = STR(CAUSE_DATACENTER),
		              .text = text };
}

struct loss loss_of_restore(struct arena *a, int64_t made_ns, bool with_data)
{
	struct loss l = loss_of_all(arena_printf(
		a,
		"it was restored from the backup of %s. All changes and writes since then are "
		"lost, and so are %s",
		loss_time_text(a, made_ns).p,
		with_data
			? "the files that containers wrote outside their volumes"
			: "the files of containers, volumes and images, which that backup lacks"));

	l.since.ns = made_ns;
	return l;
}

struct loss loss_of_recovery(void)
{
	return loss_of_all(STR("it lost most of its managers, and was recovered from one that was "
	                       "left. Changes from just before the outage may be undone, so check "
	                       "your last ones"));
}

/* Programs know the rollback of a volume or a project as "lost-writes". */
struct problem loss_as_problem(const struct loss *l)
{
	bool lost_writes =
		str_is(l->effect, EFFECT_ROLLED_BACK) && str_is(l->cause, CAUSE_NODE_LOST);

	return (struct problem){ .account = l->account,
		                 .kind = l->kind,
		                 .name = l->name,
		                 .text = l->text,
		                 .type = lost_writes ? STR(PROBLEM_LOST_WRITES) : STR("loss"),
		                 .severity = problem_severity(PROBLEM_WARNING),
		                 .wait = WAIT_NONE };
}

/* A lost node with hundreds of containers must not push the loss of a volume off the list. */
static int gravity(const struct loss *l)
{
	if (str_is(l->effect, EFFECT_STOPPED))
		return 0;
	return str_is(l->kind, "container") || str_is(l->kind, "image") ? 1 : 2;
}

static int gravest_first(const void *x, const void *y)
{
	const struct loss *a = x, *b = y;

	return gravity(b) - gravity(a) ?: str_cmp(b->id, a->id);
}

void losses_sort_by_gravity(struct losses *all)
{
	qsort(all->v, all->n, sizeof *all->v, gravest_first);
}
