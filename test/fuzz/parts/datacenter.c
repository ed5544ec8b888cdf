#include "fuzz/parts/datacenter.h"

#include "admin/admin.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/version.h"
#include "cloud/cloud.h"
#include "codec/crypto/pubkey.h"
#include "codec/rec.h"
#include "fuzz/parts/script.h"
#include "http/private.h"
#include "image/manifest.h"
#include "image/progress.h"
#include "model/service/secrets_key.h"
#include "model/billing/billing.h"
#include "os/path.h"
#include "runtime/top.h"
#include "store/books.h"
#include "store/commands.h"
#include "store/db.h"
#include "store/lmdb.h"
#include "store/view_records.h"
#include "unit/store/authored.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>

#pragma clang diagnostic ignored "-Wunused-parameter"

#define NODE1 STR("node1")

struct datacenter dc, dc_bobs;
struct pairs dc_bobs_state;
static struct db db;
static struct api api;
static struct principal asking;
static int waits;                                     /* of the request under way */

/* --- the state --- */

static uint64_t number(void *ctx)
{
	dc.random = dc.random * 6364136223846793005u + 1442695040888963407u; /* Knuth's MMIX */
	return dc.random ^ dc.random >> 32;
}

/* What a command writes must be readable; the newest ids are noted. */
static int written(void *ctx, struct str key, struct str val, struct err *e)
{
	const struct key_kind *kind = key_kind_of(key);
	struct str *id = *key.p == 'c' ? &dc.container : *key.p == 'x' ? &dc.exec : *key.p == 'N' ? &dc.network : *key.p == 'i' ? &dc.image : NULL;
	auto_arena a = ARENA_INIT;

	HOLDS(kind, "%.*s is no key of model/keys.h", STR_ARG(key));
	if (id && val.p)
		*id = arena_str(&dc.a, str_drop(key, (size_t)str_rfind(key, '/') + 1));
	return val.p && kind->fields ? rec_decode(&a, val, kind->fields, arena_alloc(&a, kind->size), e) : 0;
}

static int run(struct str node, bool from_node, const struct command_call *call, struct str *result, struct err *e)
{
	auto_arena a = ARENA_INIT;
	int64_t events = 0;
	struct txn t;
	int rc;
	struct command_env env = { .t = &t, .a = &a, .account = call->account, .operator_ = call->operator_, .from_node = from_node, .node = node,
		.revision = dc.revision + 1, .now_ns = clock_wall_ns(), .event_n = &events, .random = number };

	MUST(txn_begin(&t, &db, e), *e);
	do
		rc = command_run(&env, (int)call->cmd, call->payload, result, e);
	while (rc && e->code == EINPROGRESS);
	if (rc) {
		HOLDS(!t.broken && !txn_set(&t).n, "%s spoils its batch: %s", command_name((int)call->cmd), e->msg);
		txn_abort(&t);
		return -1;
	}
	*result = arena_str(&dc.a, *result);
	MUST(txn_set_walk(txn_set(&t), written, NULL, e), *e);
	MUST(txn_commit(&t, (uint64_t)++dc.revision, 1, e), *e);
	return 0;
}

int dc_command(struct str node, const char *login, int cmd, const struct field *f, const void *in, struct err *e)
{
	struct command_call call = { .cmd = (uint32_t)cmd, .account = str_of(login), .operator_ = true, .payload = payload_authored(&dc.a, cmd, rec_encode_arena(&dc.a, f, in)) };
	struct str result;

	return run(node, true, &call, &result, e);
}

static struct limits books_of(const char *login)
{
	struct limits all;
	struct txn t;
	struct err e;

	MUST(txn_begin(&t, &db, &e), e);
	while (books_read(&t, str_of(login), &all, &e))
		HOLDS(e.code == EINPROGRESS, "%s", e.msg);
	txn_abort(&t);
	return all;
}

void dc_check_books(const char *login)
{
	struct limits kept = books_of(login), counted;

	books_forget(&db);
	counted = books_of(login);
	HOLDS(memcmp(&kept, &counted, sizeof kept) == 0, "the books of %s are not what its records say", login);
}

/* Events and bills outlive their account. */
static bool is_history(struct str key)
{
	return *key.p == 'e' || str_starts(key, STR(KEY_CHARGE)) || str_is(key, KEY_BILLING);
}

