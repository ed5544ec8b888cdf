#include "tool/import/transfer.h"

#include "base/clock.h"
#include "base/rand.h"
#include "codec/tar.h"
#include "os/fd.h"
#include "portable/client.h"
#include "tool/import/helper.h"
#include "tool/table.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/param.h>

#define PROGRAM_MAX (64 << 20)
#define OUTPUT_MAX  (2 << 20)
#define SILENCE_MS  1800000
#define WAIT        "['/triton','import-helper','wait']"

/* --- helpers --- */

static bool is_program_for(const char *path, const char *cpu)
{
	auto_fd fd = open(path, O_RDONLY | O_CLOEXEC);
	unsigned char elf[20];

	return fd >= 0 && fd_read_full(fd, elf, sizeof elf) == sizeof elf &&
	       memcmp(elf, "\177ELF", 4) == 0 && same(cpu, elf[18] == 183 ? "arm64" : "amd64");
}

int helper_choose(const struct import *im, struct daemon *g, struct err *e)
{
	if (!CLIENT_BUILD && is_program_for("/proc/self/exe", g->cpu))
		g->program = "/proc/self/exe";
	EACH_IN (path, im->programs)
		if (is_program_for(path, g->cpu))
			g->program = path;
	return g->program ? 0
	                  : err_set(e, ENOEXEC,
	                            "copying needs triton for Linux on %s, the CPU of %s; name "
	                            "that file of the release with --helper",
	                            g->cpu, g->name);
}

static int append(void *buf, const void *p, size_t n, struct err *e)
{
	buf_add(buf, p, n);
	return buf_ok(buf) ? 0 : err_set(e, EFBIG, "it is too large");
}

/* The image has no name, which no registry could then answer for. Containers inherit its label. */
static const char *helper_image(struct import *im, struct daemon *g, struct err *e)
{
	auto_buf archive = BUF_INIT(PROGRAM_MAX), program = BUF_INIT(PROGRAM_MAX);
	auto_fd fd = g->helper_image ? -1 : open(g->program, O_RDONLY | O_CLOEXEC);
	struct tar_writer tar = { append, &archive, 0, 0 };
	const char *last;
	ssize_t n;

	if (g->helper_image)
		return g->helper_image;
	if (fd < 0 || (n = fd_read_full(fd, buf_reserve(&program, PROGRAM_MAX), PROGRAM_MAX)) < 0)
		return err_sys_null(e, "read %s", g->program);
	if (tar_write_file(&tar, "triton", 0755, str_make(program.p, (size_t)n), e) ||
	    tar_write_end(&tar, e) ||
	    !(last = daemon_load(
		      g,
		      TEXT("/images/create?fromSrc=-&platform=linux/%s&changes=LABEL+%s%%3D%s",
	                   g->cpu, LABEL_HELPER, im->key),
		      buf_as_str(&archive), e)))
		return err_wrap_null(e, "the helper's image on %s", g->name);
	return g->helper_image = json_text(doc_parse(last), "status");
}

/* `host_config` holds members of an object, without its braces. */
static const char *helper_start(struct import *im, struct daemon *g, const char *env,
                                const char *host_config, struct err *e)
{
	const char *image = helper_image(im, g, e), *id = NULL;

	if (image)
		id = daemon_create(g, "/containers/create",
		                   JSON("{'Image':'%s','Cmd':" WAIT ",'Env':%s,'HostConfig':{%s,"
		                        "'NetworkMode':'none','AutoRemove':true}}",
		                        image, env, host_config),
		                   e);
	if (!id || !daemon_post(g, TEXT("/containers/%s/start", id), "", e))
		return err_wrap_null(e, "the helper on %s", g->name);
	return id;
}

/* An exec that was created but never started stays in the list. */
static bool is_in_use(struct daemon *g, const char *container_path, struct err *e)
{
	JSON_EACH (id, json_at(daemon_get(g, e, "%s/json", container_path), "ExecIDs"))
		if (json_is(daemon_get(g, e, "/exec/%s/json", url_escaped(id->text)), "Running",
		            "true"))
			return true;
	return false;
}

