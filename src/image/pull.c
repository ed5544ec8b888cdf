#include "image/pull.h"

#include "codec/crypto/sha256.h"
#include "image/crew.h"
#include "model/image/layer_sizes.h"
#include "os/path.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <unistd.h>

#define WORKERS 3

/* ---- talking to the node ---- */

int pull_ask_layer(struct pull *p, struct arena *a, struct str diff_id, struct layer_reply *out, struct err *e)
{
	struct layer_call call = { .diff_id = diff_id };
	struct ipc_call c = { .op = PULL_LAYER, .in_fields = layer_call_fields, .in = &call, .out_fields = layer_reply_fields,
		.out = out, .timeout_ms = -1 };

	return ipc_call(p->node, a, &c, e);
}

int pull_unpack(struct pull *p, struct arena *a, const char *file, struct str diff_id, struct str blob, struct layer_reply *out,
                struct err *e)
{
	auto_fd fd = path_open(p->blobs, file, O_RDONLY, 0, e);
	struct layer_call call = { .diff_id = diff_id, .blob = blob };
	struct ipc_call c = { .op = PULL_UNPACK, .in_fields = layer_call_fields, .in = &call, .out_fields = layer_reply_fields,
		.out = out, .fds = &fd, .nfds = 1, .timeout_ms = -1 };

	return fd < 0 ? -1 : ipc_call(p->node, a, &c, e);
}

int pull_open_blob(struct pull *p, struct str digest, struct err *e)
{
	struct layer_call call = { .blob = digest };
	auto_arena a = ARENA_INIT;
	int fd = -1;
	struct ipc_call c = { .op = PULL_BLOB, .in_fields = layer_call_fields, .in = &call, .out_fds = &fd, .out_fds_max = 1, .timeout_ms = -1 };

	if (!digest_is(digest))
		return err_set(e, ENOENT, "a layer of the image is not kept on this node");
	if (ipc_call(p->node, &a, &c, e))
		return -1;
	return c.out_nfds == 1 ? fd : err_set(e, EPROTO, "the node answers without a file");
}

/* A manifest or config that the account has on this node already, and that is intact. */
static bool read_local(struct pull *p, struct str digest, struct str *bytes)
{
	struct err ignored;
	auto_fd fd = p->start.known_manifests.n ? pull_open_blob(p, digest, &ignored) : -1;
	off_t size = fd < 0 ? -1 : lseek(fd, 0, SEEK_END);
	char actual[DIGEST_TEXT + 1], *data;

	if (size < 0 || size > MANIFEST_MAX)
		return false;
	data = arena_alloc(p->arena, (size_t)size + 1);
	if (pread(fd, data, (size_t)size, 0) != size)
		return false;
	*bytes = str_make(data, (size_t)size);
	sha256_digest_of(*bytes, actual);
	return str_is(digest, actual);
}

void pull_add(struct pull *p, const struct image *img, struct strs refs)
{
	struct image_put *v = arena_new_n(p->arena, struct image_put, p->puts.n + 1);

	if (p->puts.n)
		memcpy(v, p->puts.v, p->puts.n * sizeof *v);
	v[p->puts.n] = (struct image_put){ .image = *img, .refs = refs };
	p->puts.v = v;
	p->puts.n++;
}

int pull_keep_bytes(struct pull *p, struct str bytes, struct str digest, struct err *e)
{
	char *hex = arena_cstr(p->arena, digest_hex(digest));

	if (path_write(p->blobs, hex, bytes, 0600, false, e))
		return -1;
	strs_add(p->arena, &p->keep, digest);
	return 0;
}

void image_spread_sizes(struct image *img, const int64_t *sizes)
{
	size_t i, layer = image_untold_layers(img);

	img->size = 0;
	for (i = 0; i < img->layers.n; i++)
		img->size += sizes[i];
	for (i = 0; i < img->history.n; i++)
		if (!img->history.v[i].empty_layer && layer < img->layers.n)
			img->history.v[i].size = sizes[layer++];
}