static struct pairs records(struct arena *a, struct str prefix, bool events)
{
	auto_view t = { 0 };
	struct pairs all = { 0 };
	struct err e;

	MUST(view_begin(api.view, &t, &e), e);
	auto_records s = view_keys(&t, prefix, &e);

	MUST(-s.failed, e);
	while (view_keys_next(&s))
		if (events || !is_history(s.key))
			pairs_add(a, &all, arena_str(a, s.key), arena_str(a, s.val));
	return all;
}

struct view *dc_view(void)
{
	return api.view;
}

struct pairs dc_state(struct arena *a)
{
	return records(a, STR(""), false);
}

struct containers dc_containers(const char *login)
{
	auto_view t = { 0 };
	struct containers all;
	struct err e;

	MUST(view_begin(api.view, &t, &e), e);
	MUST(view_list(&t, &dc.a, key_prefix(&dc.a, "c", str_of(login), STR_NONE), container_fields, sizeof *all.v, &all, &e), e);
	return all;
}

/* --- the nodes --- */

/* A node tells it again and again until it is taken. */
static void report(struct str node, const struct node_report *r)
{
	struct err e;

	MUST(dc_command(node, "", CMD_NODE_REPORT, node_report_fields, r, &e), e);
}

void dc_exit(const struct container *c, int code)
{
	report(c->node, &(struct node_report){ .id = c->id, .exited = true, .gen = c->gen, .exit_code = code, .finished.ns = dc.now_ns });
}

/* One step towards what the record wants. */
static void work_on(const struct container *c)
{
	struct node_report r = { .id = c->id, .gen = c->start_gen, .net_gen = c->net_gen, .kill_gen = c->kill_gen, .pid = 42,
		.started.ns = dc.now_ns, .error = dc.failing ? STR("it fails") : STR_NONE };

	r.killed = c->kill_gen != c->kill_done;
	if (!container_is_running(c)) {
		r.removed = c->want == WANT_REMOVED;
		r.running = !r.removed && !dc.failing;
		r.start_failed = !r.removed && dc.failing;
		r.exited = r.running && pairs_get(&c->config.labels, STR(LABEL_BUILD));
	} else if (c->want != WANT_RUNNING || c->gen != c->start_gen || c->move || (r.killed && c->kill_signal == SIGKILL)) {
		dc_exit(c, 137);
		return;
	} else {
		r.paused = c->want_paused;
		r.unpaused = !c->want_paused;
		r.networked = c->net_gen != c->net_done;
		for (size_t i = 0; dc.failing && i < c->endpoints.n; i++)
			if (!c->endpoints.v[i].joined)
				r.failed_endpoint = c->endpoints.v[i].endpoint_id;
	}
	report(c->node, &r);
}

void dc_work(void)
{
	struct pairs pending;

	for (int round = 0; !dc.slow && (pending = records(&dc.a, STR("w/"), false)).n; round++) {
		struct str node, id, account, changed;
		struct container c = { 0 };
		auto_view t = { 0 };
		struct err e;

		HOLDS(round < 10 * DC_LINES_MAX, "%.*s is never done", STR_ARG(pending.v[0].key));
		str_cut(str_drop(pending.v[0].key, 2), '/', &node, &id);
		str_cut(pending.v[0].val, '/', &account, &changed);
		MUST(view_begin(api.view, &t, &e), e);
		MUST(view_get(&t, &dc.a, key_make(&dc.a, "c", account, id, STR_NONE), container_fields, &c, &e), e);
		if (str_eq(c.node, node))
			work_on(&c);
		else
			report(node, &(struct node_report){ .id = id, .removed = true });
	}
}

/* Pulled, committed or built. */
static int image_made(const struct pull_call *call, int progress, struct err *e)
{
	struct image_put put = { .image = call->base, .refs = { &(struct str){ call->ref.p, call->ref.n }, call->ref.n != 0 } };
	struct platform here = platform_host();

	put.image.parent = call->base.id;
	put.image.id = arena_printf(&dc.a, "sha256:%016llx%048d", (unsigned long long)number(NULL), 0);
	put.image.os = here.os;
	put.image.architecture = here.architecture;
	strs_add(&dc.a, &put.image.layers, put.image.id);
	put.image.history.v = arena_more(&dc.a, put.image.history.v, put.image.history.n, sizeof *put.image.history.v);
	put.image.history.v[put.image.history.n++] = (struct image_history){ .created_by = call->created_by };
	dprintf(progress, "{\"status\":\"%.*s\"}\n%c", STR_ARG(put.image.id), PROGRESS_END);
	return dc_command(NODE1, asking.login.p, CMD_IMAGE_PUT, image_put_fields, &put, e);
}

