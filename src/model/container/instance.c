#include "model/container/instance.h"

#include "base/find.h"
#include "codec/json_format.h"
#include "model/network/cns.h"

#include <errno.h>

#define SHOWN(s) STR_ARG(str_head(s, 64))

static const struct field audit_entry_fields[] = {
	FIELD(1, audit_entry, action, "action", 0), FIELD(2, audit_entry, ip, "ip", 0),
	FIELD(3, audit_entry, key_id, "key_id", 0), FIELD(4, audit_entry, time, "time", 0),
	FIELD(5, audit_entry, failed, "failed", 0), FIELD_END,
};

const struct field instance_snapshot_fields[] = {
	FIELD(1, instance_snapshot, name, "name", 0),
	FIELD(2, instance_snapshot, state, "state", 0),
	FIELD(3, instance_snapshot, created, "created", 0),
	FIELD(4, instance_snapshot, updated, "updated", 0),
	FIELD_END,
};

static const struct field root_key_ties_fields[] = {
	FIELD(1, root_key_ties, are_known, "are_known", 0),
	FIELD(2, root_key_ties, takes_new, "takes_new", 0),
	FIELD(3, root_key_ties, digests, "digests", 0),
	FIELD_END,
};

const struct field instance_fields[] = {
	FIELD(1, instance, tags, "tags", 0),
	FIELD(2, instance, metadata, "metadata", FIELD_SECRET),
	FIELD(3, instance, protected, "protected", 0),
	FIELD(4, instance, provisioned, "provisioned", 0),
	FIELD(120, instance, booted, "booted", 0),
	FIELD_LIST(121, instance, snapshots, "snapshots", 0, instance_snapshot_fields,
	           struct instance_snapshot),
	FIELD_OBJ(122, instance, key_ties, "key_ties", FIELD_OMIT_EMPTY, root_key_ties_fields),
	FIELD(5, instance, changed, "changed", 0),
	FIELD_LIST(6, instance, audit, "audit", 0, audit_entry_fields, struct audit_entry),
	FIELD_KEEP_UNKNOWN(instance, unknown),
	FIELD_END,
};

static const struct field map_edit_fields[] = {
	FIELD(1, map_edit, clear, "clear", 0),
	FIELD(2, map_edit, remove, "remove", 0),
	FIELD(3, map_edit, set, "set", 0),
	FIELD_END,
};

const struct field instance_change_fields[] = {
	FIELD(1, instance_change, id, "id", 0),
	FIELD_OBJ(2, instance_change, tags, "tags", 0, map_edit_fields),
	FIELD_OBJ(3, instance_change, metadata, "metadata", 0, map_edit_fields),
	FIELD(4, instance_change, protected, "protected", 0),
	FIELD_OBJ(5, instance_change, audit, "audit", 0, audit_entry_fields),
	FIELD_END,
};

const struct field instance_create_fields[] = {
	FIELD_OBJ(1, instance_create, container, "container", 0, container_create_fields),
	FIELD_OBJ(2, instance_create, change, "change", 0, instance_change_fields),
	FIELD(3, instance_create, name, "name", 0),
	FIELD(120, instance_create, is_system, "system", 0),
	FIELD(121, instance_create, has_copied_keys, "has_copied_keys", 0),
	FIELD_END,
};

const struct field account_update_fields[] = {
	FIELD(1, account_update, contact, "contact", 0),
	FIELD(2, account_update, default_network, "default_network", 0),
	FIELD_END,
};

const struct field snapshot_change_fields[] = {
	FIELD(1, snapshot_change, id, "id", 0),
	FIELD(2, snapshot_change, name, "name", 0),
	FIELD(3, snapshot_change, state, "state", 0),
	FIELD_END,
};

const struct field snapshot_call_fields[] = {
	FIELD(1, snapshot_call, account, "account", 0),
	FIELD(2, snapshot_call, id, "id", 0),
	FIELD(3, snapshot_call, name, "name", 0),
	FIELD(4, snapshot_call, action, "action", 0),
	FIELD(5, snapshot_call, paused, "paused", 0),
	FIELD_END,
};

int snapshot_name_check(struct str name, struct err *e)
{
	bool ok = name.n >= 1 && name.n <= 64;

	for (size_t i = 0; ok && i < name.n; i++)
		ok = str_name_char(name.p[i], i == 0) || (i > 0 && name.p[i] == ':');
	if (ok)
		return 0;
	return err_set(e, EINVAL,
	               "a snapshot's name has up to 64 letters, digits and ._:- and begins with a "
	               "letter or digit");
}

struct instance_snapshot *instance_snapshot_find(const struct instance *i, struct str name,
                                                 struct err *e)
{
	return FIND_BY(&i->snapshots, name, name)
	               ?: err_set_null(e, ENOENT, "snapshot %.*s does not exist", SHOWN(name));
}

struct str scalar_text(struct arena *a, struct str json)
{
	struct json_reader r = json_reader_of(a, json);
	struct str text;

	return json_peek(&r) == JSON_STRING && json_read_str(&r, &text) ? text : json;
}

struct str scalar_quote(struct arena *a, struct str text)
{
	return json_format(a, "'%.*s'", STR_ARG(text));
}

struct pairs pairs_except(struct arena *a, const struct pairs *all, const struct pairs *these)
{
	struct pairs rest = { arena_new_n(a, struct pair, all->n), 0 };

