#include "image/run_mount.h"

#include "base/chmod.h"
#include "base/scan.h"
#include "base/size.h"
#include "image/dockerfile.h"
#include "os/ns.h"

#include <errno.h>

#define COMMON "type target dst destination readonly ro readwrite rw"

static const struct {
	const char *name, *keys;
	uint32_t mode;
} types[] = {
	[RUN_BIND] = { "bind", "from source src", 0 },
	[RUN_CACHE] = { "cache", "from source src id sharing mode uid gid", 0755 },
	[RUN_TMPFS] = { "tmpfs", "size", 0 },
	[RUN_SECRET] = { "secret", "id source src env required mode uid gid", 0400 },
	[RUN_SSH] = { "ssh", "id required mode uid gid", 0600 },
};

static bool is_one_of(struct str word, const char *words)
{
	return str_lists_nocase(str_of(words), ' ', word);
}

/* A CSV field: "key=value" in double quotes may contain commas. Without "=", the value is NULL. */
static bool next_option(struct str *rest, struct str *key, struct str *value)
{
	struct str field;

	if (str_starts(*rest, STR("\""))) {
		str_cut(str_drop(*rest, 1), '"', &field, rest);
		*rest = str_drop(*rest, str_starts(*rest, STR(",")));
	} else if (!rest->n || !str_next(rest, ',', &field)) {
		return false;
	}
	str_cut(field, '=', key, value);
	return true;
}

static int parse_type(struct str text, struct run_mount *m, struct err *e)
{
	struct str key, value, name = STR("bind");

	while (next_option(&text, &key, &value))
		if (is_one_of(key, "type"))
			name = value;
	for (enum run_mount_type t = RUN_BIND; t <= RUN_SSH; t++)
		if (is_one_of(name, types[t].name)) {
			*m = (struct run_mount){ .type = t,
				                 .mode = types[t].mode,
				                 .read_only = t != RUN_CACHE && t != RUN_TMPFS };
			return 0;
		}
	return err_set(e, EINVAL,
	               "unsupported mount type \"%.*s\": use bind, cache, tmpfs, secret or ssh",
	               STR_ARG(str_head(name, 40)));
}

static bool set_switch(struct run_mount *m, struct str key, struct str value)
{
	bool on = true;

	if (value.p && !dockerfile_bool(value, &on))
		return false;
	if (is_one_of(key, "required"))
		m->required = on;
	else
		m->read_only = on == is_one_of(key, "readonly ro");
	return true;
}

static bool set_id(uint32_t *id, struct str value)
{
	uint64_t n;

	if (!str_to_u64(value, &n) || n > NS_ID_MAX)
		return false;
	*id = (uint32_t)n;
	return true;
}

static bool set_option(struct run_mount *m, struct str key, struct str value)
{
	const struct {
		const char *keys;
		struct str *to;
	} strings[] = {
		{ "target dst destination", &m->target },
		{ "source src", &m->source },
		{ "from", &m->from },
		{ "id", &m->id },
		{ "env", &m->env },
	};

	if (is_one_of(key, "readonly ro readwrite rw required"))
		return set_switch(m, key, value);
	if (is_one_of(key, "uid gid"))
		return set_id(is_one_of(key, "uid") ? &m->uid : &m->gid, value);
	if (is_one_of(key, "mode"))
		return chmod_apply(value, &m->mode);
	if (is_one_of(key, "size"))
		return value.n && size_parse(value, &m->size, NULL) == 0;
	if (is_one_of(key, "sharing")) {
		m->exclusive = is_one_of(value, "locked private");
		return m->exclusive || is_one_of(value, "shared");
	}
	for (size_t i = 0; i < sizeof(strings) / sizeof(*strings); i++)
		if (is_one_of(key, strings[i].keys))
			*strings[i].to = value;
	return value.p;
}

static struct str base_name(struct str path)
{
	return str_drop(path, (size_t)(str_rfind(path, '/') + 1));
}

static int complete_secret(struct arena *a, struct run_mount *m, struct err *e)
{
	if (m->source.n && m->id.n)
		return err_set(e, EINVAL, "a secret takes either source or id");
	if (!m->id.n)
		m->id = m->source.n ? m->source : base_name(m->target);
	if (!m->id.n)
		return err_set(e, EINVAL, "a secret needs an id or a target");
	if (!m->target.n && !m->env.n)
		m->target = arena_printf(a, "/run/secrets/%.*s", STR_ARG(base_name(m->id)));
	return 0;
}

int run_mount_parse(struct arena *a, struct str text, struct run_mount *m, struct err *e)
{
	struct str key, value;

	if (text.n > RUN_MOUNT_MAX || str_has_nul(text))
		return err_set(e, EINVAL, "a mount is text of at most %d bytes", RUN_MOUNT_MAX);
	if (parse_type(text, m, e))
		return -1;
	while (next_option(&text, &key, &value)) {
		if (!is_one_of(key, COMMON) && !is_one_of(key, types[m->type].keys))
			return err_set(e, EINVAL, "unexpected key '%.*s' for mount type '%s'",
			               STR_ARG(str_head(key, 40)), types[m->type].name);
		if (!set_option(m, key, value))
			return err_set(e, EINVAL, "invalid value for %.*s: \"%.*s\"", STR_ARG(key),
			               STR_ARG(str_head(value, 40)));
	}
	if (m->type == RUN_SECRET)
		return complete_secret(a, m, e);
	if (!m->id.n)
		m->id = m->type == RUN_SSH ? STR("default") : m->target;
	if (!m->target.n && m->type != RUN_SSH)
		return err_set(e, EINVAL, "a %s mount needs a target", types[m->type].name);
	return 0;
}