static int top(struct arena *a, const struct top_call *q, struct err *e)
{
	auto_fd proc = open("/proc", O_PATH | O_CLOEXEC);

	return runtime_top(a, proc, &(pid_t){ getpid() }, 1, q->ps_args, &(struct top_table){ 0 }, e);
}

static int dockerfile(void)
{
	char *text = arena_cstr(&dc.a, dc.body);

	for (char *p = text; (p = strchr(p, ';'));)
		*p = '\n';
	return file_of(str_make(text, dc.body.n));
}

/* Nodes believe the api role. */
static void check_whose(const struct ipc_call *c)
{
	for (const struct field *f = c->in_fields; f && f->kind; f++) {
		const struct str *s = (const void *)((const char *)c->in + f->off);

		if (f->kind != F_STR || !s->n)
			continue;
		if (!strcmp(f->json, "account"))
			HOLDS(str_eq(*s, asking.login), "operation %d is for %.*s", c->op, STR_ARG(*s));
		if (str_is(asking.login, "alice") && (!strcmp(f->json, "id") || !strcmp(f->json, "container") || !strcmp(f->json, "exec")))
			HOLDS(!str_eq(*s, dc_bobs.container) && !str_eq(*s, dc_bobs.exec), "operation %d is done to bob's container", c->op);
	}
}

int __wrap_ipc_call(struct ipc_client *to, struct arena *a, struct ipc_call *c, struct err *e)
{
	struct command_done *done = c->out;
	const struct exec_call *x = c->in;

	check_whose(c);
	switch (c->op) {
	case OP_COMMAND:
		if (run(NODE1, false, c->in, &done->payload, e))
			return -1;
		done->revision = dc.revision;
		return 0;
	case OP_NODE_INFO:
		((struct node_info *)c->out)->quotas = true;
		return 0;
	case OP_EXEC_START:
		DC_COMMAND(NODE1, asking.login.p, CMD_EXEC_REPORT, exec, { .id = x->id, .account = x->account, .container = x->container, .started = true, .running = true });
		break;
	case OP_TOP:
		((struct text_reply *)c->out)->text = STR("{}");
		return top(a, c->in, e);
	case OP_PULL:
	case OP_COMMIT:
		return image_made(c->in, c->fds[0], e);
	case OP_BUILD_COPY:
		return image_made(&((const struct build_copy *)c->in)->commit, c->fds[0], e);
	}
	if (c->out_fds_max)
		c->out_fds[c->out_nfds++] = c->op == OP_BUILD_FILE ? dockerfile() : file_of(c->op == OP_ATTACH ? STR("") : STR("7"));
	return 0;
}

/* Each node's role is at hand. */
int __wrap_api_on(struct req *r, struct str node, int op, const struct field *f, const void *in, const struct field *of, void *out,
                  const int *fds, size_t nfds, int *got, size_t *ngot, int timeout_ms, struct err *e)
{
	return api_node(r, op, f, in, of, out, fds, nfds, got, ngot, timeout_ms, e);
}

/* --- time: nobody waits, and a client leaves when nothing happens --- */

int64_t __wrap_clock_wall_ns(void)
{
	return dc.now_ns += 1000000;
}

void __wrap_clock_sleep_ms(int ms)
{
	waits++;
}

bool __wrap_reply_client_gone(struct req *r)
{
	return waits > 1;
}

int __wrap_api_wait(struct req *r, int64_t seen, struct err *e)
{
	dc_work();
	return dc.revision > seen ? 0 : err_set(e, EPIPE, "the client has gone");
}

int64_t __wrap_view_newest(struct view *v)
{
	return dc.revision;
}

/* --- requests --- */

void __wrap_pump_add(struct pump *p, struct conn *c, int fd, int witness, struct str ahead, enum pump_mode mode)
{
	close(fd);
}

void __wrap_websocket_bridge(struct conn *c, struct str ahead, int fd, int witness, bool framed)
{
	close(fd);
}

