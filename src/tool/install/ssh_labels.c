/* Keeps the labels of model/node/node_ssh.h current. They only serve advice, so they are no step of
 * the plan, and a failure is a remark. */
#include "tool/install/install.h"

#include "model/node/node_ssh.h"

#include <limits.h>

/* Empty unless -k has named a file. */
static struct str key_path(struct install *i)
{
	struct str home = arena_printf(i->a, "%s/", getenv("HOME") ?: "~");
	char whole[PATH_MAX];

	if (!i->flags.key || !realpath(i->flags.key, whole))
		return STR_NONE;
	if (str_starts(str_of(whole), home))
		return arena_printf(i->a, "~/%s", whole + home.n);
	return arena_str(i->a, str_of(whole));
}

static void label_update(struct install *i, const struct node *n, const char *key, struct str value)
{
	const char *word = key; /* alone, it takes the label away */
	struct err e;

	if (ssh_word_is_plain(value))
		word = arena_printf(i->a, "%s=%.*s", key, STR_ARG(value)).p;
	else
		value = STR_NONE;
	if (!str_eq(pairs_value(&n->labels, key), value) &&
	    manager_call(i, NULL, &e, "node", "label", arena_cstr(i->a, n->id), word))
		install_remark(i, "node %.*s lacks the label %s: %s", STR_ARG(n->name), key, e.msg);
}

void ssh_labels_update(struct install *i)
{
	EACH_HOST (h, i) {
		const struct node *n = survey_node(i, h);
		struct err e;

		if (!n)
			continue;
		label_update(i, n, LABEL_SSH, str_of(h->name));
		label_update(i, n, LABEL_SSH_KEY, key_path(i));
		if (public_address_label(i, h, &e)) /* A new node has had no step for it. */
			install_remark(i, "node %.*s lacks its public address: %s",
			               STR_ARG(n->name), e.msg);
	}
}
