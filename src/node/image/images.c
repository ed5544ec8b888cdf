/* Images on this node: jobs for image/host.h, their results to the state, layers that nobody uses any more. */
#include "node/volume/disk_holders.h"
#include "node/node.h"

#include "base/clock.h"
#include "base/log.h"
#include "codec/rec.h"
#include "codec/crypto/sha256.h"
#include "image/pullproto.h"
#include "image/reference.h"
#include "image/save.h"
#include "model/node/architecture.h"
#include "model/messages.h"
#include "node/handlers.h"
#include "node/image/fetch.h"
#include "node/image/parts.h"
#include "node/network/outgoing.h"
#include "node/report.h"
#include "node/container/start_steps.h"
#include "node/container/thaw.h"
#include "os/errand.h"
#include "os/fd.h"
#include "os/proc.h"
#include "runtime/archive.h"
#include "store/view_records.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#define ROOM_MS       2000
#define SWEEP_BUSY_MS 600000                          /* while there are operations, all images are looked at so often */

struct job {
	struct node_role   *n;
	struct arena        arena;
	struct str          account, container;       /* container: whose changes are committed, or "" */
	struct str          confined_to;
	struct image_op    *op;
	struct image_puts   puts;
	size_t              next;
	bool                made;                     /* on this node, so no registry has it */
	bool                paused;                   /* the container, for this job */
};

struct images { struct image *v; size_t n; };

/* Of each container of the data center no more than this: there may be a hundred thousand. */
struct mount_layers { struct strs layers; };
struct layered { struct str node; struct strs layers; struct { struct mount_layers *v; size_t n; } mounts; };

static const struct field mount_layers_fields[] = {   /* of mount_point_fields */
	FIELD(20, mount_layers, layers, "layers", FIELD_NO_JSON),
	FIELD_END
};
static const struct field layered_fields[] = {        /* of container_fields */
	FIELD(4, layered, node, "node", 0),
	FIELD(9, layered, layers, "layers", 0),
	FIELD_LIST(15, layered, mounts, "mounts", 0, mount_layers_fields, struct mount_layers),
	FIELD_END
};

static void job_end(struct job *j, const struct err *e)
{
	image_op_answer(j->op, e);
	arena_release(&j->arena);
	free(j);
}

static void put_next(struct job *j);

static void put_done(void *ctx, const struct err *e, struct str payload)
{
	struct job *j = ctx;

	(void)payload;
	if (e) {
		log_failed("an image could not be recorded", e, L("account", j->account));
		j->n->images_dirty = true;
		job_end(j, e);
		return;
	}
	put_next(j);
}

/* One after the other: all of an archive's images, then the client hears that it is done. */
static void put_next(struct job *j)
{
	if (j->next == j->puts.n) {
		job_end(j, NULL);
		return;
	}
	node_command(j->n, j->account, CMD_IMAGE_PUT, image_put_fields, &j->puts.v[j->next++], put_done, j);
}

/* The container's files are read. The api role that paused it for that may be gone, as after every upgrade. */
static void go_on(struct job *j)
{
	struct local *l = j->paused ? map_get(&j->n->locals, j->container) : NULL;

	thaw_reader_end(l);
	if (l && l->rec.want_paused && l->rec.commit_pause)
		node_command(j->n, j->account, CMD_CONTAINER_UNPAUSE, by_id_fields, &(struct by_id){ j->container }, NULL, NULL);
}

static void job_done(void *ctx, struct image_op *op, const struct image_result *result)
{
	struct job *j = ctx;

	go_on(j);
	j->op = op;
	j->n->images_dirty |= result->leaves;
	if (result->err.code) {
		log_info("image operation failed", L("account", j->account), L("why", (const char *)result->err.msg));
		job_end(j, &result->err);
		return;
	}
	j->puts = (struct image_puts){ arena_new_n(&j->arena, struct image_put, result->puts.n), result->puts.n };
	for (size_t i = 0; i < result->puts.n; i++)
		rec_copy(&j->arena, image_put_fields, &j->puts.v[i], &result->puts.v[i]);
	for (size_t i = 0; i < j->puts.n && j->made; i++) {
		j->puts.v[i].image.made_on = j->n->id;
		j->puts.v[i].confined_to = j->confined_to;
	}
	put_next(j);
}