/* Removes the helpers' objects of one kind. A filter is not enough: a daemon may ignore it. */
static int remove_all(struct import *im, struct daemon *g, const char *kind, const char *listing,
                      bool first, struct err *e)
{
	const char *filters = url_escaped(JSON("{'label':['" LABEL_HELPER "=%s']}", im->key));
	const struct json *all = daemon_get(g, e, "/%s%s?all=1&filters=%s", kind, listing, filters);

	JSON_EACH (o, all) {
		const char *path = TEXT("/%s/%s", kind, url_escaped(json_text(o, "Id")));

		if (!same(json_text(*listing ? o : json_at(o, "Spec"), "Labels/" LABEL_HELPER),
		          im->key))
			continue;
		if (first && is_in_use(g, path, e))
			return err_set(
				e, EBUSY,
				"another import is using %s; if not, remove the container %.12s",
				g->name, json_text(o, "Id"));
		/* Swarm removes the container of a task in the background. */
		for (int tries = 100;
		     !daemon_delete(g, e, "%s?force=%d", path, *kind == 'c') && e->code != ENOENT;
		     clock_sleep_ms(100))
			if (e->code != EEXIST || !--tries)
				return err_wrap(e, "remove a helper from %s", g->name);
	}
	return all ? 0 : -1;
}

int helpers_remove(struct import *im, bool first, struct err *e)
{
	struct daemon *manager = im->sources.v[0];
	int rc = json_is(manager->info, "Swarm/ControlAvailable", "true") &&
	         remove_all(im, manager, "services", "", false, e);

	for (size_t i = 0; i <= im->sources.n && !(rc && first); i++) {
		struct daemon *g = i < im->sources.n ? im->sources.v[i] : &im->here;

		rc |= remove_all(im, g, "containers", "/json", first && g != &im->here, e) ||
		      remove_all(im, g, "images", "/json", false, e);
	}
	return -rc;
}

/* --- their streams --- */

static void take_line(struct stream *s)
{
	const char *line = arena_cstr(&doc_arena, buf_as_str(&s->line));
	const struct json *report;

	buf_release(&s->line);
	if (*line != '{') {
		snprintf(s->said, sizeof s->said, "%s", line);
		return;
	}
	report = doc_parse(line);
	s->done = json_int(report, "done") & (INT64_MAX >> 16); /* so that sums cannot overflow */
	s->total = json_int(report, "total") & (INT64_MAX >> 16);
	s->sent = json_int(report, "sent") & (INT64_MAX >> 16);
	s->idle = json_is(report, "idle", "true");
}

int stream_feed(struct stream *s, struct str bytes, struct err *e)
{
	while (bytes.n) {
		struct str piece = str_head(bytes, s->left ?: 1);
		const unsigned char *h = s->header;

		bytes = str_drop(bytes, piece.n);
		if (!s->left) {
			s->header[s->header_n++] = (unsigned char)*piece.p;
			s->header_n %= sizeof s->header;
			if (!s->header_n)
				s->left = (size_t)h[4] << 24 |
				          (size_t)(h[5] << 16 | h[6] << 8 | h[7]);
			continue;
		}
		s->left -= piece.n;
		if (h[0] == 1 && (s->peer ? conn_write_all(s->peer->conn, piece.p, piece.n, e)
		                          : append(&s->out, piece.p, piece.n, e)))
			return -1;
		for (size_t i = 0; h[0] != 1 && i < piece.n; i++)
			if (piece.p[i] == '\n')
				take_line(s);
			else
				buf_char(&s->line, piece.p[i]);
	}
	return 0;
}

/* Returns 1, or 0 at the end. */
static int stream_read(struct stream *s, struct err *e)
{
	static char bytes[256 << 10];
	ssize_t n = s->conn->ops->read(s->conn, bytes, sizeof bytes, e);

	return n <= 0 ? (int)n : stream_feed(s, str_make(bytes, (size_t)n), e) ?: 1;
}

