#include "image/remote.h"

#include "base/scan.h"
#include "http/parse.h"
#include "image/change.h"
#include "image/dockerfile.h"

#include <ctype.h>
#include <errno.h>

static bool is_http(struct str text)
{
	return str_starts(text, STR("http://")) || str_starts(text, STR("https://"));
}

static struct str before_any(struct str text, const char *stops)
{
	return str_head(text, str_cspan(text, stops));
}

/* USER@HOST:PATH. The user does not begin like an option. */
static bool is_scp(struct str text)
{
	struct str login = before_any(text, ":/");

	return login.n < text.n && text.p[login.n] == ':' && str_find(login, '@') > 0 &&
	       isalnum((unsigned char)text.p[0]);
}

bool remote_is_git(struct str text)
{
	if (is_http(text))
		return str_ends(before_any(text, "?#"), STR(".git"));
	return str_starts(text, STR("git://")) || str_starts(text, STR("ssh://")) ||
	       (str_starts(text, STR("git+")) && is_http(str_drop(text, 4))) ||
	       str_starts(text, STR("github.com/")) || is_scp(text);
}

bool remote_is(struct str text)
{
	return is_http(text) || remote_is_git(text);
}

int remote_set_checksum(struct remote *r, struct str checksum, struct err *e)
{
	if (!checksum.n || checksum.n > 64 || !str_is_hex(checksum, checksum.n))
		return err_set(e, EINVAL,
		               "the checksum of a git repository is the hex id of a commit, or its "
		               "beginning");
	r->checksum = checksum;
	return 0;
}

static int set_once(struct str *member, struct str value, const char *what, struct err *e)
{
	if (member->n && value.n && !str_eq(*member, value))
		return err_set(e, EINVAL, "it names more than one %s", what);
	*member = value.n ? value : *member;
	return 0;
}

static int set_switch(const struct pair *p, bool *value, struct err *e)
{
	*value = true;
	return !p->val.n || dockerfile_bool(p->val, value)
	               ? 0
	               : err_set(e, EINVAL, "%.*s takes true or false", STR_ARG(p->key));
}

static int set_parameter(struct arena *a, struct remote *r, const struct pair *p, struct err *e)
{
	bool submodules;

	if (str_is(p->key, "ref"))
		return set_once(&r->ref, p->val, "ref", e);
	if (str_is(p->key, "branch") || str_is(p->key, "tag"))
		return set_once(&r->ref,
		                arena_printf(a, "refs/%s/%.*s",
		                             str_is(p->key, "tag") ? "tags" : "heads",
		                             STR_ARG(p->val)),
		                "ref", e);
	if (str_is(p->key, "subdir"))
		return set_once(&r->subdir, p->val, "directory", e);
	if (str_is(p->key, "checksum") || str_is(p->key, "commit"))
		return remote_set_checksum(r, p->val, e);
	if (str_is(p->key, "keep-git-dir"))
		return set_switch(p, &r->keep_git_dir, e);
	if (!str_is(p->key, "submodules"))
		return err_set(e, EINVAL, "unknown parameter %.*s", STR_ARG(str_head(p->key, 40)));
	if (set_switch(p, &submodules, e))
		return -1;
	r->skip_submodules = !submodules;
	return 0;
}

static bool has_control(struct str text)
{
	for (size_t i = 0; i < text.n; i++)
		if (iscntrl((unsigned char)text.p[i]))
			return true;
	return false;
}

static int parse_git(struct arena *a, struct str query, struct str fragment, struct remote *r,
                     struct err *e)
{
	struct pairs parameters = { 0 };
	bool above;

	if (!http_unescape(a, fragment, false, &fragment) || !http_query(a, query, &parameters))
		return err_set(e, EINVAL, "a %% is not followed by two hex digits");
	str_cut(fragment, ':', &r->ref, &r->subdir);
	for (size_t i = 0; i < parameters.n; i++)
		if (set_parameter(a, r, &parameters.v[i], e))
			return -1;
	if (!r->ref.n && r->checksum.n >= 40)
		r->ref = r->checksum;
	/* Nothing that git would read as an option or as a refspec. */
	if (has_control(r->ref) || before_any(r->ref, " :*^~").n < r->ref.n ||
	    (r->ref.n && strchr("-+", r->ref.p[0])))
		return err_set(e, EINVAL, "its ref is not the name of a branch, a tag or a commit");
	r->subdir = str_drop(path_clean(a, r->subdir, &above), 1);
	if (above || has_control(r->subdir))
		return err_set(e, EINVAL, "its directory is not a path inside the repository");
	return 0;
}

/* Takes "user:password@" out of an HTTP URL. */
static struct str split_http(struct arena *a, struct str url, struct remote *r)
{
	struct str scheme = str_head(url, (size_t)str_find(url, ':') + 3);
	struct str authority = before_any(str_drop(url, scheme.n), "/");
	ptrdiff_t at = str_rfind(authority, '@');

	r->credentials = str_head(authority, at < 0 ? 0 : (size_t)at);
	r->host = str_drop(authority, (size_t)(at + 1));
	r->origin = arena_printf(a, "%.*s%.*s/", STR_ARG(scheme), STR_ARG(r->host));
	return arena_printf(a, "%.*s%.*s", STR_ARG(scheme),
	                    STR_ARG(str_drop(url, scheme.n + (size_t)(at + 1))));
}

int remote_parse(struct arena *a, struct str text, struct remote *out, struct err *e)
{
	struct str url, query, fragment;

	*out = (struct remote){ .is_git = remote_is_git(text) };
	if (text.n > REMOTE_MAX || has_control(text))
		return err_set(e, EINVAL,
		               "the address of a context is one line of at most %d bytes",
		               REMOTE_MAX);
	if (!remote_is(text))
		return err_set(e, EINVAL,
		               "context %.*s is neither a git repository nor an HTTP or HTTPS URL",
		               STR_ARG(str_head(text, 200)));
	str_cut(text, '#', &out->url, &fragment);
	str_cut(out->url, '?', &url, &query);
	if (str_starts(url, STR("git+http")) && is_http(str_drop(url, 4)))
		url = str_drop(url, 4);
	if (str_starts(url, STR("github.com/")))
		url = arena_printf(a, "https://%.*s", STR_ARG(url));
	if (is_http(url))
		url = split_http(a, url, out);
	out->shown = str_head(url, 150);
	if (!out->is_git)
		return 0;
	out->url = url;
	return parse_git(a, query, fragment, out, e)
	               ? err_wrap(e, "git address %.*s", STR_ARG(out->shown))
	               : 0;
}
