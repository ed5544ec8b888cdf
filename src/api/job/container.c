/* The container of a job's queue, and running scripts in it. */
#include "api/job/jobs.h"

#include "api/auth/revocation.h"
#include "api/container/create.h"
#include "api/handler.h"
#include "base/clock.h"
#include "image/reference.h"

#include <errno.h>
#include <poll.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <unistd.h>

#define IMAGE_OF_ACCOUNT "manta-job"
#define IMAGE_DEFAULT    "debian:stable-slim"
#define ROOM_PAUSE_MS    500
#define ROOM_TRIES       4
#define STATUS_DIGITS    3
#define STATUS_SPLIT     256 /* success, with msplit */

/* Output waits in a file and follows its status and size. So a cut stream is never taken for a
 * result, and a slow task keeps no session with a holder open. It gets there through a pipe, since
 * opening /dev/stdout would truncate a file. */
static const char wrapper[] = "d=" JOB_SCRATCH "; mkdir -p $d; rm -rf $d/*\n"
			      "{ (eval \"$1\") 2>>$d/err; echo $? >$d/status; } | cat >$d/out &&\n"
			      "read s <$d/status || exit\n"
			      "cat >/dev/null; f=$d/out; [ $s = 0 ] || f=$d/err\n"
			      "if [ $s = 0 ] && [ -d $d/split ]; then s=256\n"
			      "  for p in $d/split/*; do printf %018d $(wc -c <$p); done >$f &&\n"
			      "  cat $d/split/* >>$f || exit\n"
			      "fi\n"
			      "n=$(wc -c <$f) && printf %03d%018d $s $n && exec cat $f";

int job_package(struct req *r, const struct job_phase *p, struct str *name, struct err *e)
{
	const struct package *best = NULL;
	struct field_list all = { 0 };

	*name = STR_NONE;
	if (!p->memory && !p->disk)
		return 0;
	if (api_list(r, STR(KEY_PACKAGE "/"), package_fields, sizeof(*best), &all, e))
		return -1;
	for (size_t i = 0; i < all.n; i++) {
		const struct package *one = (struct package *)all.v + i;

		if (one->memory >> 20 >= p->memory && one->disk >> 30 >= p->disk &&
		    (!best || one->memory < best->memory))
			best = one;
	}
	if (!best)
		return err_set(e, EINVAL,
		               "no package has that much memory and disk; see triton package list");
	*name = best->name;
	return 0;
}

static bool has_image(struct req *r, struct str ref)
{
	auto_view t = { 0 };
	struct image image = { 0 };
	struct err ignored;

	return api_view(r, &t, &ignored) == 0 && image_find(r, &t, ref, &image, &ignored) == 0;
}

/* The default image is the data center's choice, so its pull needs no right. */
static int image_prepare(struct job_worker *w, struct str *ref, struct err *e)
{
	struct req *r = w->r;
	struct pull_call call = { .account = who(r)->login };
	struct reference parsed;
	struct str status;

	if (!ref->n)
		*ref = has_image(r, STR(IMAGE_OF_ACCOUNT)) ? STR(IMAGE_OF_ACCOUNT)
		                                           : STR(IMAGE_DEFAULT);
	if (has_image(r, *ref))
		return 0;
	if (!str_is(*ref, IMAGE_DEFAULT) && job_authorize_pull(w, e))
		return err_wrap(e, "the account has no image %.*s", STR_ARG(*ref));
	if (reference_parse(&r->arena, *ref, &parsed, e))
		return -1;
	reference_default_tag(&parsed);
	call.ref = reference_familiar(&r->arena, &parsed);
	if (image_job(r, OP_PULL, &call, &status, e) && !has_image(r, *ref))
		return err_wrap(e, "pull image %.*s", STR_ARG(*ref));
	return api_fresh(api_of(r), &r->arena, e);
}

static void env_add(struct arena *a, struct strs *env, const char *prefix, struct str value)
{
	strs_add(a, env, arena_printf(a, "%s%.*s", prefix, STR_ARG(value)));
}

struct strs job_task_env(struct arena *a, struct str input)
{
	struct strs env = { 0 };