int pull_hand_over(struct pull *p, bool more, struct err *e)
{
	struct pull_finish f = { .puts = p->puts, .blobs = p->keep, .more = more };
	struct ipc_call c = { .op = PULL_FINISH, .in_fields = pull_finish_fields, .in = &f, .timeout_ms = -1 };
	auto_arena a = ARENA_INIT;

	if (ipc_call(p->node, &a, &c, e))
		return -1;
	p->puts = (struct pull_puts){ 0 };
	p->keep = (struct strs){ 0 };
	return 0;
}

/* ---- an image from a registry ---- */

struct layer {
	const struct descriptor *d;
	struct str diff_id, id;                       /* id: short, as shown */
	struct layer_reply reply;
	bool is_fetched;                              /* its blob lies in our directory */
	struct layer *same;                           /* an earlier layer of this image with the same diff id */
};

struct fetch {
	struct pull *p;
	struct layer *layers;
	size_t n;
	pthread_mutex_t lock;
};

struct told { struct pull *p; const struct layer *l; };

static void tell(void *ctx, int64_t done)
{
	struct told *t = ctx;

	progress_amount(&t->p->progress, t->l->id, "Downloading", done, t->l->d->size);
}

static int download(struct fetch *f, struct registry *r, struct layer *l, struct err *e)
{
	struct pull *p = f->p;
	struct told t = { p, l };
	char hex[SHA256_HEX + 1];
	auto_fd fd = -1;

	memcpy(hex, digest_hex(l->d->digest).p, SHA256_HEX);
	hex[SHA256_HEX] = 0;
	fd = path_open(p->blobs, hex, O_RDWR | O_CREAT | O_TRUNC, 0600, e);
	if (fd < 0 || registry_blob(r, l->d, fd, tell, &t, e))
		return -1;
	progress_status(&p->progress, l->id, "Verifying Checksum");
	progress_status(&p->progress, l->id, "Download complete");
	return 0;
}

static int get_layer(struct fetch *f, struct registry *r, struct layer *l, struct err *e)
{
	struct pull *p = f->p;
	auto_arena a = ARENA_INIT;
	struct layer_reply out = { 0 };
	char hex[SHA256_HEX + 1];
	bool is_fetched;

	if (pull_ask_layer(p, &a, l->diff_id, &out, e))
		return -1;
	is_fetched = !out.have;
	if (out.have) {
		progress_status(&p->progress, l->id, "Already exists");
	} else {
		progress_status(&p->progress, l->id, "Pulling fs layer");
		if (download(f, r, l, e))
			return -1;
		progress_amount(&p->progress, l->id, "Extracting", l->d->size, l->d->size);
		memcpy(hex, digest_hex(l->d->digest).p, SHA256_HEX);
		hex[SHA256_HEX] = 0;
		if (pull_unpack(p, &a, hex, l->diff_id, l->d->digest, &out, e))
			return err_wrap(e, "layer %.12s", hex);
		progress_status(&p->progress, l->id, "Pull complete");
	}
	pthread_mutex_lock(&f->lock);
	l->reply = out;
	l->reply.blob = arena_str(p->arena, out.blob);
	l->is_fetched = is_fetched;
	pthread_mutex_unlock(&f->lock);
	return 0;
}

static int get_one(void *ctx, struct registry *r, size_t i, struct err *e)
{
	struct fetch *f = ctx;

	return f->layers[i].same ? 0 : get_layer(f, r, &f->layers[i], e);
}

static int get_layers(struct pull *p, struct registry *r, const struct manifest *m, struct image *img, struct err *e)
{
	struct fetch f = { .p = p, .n = m->layers.n, .lock = PTHREAD_MUTEX_INITIALIZER };
	struct crew crew = { .registry = r, .n = f.n, .piece = get_one, .ctx = &f };
	int64_t *sizes = arena_new_n(p->arena, int64_t, f.n);
	size_t i, k;

	if (img->layers.n != f.n)
		return err_set(e, EBADMSG, "the image's config tells of %zu layers, its manifest of %zu", img->layers.n, f.n);
	f.layers = arena_new_n(p->arena, struct layer, f.n);
	for (i = 0; i < f.n; i++) {
		struct layer *l = &f.layers[i];

		*l = (struct layer){ .d = &m->layers.v[i], .diff_id = img->layers.v[i], .id = digest_short(m->layers.v[i].digest) };
		for (k = 0; k < i && !l->same; k++)
			if (str_eq(f.layers[k].diff_id, l->diff_id) || str_eq(f.layers[k].d->digest, l->d->digest))
				l->same = &f.layers[k];
		if (l->same && !str_eq(l->same->diff_id, l->diff_id))
			return err_set(e, EBADMSG, "one layer of the image has two diff ids");
	}
	if (crew_run(&crew, WORKERS, e))
		return -1;
	for (i = 0; i < f.n; i++) {
		const struct layer_reply *reply = f.layers[i].same ? &f.layers[i].same->reply : &f.layers[i].reply;

		sizes[i] = reply->size;
		strs_add(p->arena, &img->blobs, reply->blob);
		if (f.layers[i].is_fetched)
			strs_add(p->arena, &p->keep, reply->blob);
	}
	image_spread_sizes(img, sizes);
	return 0;
}