static int stream_open(struct stream *s, struct daemon *g, const char *helper, const char *words,
                       struct err *e)
{
	struct str ahead;

	s->out = BUF_INIT(OUTPUT_MAX);
	s->line = BUF_INIT(ERR_MSG_MAX);
	s->conn = daemon_exec(g, helper, JSON("['/triton','import-helper',%s]", words), &ahead, e);
	return s->conn ? stream_feed(s, ahead, e) : -1;
}

static void stream_close(struct stream *s)
{
	conn_free(s->conn);
	s->conn = NULL;
	buf_release(&s->out);
	buf_release(&s->line);
}

static const char *helper_run(struct daemon *g, const char *helper, const char *words,
                              struct err *e)
{
	struct stream s = { 0 };
	int rc = stream_open(&s, g, helper, words, e) ?: 1;
	struct str out;

	while (rc == 1)
		rc = stream_read(&s, e);
	out = arena_str(&doc_arena, buf_as_str(&s.out));
	stream_close(&s);
	if (rc == 0 && (!str_starts(out, STR("ok ")) || !str_ends(out, STR("\n"))))
		rc = err_set(e, EIO, "%s",
		             *s.said ? s.said : TEXT("the helper failed: %.200s", out.p));
	return rc ? NULL : TEXT("%.*s", (int)out.n - 4, out.p + 3);
}

const struct json *tasks_of(struct daemon *g, const char *service, struct err *e)
{
	return daemon_get(g, e, "/tasks?filters=%s",
	                  url_escaped(JSON("{'service':['%s']}", service)));
}

static const char *await_container(struct import *im, const char *service, struct err *e)
{
	const char *why = "";

	for (int64_t deadline = clock_mono_ms() + im->timeout_ms; clock_mono_ms() < deadline;) {
		JSON_EACH (task, tasks_of(im->sources.v[0], service, e)) {
			if (json_is(task, "Status/State", "running"))
				return json_text(task, "Status/ContainerStatus/ContainerID");
			why = json_text(task, "Status/Err");
		}
		if (import_wait(100, e))
			return NULL;
	}
	return err_set_null(e, ETIMEDOUT, "the task that reads it did not start: %s", why);
}

/* Swarm gives a secret only to a task. Its output is not logged, since it comes from an exec. */
const char *secret_fetch(struct import *im, const struct item *secret, struct err *e)
{
	struct daemon *manager = im->sources.v[0], *g = secret->hosts.v[0];
	const char *spec =
		JSON("{'Labels':{'" LABEL_HELPER
	             "':'%s'},'TaskTemplate':{'ContainerSpec':{'Image':'%s','Command':" WAIT
	             ",'StopSignal':'SIGKILL','Secrets':[{'SecretID':'%s','SecretName':'%s','File':"
	             "{'Name':'secret','UID':'0','GID':'0','Mode':256}}]},'Placement':{'"
	             "Constraints':['node.id==%s']}}}",
	             im->key, helper_image(im, g, e) ?: "", secret->id, secret->name,
	             json_text(g->info, "Swarm/NodeID"));
	const char *service, *id, *data = NULL;

	if (!g->helper_image || !(service = daemon_create(manager, "/services/create", spec, e)))
		return NULL;
	if ((id = await_container(im, service, e)))
		data = helper_run(g, url_escaped(id), JSON("'print','/run/secrets/secret'"), e);
	daemon_delete(manager, &(struct err){ 0 }, "/services/%s", service);
	return data;
}

/* --- trees --- */