static int authorize(struct req *r, struct err *e)
{
	r->principal = &asking;
	return r->endpoint && r->endpoint->flags & ADMIN && !asking.local ? err_set(e, ENOENT, "page not found") : 0;
}

bool __wrap_pubkey_verify(const struct pubkey *k, enum hash_alg hash, struct str message, struct str signature)
{
	return true;
}

bool __wrap_replay_first(struct replay *r, struct str signature, struct str method, struct str target, int64_t now, int64_t until)
{
	return true;
}

static struct str request_text(struct str line)
{
	auto_buf b = BUF_INIT(16 << 20);
	struct str method, target, headers, header;

	str_cut(line, ' ', &method, &line);
	str_cut(line, ' ', &headers, &dc.body);
	str_cut(headers, '\t', &target, &headers);
	buf_printf(&b, "%.*s %.*s HTTP/1.1\r\nHost: dc\r\nContent-Type: application/json\r\n", STR_ARG(method), STR_ARG(target));
	if (!str_starts(headers, STR("Transfer-Encoding")))
		buf_printf(&b, "Content-Length: %zu\r\n", dc.body.n);
	while (headers.n && str_next(&headers, '\t', &header))
		buf_printf(&b, "%.*s\r\n", STR_ARG(header));
	for (size_t i = 0; i < b.n; i++)
		b.p[i] = b.p[i] == '~' ? ' ' : b.p[i];
	buf_puts(&b, "\r\n");
	buf_str(&b, dc.body);
	return arena_str(&dc.a, buf_as_str(&b));
}

struct str dc_request(const char *login, struct str line)
{
	bool to_cloud = str_starts(line, STR("cloud "));
	struct listener door = to_cloud ? cloud_listener(&api, -1, NULL) :
		(struct listener){ .name = "docker", .endpoints = docker_endpoints, .more_endpoints = admin_endpoints,
			.authorize = authorize, .versions = true, .ctx = &api };
	struct script *c = script_new(request_text(str_drop(line, to_cloud ? 6 : 0)));
	struct req r = { .conn = &c->conn, .listener = &door, .in = BUF_INIT(2 * HTTP_HEAD_MAX), .keep = true };
	bool root = !strcmp(login, OPERATOR_ACCOUNT);
	struct err e = { 0 };
	struct str answer;

	asking = (struct principal){ .login = str_of(login), .operator_ = root, .local = root };
	waits = 0;
	request_id(&r, (unsigned char[12]){ 0 }, 0);
	if (request_read(&r, &e) == 1) {
		request_body_begin(&r);
		request_answer(&r, &e);
		HOLDS(r.status < 400 || e.msg[0] || r.status == 503, "status %d without a sentence", r.status);
	}
	answer = arena_str(&dc.a, buf_as_str(&c->heard));
	if (getenv("FUZZ_SHOW"))
		fprintf(stderr, "%d %.*s %s\n", r.status, STR_ARG(str_head(line, 100)), r.status < 300 ? "" : e.msg);
	conn_free(&c->conn);
	buf_release(&r.in);
	buf_release(&r.out);
	arena_release(&r.arena);
	return answer;
}

struct str dc_expand(struct str line)
{
	const struct str ids[] = { dc.container, dc.exec, dc.network, dc.image, dc_bobs.container, dc_bobs.exec, dc_bobs.network, dc_bobs.image };
	auto_buf b = BUF_INIT(1 << 20);
	struct str before;

	while (str_cut(line, '$', &before, &line)) {
		ptrdiff_t which = line.n ? str_find(STR("cxniCXNI"), *line.p) : -1;

		buf_str(&b, before);
		buf_str(&b, which < 0 ? STR("$") : ids[which]);
		line = str_drop(line, which >= 0);
	}
	buf_str(&b, before);
	return arena_str(&dc.a, buf_as_str(&b));
}

/* --- the beginning --- */

static void must_do(const char *login, const char *line)
{
	struct str answer = dc_request(login, str_of(line));

	HOLDS(str_starts(answer, STR("HTTP/1.1 2")), "%s: %.*s", line, STR_ARG(answer));
}

