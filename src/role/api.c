#include "role/api.h"

#include "admin/admin.h"
#include "admin/intents.h"
#include "admin/node/regroup.h"
#include "admin/project/operations.h"
#include "api/audit.h"
#include "api/auth/credentials.h"
#include "api/object/objects.h"
#include "api/object/transfer.h"
#include "api/auth/revocation.h"
#include "api/job/jobs.h"
#include "api/background.h"
#include "api/problem/alerts.h"
#include "api/service/kept_logs.h"
#include "api/volume/default_snapshots.h"
#include "api/volume/deploy_snapshots.h"
#include "api/volume/migrations.h"
#include "api/volume/restores.h"
#include "api/volume/volume_snapshots.h"
#include "base/agreed_time.h"
#include "base/clock.h"
#include "base/fd.h"
#include "base/log.h"
#include "cloud/client.h"
#include "cloud/cloud.h"
#include "codec/crypto/privkey.h"
#include "codec/rec.h"
#include "codec/crypto/x509.h"
#include "docker/docker.h"
#include "http/body_budget.h"
#include "http/tls.h"
#include "ipc/spawn.h"
#include "manta/manta.h"
#include "manta/s3/s3.h"
#include "model/node/node_kind.h"
#include "role/confine.h"
#include "role/front.h"
#include "web/certificate.h"
#include "web/portal.h"
#include "role/guest_sockets.h"
#include "web/metrics.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/sysinfo.h>
#include <unistd.h>

#define CONNECTIONS_MAX   4096
#define CONNECTIONS_ADDR  1024                        /* of one client address */
#define DRAIN_MS          3000
#define VIEW_TIMEOUT_MS   30000
#define MEMORY_LEAST      (2ull << 30)
#define BODIES_PART       42                          /* of that memory: decoded, a body takes up to 32 times its length (codec/json.c) */

/* --- channels ----------------------------------------------------------------------------------------- */

static void on_state_event(void *ctx, struct ipc_msg *m)
{
	auto_arena a = ARENA_INIT;
	struct revision rev = { 0 };
	struct err e;

	if (m->op != OP_REVISION || rec_decode(&a, m->body, revision_fields, &rev, &e))
		return;
	agreed_time_set(rev.booted_ns, rev.alone);
	((struct api *)ctx)->alone = rev.alone;
	view_notify(((struct api *)ctx)->view, rev.n);
}

static void on_serve_event(void *ctx, struct ipc_msg *m)
{
	struct api *api = ctx;
	auto_arena a = ARENA_INIT;
	struct channel ch = { 0 };
	struct err e;
	int fd;

	if (m->op != OP_CHANNEL || rec_decode(&a, m->body, channel_fields, &ch, &e) || (fd = ipc_msg_take(m, 0)) < 0)
		return;
	if (ch.role == ROLE_STATE)
		ipc_client_arm(api->state, fd);
	else if (ch.role == ROLE_BLOB)
		ipc_client_arm(api->blob, fd);
	else if (ch.role == ROLE_NODE)
		ipc_client_arm(api->node, fd);
	else if (ch.role == ROLE_PEER)
		ipc_client_arm(api->peer, fd);
	else
		close(fd);
}

/* --- starting ----------------------------------------------------------------------------------------- */

static int portal_object(struct req *r, struct err *e)
{
	return manta_serve(r, arena_printf(&r->arena, "/%.*s", STR_ARG(req_var(r, "path"))), e);
}

/* What the portal's page needs in its own origin, beside CloudAPI. No login begins with a dash. */
static const struct listener_mount *portal_mounts(struct api *api, const struct listener *docker_api)
{
	static const struct endpoint objects[] = { { GET | PUT | POST | DELETE, "/{path...}", portal_object, 0, "", NULL }, { 0 } };
	static struct listener portal, docker, manta;
	static const struct listener_mount mounts[] = { { "/", &portal }, { "/--portal", &portal }, { "/--docker", &docker }, { "/--manta", &manta }, { 0 } };

	portal = manta = portal_listener(api);
	manta.endpoints = objects;                    /* public ones need the token too, so no link can open an object in this origin */
	docker = *docker_api;
	return mounts;
}

