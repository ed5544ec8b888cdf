/* Operators' requests to the machine (model/node/system.h), each in a process of its own, whose end
 * releases the lock of change_begin(). */
#include "base/clock.h"
#include "base/ip.h"
#include "base/version.h"
#include "boot/command.h"
#include "boot/console.h"
#include "boot/files.h"
#include "boot/init.h"
#include "boot/install.h"
#include "boot/raid.h"
#include "boot/slot.h"
#include "boot/storage.h"
#include "model/node/system.h"
#include "os/fd.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>

#define STALL_S  120
#define REPLY_MS 1000 /* for the reply to reach the operator before serve stops */

static const char *running_slot(struct arena *a)
{
	return slot_path(a, installed_disks(a).v[0].p, file_value(a, SLOT_FILE));
}

static void describe(struct arena *a, struct system_reply *r)
{
	auto_fd slot = open(running_slot(a), O_RDONLY | O_CLOEXEC);
	struct lease l = lease_load(a);
	char digest[DIGEST_TEXT + 1];

	r->slot = str_of(file_value(a, SLOT_FILE));
	r->version = str_of(triton_version);
	r->boot_id = str_of(file_value(a, "/proc/sys/kernel/random/boot_id"));
	r->trial = *kernel_option(a, "triton.trial") && !file_exists(READY_FILE);
	r->address = str_of(lease_ip(a, &l));
	if (slot_digest(slot, digest, NULL) == 0)
		r->image = arena_str(a, str_of(digest));
}

static int upgrade(struct arena *a, int image, struct err *e)
{
	const char *slot = file_value(a, SLOT_FILE), *idle = *slot == 'a' ? "b" : "a";

	if (change_begin(e) < 0)
		return -1;

	struct strs disks = installed_disks(a);

	if (install_system(a, disks, idle, image, e) ||
	    file_store(STORED_RECORDS, arena_printf(a, "%d", triton_records), e) ||
	    loader_select(a, disks, slot, idle, e))
		return -1;
	console_say("Wrote a new system to slot %s", idle);
	return 0;
}

static int check_range(struct str range, const struct lease *l, struct err *e)
{
	struct str from, to;
	struct ip first, last;
	struct cidr own;

	if (!str_cut(range, '-', &from, &to) || !ip_parse(from, &first) || !ip_parse(to, &last) ||
	    !cidr_parse(str_of(l->address), &own) || !cidr_has(own, first) ||
	    !cidr_has(own, last) || ip_v4(first) > ip_v4(last))
		return err_set(e, EINVAL,
		               "--dhcp must be FIRST-LAST, two addresses in the network of %s",
		               l->address);
	return 0;
}

/* What new machines get: this node's settings, less those that describe one machine. Anyone on the
 * network can read them, so `proxy` and `options` are left out if they hold a password. */
static int netboot_conf(struct arena *a, const struct system_request *q, const struct lease *l,
                        struct conf *c, struct err *e)
{
	const char *fragment = strchr(file_value(a, URL_FILE), '#');
	struct conf own;

	if (conf_load(a, CONF_FILE, &own, e))
		return -1;
	*c = conf_empty();
	c->join = lease_ip(a, l);
	c->authority = fragment ? fragment + 1 : "";
	c->address = q->dhcp.n ? "keep" : "";
	c->keys = own.keys;
	c->ssh = own.ssh;
	c->encrypt = own.encrypt;
	c->ntp = own.ntp;
	c->mtu = *own.mtu || !q->dhcp.n ? own.mtu : l->mtu;
	c->options = strchr(own.options, '@') ? "" : own.options;
	c->proxy = strchr(own.proxy, '@') ? "" : own.proxy;
	c->no_proxy = own.no_proxy;
	return conf_set(a, c, STR("token"), q->token, e);
}

static int netboot(struct arena *a, const struct system_request *q, struct err *e)
{
	const char *script = LIB_DIR "/netboot",
		   *seconds = arena_printf(a, "%lld", (long long)q->seconds).p;
	struct lease l = lease_load(a);
	struct conf c;

	if (change_begin(e) < 0)
		return -1;
	if (q->seconds <= 0)
		return RUN(a, e, script, "off");
	if ((q->dhcp.n && check_range(q->dhcp, &l, e)) || netboot_conf(a, q, &l, &c, e))
		return -1;
	return command_check(a,
	                     ARGV(script, "on", running_slot(a), seconds, arena_cstr(a, q->dhcp)),
	                     arena_cstr(a, conf_format(a, &c)), e);
}

/* Returns the signal that process 1 gets after the reply, 0 for none, or -1. */
static int perform(struct arena *a, int client, struct system_reply *reply, struct err *e)
{
	struct system_request q = { 0 };

	if (system_receive(a, client, system_request_fields, &q, e))
		return -1;
	switch (q.action) {
	case SYSTEM_SHOW:
		return 0;
	case SYSTEM_REBOOT:
		return SIGNAL_REBOOT;
	case SYSTEM_POWEROFF:
		return SIGNAL_POWEROFF;
	case SYSTEM_UPGRADE:
		return upgrade(a, client, e) ? -1 : SIGNAL_REBOOT;
	case SYSTEM_NETBOOT:
		return netboot(a, &q, e);
	case SYSTEM_RECOVERY_KEY:
		reply->recovery_key = str_of(file_value(a, RECOVERY_KEY));
		return reply->recovery_key.n ? 0 : err_set(e, ENOTSUP, "its data is not encrypted");
	case SYSTEM_REPLACE_DISK:
		if (change_begin(e) < 0 || raid_replace(a, arena_cstr(a, q.disk), q.erase, e))
			return -1;
		/* fall through */
	case SYSTEM_DISKS:
		reply->disks = machine_disks(a);
		return 0;
	}
	return err_set(e, ENOTSUP, "its system does not know this request; upgrade it");
}

static _Noreturn void answer(struct arena *a, int client)
{
	struct timeval stall = { .tv_sec = STALL_S };
	struct system_reply reply = { 0 };
	struct err e;

	signal(SIGCHLD, SIG_DFL);
	setsockopt(client, SOL_SOCKET, SO_RCVTIMEO, &stall, sizeof(stall));

	int sig = perform(a, client, &reply, &e);

	if (sig < 0)
		reply = (struct system_reply){ .error = e.code, .message = str_of(e.msg) };
	describe(a, &reply);
	source_drain(source_of_fd(&client), SYSTEM_SLOT_BYTES,
	             &(struct err){ 0 }); /* it reads once it has sent all */
	system_send(client, system_reply_fields, &reply, NULL);
	close(client);
	if (sig > 0) {
		clock_sleep_ms(REPLY_MS);
		kill(1, sig);
		pause(); /* keeps the lock of an upgrade */
	}
	_exit(0);
}

int control_service(struct arena *a, struct err *e)
{
	struct sockaddr_un address = { AF_UNIX, RUN_DIR "/" SYSTEM_SOCKET };
	auto_fd listener = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);

	unlink(address.sun_path);
	if (bind(listener, (struct sockaddr *)&address, sizeof(address)) || listen(listener, 16))
		return err_sys(e, "listen on %s", address.sun_path);
	signal(SIGCHLD, SIG_IGN);
	for (;;) {
		auto_fd client = accept4(listener, NULL, NULL, SOCK_CLOEXEC);

		if (client < 0)
			return err_sys(e, "accept a connection");
		if (fork() == 0)
			answer(a, client);
	}
}