static void open_state(void)
{
	static struct arena keys;
	static struct privkey ca;
	static struct secrets_key key;
	char dir[] = "/dev/shm/triton-fuzz-XXXXXX", boot[64];
	auto_fd above = open("/dev/shm", O_PATH | O_CLOEXEC);
	struct err e = { 0 };

	HOLDS(mkdtemp(dir) && !db_boot_id(boot, &e) && !db_open(&db, dir, boot, &e) && !db_ready(&db, &e), "%s: %s", dir, e.msg);
	privkey_generate_p256(&keys, &ca);
	secrets_key_derive(&keys, &ca, &key);
	api = (struct api){ .sealer = &key.sealer, .view = view_open(dir, 0, &e), .node_id = NODE1, .datacenter = STR("dc1"), .data_dir = STR("/data"), .peer_endpoint = STR("dc:1"),
		.docker_endpoint = STR("dc:2376") };
	MUST(path_remove_tree(above, strrchr(dir, '/') + 1, &e), e);
}

static void add_tenant(const char *login)
{
	DC_COMMAND(NODE1, "", CMD_ACCOUNT_PUT, account_put, { .account = { .login = str_of(login), .limits = { 1000, 1ll << 40, 1ll << 44, 0, 0, 0 } } });
	must_do(login, "POST /images/create?fromImage=busybox&tag=latest");
}

static void populate(void)
{
	struct node n = { .id = NODE1, .name = NODE1, .cpus = 4, .memory = 16ll << 30, .disk = 1ll << 40, .records = triton_records };
	struct err e;

	dc.now_ns = 1800000000000000000;
	DC_COMMAND(NODE1, "", CMD_CLUSTER_INIT, cluster_init, { .cluster.name = STR("dc1"), .node = n });
	add_tenant("bob");
#define LABELS "\"Labels\":{\"secret\":\"" BOBS_SECRET "\"}"
	must_do("bob", "POST /networks/create {\"Name\":\"bobnet\"," LABELS "}");
	must_do("bob", "POST /volumes/create {\"Name\":\"bobvol\"," LABELS "}");
	must_do("bob", "POST /containers/create?name=bobs {\"Image\":\"busybox\",\"Cmd\":[\"sh\"]," LABELS ",\"ExposedPorts\":{\"80/tcp\":{}},\"HostConfig\":{"
		"\"NetworkMode\":\"bobnet\",\"IpcMode\":\"shareable\",\"Binds\":[\"bobvol:/v\"],\"PortBindings\":{\"80/tcp\":[{\"HostPort\":\"8080\"}]}}}");
	must_do("bob", "POST /containers/bobs/start");
	must_do("bob", "POST /containers/bobs/exec {\"Cmd\":[\"" BOBS_SECRET "\"]}");
	must_do("bob", "POST /commit?container=bobs&repo=bobs");
	dc_work();
	n.id = n.name = STR("node2");
	n.memory /= 2;
	MUST(dc_command(n.id, "", CMD_NODE_REGISTER, node_fields, &n, &e), e);
	dc_bobs_state = dc_state(&dc.a);
	dc_bobs = dc;
	add_tenant("alice");
	must_do(OPERATOR_ACCOUNT, "POST /triton/v1/accounts/alice/keys {\"key\":\"ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIE03duQQgvgjG6XwxScW1siiQX24xnArNjR4fmwML1rh k\"}");
}

static void restore(const struct pairs *all)
{
	struct txn t;
	struct err e;

	MUST(txn_begin(&t, &db, &e), e);
	books_forget(&db);
	mdb_drop(t.mdb, db.dbi, 0);
	for (size_t i = 0; i < all->n; i++) {
		MDB_val key = lmdb_val(all->v[i].key), val = lmdb_val(all->v[i].val);

		HOLDS(mdb_put(t.mdb, db.dbi, &key, &val, MDB_APPEND) == 0, "the first state cannot be written");
	}
	MUST(txn_commit(&t, (uint64_t)dc.revision, 1, &e), e);
}

void dc_begin(void)
{
	static struct datacenter first;
	static struct pairs all;

	if (all.n) {
		arena_release(&dc.a);
	} else {
		signal(SIGPIPE, SIG_IGN);
		log_open("fuzz", 2, LOG_FATAL);
		open_state();
		populate();
		all = records(&dc.a, STR(""), true);
		first = dc;
	}
	dc = first;
	dc.a = ARENA_INIT;
	for (int i = 0; i < ANSWERS; i++)
		api.lists.v[i].revision = 0;
	if (db.applied != (uint64_t)dc.revision)
		restore(&all);
}