static struct tls_identity *cloudapi_identity(struct api *api, struct arena *a, struct str cert, struct str key, const char *address, struct err *e)
{
	struct tls_identity *tls = tls_identity_new(cert, key, e);
	struct str public_cert = front_file(a, "public-cert"), public_key = front_file(a, "public-key");
	struct err why = { 0 };

	if (!tls)
		return NULL;
	portal_tls_init(api, a, tls, cert, str_of(address));
	if (public_cert.p && portal_tls_add_public(api, a, tls, public_cert, public_key, &why))
		log_failed("cannot use --tls-cert", &why); /* it has changed since serve checked it */
	secret_wipe((char *)public_key.p, public_key.n);
	return tls;
}

static background_scan_fn *const scanners[] = { jobs_scan, kept_logs_scan, migrations_scan, restores_scan, standbys_scan, volume_snapshots_scan, default_snapshots_scan, default_retention_scan, door_certificate_scan, credentials_scan, alerts_scan, deploy_snapshots_scan, operations_scan, intents_scan, regrouping_scan, NULL };
static background_scan_fn *const worker_scanners[] = { migrations_scan, NULL };

static int listeners(struct server *s, struct api *api, const struct tls_identity *tls, const struct tls_identity *cloud_tls,
		     const struct tls_identity *store_tls, struct err *e)
{
	const struct listener docker = { .name = "docker", .fd = spawn_fd("docker", 0), .tls = tls, .endpoints = docker_endpoints,
		.more_endpoints = admin_endpoints, .authorize = authorize_docker, .headers = docker_headers, .versions = true, .ctx = api };
	const struct listener local = { .name = "local", .fd = spawn_fd("unix", 0), .endpoints = docker_endpoints,
		.more_endpoints = admin_endpoints, .authorize = authorize_local, .headers = docker_headers, .versions = true, .ctx = api };

	const struct listener operation = { .name = "operation", .endpoints = docker_endpoints, .more_endpoints = admin_endpoints,
		.authorize = authorize_operation, .ctx = api };
	const struct listener manta = manta_listener(api, spawn_fd("manta", 0), store_tls);
	const struct listener metrics = metrics_listener(api, spawn_fd("metrics", 0), tls);
	static struct replay replay = REPLAY_INIT;
	struct listener cloudapi;

	api->replay = &replay;
	operation_drivers_init(api, s, server_door(&operation));
	cloudapi = cloud_listener(api, spawn_fd("cloudapi", 0), cloud_tls);
	cloudapi.mounts = portal_mounts(api, &docker);
	if (docker.fd >= 0 && server_listen(s, &docker, e))
		return -1;
	if (cloudapi.fd >= 0 && server_listen(s, &cloudapi, e))
		return -1;
	if (metrics.fd >= 0 && server_listen(s, &metrics, e))
		return -1;
	if (manta.fd >= 0 && server_listen(s, &manta, e))
		return -1;
	return server_listen(s, &local, e);
}

/* The Manta listener serves S3 too, by a route that is not in its table. */
static void on_answer(struct req *r)
{
	const char *api = r->listener->name;

	if (strcmp(api, "manta") == 0 && ((r->endpoint && r->endpoint != r->listener->endpoints) || s3_is_signed(r)))
		api = "s3";
	audit_request(r, api);
}

static int64_t expiry_of(struct str pem)
{
	auto_arena a = ARENA_INIT;
	struct err ignored;
	struct x509 cert;
	struct str der;

	return x509_from_pem(&a, pem, &der, &ignored) || x509_parse(&a, der, &cert, &ignored) ? 0 : cert.not_after;
}

