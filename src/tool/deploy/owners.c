/* What a deploy sends belongs to the user of the service that binds it, as under Docker Desktop. A
 * service that starts as root may become any user, so there the files keep their owner. */
#include "tool/deploy/folder.h"

#include "model/volume/binds.h"

#include <sys/stat.h>

#define ACCOUNTS_FILE_MAX (1 << 20)

struct id_entry {
	int64_t id, gid;
};

/* Finds a name or a number in the image's /etc/passwd or /etc/group. */
static bool entry_find(struct deploy *d, const struct json *image, const char *file,
                       struct str wanted, struct id_entry *out)
{
	struct str hex = str_drop(str_of(json_text(image, "Id")), strlen("sha256:")), rest, line;
	bool is_number = str_to_i64(wanted, &out->id);
	auto_buf text = BUF_INIT(ACCOUNTS_FILE_MAX);
	struct err unreadable;

	if (hex.n)
		tree_fetch(&d->dc,
		           arena_printf(d->a, "%s/%s%s", tree_path(&d->dc, PROJECT_IMAGES).p, hex.p,
		                        file),
		           &text, &unreadable);
	for (rest = buf_as_str(&text); str_next(&rest, '\n', &line);) {
		struct str name, password, id, gid;

		if (!str_cut(line, ':', &name, &line) || !str_cut(line, ':', &password, &line))
			continue;
		str_cut(line, ':', &id, &line);
		str_cut(line, ':', &gid, &line);
		if (str_eq(is_number ? id : name, wanted)) {
			str_to_i64(gid, &out->gid);
			return str_to_i64(id, &out->id);
		}
	}
	return is_number;
}

/* Has "uid" and "gid", unless it is root or unknown. */
static const struct json *user_of(struct deploy *d, const struct json *service)
{
	const struct json *image = json_member(d->project.images, service->name);
	const char *text = json_has(service, "user") ? json_text(service, "user")
	                                             : json_text(image, "Config/User");
	struct json *known = json_member(d->project.users, service->name);
	struct id_entry user = { 0 }, group = { 0 };
	struct str name, group_name;

	if (known)
		return known;
	known = json_set(d->a, d->project.users, service->name, json_make(d->a, "{}"));
	str_cut(str_of(text), ':', &name, &group_name);
	if (!name.n || str_is(name, "root") || !entry_find(d, image, "/etc/passwd", name, &user) ||
	    (uint64_t)user.id > UINT16_MAX)
		return known;
	if (group_name.n && entry_find(d, image, "/etc/group", group_name, &group))
		user.gid = group.id;
	json_set(d->a, known, "uid", json_number(d->a, user.id));
	json_set(d->a, known, "gid",
	         json_number(d->a, (uint64_t)user.gid <= UINT16_MAX ? user.gid : 0));
	return known;
}

static bool uses(const struct json *service, const struct source_file *s, bool to_write)
{
	struct str kind, name;

	if (s->key.p[0] != '/')
		return !to_write && str_cut(s->key, '/', &kind, &name) &&
		       json_find(json_at(service, str_is(kind, "secrets") ? "secrets" : "configs"),
		                 "source", name.p);
	JSON_EACH (bind, json_at(service, "volumes"))
		if (json_is(bind, "source", s->key.p) &&
		    (!to_write || !json_has(bind, "read_only")))
			return true;
	return false;
}

static bool is_private(const struct source_file *s)
{
	for (size_t i = 0; s->folder && i < s->folder->files.n; i++)
		if (!(s->folder->files.v[i]->wanted.mode & S_IROTH))
			return true;
	return s->bytes.n && !(s->mode & S_IROTH);
}

/* Otherwise one bind would undo what another has set, in every deploy. */
static bool overlaps(const struct source_file *x, const struct source_file *y)
{
	return x == y ||
	       (x->kind == SOURCE_LIVE && y->kind == SOURCE_LIVE &&
	        (path_is_within(x->key.p, y->key.p) || path_is_within(y->key.p, x->key.p)));
}

struct candidates {
	const struct json *user; /* the first that is not root */
	const char *root;        /* a service that starts as root */
	bool differ;
};

static void candidates_add(struct deploy *d, const struct source_file *s, struct candidates *c)
{
	JSON_EACH (service, json_at(d->project.compose, "services")) {
		const struct json *user =
			uses(service, s, s->kind == SOURCE_LIVE) ? user_of(d, service) : NULL;

		if (user && !json_has(user, "uid"))
			c->root = service->name;
		else if (user && c->user)
			c->differ |= json_int(user, "uid") != json_int(c->user, "uid");
		else if (user)
			c->user = user;
	}
}

static void doubt_note(struct deploy *d, const struct source_file *s, const struct candidates *c)
{
	const struct file_row *top = s->folder ? file_row_find(&s->folder->files, STR("")) : NULL;
	uint32_t owner = top ? top->wanted.uid : s->uid;

	if (c->differ && s->kind != SOURCE_SECRET)
		note(&d->findings,
		     "what is sent to %s is given to user %s of %s, but another service that binds "
		     "it has another user; give them the same `user`, or let both use the files by "
		     "their modes",
		     s->shown, json_text(c->user, "uid"), c->user->name);
	else if (!c->user && c->root && owner && !json_first(d->dc.stack.services))
		note(&d->findings,
		     "%s keeps its owner %u, since %s starts as root; if its program cannot use "
		     "the files, set `user`",
		     s->shown, owner, c->root);
}

void owners_choose(struct deploy *d)
{
	struct source_file *end = d->project.sources.v + d->project.sources.n;

	d->project.users = json_make(d->a, "{}");
	for (struct source_file *s = d->project.sources.v; s < end; s++) {
		struct candidates own = { 0 }, near = { 0 };

		if (s->kind != SOURCE_LIVE && !is_private(s))
			continue;
		candidates_add(d, s, &own);
		doubt_note(d, s, &own);
		if (!own.user || s->kind == SOURCE_SECRET || s->kind == SOURCE_CONFIG)
			continue;
		for (const struct source_file *other = d->project.sources.v; other < end; other++)
			if (overlaps(s, other))
				candidates_add(d, other, &near);
		s->has_owner = true;
		s->has_one_user = s->kind != SOURCE_LIVE || (!near.differ && !near.root);
		s->uid = (uint32_t)json_int(own.user, "uid");
		s->gid = (uint32_t)json_int(own.user, "gid");
	}
}
