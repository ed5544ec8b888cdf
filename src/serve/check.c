#include "serve/check.h"

#include "check/host_firewall.h"
#include "image/address.h"
#include "ipc/rundir.h"
#include "node/container/start_steps.h"
#include "os/trust_store.h"
#include "serve/parts.h"
#include "tool/request.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

const char check_usage[] =
	"usage: triton check [--json] [--join HOST:PORT] [flags of serve]\n"
	"\n"
	"Tries whether this machine can be a node, and says what to do if not: kernel,\n"
	"cgroups, the data directory's file system, quotas, I/O controller, ports, host\n"
	"firewall, clock and KVM. Give it the flags that you give serve.\n"
	"Exits with 1 on a failure, but not on a warning.\n"
	"\n"
	"  --join HOST:PORT  also the way to that node and back; needs no token\n"
	"  --json            print JSON\n";

static void check_essentials(struct checker *c, const struct serve_options *o)
{
	check_kernel(c);
	check_cgroups(c);
	check_network(c, *o->peer);
	check_file_system(c, o->data_dir);
}

static void check_address(struct checker *c, const struct serve_options *o)
{
	struct str address = serve_address(o, c->a, o->peer), host, port;
	struct strs all = serve_hosts(o, c->a);
	struct ip own, ip;

	if (!host_port_cut(address, &host, &port) || !ip_parse(host, &own))
		return;
	if (!str_is(address, o->peer) && address_class_of_ip(own) == ADDRESS_LOOPBACK) {
		check_add(c, "address", CHECK_WARNING, "bring up a link with an IPv4 address",
		          "this machine has no address for other nodes yet");
		return;
	}
	bool exposed = !str_is(address, o->peer) && address_class_of_ip(own) == ADDRESS_PUBLIC;

	for (size_t i = 0; exposed && i < all.n; i++)
		if (ip_parse(all.v[i], &ip) && ip.family == 4 &&
		    address_class_of_ip(ip) == ADDRESS_PRIVATE) {
			check_add(c, "address", CHECK_WARNING,
			          arena_printf(c->a,
			                       "if the nodes share a private network, name it, as "
			                       "in --peer %.*s:%.*s",
			                       STR_ARG(all.v[i]), STR_ARG(port))
			                  .p,
			          "other nodes will use the public address %s, where VXLAN needs "
			          "encryption",
			          address.p);
			return;
		}
	check_add(c, "address", CHECK_PASSED, NULL, "other nodes will use %s", address.p);
}

static void check_kvm(struct checker *c)
{
	struct str accelerator = vm_accelerator();

	if (str_is(accelerator, "kvm"))
		check_add(c, "kvm", CHECK_PASSED, NULL, "virtual machines run with KVM");
	else if (accelerator.n)
		check_add(c, "kvm", CHECK_WARNING,
		          "if you need them, turn on VT-x or AMD-V in the firmware",
		          "no KVM: virtual machines are emulated, and slow");
	else
		check_add(c, "kvm", CHECK_WARNING, NULL,
		          "no virtual machines on this architecture");
}

static void check_ca_bundle(struct checker *c)
{
	const char *path = trust_store_path();

	if (path)
		check_add(c, "ca-bundle", CHECK_PASSED, NULL, "%s", path);
	else
		check_add(c, "ca-bundle", CHECK_WARNING, "install the package ca-certificates",
		          "this machine trusts no public CA, so pulls from registries will fail");
}

/* --- in serve --- */

static int enforce(struct checker *c, struct err *e)
{
	int rc = 0;

	for (const struct finding *f = c->found.v; f < c->found.v + c->found.n; f++) {
		struct str text = table_clean(c->a, finding_text(c->a, f));

		if (rc == 0 && str_is(f->result, CHECK_FAILURE))
			rc = err_set(e, ENOTSUP, "%.*s", STR_ARG(text));
		else if (!str_is(f->result, CHECK_PASSED))
			fprintf(stderr, "triton serve: warning: %.*s\n", STR_ARG(text));
	}
	return rc;
}

int serve_check_machine(struct serve *s, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct pairs listeners = listeners_parse(&a, serve_listeners(s, &a));
	struct checker c = { .a = &a };

	if (s->o.no_check)
		return 0;
	check_essentials(&c, &s->o);
	check_address(&c, &s->o);
	check_host_firewall(&c, &listeners);
	return enforce(&c, e) ? err_wrap(e, "this machine cannot be a node") : 0;
}

