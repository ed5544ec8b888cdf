#include "door/haproxy.h"

#include "base/clock.h"
#include "codec/crypto/pem.h"
#include "codec/crypto/x509.h"
#include "os/path.h"
#include "os/subprocess.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#define PROGRAM    "/usr/sbin/haproxy"
#define API_SOCKET DOOR_DIR "/api"
#define FILE_MAX   (64 << 20)
#define REPLY_S    30

/* It runs as another user than the agent and uacme, in an empty directory. A buffer must hold a
 * head with single sign-on cookies, and an HTTP/2 upload sends one window per round trip. Takes:
 * the thumbprint, the HTTP socket, the HTTPS socket. */
#define CONFIGURATION                                                                          \
	"global\n"                                                                             \
	"  uid 1\n"                                                                            \
	"  gid 1\n"                                                                            \
	"  set-var proc.thumbprint str(%.*s)\n"                                                \
	"  chroot /empty\n"                                                                    \
	"  fd-hard-limit 40000\n"                                                              \
	"  tune.bufsize 32768\n"                                                               \
	"  tune.h2.initial-window-size 1048576\n"                                              \
	"  stats socket " API_SOCKET " mode 600 level admin\n"                                 \
	"  ssl-default-bind-options ssl-min-ver TLSv1.2\n"                                     \
	"  ssl-default-bind-ciphers ECDHE+AESGCM:ECDHE+CHACHA20\n"                             \
	"  h2-workaround-bogus-websocket-clients\n"                                            \
	"defaults\n"                                                                           \
	"  mode http\n"                                                                        \
	"  balance roundrobin\n"                                                               \
	"  retries 3\n"                                                                        \
	"  retry-on conn-failure empty-response\n"                                             \
	"  option redispatch 1\n"                                                              \
	"  option idle-close-on-response\n"                                                    \
	"  option srvtcpka\n"                                                                  \
	"  srvtcpka-idle 5s\n"                                                                 \
	"  srvtcpka-intvl 2s\n"                                                                \
	"  srvtcpka-cnt 3\n"                                                                   \
	"  timeout connect 1s\n"                                                               \
	"  timeout http-request 10s\n"                                                         \
	"  timeout http-keep-alive 1m\n"                                                       \
	"  timeout client 5m\n"                                                                \
	"  timeout server 5m\n"                                                                \
	"  timeout tunnel 1h\n"                                                                \
	"frontend http\n"                                                                      \
	"  bind fd@%d\n"                                                                       \
	"  http-request return status 200 content-type text/plain "                            \
	"lf-string \"%%[path,field(4,/)].%%[var(proc.thumbprint)]\" "                          \
	"if { path_reg ^/[.]well-known/acme-challenge/[-_a-zA-Z0-9]+$ }\n"                     \
	"  http-request deny deny_status 404 "                                                 \
	"unless { req.hdr(host),field(1,:),lower,map(" DOOR_MAP ") -m found }\n"               \
	"  http-request redirect scheme https code 308\n"                                      \
	"frontend https\n"                                                                     \
	"  bind fd@%d ssl crt-list " DOOR_CRT_LIST " strict-sni alpn h2,http/1.1\n"            \
	"  tcp-request session set-var(sess.client) src,regsub(^::ffff:,)\n"                   \
	"  http-request set-var(txn.host) req.hdr(host),field(1,:),lower\n"                    \
	"  http-request return status 421 unless { ssl_fc_sni,lower,strcmp(txn.host) eq 0 }\n" \
	"  http-request disable-l7-retry unless METH_GET\n"                                    \
	"  http-request del-header Forwarded\n"                                                \
	"  http-request del-header X-Forwarded- -m beg\n"                                      \
	"  http-request set-header X-Forwarded-For %%[var(sess.client)]\n"                     \
	"  http-request set-header X-Real-IP %%[var(sess.client)]\n"                           \
	"  http-request set-header X-Forwarded-Proto https\n"                                  \
	"  use_backend %%[var(txn.host),map(" DOOR_MAP ")]\n"

static int run(void *ctx, struct arena *a, struct str command, struct str *reply, struct err *e)
{
	static const struct sockaddr_un to = { AF_UNIX, API_SOCKET };
	auto_fd fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	auto_buf b = BUF_INIT(FILE_MAX);
	char chunk[4096];
	ssize_t got;

	(void)ctx;
	if (fd < 0 ||
	    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &(struct timeval){ .tv_sec = REPLY_S },
	               sizeof(struct timeval)) ||
	    connect(fd, (const struct sockaddr *)&to, sizeof to) ||
	    fd_write_all(fd, command.p, command.n) || fd_write_all(fd, "\n", 1))
		return err_sys(e, "reach HAProxy");
	while ((got = read(fd, chunk, sizeof chunk)) > 0)
		buf_add(&b, chunk, (size_t)got);
	if (got < 0 && errno != ECONNRESET)
		return err_sys(e, "read HAProxy's reply");
	*reply = arena_str(a, buf_as_str(&b));
	return 0;
}

