#include "model/node/node_ssh.h"

#include "model/node/node_kind.h"

#include <ctype.h>

#define WORD_MAX 255 /* bytes, as of any label of a node */

bool ssh_word_is_plain(struct str word)
{
	for (size_t i = 0; i < word.n; i++)
		if (!isalnum((unsigned char)word.p[i]) && str_find(STR("@.:_-+/~"), word.p[i]) < 0)
			return false;
	return word.n && word.n <= WORD_MAX && word.p[0] != '-';
}

struct pairs node_shown_labels(struct arena *a, const struct node *n)
{
	struct pairs shown = { 0 };

	for (const struct pair *label = n->labels.v; label < n->labels.v + n->labels.n; label++)
		if (!str_is(label->key, LABEL_SSH) && !str_is(label->key, LABEL_SSH_KEY) &&
		    !str_is(label->key, LABEL_RETIRING))
			pairs_add(a, &shown, label->key, label->val);
	return shown;
}

static struct str plain_label(const struct node *n, const char *key)
{
	struct str value = pairs_value(&n->labels, key);

	return ssh_word_is_plain(value) ? value : STR_NONE;
}

struct str install_remove_command(struct arena *a, struct str names, const struct nodes *survivors)
{
	const struct node *end = survivors->v + survivors->n;
	struct strs hosts = { 0 };
	struct str key = STR_NONE;

	for (const struct node *n = survivors->v; n < end; n++) {
		if (n->worker || !plain_label(n, LABEL_SSH).n)
			continue;
		strs_add(a, &hosts, plain_label(n, LABEL_SSH));
		key = key.n ? key : plain_label(n, LABEL_SSH_KEY);
	}
	if (!hosts.n)
		return STR_NONE;
	for (const struct node *n = survivors->v; n < end && hosts.n < MANAGERS_ADVISED; n++)
		if (n->worker && plain_label(n, LABEL_SSH).n)
			strs_add(a, &hosts, plain_label(n, LABEL_SSH));
	return arena_printf(a, "triton install%s%.*s --remove %.*s %.*s", key.n ? " -k " : "",
	                    STR_ARG(key), STR_ARG(names), STR_ARG(strs_join(a, &hosts, ' ')));
}
