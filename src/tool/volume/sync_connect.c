#include "tool/volume/sync.h"

#include "codec/json_tree.h"
#include "image/change.h"
#include "tool/account/act_as.h"
#include "tool/request.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

static bool same_file(const char *one, const char *other)
{
	struct stat x, y;

	return !stat(one, &x) && !stat(other, &y) && x.st_dev == y.st_dev && x.st_ino == y.st_ino;
}

int sync_choose_account(struct admin *c, struct err *e)
{
	const char *certs = getenv("DOCKER_CERT_PATH");
	struct strs logins = profile_list(&c->arena);
	struct profile p;

	act_as_choose(c);
	if (c->as)
		return 0;
	if (!certs || !*certs || !logins.n) {
		if (profile_load(&c->arena, NULL, &p, e))
			return -1;
		certs = arena_cstr(&c->arena, p.dir);
	}
	for (size_t i = 0; i < logins.n; i++) {
		if (profile_load(&c->arena, logins.v[i].p, &p, e) == 0 &&
		    same_file(certs, arena_cstr(&c->arena, p.dir))) {
			c->as = logins.v[i].p;
			return 0;
		}
	}
	return err_set(e, EINVAL,
	               "%s was not made by `triton setup` with this HOME; set HOME as you did "
	               "then, or choose an account with --as",
	               certs);
}

int sync_connect(struct admin *c, bool create, struct sync_stream *stream, struct err *e)
{
	return sync_connect_with(c, create ? "?create=1" : "", stream, e);
}

int sync_connect_with(struct admin *c, const char *query, struct sync_stream *stream, struct err *e)
{
	if (stream->write)
		return 0;
	if ((!c->as && sync_choose_account(c, e)) ||
	    admin_open(c, "POST", arena_printf(&c->arena, "/triton/binds/sync%s", query), STR_NONE,
	               e))
		return -1;
	return sync_stream_take(&c->http, stream, e);
}

int sync_absolute(struct arena *a, const char *typed, struct str *path, struct err *e)
{
	char *cwd;
	bool above;

	if (!*typed)
		return err_set(e, EINVAL, "a path is empty");
	cwd = *typed == '/' ? strdup("") : get_current_dir_name();
	if (!cwd)
		return err_sys(e, "cannot find the current directory");
	*path = path_clean(a, arena_printf(a, "%s/%s", cwd, typed), &above);
	free(cwd);
	if (!path->n)
		*path = STR("/");
	return 0;
}

/* A user may sync without the right to list them. */
int sync_project_folders(struct admin *c, struct pairs *out, struct err *e)
{
	*out = (struct pairs){ 0 };
	c->refusal = 0;
	if (admin_do(c, "GET", STR("/triton/binds/folders"), e))
		return c->refusal / 100 == 4 ? 0 : -1;
	JSON_EACH (project, json_parse(&c->arena, c->answer, NULL))
		if (json_has(project, "folder"))
			pairs_add(&c->arena, out, str_of(json_text(project, "name")),
			          str_of(json_text(project, "folder")));
	return 0;
}