int pull_config(struct pull *p, struct registry *r, const struct descriptor *d, struct image *img, struct err *e)
{
	char *hex = arena_cstr(p->arena, digest_hex(d->digest));
	auto_fd fd = -1;
	struct str json;

	if (read_local(p, d->digest, &json))
		return image_config_parse(p->arena, json, img, e);
	fd = path_open(p->blobs, hex, O_RDWR | O_CREAT | O_TRUNC, 0600, e);
	if (fd < 0 || registry_blob(r, d, fd, NULL, NULL, e) || path_read(p->arena, p->blobs, hex, MANIFEST_MAX, &json, e))
		return -1;
	strs_add(p->arena, &p->keep, d->digest);
	return image_config_parse(p->arena, json, img, e);
}

static int get_manifest(struct pull *p, struct registry *r, struct str what, struct str *digest, struct manifest *m, struct err *e)
{
	struct fetched_manifest got = { 0 };

	if (pull_manifest(p, r, what, *digest, &got, e))
		return -1;
	*digest = got.digest;
	*m = got.manifest;
	return pull_keep_bytes(p, got.body, *digest, e);
}

static bool local_manifest(struct pull *p, struct str digest, struct manifest *m)
{
	struct err ignored;
	struct str body;

	return read_local(p, digest, &body) && manifest_parse(p->arena, body, STR_NONE, m, &ignored) == 0 && !m->is_index;
}

static struct str significant_variant(struct str architecture, struct str variant)
{
	return str_is(architecture, "arm64") && str_is(variant, "v8") ? STR_NONE : variant;
}

/* An image does not keep its index. What was taken from one is still the choice if its config is for exactly the wanted platform. */
static bool is_for_platform(struct pull *p, const struct manifest *m, const struct platform *want)
{
	struct image img = { 0 };
	struct err ignored;
	struct str json;

	return read_local(p, m->config.digest, &json) && image_config_parse(p->arena, json, &img, &ignored) == 0 && str_eq(img.os, want->os) &&
	       str_eq(img.architecture, want->architecture) &&
	       str_eq(significant_variant(img.architecture, img.variant), significant_variant(want->architecture, want->variant));
}

/* The digests of the index's entries for the data center's architectures, or else for `want`. */
static struct strs entries_wanted(struct pull *p, const struct manifest *index, struct platform want)
{
	const struct strs *mixed = &p->start.call.architectures;
	struct strs digests = { 0 };

	for (size_t i = 0; i < (mixed->n ?: 1); i++) {
		const struct descriptor *d;

		if (mixed->n)
			want.architecture = mixed->v[i];
		d = manifest_choose_up_to(index, want, p->start.call.amd64_level);
		if (d && !strs_has(&digests, d->digest))
			strs_add(p->arena, &digests, d->digest);
	}
	return digests;
}

static int get_entry(struct pull *p, struct registry *r, struct str *digest, struct manifest *m, struct err *e)
{
	if (!local_manifest(p, *digest, m) && get_manifest(p, r, *digest, digest, m, e))
		return -1;
	return m->is_index ? err_set(e, EBADMSG, "manifest: an index in an index") : 0;
}

/* The manifest for our platform, directly or through an index. `others`: the digests of its alternates' manifests. */
static int find_manifest(struct pull *p, struct registry *r, struct str what, struct str *top, struct str *digest, struct manifest *m,
                         struct strs *others, struct err *e)
{
	const struct str *known;
	struct platform want;
	struct strs entries;