struct digests {                                      /* each once */
	struct arena *a;
	struct strs   all;
	struct map    seen;
};

static void digests_release(struct digests *d)
{
	map_release(&d->seen);
}
#define auto_digests __attribute__((cleanup(digests_release))) struct digests

static void use(struct digests *d, const struct str *v, size_t n)
{
	for (size_t i = 0; i < n; i++)
		if (v[i].n && !map_get(&d->seen, v[i])) {
			map_put(&d->seen, v[i], d);
			strs_add(d->a, &d->all, arena_str(d->a, v[i]));
		}
}

/* Of the images below `prefix`; `except` and `blobs` may be NULL. One at a time: an account may have a quarter of a gigabyte of them. */
static int images_use(struct view_txn *t, struct str prefix, const struct map *except, struct digests *layers, struct digests *blobs, struct err *e)
{
	auto_records s = view_keys(t, prefix, e);
	int rc = 0;

	if (s.failed)
		return -1;
	while (rc == 0 && view_keys_next(&s)) {
		struct image i = { 0 };

		if (except && map_get(except, s.key))
			continue;
		rc = rec_decode(&s.a, s.val, image_files_fields, &i, e) ? err_wrap(e, "%.*s", STR_ARG(s.key)) : 0;
		use(layers, i.layers.v, i.layers.n);
		if (blobs) {
			use(blobs, (struct str[]){ i.id, i.manifest }, 2);
			use(blobs, i.blobs.v, i.blobs.n);
		}
	}
	return rc;
}

/* Diff ids that the account has proved to own before, and the id that the reference stands for now. */
static int owned(struct node_role *n, struct arena *a, const struct pull_call *call, struct strs *layers, struct str *known, struct err *e)
{
	auto_view t = { 0 };
	auto_digests its = { .a = a };
	struct image_tag tag = { 0 };

	if (view_begin(n->view, &t, e) || images_use(&t, key_prefix(a, "i", call->account, STR_NONE), NULL, &its, NULL, e))
		return -1;
	*layers = its.all;
	if (call->ref.n && view_get(&t, a, key_make(a, "t", call->account, call->ref, STR_NONE), image_tag_fields, &tag, e) == 1)
		*known = tag.image_id;
	return 0;
}

static int job_bring(void *ctx, struct str diff_id, struct err *e)
{
	const struct job *j = ctx;

	return fetch_layer(j->n, j->account, diff_id, e);
}

#define KNOWN_MAX 1000

/* What the account has pulled from the repository before, by its references NAME@DIGEST. It only saves requests, so errors are ignored. */
static void find_known(struct node_role *n, struct arena *a, struct image_job *job)
{
	struct str account = job->call->account, prefix;
	auto_view t = { 0 };
	struct reference ref;
	struct err e;

	if (reference_parse(a, job->call->ref, &ref, &e))
		return;
	prefix = key_make(a, "t", account, arena_printf(a, "%.*s@", STR_ARG(reference_familiar_name(a, &ref))), STR_NONE);
	if (view_begin(n->view, &t, &e))
		return;
	auto_records s = view_keys(&t, prefix, &e);

	for (int seen = 0; seen < KNOWN_MAX && view_keys_next(&s); seen++) {
		struct image_tag tag = { 0 };
		struct image i = { 0 };

		if (rec_decode(&s.a, s.val, image_tag_fields, &tag, &e) ||
		    view_get(&t, &s.a, key_make(&s.a, "i", account, tag.image_id, STR_NONE), image_files_fields, &i, &e) != 1)
			continue;
		pairs_add(a, &job->known_manifests, arena_str(a, s.name), arena_str(a, i.manifest));
		strs_add(a, &job->known_configs, arena_str(a, i.id));
	}
}

void images_watch_room(struct node_role *n)
{
	if (!n->room_timer.slot)
		loop_after(&n->loop, &n->room_timer, ROOM_MS);
}

