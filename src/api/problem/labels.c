/* Labels that were accepted, by an earlier release or with a warning, and have no effect. */
#include "api/problem/list.h"

#include "api/container/labels.h"
#include "codec/rec.h"
#include "model/container/vm.h"
#include "model/service/secret.h"
#include "model/service/service.h"
#include "store/view_records.h"

/* Reports the first bad label of an object, and returns whether there is one. */
static bool report(struct problem_search *s, struct problem p, const struct pairs *labels,
                   enum label_place place)
{
	struct err why;

	if (!labels_check(s->a, labels, place, &why))
		return false;
	p.level = PROBLEM_NOTICE;
	problem_reportf(s, p, "%s", why.msg);
	return true;
}

static int service_check(struct problem_search *s, const void *record, struct err *e)
{
	const struct service *service = record;
	struct problem p = { service->account, STR("service"), .name = service->spec.name };
	struct task_template template = { 0 };

	if (service->removed || report(s, p, &service->spec.labels, ON_SERVICE))
		return 0;
	if (view_get(s->t, s->a, task_template_key(s->a, service, service->spec.template),
	             task_template_fields, &template, e) < 0)
		return -1;
	report(s, p, &template.container.config.labels, ON_TASK);
	return 0;
}

static int container_check(struct problem_search *s, const void *record, struct err *e)
{
	const struct container *c = record;
	struct problem p = { c->account, STR("container"), .name = c->name };

	(void)e;
	if (!c->task.id.n && !pairs_get(&c->config.labels, STR(LABEL_BUILD)))
		report(s, p, &c->config.labels, container_is_vm(c) ? ON_VM : ON_CONTAINER);
	return 0;
}

static int volume_check(struct problem_search *s, const void *record, struct err *e)
{
	const struct volume *v = record;

	(void)e;
	report(s, (struct problem){ v->account, STR("volume"), .name = v->name }, &v->labels,
	       ON_OTHER);
	return 0;
}

static int network_check(struct problem_search *s, const void *record, struct err *e)
{
	const struct network *n = record;

	(void)e;
	report(s, (struct problem){ n->account, STR("network"), .name = n->name }, &n->labels,
	       ON_OTHER);
	return 0;
}

static int secret_check(struct problem_search *s, const void *record, struct err *e)
{
	const struct secret *secret = record;
	struct str kind = secret->is_config ? STR("config") : STR("secret");

	(void)e;
	report(s, (struct problem){ secret->account, kind, .name = secret->name }, &secret->labels,
	       ON_OTHER);
	return 0;
}

static const struct labelled {
	const char *key;
	const struct field *fields;
	size_t size;
	record_check *check;
} kinds[] = {
	{ KEY_SERVICE, service_fields, sizeof(struct service), service_check },
	{ KEY_CONTAINER, container_fields, sizeof(struct container), container_check },
	{ KEY_VOLUME, volume_fields, sizeof(struct volume), volume_check },
	{ KEY_NETWORK, network_fields, sizeof(struct network), network_check },
	{ KEY_SECRET, secret_fields, sizeof(struct secret), secret_check },
};

/* Most records have no label of triton's, and need not be decoded. The first letter may be a
 * capital. */
static bool may_have_labels(struct str record)
{
	return str_contains(record, "riton.") || str_contains(record, "RITON.");
}

static int kind_search(struct problem_search *s, const struct labelled *kind, struct err *e)
{
	auto_records all = view_keys(s->t, problem_prefix(s, kind->key), e);
	struct arena *scratch = s->a;
	int rc = 0;

	s->a = &all.a;
	while (!rc && view_keys_next(&all)) {
		void *record;

		s->work++;
		if (!may_have_labels(all.val))
			continue;
		record = arena_alloc(s->a, kind->size);
		rc = rec_decode(s->a, all.val, kind->fields, record, e)
		             ?: kind->check(s, record, e);
	}
	s->a = scratch;
	return all.failed ? -1 : rc;
}

int find_label_problems(struct problem_search *s, struct err *e)
{
	struct nodes nodes = { 0 };

	for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++)
		if (kind_search(s, &kinds[i], e))
			return -1;
	if (!s->account.n && view_nodes(s->t, s->a, &nodes, e))
		return -1;
	for (const struct node *n = nodes.v; n < nodes.v + nodes.n; n++)
		report(s, (struct problem){ .kind = STR("node"), .name = n->name }, &n->labels,
		       ON_NODE);
	return 0;
}