	if (input.n) {
		env_add(a, &env, "MANTA_INPUT_OBJECT=", input);
		env_add(a, &env, "MANTA_INPUT_FILE=/manta", input);
	}
	return env;
}

static int create_as_creator(struct job_worker *w, struct create_request *q, struct container *c,
                             struct err *e)
{
	struct principal *own = (struct principal *)w->r->principal, creator;
	int rc;

	if (job_creator(w, &w->r->arena, &creator, e))
		return -1;
	creator.operator_ = false;
	w->r->principal = &creator;
	rc = api_container_create(w->r, w->name, STR_NONE, q, c, e);
	w->r->principal = own;
	return rc;
}

/* Its first process is a shell that waits for input for ever. */
static int create(struct job_worker *w, const struct job_phase *p, struct container *c,
                  struct err *e)
{
	struct arena *a = &w->r->arena;
	struct create_request q = {
		.config = { .image = p->image, .user = STR("0"), .open_stdin = true },
		.host.init.json = STR("true"),
		.no_traffic = true,
	};
	struct str package;

	if (job_package(w->r, p, &package, e) || image_prepare(w, &q.config.image, e))
		return -1;
	strs_add(a, &q.config.entrypoint, STR("/bin/sh"));
	strs_add(a, &q.config.healthcheck.test, STR("NONE"));
	pairs_add(a, &q.config.labels, STR(LABEL_JOB), w->job.id);
	if (package.n)
		pairs_add(a, &q.config.labels, STR(PACKAGE_LABEL), package);
	env_add(a, &q.config.env, "constraint:node==~", api_of(w->r)->node_id);
	env_add(a, &q.config.env, "MANTA_USER=", w->job.account);
	env_add(a, &q.config.env, "MANTA_JOB_ID=", w->job.id);
	env_add(a, &q.config.env, "MANTA_PHASE_EXEC=", p->exec);
	if (p->init.n)
		env_add(a, &q.config.env, "MANTA_PHASE_INIT=", p->init);
	return create_as_creator(w, &q, c, e);
}

static bool others_will_make_room(struct req *r)
{
	struct str prefix =
		key_make(&r->arena, KEY_CONTAINER_NAME, who(r)->login, STR(JOB_CONTAINER_PREFIX));
	auto_view t = { 0 };

	return api_view(r, &t, NULL) == 0 && view_count(&t, prefix);
}

int job_container_start(struct job_worker *w, const struct job_phase *p, struct err *e)
{
	struct container c = { 0 };

	for (int tries = 1; create(w, p, &c, e); tries++) {
		if (e->code != ENOSPC && e->code != EPERM)
			return -1;
		if (others_will_make_room(w->r))
			return err_set(e, EINPROGRESS, "waiting for room");
		if (tries == ROOM_TRIES)
			return -1;
		clock_sleep_ms(ROOM_PAUSE_MS);
	}
	w->container.id = arena_str(&w->kept, c.id);
	w->container.account = who(w->r)->login;
	if (container_run(w->r, &c, e) || named_container(w->r, w->container.id, &c, e)) {
		if (e->code != EINVAL) /* which is the image's fault */
			e->code = ECONNRESET;
		return -1;
	}
	w->container.node = arena_str(&w->kept, c.node);
	return 0;
}

/* Also finds the one of an earlier worker. */
int job_container_remove(struct job_worker *w, struct err *e)
{
	struct str ref = w->container.id.n ? w->container.id : w->name;
	struct container c = { 0 };

	w->container.id = STR_NONE;
	if (named_container(w->r, ref, &c, e) || (pairs_get(&c.config.labels, STR(LABEL_JOB)) &&
	                                          remove_and_wait(w->r, &c, true, true, e)))
		return e->code == ENOENT ? 0 : -1;
	return 0;
}

int job_script_start(struct job_script *s, const char *text, struct strs env, struct err *e)
{
	struct str words[] = { STR("/bin/sh"), STR("-c"), str_of(wrapper), STR("mjob"),
		               str_of(text) };
	struct exec_call call = { .config = { .cmd = { words, 5 }, .env = env } };

	job_script_close(s);
	s->fd = api_exec(s->w->r, &s->w->container, &call, e);
	if (s->fd >= 0)
		return 0;
	e->code = ECONNRESET;
	return -1;
}