static int start_job(struct node_role *n, struct image_job *job, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct strs layers = { 0 };
	struct job *j;

	if (job->progress < 0 || ((job->kind == IMAGE_LOAD || job->kind == IMAGE_IMPORT || job->kind == IMAGE_FETCH) && job->input < 0))
		return err_set(e, EBADMSG, "an image operation without its descriptors");
	if ((job->kind == IMAGE_LOAD || job->kind == IMAGE_IMPORT || job->kind == IMAGE_COMMIT || job->kind == IMAGE_PULL) &&
	    disk_holder_check_not_stopped(job->call->account, e))
		return -1;
	if (image_job_brings(job->kind) && owned(n, &a, job->call, &layers, &job->known_id, e))
		return -1;
	if (job->kind == IMAGE_PULL)
		find_known(n, &a, job);
	j = calloc(1, sizeof(*j));
	if (!j)
		abort();
	j->n = n;
	j->account = arena_str(&j->arena, job->call->account);
	j->container = arena_str(&j->arena, job->call->container);
	j->confined_to = arena_str(&j->arena, job->call->confined_to);
	j->paused = job->call->paused;
	j->made = job->kind == IMAGE_LOAD || job->kind == IMAGE_IMPORT || job->kind == IMAGE_COMMIT;
	job->owned = &layers;
	job->is_private_ok = outgoing_allows_private(n, job->call->account);
	if (job->kind != IMAGE_LOAD && job->kind != IMAGE_COMMIT)
		job->localhost = outgoing_localhost(n, &a, job->call->account);
	job->done = job_done;
	job->bring = job->kind == IMAGE_LOAD ? job_bring : NULL;
	job->ctx = j;
	if (image_host_start(n->images, job, e)) {
		images_watch_room(n);
		return 0;
	}
	arena_release(&j->arena);
	free(j);
	return -1;
}

void images_room(struct loop_timer *t)
{
	struct node_role *n = NODE_OF(t, room_timer);

	image_host_room(n->images);
	build_room(n);
	if (image_host_busy(n->images) || !list_empty(&n->workers))
		loop_after(&n->loop, t, ROOM_MS);
}

#define JOBS_MAX 128                                  /* of one account */

/* Each is a process, and lasts as long as a registry or a client of the account's choice takes. */
static int may_start(struct node_role *n, struct str account, struct err *e)
{
	if (image_host_count(n->images, account) < JOBS_MAX)
		return 0;
	return err_set(e, EAGAIN, "account %.*s has %d pulls, pushes, loads and searches under way on this node; wait for some of them", STR_ARG(account), JOBS_MAX);
}

/* Its descriptor number i; -1: it came with less. */
static int passed(const struct ipc_req *r, size_t i)
{
	return i < r->msg->nfds ? r->msg->fds[i] : -1;
}

static int start(struct ipc_req *r, enum image_job_kind kind, const struct pull_call *call, int input, int progress, struct err *e)
{
	if (may_start(r->ctx, call->account, e))
		return -1;
	return start_job(r->ctx, &(struct image_job){ .kind = kind, .call = call, .progress = progress, .input = input }, e);
}

int images_commit(struct node_role *n, const struct pull_call *call, int layer, int progress, struct err *e)
{
	return start_job(n, &(struct image_job){ .kind = IMAGE_COMMIT, .call = call, .progress = progress, .input = layer }, e);
}

/* amd64 first. Every node must find the same order, or a tag would move with each pull. */
static int architecture_cmp(const void *x, const void *y)
{
	const struct str *a = x, *b = y;

	return str_is(*b, "amd64") - str_is(*a, "amd64") ?: str_cmp(*a, *b);
}

