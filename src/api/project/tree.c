#include "api/project/tree.h"

#include "api/auth/resource.h"
#include "api/handler.h"
#include "api/object/blobs.h"
#include "api/project/projects.h"
#include "base/budget.h"
#include "codec/crypto/sha256.h"
#include "model/volume/binds.h"
#include "os/fd.h"
#include "store/project/tree_paths.h"

#include <errno.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/time.h>

#define STALL_SECONDS 600

/* --- opening --- */

static int loss_blame(struct req *r, const struct volume *v, struct err *e)
{
	const struct node *home = NULL;
	auto_view t = { 0 };

	if (api_view(r, &t, NULL) == 0)
		home = node_seen(r, &t, &(struct nodes_seen){ 0 }, v->node);
	if (!home || !node_is_lost(home))
		return -1;
	return err_set(
		e, e->code,
		"node %.*s, which has volume %.*s, is lost; `triton status` says how to go on",
		STR_ARG(home->name), STR_ARG(v->name));
}

/* ENOENT if it has no files yet. */
static int volume_open(struct req *r, struct str name, bool create, struct err *e)
{
	struct volume v = { 0 }, made = { 0 };
	int fd;

	if ((api_volume_find(r, name, &v, e) && e->code != ENOENT))
		return -1;
	if (pairs_get(&v.options, STR("type")))
		return err_set(e, EINVAL,
		               "volume %.*s holds bind mounts and cannot have a type; remove it",
		               STR_ARG(name));
	if (!v.node.n && !create)
		return err_set(e, ENOENT, "account %.*s " BIND_TREE_ABSENT, STR_ARG(who(r)->login));
	if (!v.node.n && (tree_check_account(r, e) ||
	                  api_command(r, CMD_BIND_TREE_ENSURE, by_name_fields,
	                              &(struct by_name){ name }, volume_fields, &made, e)))
		return -1;
	fd = api_stream(r, v.node.n ? v.node : made.node, OP_SYNC, volume_call_fields,
	                &(struct volume_call){ who(r)->login, name }, NODE_TIMEOUT_MS, e);
	return fd < 0 && v.node.n ? loss_blame(r, &v, e) : fd;
}

static int image_open(struct req *r, struct str hex, struct err *e)
{
	struct str id = arena_printf(&r->arena, "sha256:%.*s", STR_ARG(hex));
	struct image image = { 0 };
	auto_view t = { 0 };

	if (api_view(r, &t, e) || image_find(r, &t, id, &image, e))
		return -1;
	view_end(&t);
	if (!resource_allows(r, "getimage", "images", STR("")))
		return err_set(e, EPERM, "user %.*s may not getimage", STR_ARG(who(r)->user));
	if (image_here(r, id, e))
		return -1;
	return api_stream(r, STR_NONE, OP_SYNC_IMAGE, image_call_fields,
	                  &(struct image_call){ who(r)->login, id }, NODE_TIMEOUT_MS, e);
}

static void part_close(struct tree_part *part)
{
	if (part->stream.write)
		fd_close(&part->fd);
	sync_stream_release(&part->stream);
	arena_release(&part->a);
	*part = (struct tree_part){ 0 };
}

static int part_flush(struct tree_session *s, struct tree_part *part, struct err *e)
{
	struct sync_message m = { .kind = SYNC_FLUSH };

	if (!part->changed)
		return 0;
	part->changed = false;
	if (sync_ask(&part->stream, &m, NULL, NULL, e))
		return -1;
	s->pruned += m.size;
	return 0;
}

static void stall_limit(int fd)
{
	const struct timeval limit = { .tv_sec = STALL_SECONDS };

	stream_set_timeout(fd, STALL_SECONDS);
	setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof limit);
}

/* `*out` stays NULL if there is no such part. The one that was used longest ago makes room. */
static int part_get(struct tree_session *s, struct str volume, struct str image, bool create,
                    struct tree_part **out, struct err *e)
{
	struct tree_part *oldest = s->parts;
	int fd;

	for (struct tree_part *it = s->parts; it < s->parts + TREE_PARTS_OPEN; it++) {
		if (str_eq(it->volume, volume) && str_eq(it->image, image)) {
			(*out = it)->used = ++s->uses;
			return 0;
		}
		oldest = it->used < oldest->used ? it : oldest;
	}
	if (part_flush(s, oldest, e))
		return -1;
	part_close(oldest);
	fd = image.n ? image_open(s->r, image, e) : volume_open(s->r, volume, create, e);
	if (fd < 0)
		return e->code == ENOENT && !create ? 0 : -1;
	stall_limit(fd);
	oldest->fd = fd;
	oldest->stream = sync_stream_of_fd(&oldest->fd);
	oldest->volume = arena_str(&oldest->a, volume);
	oldest->image = arena_str(&oldest->a, image);
	(*out = oldest)->used = ++s->uses;
	return 0;
}

/* --- routing --- */

/* Nearly every message is of the same project as the one before. */
static int project_enter(struct tree_session *s, struct str name, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct project_record p;
	auto_view t = { 0 };

	if (str_is(name, s->project))
		return 0;
	if (api_view(s->r, &t, e) || project_authorize(s->r, &t, name, e) ||
	    project_get(object_tree_of(&t, &a), who(s->r)->login, name, &p, e) < 0)
		return -1;
	snprintf(s->project, sizeof s->project, "%.*s", STR_ARG(name));
	s->project_has_volume = p.has_volume;
	return 0;
}