void job_script_close(struct job_script *s)
{
	if (s->fd >= 0)
		close(s->fd);
	*s = (struct job_script){ .w = s->w, .fd = -1 };
}

static int cut_short(struct err *e)
{
	return err_set(e, ECONNRESET,
	               "the task gave no result: its container ended, its disk is full, or its "
	               "image lacks cat, mkdir, rm or wc");
}

/* Returns the events, or -1. */
static int await(struct job_script *s, short events, struct err *e)
{
	struct pollfd p = { .fd = s->fd, .events = events };

	do {
		if (job_worker_check(s->w, e))
			return -1;
	} while (poll(&p, 1, 500) <= 0);
	return p.revents;
}

static int input_recheck(struct job_worker *w, struct str path, struct err *e)
{
	auto_arena a = ARENA_INIT;
	auto_view t = { 0 };
	struct object_path p;

	if (object_path_parse(&a, path, &p, e) || api_view(w->r, &t, e))
		return -1;
	if (str_eq(p.login, w->job.account) || !is_public_no_more(&t, &a, path))
		return 0;
	return err_set(e, EPERM, "%.*s is no longer public; ask its owner", STR_ARG(path));
}

int job_script_feed(struct job_script *s, struct str path, const struct object *obj,
                    struct job_range range, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct objects o = { .api = api_of(s->w->r), .a = &a };
	auto_reader *from = object_open(o, s->w->job.account, obj, range.offset, range.length, e);
	int64_t checked_ms = s->w->checked_ms;
	struct str bytes = STR_NONE;
	int rc = -1;

	while (from && (bytes.n || (rc = object_next(from, &bytes, e)) > 0)) {
		int events = await(s, POLLOUT | POLLRDHUP, e);
		ssize_t n;

		if (events != POLLOUT)
			return events < 0 ? -1 : cut_short(e);
		/* As often as await() has looked at the job. */
		if (checked_ms != s->w->checked_ms && input_recheck(s->w, path, e))
			return -1;
		checked_ms = s->w->checked_ms;
		n = send(s->fd, bytes.p, bytes.n, MSG_NOSIGNAL | MSG_DONTWAIT);
		if (n < 0 && errno != EAGAIN && errno != EINTR)
			return cut_short(e);
		bytes = str_drop(bytes, (size_t)MAX(n, 0));
	}
	return rc;
}

static ssize_t stream_read(void *ctx, void *to, size_t n, struct err *e)
{
	struct job_script *s = ctx;
	ssize_t got;

	if (await(s, POLLIN, e) < 0)
		return -1;
	got = read(s->fd, to, n);
	return got > 0 ? got : cut_short(e);
}

/* The stream without the heads of Docker's frames, up to s->left bytes. */
static ssize_t output_read(void *ctx, void *to, size_t n, struct err *e)
{
	struct job_script *s = ctx;
	unsigned char head[8];
	ssize_t got;

	if (!s->left)
		return 0;
	while (!s->frame_left) {
		if (source_read_full((struct source){ stream_read, s }, head, sizeof(head), e) < 0)
			return -1;
		for (size_t i = 4; i < sizeof(head); i++)
			s->frame_left = s->frame_left << 8 | head[i];
	}
	got = stream_read(s, to, MIN(MIN(n, s->frame_left), (size_t)s->left), e);
	if (got > 0) {
		s->frame_left -= (size_t)got;
		s->left -= got;
	}
	return got;
}

struct source job_script_output(struct job_script *s)
{
	return (struct source){ output_read, s };
}

int job_script_wait(struct job_script *s, struct err *e)
{
	char head[STATUS_DIGITS + JOB_SIZE_DIGITS];

	shutdown(s->fd, SHUT_WR);
	s->left = sizeof(head);
	if (source_read_full(job_script_output(s), head, sizeof(head), e) < 0)
		return -1;
	if (!str_to_i64(str_make(head, STATUS_DIGITS), &s->status) ||
	    !str_to_i64(str_make(head + STATUS_DIGITS, JOB_SIZE_DIGITS), &s->size) || s->size < 0)
		return cut_short(e);
	s->split = s->status == STATUS_SPLIT;
	s->status %= STATUS_SPLIT;
	s->left = s->size;
	return 0;
}