/* Sets the call's architectures only if the nodes differ. */
static int platforms_choose(struct node_role *n, struct arena *a, struct pull_call *call, struct err *e)
{
	auto_view t = { 0 };
	struct nodes nodes = { 0 };
	struct strs all = { 0 };

	if (view_begin(n->view, &t, e) || view_list(&t, a, STR("d/"), node_fields, sizeof *nodes.v, &nodes, e))
		return -1;
	call->amd64_level = 4;
	for (size_t i = 0; i < nodes.n && all.n <= IMAGE_ALTERNATES_MAX; i++) {
		struct str name = architecture_name(nodes.v[i].arch);

		if (str_is(name, "amd64") && nodes.v[i].amd64_level < call->amd64_level)
			call->amd64_level = nodes.v[i].amd64_level;
		if (name.n && !strs_has(&all, name))
			strs_add(a, &all, name);
	}
	qsort(all.v, all.n, sizeof *all.v, architecture_cmp);
	if (all.n > 1)
		call->architectures = all;
	return 0;
}

int op_pull(struct ipc_req *r, void *in, struct err *e)
{
	struct pull_call *call = in;

	call->architectures.n = 0;
	call->amd64_level = 0;
	if (!call->platform.n && platforms_choose(r->ctx, r->arena, call, e))
		return -1;
	return start(r, IMAGE_PULL, in, -1, passed(r, 0), e);
}

int op_load(struct ipc_req *r, void *in, struct err *e)
{
	return start(r, IMAGE_LOAD, in, passed(r, 0), passed(r, 1), e);
}

int op_import(struct ipc_req *r, void *in, struct err *e)
{
	return start(r, IMAGE_IMPORT, in, passed(r, 0), passed(r, 1), e);
}

/* The container's changes flow from a child that reads them to the pull process, which makes a layer of them. For a build that another
 * node drives, they may also be the answer (to a call without descriptors), and come to that node as a second descriptor. */
int op_commit(struct ipc_req *r, void *in, struct err *e)
{
	struct pull_call *call = in;
	int progress = passed(r, 0), fds[2], rc;
	struct local *paused = call->paused ? map_get(&((struct node_role *)r->ctx)->locals, call->container) : NULL;
	struct runtime_spec s;
	pid_t init, child;

	if (!call->container.n || passed(r, 1) >= 0)
		return start(r, IMAGE_COMMIT, call, passed(r, 1), progress, e);
	if (node_files_of(r, call->account, call->container, &s, &init, e))
		return -1;
	if (pipe2(fds, O_CLOEXEC))
		return err_sys(e, "pipe");
	s.generalize = call->generalize;
	rc = thaw_reader_begin(paused, e) || archive_diff(&((struct node_role *)r->ctx)->rt, &s, init, fds[1], &child, e) ||
	     (progress < 0 ? ipc_reply(r, NULL, NULL, fds, 1) : start(r, IMAGE_COMMIT, call, fds[0], progress, e));
	if (rc)
		thaw_reader_end(paused);
	close(fds[0]);
	close(fds[1]);
	return rc ? -1 : 0;
}

int op_login(struct ipc_req *r, void *in, struct err *e)
{
	return start(r, IMAGE_LOGIN, in, -1, passed(r, 0), e);
}

int op_alert_post(struct ipc_req *r, void *in, struct err *e)
{
	return start(r, IMAGE_WEBHOOK, in, -1, passed(r, 0), e);
}

int op_build_fetch(struct ipc_req *r, void *in, struct err *e)
{
	return start(r, IMAGE_FETCH, in, passed(r, 0), passed(r, 1), e);
}

int op_search(struct ipc_req *r, void *in, struct err *e)
{
	return start(r, IMAGE_SEARCH, in, -1, passed(r, 0), e);
}

int op_describe(struct ipc_req *r, void *in, struct err *e)
{
	return start(r, IMAGE_DESCRIBE, in, -1, passed(r, 0), e);
}

struct tags { struct image_tag *v; size_t n; };

/* For each layer a repository at the same registry that has it, as far as we know: surely those where an image was pulled from or pushed
 * to (by digest), perhaps those that it is only tagged for. */