static int api_start(struct api *api, char **argv, struct server **server, struct err *e)
{
	static struct arena a;
	struct ipc_client *serve;
	struct tls_identity *tls = NULL, *cloud_tls = NULL, *store_tls = NULL;
	int data = open(argv[1], O_PATH | O_CLOEXEC);
	unsigned uid = (unsigned)strtoul(argv[4], NULL, 10);
	struct str cert = front_file(&a, "cert"), key = front_file(&a, "key"), former_ca = front_file(&a, "former-ca");
	char state_dir[4096];

	*api = (struct api){ .data_dir = str_of(argv[1]), .node_id = str_of(argv[2]), .datacenter = str_of(argv[3]),
		.docker_endpoint = str_of(argv[5]), .peer_endpoint = str_of(argv[6]), .ca_pem = front_file(&a, "ca"), .start_ns = clock_mono_ns() };
	api->client_cas = arena_printf(&a, "%.*s%.*s", STR_ARG(former_ca), STR_ARG(api->ca_pem));
	api->sealer = (const struct sealer *)front_file(&a, "sealer").p;
	api->worker = data_dir_is_workers(data);
	if (!api->worker) {
		tls = tls_identity_new(cert, key, e);
		store_tls = tls_identity_new(cert, key, e);
		cloud_tls = cloudapi_identity(api, &a, cert, key, argv[7], e);
	}
	fd_close(&data);
	secret_wipe((char *)key.p, key.n);
	if (!api->worker && (!tls || !cloud_tls || !store_tls))
		return err_wrap(e, "server certificate");
	door_certificate_serve(cloud_tls, store_tls);
	snprintf(state_dir, sizeof(state_dir), "%s/state", argv[1]);
	api->manta_port = front_port("manta");
	api->metrics_port = front_port("metrics");
	api->ca_expires = expiry_of(api->ca_pem);
	api->cert_expires = expiry_of(cert);
	cloud_client_open();
	api->view = view_open(state_dir, VIEW_TIMEOUT_MS, e);
	if (!api->view || (uid && confine(&confine_api, uid, "", e)))
		return -1;
	arena_keep_blocks(true);
	*server = server_new(CONNECTIONS_MAX, CONNECTIONS_ADDR);
	server_observe(*server, on_answer);
	if (front_signals(*server, DRAIN_MS, e) || guest_sockets_start(api, *server, e))
		return -1;
	api->pump = pump_new(e);
	api->state = ipc_client_new(ROLE_STATE, on_state_event, api, e);
	api->blob = ipc_client_new(ROLE_BLOB, NULL, api, e);
	api->node = ipc_client_new(ROLE_NODE, guest_sockets_on_event, api, e);
	api->peer = ipc_client_new(ROLE_PEER, guest_sockets_on_peer, api, e);
	api->serve = serve = ipc_client_new(ROLE_SERVE, on_serve_event, api, e);
	if (!api->pump || !api->state || !api->blob || !api->node || !api->peer || !serve || listeners(*server, api, tls, cloud_tls, store_tls, e))
		return -1;
	if (storage_start(api, e))
		return -1;
	ipc_client_arm(serve, spawn_fd("serve", 0));
	audit_writer_start(serve);
	if (background_start(api, api->worker ? worker_scanners : scanners, e) || revocation_start(api, *server, s3_right_is_lost, e))
		return -1;
	return ipc_client_event(serve, OP_READY, NULL, NULL, NULL, 0, e);
}

/* A request may take many times the length of what was sent, and there may be thousands. The kernel must not find room for them by ending
 * the largest process of the machine, which may be a tenant's: at a quarter of the memory this one ends, and comes again. */
static void memory_limit(void)
{
	struct sysinfo machine = { 0 };
	uint64_t most;

	sysinfo(&machine);
	most = (uint64_t)machine.totalram * machine.mem_unit / 4;
	transfer_memory_init((uint64_t)machine.totalram * machine.mem_unit);
	if (most < MEMORY_LEAST)
		most = MEMORY_LEAST;
	body_budget_init((int64_t)(most / BODIES_PART));
	setrlimit(RLIMIT_DATA, &(struct rlimit){ most, most });
}

int role_api(int argc, char **argv)
{
	static struct api api;
	struct server *server = NULL;
	struct err e = { 0 };

	log_open("api", 2, LOG_INFO);
	signal(SIGPIPE, SIG_IGN);
	if (argc < 8) {
		err_set(&e, EINVAL, "the api role is started by triton serve");
		log_failed("api role cannot start", &e);
		return 2;
	}
	memory_limit();
	if (api_start(&api, argv, &server, &e) || server_run(server, &e)) {
		log_failed("api role failed", &e);
		return 1;
	}
	return 0;
}
