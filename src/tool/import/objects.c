/* Creates here what the source has. Each function leaves alone what exists already. */
#include "tool/import/transfer.h"

#include "base/map_values.h"
#include "codec/crypto/sha256.h"
#include "codec/tar.h"
#include "model/messages.h"

#include <errno.h>

#define MANIFEST_MAX (1 << 20)

/* --- images --- */

static bool is_blob(struct str name)
{
	return !str_contains(name, "..") && !str_contains(name, "manifest") &&
	       (str_starts(name, STR("blobs/sha256/")) || str_is_hex(str_head(name, 64), 64));
}

/* Passes on one image without its names, with which a source could replace any image here. */
static int strip_names(struct source from, int to, struct err *e)
{
	struct tar_reader *in = tar_reader_new(from, &(struct tar_limits){ 0 });
	struct tar_writer out = { tar_writer_to_fd, &to, 0, 0 };
	auto_buf manifest = BUF_INIT(MANIFEST_MAX);
	struct tar_entry entry;
	const struct json *image;
	struct str piece;
	int rc;

	while ((rc = tar_next(in, &entry, e)) == 1) {
		bool passes = is_blob(entry.name);

		if (passes && tar_write_header(&out, &entry, e))
			return -1;
		while ((rc = tar_data(in, &piece, e)) == 0 && piece.n)
			if (str_is(entry.name, "manifest.json"))
				buf_str(&manifest, piece);
			else if (passes && tar_write_data(&out, piece.p, piece.n, e))
				return -1;
		if (rc)
			return -1;
	}
	image = json_first(doc_parse(arena_cstr(&doc_arena, buf_as_str(&manifest))));
	if (rc || !image || source_drain(from, MANIFEST_MAX, e) < 0)
		return -1;
	piece = str_of(JSON("[{'Config':'%s','Layers':%s}]", json_text(image, "Config"),
	                    PRINT(json_at(image, "Layers") ?: TREE("[]"))));
	return tar_write_file(&out, "manifest.json", 0644, piece, e) ?: tar_write_end(&out, e);
}

static const char *image_id(struct import *im, const char *name, struct err *e)
{
	const struct json *doc = daemon_get(&im->here, e, "/images/%s/json", url_escaped(name));

	return doc ? json_text(doc, "Id") : NULL;
}

/* With containerd's image store, the source has another id for the same image. */
static const char *load_image(struct import *im, const struct item *it, struct err *e)
{
	const char *last, *id;

	if (image_id(im, it->id, e))
		return it->id;
	say("Copying the image %s", it->name);
	last = daemon_pipe(it->hosts.v[0], TEXT("/images/get?names=%s", url_escaped(it->id)),
	                   strip_names, &im->here, "POST", "/images/load?quiet=1", e);
	id = last ? strstr(last, "sha256:") : NULL;
	if (last && !id)
		err_set(e, EBADMSG, "the source's archive has no image");
	return id ? TEXT("%.*s", DIGEST_TEXT, id) : NULL;
}

/* Returns the id that it has here. */
static const char *pull_image(struct import *im, const char *name, struct err *e)
{
	const char *id = image_id(im, name, e);

	if (id || !daemon_load(&im->here, TEXT("/images/create?fromImage=%s", url_escaped(name)),
	                       STR_NONE, e))
		return id;
	return image_id(im, name, e);
}

/* With containerd's image store, `docker save` can leave out layers of an image that was pulled. */
static const char *load_or_pull(struct import *im, const struct item *it, struct err *e)
{
	const char *id = load_image(im, it, e);

	JSON_EACH (known, json_at(it->doc, "RepoDigests")) {
		const char *name = known->text;

		if (id || !strstr(name, "@sha256:"))
			continue;
		say("Pulling %s, since the copy has failed: %s", name, e->msg);
		id = pull_image(im, name, &(struct err){ 0 });
	}
	return id;
}