static void push_sources(struct arena *a, const struct map *images, const struct tags *tags, const struct reference *to, bool by_digest,
                         struct map *out)
{
	for (size_t i = 0; i < tags->n; i++) {
		const struct image *img = map_get(images, tags->v[i].image_id);
		struct reference *ref = arena_new(a, struct reference);

		if (!img || reference_parse(a, tags->v[i].ref, ref, NULL) || (ref->digest.n > 0) != by_digest || !str_eq(ref->host, to->host) ||
		    str_eq(ref->path, to->path))
			continue;
		for (size_t k = 0; k < img->layers.n; k++)
			if (!map_get(out, img->layers.v[k]))
				map_put(out, img->layers.v[k], &ref->path);
	}
}

/* What the name stands for: one tag, or all of its repository. */
static int pushes_of(struct node_role *n, struct arena *a, const struct pull_call *call, struct push_items *out, struct err *e)
{
	auto_view t = { 0 };
	struct images images = { 0 };
	struct tags tags = { 0 };
	struct map by_id = { 0 }, sources = { 0 };
	struct reference want, ref;

	if (reference_parse(a, call->ref, &want, e) || view_begin(n->view, &t, e) ||
	    view_list(&t, a, key_prefix(a, "i", call->account, STR_NONE), image_files_fields, sizeof(*images.v), &images, e) ||
	    view_list(&t, a, key_prefix(a, "t", call->account, STR_NONE), image_tag_fields, sizeof(*tags.v), &tags, e))
		return -1;
	for (size_t i = 0; i < images.n; i++)
		map_put(&by_id, images.v[i].id, &images.v[i]);
	push_sources(a, &by_id, &tags, &want, true, &sources);
	push_sources(a, &by_id, &tags, &want, false, &sources);
	out->v = arena_new_n(a, struct push_item, tags.n);
	for (size_t i = 0; i < tags.n; i++) {
		const struct image *img = map_get(&by_id, tags.v[i].image_id);

		if (!img || reference_parse(a, tags.v[i].ref, &ref, NULL) || ref.digest.n || !str_eq(ref.host, want.host) ||
		    !str_eq(ref.path, want.path) || (want.tag.n && !str_eq(ref.tag, want.tag)))
			continue;
		out->v[out->n] = (struct push_item){ .tag = tags.v[i].ref, .image = *img };
		for (size_t k = 0; k < img->layers.n; k++) {
			const struct str *path = map_get(&sources, img->layers.v[k]);

			if (path)
				pairs_set(a, &out->v[out->n].sources, img->layers.v[k], *path);
		}
		out->n++;
	}
	map_release(&by_id);
	map_release(&sources);
	if (out->n)
		return 0;
	return err_set(e, ENOENT, want.tag.n ? "tag does not exist: %.*s" : "An image does not exist locally with the tag: %.*s", STR_ARG(call->ref));
}

int op_push(struct ipc_req *r, void *in, struct err *e)
{
	const struct pull_call *call = in;
	struct push_items items = { 0 };
	struct image_job job = { .kind = IMAGE_PUSH, .call = call, .progress = passed(r, 0), .input = -1, .push = &items };

	return may_start(r->ctx, call->account, e) || pushes_of(r->ctx, r->arena, call, &items, e) ? -1 : start_job(r->ctx, &job, e);
}

/* The images that tags and ids stand for, each once, with all its tags that were named. */
static int saves_of(struct node_role *n, struct arena *a, const struct save_call *call, struct save_image *out, size_t *count, struct err *e)
{
	auto_view t = { 0 };

	if (view_begin(n->view, &t, e))
		return -1;
	for (size_t i = 0; i < call->refs.n; i++) {
		struct str ref = call->refs.v[i], id = ref;
		struct image *img = arena_new(a, struct image);
		struct image_tag tag = { 0 };
		size_t k = 0;

		if (!digest_is(ref)) {
			if (view_get(&t, a, key_make(a, "t", call->account, ref, STR_NONE), image_tag_fields, &tag, e) != 1)
				return err_set(e, ENOENT, MSG_NO_SUCH_IMAGE ": %.*s", STR_ARG(str_head(ref, 100)));
			id = tag.image_id;
		}
		while (k < *count && !str_eq(out[k].image->id, id))
			k++;
		if (k == *count) {
			if (view_get(&t, a, key_make(a, "i", call->account, id, STR_NONE), image_files_fields, img, e) != 1)
				return err_set(e, ENOENT, MSG_NO_SUCH_IMAGE ": %.*s", STR_ARG(str_head(ref, 100)));
			out[(*count)++] = (struct save_image){ .image = img, .omit = call->omit };
		}
		if (!digest_is(ref))
			strs_add(a, &out[k].refs, ref);
	}
	return 0;
}