int serve_check_join(struct serve *s, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct checker c = { .a = &a };

	if (!s->o.no_check &&
	    check_join(&c, &s->o, s->heartbeats, false, e)) /* POST /join compares clocks */
		return 0;
	return enforce(&c, e) ? -1 : 1;
}

/* --- the command --- */

static bool node_runs(struct arena *a, const char *run_dir)
{
	struct role_lines roles = { 0 };

	rundir_roles(a, run_dir, &roles, &(struct err){ 0 });
	for (size_t i = 0; i < roles.n; i++)
		if (roles.v[i].alive && str_is(roles.v[i].name, "node"))
			return true;
	return false;
}

/* The sockets stay open for the checks that connect to them. */
static bool check_ports(struct checker *c, struct serve *s)
{
	struct err e;

	if (node_runs(c->a, s->o.run_dir)) {
		check_add(c, "ports", CHECK_PASSED, NULL, "not tried: a node runs here");
		return true;
	}
	if (serve_listen(s, &e)) {
		check_add(c, "ports", CHECK_FAILURE,
		          e.code == EADDRINUSE ? "`ss -tulpn` shows who has the port" : NULL, "%s",
		          e.msg);
		return false;
	}
	check_add(c, "ports", CHECK_PASSED, NULL, "free: %.*s", STR_ARG(serve_listeners(s, c->a)));
	return true;
}

static void check_all(struct checker *c, struct serve *s)
{
	struct pairs listeners;
	struct str own;
	struct err e;
	bool listens;

	s->data.fd = open(s->o.data_dir, O_PATH | O_DIRECTORY | O_CLOEXEC);
	s->data.fresh = faccessat(s->data.fd, "ca/cert.pem", F_OK, 0) != 0;
	serve_home_find(s);
	check_essentials(c, &s->o);
	check_quotas(c, s->o.data_dir);
	check_clones(c, s->o.data_dir);
	check_io_controller(c, s->o.data_dir);
	check_fuse(c);
	listens = check_ports(c, s);
	own = node_runs(c->a, s->o.run_dir) ? serve_listeners_load(c->a, s->o.run_dir)
	                                    : serve_listeners(s, c->a);
	listeners =
		listeners_parse(c->a, arena_printf(c->a, "%.*s," HOST_FIREWALL_DOOR, STR_ARG(own)));
	check_address(c, &s->o);
	check_host_firewall(c, &listeners);
	check_clock(c);
	check_kvm(c);
	check_ca_bundle(c);
	if (s->o.join && !listens)
		check_add(c, "join", CHECK_WARNING, NULL, "not tried without the ports");
	else if (s->o.join && check_join(c, &s->o, s->heartbeats, true, &e))
		check_add(c, "join", CHECK_FAILURE,
		          "give --join the address that `triton token` prints, and admit that TCP "
		          "port there",
		          "%s", e.msg);
}

static void print(struct arena *a, const struct check_report *r)
{
	for (const struct finding *f = r->checks.v; f < r->checks.v + r->checks.n; f++) {
		printf("%-8.*s %-14.*s %.*s\n", STR_ARG(f->result), STR_ARG(f->name),
		       STR_ARG(table_clean(a, f->detail)));
		if (f->remedy.n)
			printf("%-23s remedy: %.*s\n", "", STR_ARG(table_clean(a, f->remedy)));
	}
	printf("\nThis machine %s be a node.\n", r->ok ? "can" : "cannot");
}

static bool take_switch(int *argc, char **argv, const char *name)
{
	int before = *argc;

	*argc = 1;
	for (int i = 1; i < before; i++)
		if (strcmp(argv[i], name) != 0)
			argv[(*argc)++] = argv[i];
	return *argc < before;
}

int tool_check(int argc, char **argv)
{
	static struct serve s = SERVE_INIT;
	struct checker c = { .a = &s.arena };
	struct check_report report = { .ok = true };
	bool json = take_switch(&argc, argv, "--json");
	struct err e;

	if (serve_options_parse(argc, argv, &s.o, &e))
		return admin_misuse("check", e.msg);
	if (geteuid() == 0)
		check_all(&c, &s);
	else
		check_add(&c, "root", CHECK_FAILURE, "sudo triton check",
		          "a node needs root, and so does this check");
	report.checks = c.found;
	for (size_t i = 0; i < c.found.n; i++)
		report.ok &= !str_is(c.found.v[i].result, CHECK_FAILURE);
	if (json)
		admin_print_json(check_report_fields, &report);
	else
		print(c.a, &report);
	return !report.ok;
}
