#include "store/service/secret.h"

#include "codec/rec.h"
#include "model/keys.h"

#include <errno.h>

int secrets_list(struct view_txn *t, struct arena *a, struct str account, bool configs,
                 struct secrets *out, struct err *e)
{
	struct secrets all = { 0 };

	if (view_list(t, a, key_prefix(a, KEY_SECRET, account), secret_fields,
	              sizeof(struct secret), &all, e))
		return -1;
	*out = (struct secrets){ .v = all.v };
	for (size_t i = 0; i < all.n; i++)
		if (all.v[i].is_config == configs)
			out->v[out->n++] = all.v[i];
	return 0;
}

int secret_find(struct view_txn *t, struct arena *a, struct str account, bool is_config,
                struct str ref, struct secret *out, struct err *e)
{
	const struct secret *named = NULL, *prefixed = NULL;
	struct secrets all;
	size_t prefixes = 0;

	*out = (struct secret){ 0 };
	if (secret_name_is_valid(ref) &&
	    view_get(t, a, secret_key(a, account, ref), secret_fields, out, NULL) == 1 &&
	    out->is_config == is_config)
		return 0;
	if (secrets_list(t, a, account, is_config, &all, e))
		return -1;
	for (const struct secret *s = all.v; s < all.v + all.n; s++) {
		if (str_eq(s->name, ref))
			named = s;
		if (ref.n && str_starts(s->id, ref)) {
			prefixed = s;
			prefixes++;
		}
	}
	ref = str_head(ref, SECRET_NAME_MAX);
	if (!named && !prefixed)
		return err_set(e, ENOENT, "%s %.*s not found", secret_noun(is_config),
		               STR_ARG(ref));
	if (!named && prefixes > 1)
		return err_set(e, EINVAL, "%s %.*s is ambiguous (%zu matches found)",
		               secret_noun(is_config), STR_ARG(ref), prefixes);
	*out = *(named ?: prefixed);
	return 0;
}

struct str secret_record_name(struct str record)
{
	static const struct field name_field[] = { FIELD(3, secret, name, "name", 0), FIELD_END };
	auto_arena unused = ARENA_INIT;
	struct secret s = { 0 };

	rec_decode_one(&unused, record, name_field, &s, NULL);
	return s.name;
}

int secret_named(struct object_tree state, struct str account, struct str name, struct secret *out,
                 struct err *e)
{
	struct str prefix = key_prefix(state.a, KEY_SECRET, account), from = prefix;
	struct pair next;
	int found;

	while ((found = state.first(state.txn, prefix, from, &next, e)) > 0) {
		from = key_join(state.a, next.key, KEY_JUST_AFTER);
		if (!str_eq(secret_record_name(next.val), name))
			continue;
		*out = (struct secret){ 0 };
		found = state.get(state.txn, state.a, next.key, secret_fields, out, e);
		if (found < 0 || (found && !out->is_config))
			break;
	}
	return found;
}

int secret_read(struct view_txn *t, struct arena *a, struct str account, struct str id,
                int64_t revision, struct str *bytes, struct err *e)
{
	struct secret_data data = { 0 };
	int found = view_get(t, a, secret_data_key(a, account, id, revision), secret_data_fields,
	                     &data, e);

	if (!found)
		return err_set(e, ENOENT, "it has been removed or replaced");
	*bytes = data.bytes;
	return found < 0 ? -1 : 0;
}