/* HAProxy cannot delete the first certificate of a list, so that is one which no name selects. */
static int placeholder_write(int dir, struct err *e)
{
	auto_arena a = ARENA_INIT;
	auto_buf pem = BUF_INIT(DOOR_PEM_MAX);
	auto_privkey key = { 0 };
	struct str der;

	privkey_generate_p256(&a, &key);
	if (x509_make_ca(&a, STR("door"), &key, clock_wall_ns() / NS_PER_SECOND, &der, e) ||
	    privkey_ec_pem(&key, &pem, e))
		return -1;
	buf_str(&pem, pem_encode(&a, "CERTIFICATE", der));
	return path_write(dir, "none.pem", buf_as_str(&pem), 0600, false, e);
}

static int files_write(const struct sites *s, struct str head, bool certificates, struct err *e)
{
	auto_fd dir = open(DOOR_DIR, O_PATH | O_CLOEXEC);
	auto_buf config = BUF_INIT(FILE_MAX);
	auto_buf map = BUF_INIT(FILE_MAX);
	auto_buf list = BUF_INIT(FILE_MAX);
	auto_arena a = ARENA_INIT;

	buf_str(&config, head);
	buf_puts(&list, DOOR_DIR "/none.pem invalid\n");
	for (int n = 0; n < DOOR_NAMES_MAX; n++) {
		const struct site *site = &s->slots[n];

		buf_printf(&config, "backend b%d\n", n);
		for (size_t i = 0; i < site->count; i++)
			buf_printf(&config, "  server s%d " DOOR_BACKENDS_IP ":%d%s%s\n",
			           (int)site->servers[i].port, (int)site->servers[i].port,
			           site->servers[i].h2c ? " proto h2" : "",
			           site->servers[i].enabled ? "" : " disabled");
		if (site->mapped)
			buf_printf(&map, "%s b%d\n", site->name, n);
		if (!certificates || !site->pem.n)
			continue;
		buf_printf(&list, DOOR_DIR "/%d.pem %s\n", n, site->name);
		if (path_write(dir, arena_printf(&a, "%d.pem", n).p, buf_as_str(&site->pem), 0600,
		               false, e))
			return -1;
	}
	if (placeholder_write(dir, e) ||
	    path_write(dir, "haproxy.cfg", buf_as_str(&config), 0600, false, e) ||
	    path_write(dir, "sites.map", buf_as_str(&map), 0600, false, e))
		return -1;
	return path_write(dir, "certificates", buf_as_str(&list), 0600, false, e);
}

static pid_t launch(const int listeners[DOOR_LISTENERS], struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct subprocess haproxy = { .argv = ARGV(PROGRAM, "-db", "-f", (DOOR_DIR "/haproxy.cfg")),
		                      .keep = listeners,
		                      .keep_count = DOOR_LISTENERS };
	pid_t pid = subprocess_start(&haproxy, e);
	struct str reply;

	if (pid < 0)
		return -1;
	while (run(NULL, &a, STR("show version"), &reply, e) || !reply.n) {
		if (waitpid(pid, NULL, WNOHANG) == pid)
			return err_set(e, EIO, "HAProxy did not start");
		clock_sleep_ms(10);
	}
	return pid;
}

int haproxy_thumbprint_set(struct arena *a, struct str thumbprint, struct err *e)
{
	struct str reply,
		command = arena_printf(a, "experimental-mode on; set var proc.thumbprint str(%.*s)",
	                               STR_ARG(thumbprint));

	return run(NULL, a, command, &reply, e);
}

pid_t haproxy_start(struct sites *s, struct str thumbprint, const int listeners[DOOR_LISTENERS],
                    struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct str head =
		arena_printf(&a, CONFIGURATION, STR_ARG(thumbprint), listeners[0], listeners[1]);
	pid_t pid = files_write(s, head, true, e) ? -1 : launch(listeners, e);

	for (int n = 0; pid > 0 && n < DOOR_NAMES_MAX; n++) {
		s->slots[n].listed = s->slots[n].pem.n != 0;
		buf_wipe(&s->slots[n].pem);
	}
	/* One certificate that OpenSSL refuses must not keep the door shut: load them one by one.
	 */
	if (pid < 0 && files_write(s, head, false, e) == 0)
		pid = launch(listeners, e);
	if (pid > 0)
		s->run = run;
	return pid;
}