	for (size_t i = 0; i < all->n; i++)
		if (!pairs_get(these, all->v[i].key))
			rest.v[rest.n++] = all->v[i];
	return rest;
}

static bool is_dns_tag(struct str key)
{
	return str_is(key, "triton.cns.services") || str_is(key, "triton.cns.disable") ||
	       str_is(key, "triton.cns.reverse_ptr") || str_is(key, "triton.cns.status");
}

struct pairs instance_tags(struct arena *a, const struct instance *i, const struct pairs *labels)
{
	bool disabled = cns_is_disabled(&(struct container){ .config.labels = *labels });
	struct pairs tags = pairs_except(a, &i->tags, &(struct pairs){ 0 });

	for (const struct pair *l = labels->v; l < labels->v + labels->n; l++) {
		if (str_is(l->key, "triton.cns.disable"))
			pairs_set(a, &tags, l->key, str_of(disabled ? "true" : "false"));
		else if (is_dns_tag(l->key))
			pairs_set(a, &tags, l->key, scalar_quote(a, l->val));
	}
	return tags;
}

int scalar_entry_check(struct arena *a, const char *what, const struct pair *p, struct err *e)
{
	struct json_reader r = json_reader_of(a, p->val);
	enum json_type type = json_peek(&r);

	if (!p->key.n || p->key.n > INSTANCE_KEY_MAX)
		return err_set(e, EINVAL, "a %s key must have 1 to %d bytes", what,
		               INSTANCE_KEY_MAX);
	if (type != JSON_STRING && type != JSON_NUMBER && type != JSON_BOOL)
		return err_set(e, EINVAL, "%s %.*s must be a string, a number or a boolean", what,
		               SHOWN(p->key));
	return json_check(p->val, e);
}

static int map_apply(struct arena *a, const char *what, struct pairs *map,
                     const struct map_edit *edit, size_t max_bytes, struct err *e)
{
	struct pair removed = { .key = edit->remove };
	size_t bytes = 0;

	if (removed.key.n && !pairs_get(map, removed.key))
		return err_set(e, ENOENT, "%s %.*s does not exist", what, SHOWN(removed.key));
	*map = edit->clear ? (struct pairs){ 0 }
	                   : pairs_except(a, map, &(struct pairs){ &removed, 1 });
	for (size_t i = 0; i < edit->set.n && map->n <= INSTANCE_KEYS_MAX; i++) {
		if (scalar_entry_check(a, what, &edit->set.v[i], e))
			return -1;
		pairs_set(a, map, edit->set.v[i].key, edit->set.v[i].val);
	}
	for (size_t i = 0; i < map->n; i++)
		bytes += map->v[i].key.n + map->v[i].val.n;
	if (map->n > INSTANCE_KEYS_MAX || bytes > max_bytes)
		return err_set(e, EINVAL, "an instance can have %d %s keys and %zu KiB in them",
		               INSTANCE_KEYS_MAX, what, max_bytes >> 10);
	return 0;
}

/* Labels with these names are checked at create, and relied on afterwards. */
static int tag_check(struct str key, const struct pairs *fixed, struct err *e)
{
	static const char *const reserved[] = { "triton.",     "com.triton.", "com.joyent.",
		                                "com.docker.", "docker:",     "sdc_docker" };

	for (size_t i = 0; i < sizeof reserved / sizeof *reserved; i++)
		if (str_starts(key, str_of(reserved[i])) && !is_dns_tag(key))
			return err_set(e, EINVAL, "tag %.*s cannot be changed: %s* is reserved",
			               SHOWN(key), reserved[i]);
	if (pairs_get(fixed, key))
		return err_set(e, EINVAL, "tag %.*s cannot be changed: it is a Docker label",
		               SHOWN(key));
	return 0;
}

static int tags_apply(struct arena *a, struct instance *i, struct pairs *labels,
                      const struct map_edit *edit, struct err *e)
{
	struct pairs tags = instance_tags(a, i, labels), mirror = pairs_except(a, labels, &tags);

	if ((edit->remove.n && tag_check(edit->remove, &mirror, e)) ||
	    map_apply(a, "tag", &tags, edit, INSTANCE_TAGS_MAX, e))
		return -1;
	for (size_t k = 0; k < tags.n; k++) {
		struct str key = tags.v[k].key, text = scalar_text(a, tags.v[k].val);

		if (tag_check(key, &mirror, e))
			return -1;
		if (str_is(key, "triton.cns.disable") && !str_is(text, "true") &&
		    !str_is(text, "false"))
			return err_set(e, EINVAL, "tag triton.cns.disable must be true or false");
		pairs_add(a, &mirror, key, text);
	}
	i->tags = tags;
	*labels = mirror;
	return 0;
}

int instance_edit(struct arena *a, struct instance *i, struct pairs *labels,
                  const struct instance_change *change, struct err *e)
{
	struct pairs metadata = i->metadata;

	if (map_apply(a, "metadata", &metadata, &change->metadata, INSTANCE_METADATA_MAX, e))
		return -1;
	if (!field_all_zero(map_edit_fields, &change->tags) &&
	    tags_apply(a, i, labels, &change->tags, e))
		return -1;
	i->metadata = metadata;
	return 0;
}