int op_save(struct ipc_req *r, void *in, struct err *e)
{
	struct node_role *n = r->ctx;
	const struct save_call *call = in;
	struct save_image *v = arena_new_n(r->arena, struct save_image, call->refs.n);
	size_t count = 0;
	int fds[2];
	pid_t pid;

	if (saves_of(n, r->arena, call, v, &count, e))
		return -1;
	for (size_t i = 0; i < count; i++)            /* another node that looks for it asks the next one */
		if (!image_blobs_have(n->rt.data, v[i].image))
			return err_set(e, ENODATA, "image %.*s is not on this node", STR_ARG(v[i].image->id));
	if (pipe2(fds, O_CLOEXEC))
		return err_sys(e, "pipe");
	pid = proc_clone(0, -1, NULL, e);
	if (pid == 0) {
		const int keep[] = { fds[1], n->rt.data };

		if (errand_begin(&n->rt.cgroups, call->account, "triton-save", keep, 2, e) || images_save(n->rt.data, v, count, fds[1], e))
			log_failed("an archive of images ended early", e, L("account", call->account));
		_exit(0);
	}
	close(fds[1]);
	if (pid > 0)
		ipc_reply(r, NULL, NULL, &fds[0], 1);
	close(fds[0]);
	return pid > 0 ? 0 : -1;
}

void images_sweep(struct node_role *n)
{
	images_sweep_without(n, NULL);
}

void images_sweep_without(struct node_role *n, const struct map *elsewhere)
{
	auto_arena a = ARENA_INIT;
	auto_view t = { 0 };
	struct { struct layered *v; size_t n; } containers = { 0 };
	auto_digests layers = { .a = &a };
	auto_digests blobs = { .a = &a };             /* apart: an uncompressed layer's blob has its diff id's digest */
	struct strs pinned = { 0 };
	bool busy = image_host_busy(n->images);
	struct err e;

	/* Before this node has registered the view may be of long ago, or empty: everything would go that it does not know. Waiting until nothing
	 * is under way could take for ever: one slow client is enough, or many. */
	if (!n->registered || (!elsewhere && (!n->images_dirty || (busy && clock_mono_ms() < n->images_next_ms))) || view_begin(n->view, &t, &e))
		return;
	if (images_use(&t, STR("i/"), elsewhere, &layers, &blobs, &e) || vm_pinned_layers(n, &a, &pinned, &e) ||
	    view_list(&t, &a, STR("c/"), layered_fields, sizeof(*containers.v), &containers, &e)) {
		log_failed("images cannot be read", &e);
		return;
	}
	view_end(&t);
	for (size_t i = 0; i < containers.n; i++) {
		const struct layered *c = &containers.v[i];

		if (elsewhere && !str_eq(c->node, n->id))
			continue;
		use(&layers, c->layers.v, c->layers.n);
		for (size_t m = 0; m < c->mounts.n; m++)
			use(&layers, c->mounts.v[m].layers.v, c->mounts.v[m].layers.n);
	}
	use(&layers, pinned.v, pinned.n);
	image_host_uses(n->images, &a, &layers.all, &blobs.all);
	n->images_dirty = busy;                       /* what only these keep is looked at again */
	n->images_next_ms = clock_mono_ms() + SWEEP_BUSY_MS;
	/* Not in a child: a pull that began meanwhile would build on layers that are being removed. Their files go in one, see sweep(). */
	if (image_layers_gc(n->rt.data, &layers.all, &blobs.all, busy, &e) < 0) {
		log_failed("unused layers could not be removed", &e);
		n->images_dirty = true;
	}
}
