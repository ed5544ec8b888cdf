#include "door/haproxy.h"

#include "base/clock.h"
#include "codec/crypto/pem.h"
#include "codec/crypto/x509.h"
#include "os/path.h"
#include "os/subprocess.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#ifdef __x86_64__
#include <cpuid.h>
#endif

#define PROGRAM     "/usr/sbin/haproxy"
#define FILE_MAX    (64 << 20)
#define REPLY_S     30
#define UNNAMED_MAX 128  /* connections of one address that have named no site, in a busy door */
#define HELD_MAX    1000 /* requests of an account that wait for a task */

/* Otherwise malloc returns the buffers of each burst of requests to the kernel. */
#define KEEP_HEAP "glibc.malloc.trim_threshold=33554432"
/* AMD's processors run it slowly between buffers that begin at nearly the same offset in a page. */
#define NO_REP_MOVSB "glibc.cpu.x86_rep_movsb_threshold=1048576"

/* What each backend has. HAProxy takes these rules nowhere else. */
static const char backend_rules[] =
	"  http-request set-timeout server var(txn.timeout)\n"
	"  http-request set-timeout tunnel var(txn.timeout)\n"
	"  use-server %[var(txn.server)] if { var(txn.server) -m found }\n";

static const char haproxy_cfg[] = {
#embed "haproxy.cfg" suffix(, 0)
};
static const char door_lua[] = {
#embed "door.lua" suffix(, 0)
};

int haproxy_command_begin(const char *socket_name, struct str command, struct err *e)
{
	struct sockaddr_un to = { .sun_family = AF_UNIX };
	auto_fd fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);

	snprintf(to.sun_path, sizeof to.sun_path, DOOR_DIR "/%s", socket_name);
	if (fd < 0 ||
	    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &(struct timeval){ .tv_sec = REPLY_S },
	               sizeof(struct timeval)) ||
	    connect(fd, (const struct sockaddr *)&to, sizeof to) ||
	    fd_write_all(fd, command.p, command.n) || fd_write_all(fd, "\n", 1))
		return err_sys(e, "reach HAProxy");
	return fd_take(&fd);
}

static int api_command(struct arena *a, struct str command, struct str *reply, struct err *e)
{
	auto_fd fd = haproxy_command_begin("api", command, e);
	auto_buf b = BUF_INIT(FILE_MAX);
	char chunk[32 << 10];
	ssize_t got;

	if (fd < 0)
		return -1;
	while ((got = read(fd, chunk, sizeof chunk)) > 0)
		buf_add(&b, chunk, (size_t)got);
	if (got < 0 && errno != ECONNRESET)
		return err_sys(e, "read HAProxy's reply");
	*reply = arena_str(a, buf_as_str(&b));
	return 0;
}

/* HAProxy cannot delete the first certificate of a list, so that is one which no site has. It
 * serves every name that has no other. OpenSSL signs no handshake with the certificate of a CA. */
static int placeholder_write(int dir, struct err *e)
{
	auto_arena a = ARENA_INIT;
	auto_buf pem = BUF_INIT(DOOR_PEM_MAX);
	auto_privkey key = { 0 };
	int64_t now = clock_wall_ns() / NS_PER_SECOND;
	struct strs names = { &STR(DOOR_CHECK_NAME), 1 };
	struct x509 ca;
	struct str der;

	privkey_generate_p256(&a, &key);
	if (x509_make_ca(&a, STR("door"), &key, now, &der, e) || x509_parse(&a, der, &ca, e) ||
	    x509_make_server(&a, &ca, &key, &key.pub, names.v[0], names, (struct strs){ 0 }, now,
	                     &der, e) ||
	    privkey_ec_pem(&key, &pem, e))
		return -1;
	buf_str(&pem, pem_encode(&a, "CERTIFICATE", der));
	return path_write(dir, "none.pem", buf_as_str(&pem), 0600, false, e);
}

static int maps_write(const struct sites *s, int dir, struct err *e)
{
	for (int i = 0; i < DOOR_MAPS; i++) {
		auto_buf text = BUF_INIT(SIZE_MAX);

		sites_map_write(s, i, &text);
		if (path_write(dir, door_map_paths[i] + sizeof DOOR_DIR, buf_as_str(&text), 0600,
		               false, e))
			return -1;
	}
	return path_write(dir, &DOOR_NODES_MAP[sizeof DOOR_DIR], buf_as_str(&s->nodes_map), 0600,
	                  false, e)
	               ?: path_write(dir, &DOOR_PROXIES_MAP[sizeof DOOR_DIR],
	                             buf_as_str(&s->proxies_map), 0600, false, e);
}