	if (platform_parse(p->arena, p->start.call.platform, &want, e) || pull_manifest_vouch(p, r, what, top, e))
		return -1;
	known = pairs_get(&p->start.known_manifests, *top);
	if (known && local_manifest(p, *known, m) && (str_eq(*known, *top) || (!p->start.call.architectures.n && is_for_platform(p, m, &want)))) {
		*digest = *known;
		return 0;
	}
	if (get_manifest(p, r, what, top, m, e))
		return -1;
	*digest = *top;
	if (!m->is_index)
		return 0;
	entries = entries_wanted(p, m, want);
	if (!entries.n)
		return err_set(e, ENOENT, "no matching manifest for %.*s in the manifest list entries",
		               STR_ARG(platform_text(p->arena, &want)));
	*digest = entries.v[0];
	*others = (struct strs){ entries.v + 1, entries.n - 1 };
	return get_entry(p, r, digest, m, e);
}

/* Of the image that was added last, which is recorded first and keeps them from a prune. Each is named by its manifest's digest, by which a
 * restore pulls it again. */
static int pull_alternates(struct pull *p, struct registry *r, struct reference ref, const struct strs *digests, struct err *e)
{
	const size_t of = p->puts.n - 1;

	for (size_t i = 0; i < digests->n; i++) {
		struct manifest m = { 0 };
		struct image img = { 0 };
		struct strs refs = { 0 };

		ref.digest = digests->v[i];
		if (get_entry(p, r, &ref.digest, &m, e) || pull_config(p, r, &m.config, &img, e) || get_layers(p, r, &m, &img, e))
			return err_wrap(e, "the image for another architecture (--platform pulls only one)");
		if (str_eq(img.id, p->puts.v[of].image.id))
			continue;
		img.manifest = ref.digest;
		strs_add(p->arena, &refs, reference_familiar(p->arena, &ref));
		pull_add(p, &img, refs);
		strs_add(p->arena, &p->puts.v[of].image.alternates, img.id);
	}
	return 0;
}

/* One reference; its digest is *top. */
static int pull_one(struct pull *p, struct registry *r, const struct reference *ref, struct image *img, struct str *top, struct err *e)
{
	const struct pull_call *call = &p->start.call;
	struct manifest m = { 0 };
	struct strs refs = { 0 }, others = { 0 };
	struct str digest, what = ref->digest.n ? ref->digest : ref->tag;

	if (find_manifest(p, r, what, top, &digest, &m, &others, e))
		return -1;                            /* nothing was said yet: it is the answer's status */
	progress_status(&p->progress, what, arena_printf(p->arena, "Pulling from %.*s", STR_ARG(ref->path)).p);
	if (pull_config(p, r, &m.config, img, e) ||
	    image_check_platform(p->arena, call->platform, call->ref, img, e) || get_layers(p, r, &m, img, e))
		return -1;
	img->manifest = digest;                       /* of an index: the one that was taken from it, so that a push has it again */
	strs_add(p->arena, &refs, reference_familiar(p->arena, ref));
	if (!ref->digest.n) {                         /* Docker's RepoDigests: what the tag stood for */
		struct reference exact = *ref;

		exact.digest = *top;
		strs_add(p->arena, &refs, reference_familiar(p->arena, &exact));
	}
	pull_add(p, img, call->untagged ? (struct strs){ 0 } : refs);
	return pull_alternates(p, r, *ref, &others, e);
}

/* One of many tags: nothing of it stays in memory. */
static int pull_tag(struct pull *p, struct registry *r, struct str name, struct str tag, struct err *e)
{
	struct arena *all = p->arena;
	auto_arena own = ARENA_INIT;
	struct image img = { 0 };
	struct reference one;
	struct str top;
	int rc;

	p->arena = &own;
	rc = reference_parse(&own, arena_printf(&own, "%.*s:%.*s", STR_ARG(name), STR_ARG(tag)), &one, e) ||
	     pull_one(p, r, &one, &img, &top, e) || pull_hand_over(p, true, e);
	if (rc == 0)
		progress_line(&p->progress, arena_printf(&own, "Digest: %.*s", STR_ARG(top)));
	p->arena = all;
	return rc ? -1 : 0;
}