/* A volume's home must be a node on which its first service may run. */
static const char *placement_of(const struct app *app, const struct tree *t)
{
	const struct json *constraints = NULL;
	struct texts env = { 0 };

	if (t->item->hosts.n > 1)
		return JSON("['constraint:node==%s']", t->host->node);
	EACH_IN (user, app->items)
		EACH_IN (need, user->needs)
			if (need == t->item && t->item->kind == VOLUME && !json_first(constraints))
				constraints = json_at(user->request, CONSTRAINTS);
	JSON_EACH (c, constraints) {
		struct constraint rule = constraint_parse(c->text);

		if (begins(rule.key, "node.labels.") || same(rule.key, "node.hostname"))
			APPEND(&env,
			       TEXT("constraint:%s%s%s",
			            rule.key[5] == 'l' ? rule.key + strlen("node.labels.") : "node",
			            rule.equal ? "==" : "!=", rule.value));
	}
	return texts_json(env);
}

static const char *base_name(const struct tree *t)
{
	return strrchr(t->item->name, '/') + 1;
}

static const char *volume_mount(const char *name, const char *target, bool read_only)
{
	return JSON("{'Type':'volume','Source':'%s','Target':'%s','ReadOnly':%s,'VolumeOptions':{'"
	            "NoCopy':true}}",
	            name, target, JSON_BOOL_ARG(read_only));
}

static const char *mount_of(const struct tree *t, bool sender)
{
	const char *name = t->item->name;

	if (t->item->kind == VOLUME)
		return volume_mount(name, t->dir, sender);
	if (sender)
		return JSON("{'Type':'bind','Source':'%s','Target':'%s/" HELPER_ENTRY
		            "','ReadOnly':true}",
		            name, t->dir);
	return JSON("{'Type':'bind','Source':'%.*s','Target':'%s','BindOptions':{'CreateMountpoint'"
	            ":true}}",
	            (int)(base_name(t) - name), name, t->dir);
}

static const struct json *containers_of(struct daemon *g, const struct item *service)
{
	const char *filters = JSON("{'label':['com.docker.swarm.service.id=%s']}", service->id);

	return daemon_get(g, &(struct err){ 0 }, "/containers/json?all=1&filters=%s",
	                  url_escaped(filters));
}

/* Swarm deletes the anonymous volumes of a task that ends, unless another container has them. */
static void hold_anonymous(struct daemon *g, const struct app *app, struct texts *mounts)
{
	EACH_IN (it, app->items)
		JSON_EACH (c, it->kind == SERVICE ? containers_of(g, it) : NULL)
			JSON_EACH (m, json_at(c, "Mounts"))
				if (str_is_hex(str_of(json_text(m, "Name")), 64))
					APPEND(mounts, volume_mount(json_text(m, "Name"),
					                            TEXT("/held/%s",
					                                 rand_hex(&doc_arena, 8).p),
					                            true));
}

static int start_sender(struct import *im, const struct app *app, struct daemon *g,
                        struct trees *trees, struct err *e)
{
	struct texts mounts = { 0 };
	const char *id;

	EACH_IN (t, *trees)
		if (t->host == g)
			APPEND(&mounts, mount_of(t, true));
	hold_anonymous(g, app, &mounts);
	if (!mounts.n)
		return 0;
	id = helper_start(im, g, "[]",
	                  JSON("'Mounts':[%s],'CapDrop':['ALL'],'CapAdd':['DAC_OVERRIDE','LEASE'],"
	                       "'SecurityOpt':['label=disable']",
	                       texts_join(mounts, ',')),
	                  e);
	EACH_IN (t, *trees)
		if (t->host == g)
			t->sender = id;
	return id ? 0 : -1;
}

/* The trees of one placement share a helper, and so their home. */
static int start_receiver(struct import *im, const char *placement, struct trees *trees,
                          struct err *e)
{
	struct texts mounts = { 0 };
	const char *id;

	EACH_IN (t, *trees)
		if (same(t->placement, placement))
			APPEND(&mounts, mount_of(t, false));
	id = helper_start(im, &im->here, placement, JSON("'Mounts':[%s]", texts_join(mounts, ',')),
	                  e);
	EACH_IN (t, *trees)
		if (same(t->placement, placement))
			t->receiver = id;
	return id ? 0 : -1;
}

static const char *words_for(const struct tree *t, const char *verb)
{
	return t->item->kind == BIND ? JSON("'%s','%s','%s'", verb, t->dir, base_name(t))
	                             : JSON("'%s','%s'", verb, t->dir);
}