static int files_write(const struct sites *s, bool certificates, struct err *e)
{
	auto_fd dir = open(DOOR_DIR, O_PATH | O_CLOEXEC);
	auto_buf config = BUF_INIT(FILE_MAX);
	auto_buf list = BUF_INIT(FILE_MAX);
	auto_arena a = ARENA_INIT;

	buf_puts(&config, haproxy_cfg);
	buf_puts(&list, DOOR_DIR "/none.pem " DOOR_CHECK_NAME "\n");
	for (int n = 0; n < DOOR_NAMES_MAX; n++) {
		const struct site *site = &s->slots[n];

		buf_printf(&config, "backend b%d\n%s", n, backend_rules);
		for (size_t i = 0; i < site->count; i++)
			buf_printf(&config, "  server %s%s\n",
			           site_server(&a, site, &site->servers[i]),
			           site->servers[i].enabled ? "" : " disabled");
		if (!certificates || !site->pem.n)
			continue;
		buf_puts(&list, site_list_entry(&a, s, site));
		if (path_write(dir, arena_printf(&a, "%d.pem", n).p, buf_as_str(&site->pem), 0600,
		               false, e))
			return -1;
	}
	if (maps_write(s, dir, e) || placeholder_write(dir, e) ||
	    path_write(dir, "haproxy.cfg", buf_as_str(&config), 0600, false, e) ||
	    path_write(dir, "door.lua", str_of(door_lua), 0600, false, e))
		return -1;
	return path_write(dir, "certificates", buf_as_str(&list), 0600, false, e);
}

static struct str api_name_of(const struct door_plan *plan)
{
	return door_name_is_valid(plan->api_name) ? plan->api_name : STR("invalid");
}

static bool cpu_is_amd(void)
{
#ifdef __x86_64__
	unsigned vendor = 0;

	__get_cpuid_max(0, &vendor);
	return vendor == signature_AMD_ebx;
#else
	return false;
#endif
}

/* For Debian 12's HAProxy; that of Debian 13 has jemalloc and a newer memcpy. */
static const char *glibc_tunables(void)
{
	return cpu_is_amd() ? "GLIBC_TUNABLES=" KEEP_HEAP ":" NO_REP_MOVSB
	                    : "GLIBC_TUNABLES=" KEEP_HEAP;
}

/* The container's limit of descriptors is the door's size: half are for the clients' connections,
 * and half for their requests. */
static pid_t launch(const struct door_plan *plan, const int listeners[DOOR_LISTENERS],
                    struct err *e)
{
	auto_arena a = ARENA_INIT;
	int most = (getdtablesize() - DOOR_SPARE_FILES) / 2;
	const char *const *env = ARGV(
		arena_printf(&a, "HTTP=%d", listeners[0]).p,
		arena_printf(&a, "HTTPS=%d", listeners[1]).p,
		arena_printf(&a, "THUMBPRINT=%.*s", STR_ARG(plan->thumbprint)).p,
		arena_printf(&a, "API_NAME=%.*s", STR_ARG(api_name_of(plan))).p,
		arena_printf(&a, "CONNECTIONS=%d", most).p, arena_printf(&a, "BUSY=%d", most / 2).p,
		arena_printf(&a, "UNNAMED=%d", MIN(most / 16, UNNAMED_MAX)).p,
		arena_printf(&a, "CROWDED=%d", most * 3 / 4).p,
		arena_printf(&a, "SHARE=%d", most / 16).p,
		arena_printf(&a, "HELD=%d", MIN(most / 16, HELD_MAX)).p, glibc_tunables());
	struct subprocess haproxy = { ARGV(PROGRAM, "-db", "-f", (DOOR_DIR "/haproxy.cfg")), env,
		                      .keep = listeners, .keep_count = DOOR_LISTENERS };
	pid_t pid = subprocess_start(&haproxy, e);
	struct str reply;

	if (pid < 0)
		return -1;
	while (api_command(&a, STR("show version"), &reply, e) || !reply.n) {
		int status;

		if (waitpid(pid, &status, WNOHANG) == pid)
			return err_set(e, EIO, "HAProxy did not start: %s",
			               WIFSIGNALED(status) ? strsignal(WTERMSIG(status))
			                                   : "see its messages above");
		clock_sleep_ms(10);
	}
	return pid;
}

int haproxy_variables_set(struct arena *a, const struct door_plan *plan, struct err *e)
{
	struct str reply;
	struct str command =
		arena_printf(a,
	                     "experimental-mode on; set var proc.thumbprint str(%.*s); "
	                     "set var proc.api_name str(%.*s)",
	                     STR_ARG(plan->thumbprint), STR_ARG(api_name_of(plan)));

	return api_command(a, command, &reply, e);
}

pid_t haproxy_start(struct sites *s, const struct door_plan *plan,
                    const int listeners[DOOR_LISTENERS], struct err *e)
{
	pid_t pid = files_write(s, true, e) ? -1 : launch(plan, listeners, e);

	for (int n = 0; pid > 0 && n < DOOR_NAMES_MAX; n++) {
		s->slots[n].listed = s->slots[n].pem.n != 0;
		buf_wipe(&s->slots[n].pem);
	}
	/* One certificate that OpenSSL refuses must not keep the door shut: load them one by one.
	 */
	if (pid < 0 && files_write(s, false, e) == 0)
		pid = launch(plan, listeners, e);
	if (pid > 0)
		s->run = api_command;
	return pid;
}
