#include "model/placeholder.h"

#include <errno.h>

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

int placeholders_check(struct str text, struct err *e)
{
	struct str before, whole;

	while (next(&text, &before, &whole))
		if (!find(whole))
			return err_set(
				e, ENOTSUP,
				"the placeholder %.*s is not supported; use the plain fields of "
				".Service, .Node and .Task, such as {{.Task.Slot}}",
				STR_ARG(str_head(whole, 60)));
	return 0;
}

struct str placeholders_expand(struct arena *a, struct str text, const struct placeholder_values *v)
{
	struct str before, whole;
	struct strs parts = { 0 };
	size_t n = 0;
	char *out;

	while (next(&text, &before, &whole)) {
		const struct known *k = find(whole);
		const struct str *value = k ? (const void *)((const char *)v + k->offset) : NULL;

		strs_add(a, &parts, before);
		strs_add(a, &parts, value && value->p ? *value : whole);
	}
	if (!parts.n)
		return text;
	strs_add(a, &parts, text);
	for (size_t i = 0; i < parts.n; i++)
		n += parts.v[i].n;
	out = arena_alloc(a, n + 1);
	n = 0;
	for (size_t i = 0; i < parts.n; n += parts.v[i++].n)
		bytes_copy(out + n, parts.v[i].p, parts.v[i].n);
	return str_make(out, n);
}