static int bring_image(struct import *im, struct item *it, struct err *e)
{
	const char *name = it->new_name = it->name, *digest = strchr(name, '@'), *holder;
	bool copied = it->hosts.n && !it->foreign;

	/* An archive has no digests, so only a pull keeps such a name. */
	if (digest || !copied) {
		if ((it->new_id = pull_image(im, name, e)))
			return 0;
		if (!copied)
			return -1;
		name = TEXT("%.*s", (int)(digest - name), name);
	}
	if (!(it->new_name = load_or_pull(im, it, e)))
		return -1;
	it->new_id = it->new_name;
	if (begins(it->id, name) || begins(it->id, TEXT("sha256:%s", name)))
		return 0;
	holder = image_id(im, name, e);
	if (!holder &&
	    (e->code != ENOENT ||
	     !daemon_post(&im->here, TEXT("/images/%s/tag?repo=%s", it->new_id, url_escaped(name)),
	                  "", e))) {
		it->new_id = NULL;
		return -1;
	}
	if (!holder || same(holder, it->new_id))
		it->new_name = name;
	return 0;
}

/* --- networks, volumes, secrets and configs --- */

const struct json *network_request(const struct item *network)
{
	static const char *const wishes[] = { "Name",       "Driver",     "Internal",
		                              "Attachable", "EnableIPv6", "IPAM",
		                              "Options",    "Labels",     NULL };

	return doc_with(doc_pick(network->doc, wishes),
	                "Options/com.docker.network.driver.overlay.vxlanid_list", NULL);
}

/* It keeps its subnet if that is free, and must if containers have static addresses. */
static const char *create_network(struct import *im, const struct item *it, struct err *e)
{
	const char *id =
		daemon_create(&im->here, "/networks/create", PRINT(network_request(it)), e);

	if (id || it->written || !strstr(e->msg, MSG_POOL_OVERLAPS))
		return id;
	say("The network %s gets another subnet: %s", it->name, e->msg);
	return daemon_create(&im->here, "/networks/create",
	                     PRINT(doc_with(network_request(it), "IPAM", NULL)), e);
}

static const char *create_volume(struct import *im, const struct item *it, struct err *e)
{
	static const char *const wishes[] = { "type", "o", "device", "size", NULL };
	struct json *options = doc_pick(json_at(it->doc, "Options"), wishes);
	const char *request;

	if (!it->doc)
		return "";
	if (it->hosts.n > 1)
		json_set(&doc_arena, options, "scope", STRING("node"));
	request = JSON("{'Name':'%s','Labels':%s,'DriverOpts':%s}", it->name,
	               PRINT(doc_copy(json_at(it->doc, "Labels"))), PRINT(options));
	return daemon_post(&im->here, "/volumes/create", request, e) ? "" : NULL;
}

static const char *create_secret(struct import *im, const struct item *it, struct err *e)
{
	const struct json *spec = json_at(it->doc, "Spec");
	const char *data = it->kind == SECRET ? secret_fetch(im, it, e) : json_text(spec, "Data");

	return data ? daemon_create(&im->here, TEXT("/%ss/create", kind_names[it->kind]),
	                            PRINT(doc_with(spec, "Data", STRING(data))), e)
	            : NULL;
}

int object_bring(struct import *im, struct item *it, struct err *e)
{
	if (it->new_id || it->kind >= BIND)
		return 0;
	if (it->kind == IMAGE)
		bring_image(im, it, e);
	else
		it->new_id = (it->kind == NETWORK  ? create_network
		              : it->kind == VOLUME ? create_volume
		                                   : create_secret)(im, it, e);
	return it->new_id ? 0 : err_wrap(e, "%s %s", kind_names[it->kind], it->name);
}

/* --- workloads --- */

static const char *replace_all(const char *text, const char *old, const char *new)
{
	auto_buf b = BUF_INIT(SIZE_MAX / 2);

	for (const char *at; (at = strstr(text, old)); text = at + strlen(old))
		buf_printf(&b, "%.*s%s", (int)(at - text), text, new);
	buf_puts(&b, text);
	return arena_cstr(&doc_arena, buf_as_str(&b));
}

