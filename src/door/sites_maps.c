/* Keeps HAProxy's maps equal to the sites' entries, by commands for those that differ. */
#include "door/sites_private.h"

#include "base/map_values.h"

#include <stdlib.h>

#define PAYLOAD_MAX 16000      /* a command must fit into one of HAProxy's buffers */
#define UNUSED_MIN  (64 << 10) /* bytes of former allow lists that are worth a new map */

struct map_change {
	struct buf added;
	struct strs changed, deleted; /* lines */
};

/* `version` is empty, or "@N " for a version that is being prepared. */
static int lines_add(struct sites *s, const char *version, const char *path, struct str text,
                     struct err *e)
{
	while (text.n) {
		struct str lines = str_head(text, PAYLOAD_MAX);

		lines.n = (size_t)str_rfind(lines, '\n') + 1;
		text = str_drop(text, lines.n);
		if (sites_command(s, "", e, "add map %s%s <<\n%.*s", version, path, STR_ARG(lines)))
			return -1;
	}
	return 0;
}

/* A new version of a map takes effect as a whole. */
static int map_replace(struct sites *s, const char *path, struct str text, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct str reply, number;
	const char *version;

	if (!s->run)
		return 0;
	if (s->run(&a, arena_printf(&a, "prepare map %s", path), &reply, e))
		return -1;
	str_cut(str_drop(reply, (size_t)(str_find(reply, ':') + 2)), '\n', &number, &reply);
	version = arena_printf(&a, "@%.*s ", STR_ARG(number)).p;
	return lines_add(s, version, path, text, e)
	               ?: sites_command(s, "", e, "commit map %s%s", version, path);
}

static struct str key_of(struct str line)
{
	return str_head(line, (size_t)str_find(line, ' '));
}

static void lines_collect(struct arena *a, const struct buf *text, struct strs *out)
{
	struct str rest = arena_str(a, buf_as_str(text)), line;

	while (str_cut(rest, '\n', &line, &rest))
		strs_add(a, out, line);
}

static int widest_first(const void *a, const void *b)
{
	struct str x = key_of(*(const struct str *)a), y = key_of(*(const struct str *)b);

	return (door_host_is_wildcard(y) - door_host_is_wildcard(x)) ?: (int)x.n - (int)y.n;
}

static int narrowest_first(const void *a, const void *b)
{
	return widest_first(b, a);
}

/* Routes are added and changed from the narrowest, and deleted from the widest, so that the
 * requests for a guarded one never fall to a shorter path or to a wildcard meanwhile. */
static struct map_change change_between(struct arena *a, const struct strs *before,
                                        struct strs *after)
{
	struct map_change c = { .added = BUF_INIT(SIZE_MAX) };
	auto_map left = { 0 };

	for (size_t i = 0; i < before->n; i++)
		map_put(&left, key_of(before->v[i]), &before->v[i]);
	if (after->n)
		qsort(after->v, after->n, sizeof *after->v, narrowest_first);
	for (size_t i = 0; i < after->n; i++) {
		const struct str *was = map_del(&left, key_of(after->v[i]));

		if (!was)
			buf_printf(&c.added, "%.*s\n", STR_ARG(after->v[i]));
		else if (!str_eq(*was, after->v[i]))
			strs_add(a, &c.changed, after->v[i]);
	}
	for (size_t i = 0; i < before->n; i++)
		if (map_del(&left, key_of(before->v[i])))
			strs_add(a, &c.deleted, before->v[i]);
	if (c.deleted.n)
		qsort(c.deleted.v, c.deleted.n, sizeof *c.deleted.v, widest_first);
	return c;
}

/* HAProxy searches a whole map for each entry that it deletes, and an allow list may have hundreds.
 * So those stay: no route has their number any more. */