static int pull_all(struct pull *p, struct registry *r, const struct reference *ref, struct last_lines *last, struct err *e)
{
	struct strs tags = { 0 };
	struct str name = reference_familiar_name(p->arena, ref);

	if (registry_tags(r, p->arena, &tags, e))
		return -1;
	if (tags.n == 0)
		return err_set(e, ENOENT, "repository %.*s has no tags", STR_ARG(name));
	for (size_t i = 0; i < tags.n; i++)
		if (pull_tag(p, r, name, tags.v[i], e))
			return -1;
	strs_add(p->arena, &last->status, arena_printf(p->arena, "Status: Downloaded newer image for %.*s", STR_ARG(name)));
	return 0;
}

static int pull_at(struct pull *p, struct registry *r, const struct reference *ref, struct last_lines *last, struct err *e)
{
	struct image img = { 0 };
	struct str top;

	if (!ref->tag.n && !ref->digest.n)
		return pull_all(p, r, ref, last, e);
	if (pull_one(p, r, ref, &img, &top, e))
		return -1;
	strs_add(p->arena, &last->status, arena_printf(p->arena, "Digest: %.*s", STR_ARG(top)));
	strs_add(p->arena, &last->status, arena_printf(p->arena, "Status: %s for %.*s",
		str_eq(img.id, p->start.known_id) ? "Image is up to date" : "Downloaded newer image", STR_ARG(reference_familiar(p->arena, ref))));
	if (p->start.call.untagged)
		strs_add(p->arena, &last->status, img.id);
	return 0;
}

int pull_image(struct pull *p, struct last_lines *last, struct err *e)
{
	return pull_read(p, pull_at, last, e);
}

/* `docker login`: start.call.ref is the registry's host alone. */
int pull_login(struct pull *p, struct last_lines *last, struct err *e)
{
	const struct pull_call *call = &p->start.call;
	struct registry_config rc = { .ref.host = call->ref, .username = call->username, .password = call->password,
		.identity_token = call->identity_token };
	struct registry *r;
	int rc_login;

	if (pull_configure(p, &rc, e))
		return -1;
	r = registry_new(&rc);
	rc_login = registry_login(r, e);
	registry_free(r);
	if (rc_login)
		return -1;
	strs_add(p->arena, &last->status, STR("Login Succeeded"));
	return 0;
}

/* ---- any kind ---- */

static void tell_node(struct pull *p, const struct err *why)
{
	struct pull_failed f = { .code = why->code, .message = str_of(why->msg) };
	struct ipc_call c = { .op = PULL_FAILED, .in_fields = pull_failed_fields, .in = &f, .timeout_ms = 10000 };
	auto_arena a = ARENA_INIT;

	ipc_call(p->node, &a, &c, NULL);
}

int pull_run(struct pull *p, struct err *e)
{
	static int (*const kinds[])(struct pull *, struct last_lines *, struct err *) = {
		[IMAGE_PULL] = pull_image, [IMAGE_LOAD] = pull_load, [IMAGE_IMPORT] = pull_import,
		[IMAGE_COMMIT] = pull_commit, [IMAGE_LOGIN] = pull_login, [IMAGE_PUSH] = pull_push,
		[IMAGE_SEARCH] = pull_search, [IMAGE_DESCRIBE] = pull_describe,
		[IMAGE_FETCH] = pull_fetch, [IMAGE_WEBHOOK] = pull_webhook,
	};
	struct last_lines last = { 0 };
	size_t i;

	if (p->start.kind < IMAGE_PULL || p->start.kind > IMAGE_WEBHOOK)
		return err_set(e, EBADMSG, "the node asks for something unknown");
	if (kinds[p->start.kind](p, &last, e)) {
		tell_node(p, e);                      /* it cleans up before the client hears */
		progress_error(&p->progress, e->msg);
		return -1;
	}
	if (pull_hand_over(p, false, e)) {
		progress_error(&p->progress, e->msg);
		return -1;
	}
	for (i = 0; i < last.status.n; i++)
		progress_line(&p->progress, last.status.v[i]);
	for (i = 0; i < last.stream.n; i++)
		progress_stream(&p->progress, last.stream.v[i]);
	progress_end(&p->progress);
	return 0;
}
