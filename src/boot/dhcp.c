/* The machine's address by DHCP. One unprivileged udhcpc runs for each link. The first lease wins,
 * unless it would move the machine to another port in another network: the switch of the right port
 * may still be booting (boot/port_rule.h). */
#include "base/clock.h"
#include "boot/address.h"
#include "boot/command.h"
#include "boot/console.h"
#include "boot/files.h"
#include "boot/port_rule.h"
#include "os/caps.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

struct clients {
	struct strs links; /* "" once its client has ended */
	pid_t *pids;
	const char *stored; /* the link that had the address last time, or "" */
	const char *bound;  /* the link that has it, or "" */
};

static int become_client(struct err *e)
{
	return command_become(UID_DHCP, CAP_BIT(NET_RAW) | CAP_BIT(NET_BIND_SERVICE), e);
}

/* It reports "leasefail" after 40 s without a lease; a spanning tree blocks a new link for 30. */
static pid_t start_client(struct arena *a, const char *link, int events, struct err *e)
{
	const char *vendor = *kernel_option(a, "triton.server") ? "triton-netboot" : "triton";
	const char *script = LIB_DIR "/dhcp-event";
	struct subprocess client = {
		.argv = ARGV("udhcpc", "-f", "-t", "20", "-T", "2", "-A", "2", "-O", "mtu", "-O",
		             "staticroutes", "-i", link, "-V", vendor, "-s", script),
		.out = events,
		.prepare = become_client,
	};

	return subprocess_start(&client, e);
}

static bool is_foreign(struct arena *a, const struct clients *all, const struct lease *l)
{
	return *all->stored && strcmp(l->link, all->stored) &&
	       !subnet_has(file_value(a, STORED_ADDRESS), lease_ip(a, l));
}

/* While the machine is in a foreign network, the stored port's client goes on asking. */
static void bind_to(struct clients *all, const char *link, bool foreign)
{
	for (size_t i = 0; i < all->links.n; i++) {
		struct str *each = &all->links.v[i];

		if (str_is(*each, link)) {
			all->bound = each->p;
		} else if (each->n && !(foreign && str_is(*each, all->stored))) {
			kill(all->pids[i], SIGKILL);
			subprocess_wait(all->pids[i]);
			*each = STR("");
		}
	}
}

static int on_event(const struct conf *c, struct clients *all, const char *line, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct lease l = lease_parse(&a, str_of(line));

	if (!*l.link || !strs_has(&all->links, str_of(l.link)))
		return 0;
	if (!strcmp(l.event, "leasefail") && !*all->bound)
		return err_set(
			e, ETIMEDOUT,
			"no DHCP server answers; check the cable, or set address in triton.conf");
	if (!strcmp(l.event, "deconfig") && !strcmp(l.link, all->bound)) {
		all->bound = "";
		return address_withdraw(&a, e);
	}
	if (!*l.address || (strcmp(l.event, "bound") && strcmp(l.event, "renew")))
		return 0;

	bool foreign = is_foreign(&a, all, &l);

	if (foreign && clock_mono_ms() < PORT_PATIENCE_MS) {
		console_statusf("port", "Waiting for the network on %s; %s offers another one",
		                all->stored, l.link);
		return 0;
	}
	console_status("port", "");
	bind_to(all, l.link, foreign);
	if (address_apply(&a, c, l, e))
		return -1;
	if (!foreign)
		address_remember(&a);
	return 0;
}

int dhcp_run(struct arena *a, const struct conf *c, struct strs links, struct err *e)
{
	struct clients all = { links, arena_new_n(a, pid_t, links.n), "", "" };
	char line[LEASE_MAX];
	int fds[2];
	FILE *events;

	if (pipe2(fds, O_CLOEXEC) || !(events = fdopen(fds[0], "r")))
		return err_sys(e, "create a pipe");
	for (size_t i = 0; i < links.n; i++) {
		if (address_was_on(a, links.v[i].p))
			all.stored = links.v[i].p;
		if ((all.pids[i] = start_client(a, links.v[i].p, fds[1], e)) < 0)
			return -1;
	}
	close(fds[1]);
	while (fgets(line, sizeof(line), events))
		if (on_event(c, &all, line, e))
			return -1;
	return err_set(e, ECHILD, "the DHCP client ended; starting it again");
}
