#include "model/account/root_keys.h"

#include "codec/crypto/pubkey.h"
#include "model/container/vm.h"

#define DIGEST_DIGITS 32

/* Of the key in a line of authorized_keys, whatever its options and comment. Empty if it has none.
 * Every key begins with the length of its type, which is "AAAA" in base64. */
static struct str digest_of(struct arena *a, struct str line)
{
	for (size_t at = 1, end; at < line.n; at++) {
		if (!strchr(" \t", line.p[at - 1]) || !str_starts(str_drop(line, at), STR("AAAA")))
			continue;
		for (end = at; end < line.n && !strchr(" \t\r", line.p[end]);)
			end++;
		return str_head(hash_sha256_hex(a, str_make(line.p + at, end - at)), DIGEST_DIGITS);
	}
	return STR_NONE;
}

static struct strs lines_of(struct arena *a, struct str text)
{
	struct strs lines = { 0 };
	struct str line;

	for (bool more = text.n > 0; more; strs_add(a, &lines, line))
		more = str_cut(text, '\n', &line, &text);
	return lines;
}

static void digests_add(struct arena *a, struct strs *digests, struct strs lines)
{
	for (size_t i = 0; i < lines.n; i++) {
		struct str digest = digest_of(a, lines.v[i]);

		if (digest.n)
			strs_add(a, digests, digest);
	}
}

struct str root_keys_stated(struct arena *a, const struct container *c, const struct instance *i)
{
	const struct str *json = pairs_get(&i->metadata, STR(VM_KEYS)), prefix = STR(VM_KEYS "=");

	if (json) {
		struct str text = scalar_text(a, *json);

		return text.n ? text : STR("");
	}
	for (size_t k = 0; container_is_vm(c) && k < c->config.env.n; k++)
		if (str_starts(c->config.env.v[k], prefix))
			return str_drop(c->config.env.v[k], prefix.n);
	return STR_NONE;
}

struct root_key_ties root_keys_tie_all(struct arena *a, struct str list)
{
	struct root_key_ties ties = { .are_known = true, .takes_new = true };

	digests_add(a, &ties.digests, lines_of(a, list));
	return ties;
}

struct root_key_ties root_keys_tie(struct arena *a, struct str list, const struct known_keys *now)
{
	struct root_key_ties ties = { .are_known = true, .takes_new = now->account.n > 0 };
	struct strs listed = { 0 }, known = { 0 };
	size_t of_account;

	digests_add(a, &listed, lines_of(a, list));
	digests_add(a, &known, now->account);
	of_account = known.n;
	digests_add(a, &known, now->users);
	for (size_t i = 0; i < known.n; i++)
		if (strs_has(&listed, known.v[i]))
			strs_add(a, &ties.digests, known.v[i]);
		else if (i < of_account)
			ties.takes_new = false;
	return ties;
}

/* Records without ties do not say where their list came from. triton's copies have no options,
 * comments or final newline, which the files of people do. */
static bool looks_like_a_copy(struct arena *a, struct strs lines)
{
	for (size_t i = 0; i < lines.n; i++) {
		struct str line = lines.v[i];

		if (!digest_of(a, line).n || str_find(line, ' ') != str_rfind(line, ' '))
			return false;
	}
	return lines.n > 0;
}

struct str root_keys_now(struct arena *a, const struct container *c, const struct instance *i,
                         const struct known_keys *now)
{
	struct str stated = root_keys_stated(a, c, i);
	struct strs lines = lines_of(a, stated), known = { 0 }, listed = { 0 }, out = { 0 };
	struct root_key_ties ties = i->key_ties;

	if (!stated.p)
		return container_is_vm(c) ? strs_join(a, &now->account, '\n') : STR("");
	if (!ties.are_known && pairs_get(&i->metadata, STR(VM_KEYS)) && looks_like_a_copy(a, lines))
		ties = root_keys_tie_all(a, stated);
	if (!ties.digests.n && !ties.takes_new)
		return stated;
	digests_add(a, &known, now->account);
	digests_add(a, &known, now->users);
	for (size_t k = 0; k < lines.n; k++) {
		struct str digest = digest_of(a, lines.v[k]);

		if (strs_has(&ties.digests, digest) && !strs_has(&known, digest))
			continue;
		strs_add(a, &out, lines.v[k]);
		if (strs_has(&known, digest) && !strs_has(&listed, digest))
			strs_add(a, &listed, digest);
	}
	for (size_t k = 0; ties.takes_new && k < now->account.n; k++)
		if (!strs_has(&listed, digest_of(a, now->account.v[k])))
			strs_add(a, &out, now->account.v[k]);
	return strs_join(a, &out, '\n');
}