static int map_apply(struct sites *s, int which, const struct strs *before, struct strs *after,
                     struct err *e)
{
	const char *path = door_map_paths[which];
	auto_arena a = ARENA_INIT;
	struct map_change c = change_between(&a, before, after);
	int rc = lines_add(s, "", path, buf_as_str(&c.added), e);

	buf_release(&c.added);
	for (size_t i = 0; !rc && i < c.changed.n; i++)
		rc = sites_command(s, "", e, "set map %s %.*s", path, STR_ARG(c.changed.v[i]));
	for (size_t i = 0; !rc && i < c.deleted.n; i++)
		if (which == MAP_ALLOW)
			s->allow_unused += c.deleted.v[i].n + 1;
		else
			rc = sites_command(s, "", e, "del map %s %.*s", path,
			                   STR_ARG(key_of(c.deleted.v[i])));
	return rc;
}

void sites_map_write(const struct sites *s, int which, struct buf *out)
{
	for (const struct site *site = s->slots; site < s->slots + DOOR_NAMES_MAX; site++)
		buf_str(out, buf_as_str(&site->lines[which]));
}

/* The allow map is replaced once most of it is unused, which the changes so far have paid for. */
static int allow_map_compact(struct sites *s, struct err *e)
{
	auto_buf text = BUF_INIT(SIZE_MAX);
	size_t used = 0;

	for (const struct site *site = s->slots; site < s->slots + DOOR_NAMES_MAX; site++)
		used += site->lines[MAP_ALLOW].n;
	if (s->allow_unused < used + UNUSED_MIN)
		return 0;
	s->allow_unused = 0;
	sites_map_write(s, MAP_ALLOW, &text);
	return map_replace(s, door_map_paths[MAP_ALLOW], buf_as_str(&text), e);
}

static void lines_take(struct arena *a, struct buf lines[DOOR_MAPS], struct strs out[DOOR_MAPS])
{
	for (int i = 0; i < DOOR_MAPS; i++) {
		lines_collect(a, &lines[i], &out[i]);
		buf_release(&lines[i]);
		lines[i] = BUF_INIT(SIZE_MAX);
	}
}

/* The routes come last, since their entries refer to the other maps. */
int sites_maps_apply(struct sites *s, const struct mapped_site *v, size_t n,
                     const struct map *unwanted, struct err *e)
{
	struct strs before[DOOR_MAPS] = { 0 };
	auto_arena a = ARENA_INIT;
	struct site *site;

	for (size_t at = 0; (site = map_next_value(unwanted, &at));)
		lines_take(&a, site->lines, before);
	for (size_t i = 0; i < n; i++)
		lines_take(&a, v[i].lines, before);
	door_maps_write(v, n);
	for (int which = DOOR_MAPS; which-- > 0;) {
		struct strs after = { 0 };

		for (size_t i = 0; i < n; i++)
			lines_collect(&a, &v[i].lines[which], &after);
		if (map_apply(s, which, &before[which], &after, e))
			return -1;
	}
	return allow_map_compact(s, e);
}

int sites_nodes_map_apply(struct sites *s, const struct pairs *nodes, struct err *e)
{
	if (!nodes->n)
		return 0;
	buf_release(&s->nodes_map);
	s->nodes_map = BUF_INIT(SIZE_MAX);
	door_nodes_map_write(nodes, &s->nodes_map);
	return map_replace(s, DOOR_NODES_MAP, buf_as_str(&s->nodes_map), e);
}

int sites_proxies_map_apply(struct sites *s, struct str proxies, struct err *e)
{
	auto_buf text = BUF_INIT(SIZE_MAX);

	door_proxies_map_write(proxies, &text);
	if (str_eq(buf_as_str(&text), buf_as_str(&s->proxies_map)))
		return 0;
	buf_release(&s->proxies_map);
	s->proxies_map = BUF_INIT(SIZE_MAX);
	buf_str(&s->proxies_map, buf_as_str(&text));
	return map_replace(s, DOOR_PROXIES_MAP, buf_as_str(&text), e);
}