static int tree_failed(const struct tree *t, struct err *e)
{
	return err_wrap(e, "%s %s", kind_names[t->item->kind], t->item->name);
}

const char *tree_run(struct import *im, const struct tree *t, const char *verb, struct err *e)
{
	const char *answer = helper_run(&im->here, t->receiver, words_for(t, verb), e);

	if (!answer)
		tree_failed(t, e);
	return answer;
}

static struct trees trees_of(const struct app *app)
{
	struct trees trees = { 0 };

	EACH_IN (it, app->items) {
		EACH_IN (host, it->hosts) {
			struct tree *t = arena_new(&doc_arena, struct tree);

			*t = (struct tree){ it, host, .dir = TEXT("/trees/%zu", trees.n) };
			t->placement = placement_of(app, t);
			if (it->kind == VOLUME || it->kind == BIND)
				APPEND(&trees, t);
		}
	}
	return trees;
}

static const char *inspect_words(const struct tree *t)
{
	return JSON("'inspect','%s','%s'", t->dir, t->item->kind == BIND ? HELPER_ENTRY : ".");
}

static void inspect_on(struct import *im, const struct app *app, struct daemon *g,
                       struct trees *trees)
{
	const char *helper = NULL, *obstacle;
	struct err e;
	bool started = start_sender(im, app, g, trees, &e) == 0;

	EACH_IN (t, *trees) {
		if (t->host != g)
			continue;
		helper = t->sender;
		obstacle = started ? helper_run(g, helper, inspect_words(t), &e) : NULL;
		if (!obstacle || *obstacle)
			PROBLEM(t->item, "%s", obstacle ?: e.msg);
	}
	if (helper)
		daemon_delete(g, &e, "/containers/%s?force=1", helper);
}

void trees_inspect(struct import *im, const struct app *app)
{
	struct trees trees = trees_of(app);

	EACH_IN (g, im->sources)
		if (trees.n)
			inspect_on(im, app, g, &trees);
}

/* Only its own images go: another import may be running. dockerd may still be removing a helper. */
void inspection_end(struct import *im)
{
	struct err e;

	EACH_IN (g, im->sources) {
		for (int tries = 100;
		     g->helper_image &&
		     !daemon_delete(g, &e, "/images/%s", url_escaped(g->helper_image)) &&
		     e.code == EEXIST && --tries;)
			clock_sleep_ms(100);
		g->helper_image = NULL;
	}
}

int trees_open(struct import *im, const struct app *app, struct trees *trees, struct err *e)
{
	const char *found;

	*trees = trees_of(app);
	EACH_IN (g, im->sources)
		if (start_sender(im, app, g, trees, e))
			return -1;
	EACH_IN (t, *trees) {
		if ((!t->receiver && start_receiver(im, t->placement, trees, e)) ||
		    !(found = tree_run(im, t, "look", e)))
			return -1;
		t->found = *found - '0';
	}
	return 0;
}

/* Whichever helper has failed has said why, but perhaps that has not been read yet. */
static int relay_failed(struct tree *t, struct err *e)
{
	const char *said;

	for (struct stream *s = &t->from; s <= &t->to; s++) {
		s->peer = NULL;
		s->conn->timeout_ms = 1000;
		for (int reads = 100;
		     reads && !*t->to.said && stream_read(s, &(struct err){ 0 }) == 1;)
			reads--;
	}
	said = *t->to.said ? t->to.said : t->from.said;
	err_set(e, EIO, "%s%s", *said ? said : "the connection to a helper was lost",
	        strstr(said, "no room") || strstr(said, "Quota")
	                ? "; if that is its quota, create it again with -o size="
	                : "");
	return tree_failed(t, e);
}