static int route_resolved(struct tree_session *s, struct str path, bool create,
                          struct tree_route *out, struct err *e)
{
	struct str in_project, project = tree_path_project(path, &in_project), in_image;
	struct str hex = path_name_after(in_project, STR(PROJECT_IMAGES), &in_image);
	struct str volume = STR(BIND_TREE), image = STR("");
	bool is_project = project_name_is_valid(project);
	auto_arena a = ARENA_INIT;
	int rc;

	*out = (struct tree_route){ .top = STR(""), .below = path };
	if (budget_check(e) || (is_project && project_enter(s, project, e)))
		return -1;
	if (is_project && str_is_hex(hex, SHA256_HEX)) {
		volume = STR("");
		image = hex;
		out->below = in_image;
	} else if (is_project && s->project_has_volume) {
		volume = project_volume_name(&a, project);
		out->below = in_project;
	}
	if (!str_is(volume, BIND_TREE))
		out->top = str_head(path, path.n - (out->below.n > 1 ? out->below.n : 0));
	rc = part_get(s, volume, image, create, &out->part, e);
	budget_rest();
	return rc;
}

int tree_folders_read(struct tree_session *s, struct err *e)
{
	auto_view t = { 0 };

	if (s->knows_folders)
		return 0;
	arena_release(&s->a);
	if (api_view(s->r, &t, e) ||
	    project_folders_read(object_tree_of(&t, &s->a), who(s->r)->login, &s->folders, e))
		return -1;
	s->knows_folders = true;
	return 0;
}

int tree_route(struct tree_session *s, struct str path, bool create, struct tree_route *out,
               struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct str resolved;

	if (tree_folders_read(s, e))
		return -1;
	resolved = tree_path_resolve(&a, &s->folders, path);
	if (route_resolved(s, resolved, create, out, e))
		return -1;
	if (str_eq(resolved, path))
		return 0;
	if (!s->project_has_volume)
		return err_set(e, EAGAIN, "project %s has been removed meanwhile", s->project);
	if (out->below.n > SYNC_PATH_MAX)
		return err_set(e, ENAMETOOLONG, "a path is too long");
	out->inner = strlen("/" PROJECT_FILES);
	out->top = str_head(path, path.n - (out->below.n - out->inner));
	out->below.p = memcpy(out->buffer, out->below.p, out->below.n);
	return 0;
}

int tree_flush(struct tree_session *s, struct err *e)
{
	struct err later;
	int rc = 0;

	for (size_t i = 0; i < TREE_PARTS_OPEN; i++)
		rc |= part_flush(s, &s->parts[i], rc ? &later : e);
	s->project[0] = 0;
	s->knows_folders = false;
	return rc;
}

int tree_mode_read(struct tree_session *s, struct str path, uint32_t *mode, struct err *e)
{
	struct sync_message m = { .kind = SYNC_STAT };
	struct tree_route route;
	int rc;

	*mode = 0;
	if (tree_route(s, path, false, &route, e))
		return -1;
	if (!route.part)
		return 0;
	m.path = route.below;
	stream_set_timeout(route.part->fd, NODE_TIMEOUT_MS / 1000);
	rc = sync_ask(&route.part->stream, &m, NULL, NULL, e);
	stall_limit(route.part->fd);
	*mode = m.mode;
	return rc;
}

/* The first file ends the listing, and with it the session. */
static int file_note(void *found, const struct sync_message *entry, struct err *e)
{
	*(bool *)found = !S_ISDIR(entry->mode);
	return *(bool *)found ? err_set(e, EEXIST, "the directory has a file") : 0;
}

int tree_has_files(struct req *r, struct str path, struct err *e)
{
	struct sync_message list = { .kind = SYNC_LIST };
	auto_tree_session s = { .r = r };
	struct tree_route route;
	bool found = false;
	uint32_t mode;

	if (tree_mode_read(&s, path, &mode, e) || tree_route(&s, path, false, &route, e))
		return -1;
	if (!S_ISDIR(mode) || !route.part)
		return mode != 0;
	list.path = route.below;
	stream_set_timeout(route.part->fd, NODE_TIMEOUT_MS / 1000);
	return sync_ask(&route.part->stream, &list, file_note, &found, e) && !found ? -1 : found;
}

void tree_session_end(struct tree_session *s)
{
	for (size_t i = 0; i < TREE_PARTS_OPEN; i++)
		part_close(&s->parts[i]);
	arena_release(&s->a);
	s->knows_folders = false;
}

int tree_check_account(struct req *r, struct err *e)
{
	if (!who(r)->operator_)
		return 0;
	return err_set(e, EINVAL,
	               "account %.*s is an operator, whose binds are paths of the nodes; "
	               "use an ordinary account (`triton account add`)",
	               STR_ARG(who(r)->login));
}

static int remove_from_tree(struct req *r, struct str path, struct err *e)
{
	const struct sync_message removal = { .kind = SYNC_REMOVE, .path = path };
	auto_tree_session s = { .r = r };
	struct tree_part *tree = NULL;

	if (part_get(&s, STR(BIND_TREE), STR(""), false, &tree, e))
		return -1;
	if (!tree)
		return 0;
	tree->changed = true;
	return sync_send(&tree->stream, &removal, e) ?: tree_flush(&s, e);
}

int tree_remove_project(struct req *r, struct str project, struct str folder, struct err *e)
{
	struct str own = arena_printf(&r->arena, PROJECTS_PATH "/%.*s", STR_ARG(project));
	int rc = folder.n ? remove_from_tree(r, folder, e) : 0;

	return remove_from_tree(r, own, e) ?: rc;
}