int workload_create(struct import *im, struct item *it, const struct json *request, struct err *e)
{
	const struct item *image = it->needs.v[0];
	const char *was = TEXT("%s %s %s", it->id, json_text(it->doc, "State/StartedAt"),
	                       it->runs ? "running" : "stopped");
	const char *text = PRINT(request), *target = "/services/create";
	struct json *own;

	EACH_IN (need, it->needs)
		if (*need->id && need->new_id)
			text = replace_all(text, need->id, need->new_id);
	own = doc_with(doc_parse(text), it->kind == SERVICE ? CONTAINER_SPEC "Image" : "Image",
	               STRING(image->new_name));
	if (it->kind != SERVICE) {
		target = TEXT("/containers/create?name=%s", it->name);
		json_put(&doc_arena, own, "Labels/" LABEL_IMPORT, STRING(was));
	}
	it->new_id = daemon_create(&im->here, target, PRINT(own), e);
	return it->new_id ? 0 : err_wrap(e, "%s %s", kind_names[it->kind], it->name);
}

/* --- writable layers --- */

static bool is_scratch(const char *path)
{
	static const char *const dirs[] = { "/tmp",     "/var/tmp",   "/run",
		                            "/var/run", "/var/cache", "/dev" };

	for (size_t i = 0; i < sizeof dirs / sizeof *dirs; i++)
		if (path_within(path, dirs[i]))
			return true;
	return strstr(path, "/__pycache__");
}

static const char *parent_of(const char *path)
{
	return TEXT("%.*s", (int)(strrchr(path, '/') - path), path);
}

int layer_changes(struct import *im, const struct item *it, struct texts *paths, size_t *deleted,
                  struct err *e)
{
	enum { MODIFIED, ADDED, DELETED };
	enum { HAS_CHANGES_BELOW = 1, COPIED_WHOLE = 2 };
	const struct json *doc = daemon_get(im->sources.v[0], e, "/containers/%s/changes", it->id);
	struct texts mounted = { 0 }, candidates = { 0 };
	auto_map dirs = { 0 };

	*paths = (struct texts){ 0 };
	*deleted = 0;
	JSON_EACH (m, json_at(it->doc, "Mounts"))
		APPEND(&mounted, json_text(m, "Destination"));
	APPEND(&mounted, "/sbin/docker-init");
	APPEND(&mounted, "/usr/sbin/docker-init");
	JSON_EACH (m, json_at(it->doc, "HostConfig/Tmpfs"))
		APPEND(&mounted, m->name);
	JSON_EACH (change, doc) {
		const char *path = json_text(change, "Path");
		int64_t kind = json_int(change, "Kind");
		bool wanted = *path == '/' && !is_scratch(path);

		if (*path == '/' && !map_count(&dirs, str_of(parent_of(path))))
			map_count_set(&dirs, str_of(parent_of(path)), HAS_CHANGES_BELOW);
		EACH_IN (m, mounted)
			wanted &= !path_within(path, m) && !path_within(m, path);
		*deleted += wanted && kind == DELETED;
		if (wanted && kind == ADDED)
			map_count_set(&dirs, str_of(path), COPIED_WHOLE);
		if (wanted && kind != DELETED)
			APPEND(&candidates, path);
	}
	EACH_IN (path, candidates)
		if (map_count(&dirs, str_of(path)) != HAS_CHANGES_BELOW &&
		    map_count(&dirs, str_of(parent_of(path))) != COPIED_WHOLE)
			APPEND(paths, path);
	return doc ? 0 : -1;
}

int layer_copy(struct import *im, const struct item *it, struct err *e)
{
	struct texts paths;
	size_t deleted;

	if (layer_changes(im, it, &paths, &deleted, e))
		return -1;
	EACH_IN (path, paths)
		if (import_wait(0, e) ||
		    !daemon_pipe(im->sources.v[0],
		                 TEXT("/containers/%s/archive?path=%s", it->id, url_escaped(path)),
		                 NULL, &im->here, "PUT",
		                 TEXT("/containers/%s/archive?path=%s/", it->new_id,
		                      url_escaped(parent_of(path))),
		                 e))
			return err_wrap(e, "container %s: %s", it->name, path);
	return 0;
}
