#include "model/service/placeholder.h"

#include "model/image/image.h"
#include "model/service/service.h"

static const struct known {
	const char *name;
	size_t offset;
} known[] = {
	{ ".Service.ID", offsetof(struct placeholder_values, service_id) },
	{ ".Service.Name", offsetof(struct placeholder_values, service_name) },
	{ ".Task.ID", offsetof(struct placeholder_values, task_id) },
	{ ".Task.Name", offsetof(struct placeholder_values, task_name) },
	{ ".Task.Slot", offsetof(struct placeholder_values, task_slot) },
	{ ".Node.ID", offsetof(struct placeholder_values, node_id) },
	{ ".Node.Hostname", offsetof(struct placeholder_values, node_hostname) },
	{ ".Node.Platform.OS", offsetof(struct placeholder_values, node_os) },
	{ ".Node.Platform.Architecture", offsetof(struct placeholder_values, node_architecture) },
};

/* Cuts `*rest` into the text before the next placeholder, that with its braces, and the rest. */
static bool next(struct str *rest, struct str *before, struct str *whole)
{
	ptrdiff_t open = str_find_str(*rest, STR("{{"));
	ptrdiff_t close =
		open < 0 ? -1 : str_find_str(str_drop(*rest, (size_t)open + 2), STR("}}"));

	if (close < 0)
		return false;
	*before = str_head(*rest, (size_t)open);
	*whole = str_head(str_drop(*rest, (size_t)open), (size_t)close + 4);
	*rest = str_drop(*rest, before->n + whole->n);
	return true;
}

static const struct known *find(struct str whole)
{
	struct str name = str_trim(str_head(str_drop(whole, 2), whole.n - 4));

	for (size_t i = 0; i < sizeof known / sizeof *known; i++)
		if (str_is(name, known[i].name))
			return &known[i];
	return NULL;
}

struct placeholder_values placeholder_values_of(struct arena *a, const struct service *s,
                                                const struct task *t, const struct node *n)
{
	return (struct placeholder_values){
		.service_id = s->id,
		.service_name = s->spec.name,
		.task_id = t->id,
		.task_name = task_name(a, s, t),
		.task_slot = mode_is_global(s->spec.mode)
		                     ? t->node
		                     : arena_printf(a, "%lld", (long long)t->slot),
		.node_id = n->id,
		.node_hostname = n->name,
		.node_os = STR("linux"),
		.node_architecture = n->arch,
	};
}

struct pairs placeholder_fields(struct arena *a, const struct placeholder_values *v)
{
	static const struct placeholder_values none;
	struct pairs fields = { 0 };

	v = v ?: &none;
	for (const struct known *k = known; k < known + sizeof known / sizeof *known; k++) {
		const struct str *value = (const void *)((const char *)v + k->offset);

		pairs_add(a, &fields, str_of(k->name),
		          value->p ? *value : arena_printf(a, "{{%s}}", k->name));
	}
	return fields;
}

bool placeholders_are_plain(struct str text)
{
	struct str before, whole;

	while (next(&text, &before, &whole))
		if (!find(whole))
			return false;
	return true;
}

struct str placeholders_expand(struct arena *a, struct str text, const struct placeholder_values *v)
{
	auto_buf out = BUF_INIT(SIZE_MAX);
	struct str rest = text, before, whole;

	while (next(&rest, &before, &whole)) {
		const struct known *k = find(whole);
		const struct str *value = k ? (const void *)((const char *)v + k->offset) : NULL;

		buf_str(&out, before);
		buf_str(&out, value && value->p ? *value : whole);
	}
	if (rest.n == text.n)
		return text;
	buf_str(&out, rest);
	return arena_str(a, buf_as_str(&out));
}