static void show_progress(const struct trees *trees)
{
	static int64_t shown_ms;
	int64_t done = 0, total = 0, now = clock_mono_ms();
	bool terminal = isatty(STDERR_FILENO);

	shown_ms = shown_ms ?: now;
	if (now - shown_ms < (terminal ? 250 : 10000))
		return;
	shown_ms = now;
	EACH_IN (t, *trees) {
		done += t->from.done;
		total += MAX(t->from.total, t->from.done);
	}
	fprintf(stderr, "  %s of %s%s", table_size(&doc_arena, done).p,
	        table_size(&doc_arena, total).p, terminal ? "\033[K\r" : "\n");
}

/* Until every sender waits for an order. The two ends of a copy take turns, so writes may block. */
static int relay(struct trees *trees, struct err *e)
{
	struct pollfd *p = arena_new_n(&doc_arena, struct pollfd, 2 * trees->n);
	int64_t heard_ms = clock_mono_ms();

	for (;;) {
		bool busy = false, pending = false;

		for (size_t i = 0; i < 2 * trees->n; i++) {
			struct tree *t = trees->v[i / 2];
			struct stream *s = i % 2 ? &t->to : &t->from;

			if (!t->skipped && (p[i].revents || s->conn->ops->pending(s->conn))) {
				if (stream_read(s, e) != 1)
					return relay_failed(t, e);
				pending |= s->conn->ops->pending(s->conn);
				heard_ms = clock_mono_ms();
			}
			p[i] = (struct pollfd){ t->skipped ? -1 : s->conn->fd, POLLIN, 0 };
			busy |= !t->skipped && !t->from.idle;
		}
		if (!busy)
			return 0;
		if (clock_mono_ms() - heard_ms > SILENCE_MS)
			return err_set(e, ETIMEDOUT, "the copy has stalled");
		if (import_wait(0, e))
			return -1;
		show_progress(trees);
		poll(p, (nfds_t)(2 * trees->n), pending ? 0 : 1000);
	}
}

/* Containers are created before the copy is published, and the sources of their binds must exist.
 */
static int reserve_sources(struct import *im, const struct tree *t, struct err *e)
{
	EACH_IN (it, t->item->app->items) {
		const char *below, *kind;

		if (it->kind != BIND || !path_within(it->name, t->item->name))
			continue;
		below = it->name + strlen(t->item->name);
		kind = helper_run(t->host, t->sender,
		                  JSON("'kind','%s/" HELPER_ENTRY "%s'", t->dir, below), e);
		if (!kind ||
		    !helper_run(&im->here, t->receiver,
		                JSON("'%s','%s','%s%s'", same(kind, "file") ? "file" : "directory",
		                     t->dir, base_name(t), below),
		                e))
			return -1;
	}
	return 0;
}

int trees_connect(struct import *im, struct trees *trees, struct err *e)
{
	EACH_IN (t, *trees) {
		if (t->skipped)
			continue;
		if (reserve_sources(im, t, e) ||
		    stream_open(&t->to, &im->here, t->receiver, words_for(t, "receive"), e))
			return tree_failed(t, e);
		t->from.peer = &t->to;
		if (stream_open(&t->from, t->host, t->sender, JSON("'send','%s'", t->dir), e))
			return tree_failed(t, e);
		t->to.peer = &t->from;
	}
	return relay(trees, e);
}

int trees_pass(struct trees *trees, bool last, int64_t *sent, struct err *e)
{
	EACH_IN (t, *trees) {
		t->from.idle = false;
		if (!t->skipped &&
		    conn_write_all(t->from.conn, last ? HELPER_LAST : HELPER_PASS, 1, e))
			return relay_failed(t, e);
	}
	if (relay(trees, e))
		return -1;
	*sent = 0;
	EACH_IN (t, *trees)
		*sent += t->from.sent;
	return 0;
}

void trees_close(struct import *im, struct trees *trees)
{
	struct err e;

	EACH_IN (t, *trees) {
		stream_close(&t->from);
		stream_close(&t->to);
	}
	EACH_IN (g, im->sources)
		remove_all(im, g, "containers", "/json", false, &e);
	remove_all(im, &im->here, "containers", "/json", false, &e);
}
