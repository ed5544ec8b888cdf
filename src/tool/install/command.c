/* `triton install`: makes hosts the nodes of one data center with this release, over SSH. */
#include "tool/install/install.h"

#include "tool/commands.h"
#include "tool/install/release.h"
#include "tool/request.h"
#include "tool/tty.h"

#include <errno.h>
#include <signal.h>
#include <sys/resource.h>
#include <unistd.h>

const char install_usage[] =
	"usage: triton install [-k KEY] [--domain NAME] [--backup DEST] [--alert URL] "
	"USER@HOST...\n"
	"       triton install --dns [--dns-name NAME] USER@HOST...\n"
	"       triton install --tenants [--pool FIRST-LAST] [--price AMOUNT --currency CODE] "
	"USER@HOST...\n"
	"       triton install --tenants --dedicated-managers USER@HOST...\n"
	"       triton install --remove NODE[,NODE] [--force] USER@HOST...\n"
	"       triton install --restore SOURCE --backup-key FILE USER@HOST...\n"
	"\n"
	"Makes these Linux machines one data center, and sets this machine up to use it.\n"
	"It logs in with ssh, as root or as a user with sudo, checks the hosts, and shows\n"
	"a plan before it changes anything. The first three hosts become managers, and\n"
	"further ones workers.\n"
	"\n"
	"Repeat it to go on after an interruption, with more hosts to add them, or with a\n"
	"newer triton to upgrade one node at a time. Always name at least one manager,\n"
	"and every node that runs ufw or firewalld.\n"
	"\n"
	"--data-disk gives new nodes quotas, and short pauses for snapshots of large\n"
	"databases. It formats an empty device, such as /dev/sdb. With the word file, or\n"
	"file:100g, it takes a part of the root disk instead, where writes are slower.\n"
	"\n"
	"--dns takes a dead server out of your sites' DNS records: the managers answer for\n"
	"one name, door.DATACENTER.DOMAIN, with the public addresses of the doors that are\n"
	"up. It prints the records that lead there, and stays on until you give --no-dns.\n"
	"\n"
	"--tenants makes a data center for people who do not know each other: see\n"
	"`triton help datacenter`. Its new nodes need --data-disk, and with --domain every\n"
	"account gets the name LOGIN.NAME. --dedicated-managers keeps tenants off the managers,\n"
	"which hold the keys, so it needs a worker.\n"
	"\n"
	"--remove retires or replaces nodes; name all servers that still run, and any new\n"
	"ones. A living node's data moves, a dead node's is restored, and a lost quorum is\n"
	"recovered. --restore makes empty servers the data center of a backup. The plan says\n"
	"what each volume will lose. DEST and SOURCE are s3://BUCKET/PREFIX, with the usual\n"
	"AWS_ variables, or a directory on the first host.\n"
	"\n"
	"Examples:\n"
	"  # One server, with HTTPS for example.com and the names below it\n"
	"  triton install --domain example.com root@192.0.2.1\n"
	"  # Add two servers; after an upgrade of triton, this upgrades all three\n"
	"  triton install root@192.0.2.1 root@192.0.2.2 root@192.0.2.3\n"
	"  # Replace the dead server n1 with a new one\n"
	"  triton install --remove n1 root@192.0.2.2 root@192.0.2.3 root@192.0.2.4\n";

const struct option install_options[] = {
	OPTION_VALUE(install_flags, key, "key", 'k', "KEY",
	             "your SSH key, for the login and the operator (default: ssh's)"),
	OPTION_VALUE(install_flags, domain, "domain", 0, "NAME",
	             "serve HTTPS for this name and those below it, with Let's Encrypt"),
	OPTION_SWITCH(install_flags, dns, "dns", 0,
	              "answer DNS queries for the door's name, at port 53 of the managers"),
	OPTION_VALUE(install_flags, dns_name, "dns-name", 0, "NAME",
	             "the same, with this name instead of the default"),
	OPTION_SWITCH(install_flags, no_dns, "no-dns", 0, "stop answering for the door's name"),
	OPTION_VALUE(install_flags, account, "account", 'a', "LOGIN",
	             "the ordinary account to deploy with (default deploy)"),
	OPTION_VALUE(install_flags, operator_, "operator", 0, "LOGIN",
	             "the operator's account (default admin)"),
	OPTION_VALUE(install_flags, from, "from", 0, "DIR",
	             "the folder with the release's files (default: that of this program)"),
	OPTION_VALUE(install_flags, data_disk, "data-disk", 0, "DEVICE",
	             "keep new nodes' data on XFS: on this empty device, or in a file[:SIZE]"),
	OPTION_SWITCH(install_flags, tenants, "tenants", 0,
	              "host strangers: limit new accounts, and keep them off your LAN"),
	OPTION_SWITCH(install_flags, dedicated_managers, "dedicated-managers", 0,
	              "put the managers and the operators into a group of their own"),
	OPTION_VALUE(install_flags, pool, "pool", 0, "FIRST-LAST",
	             "free addresses of the servers' LAN, one for each container with a port; or "
	             "SUBNET[@SERVER] for a subnet that is routed to one server"),
	OPTION_VALUE(install_flags, price, "price", 0, "AMOUNT",
	             "what one GiB of memory costs per hour"),
	OPTION_VALUE(install_flags, currency, "currency", 0, "CODE", "of --price, such as EUR"),
	OPTION_VALUE(install_flags, backup, "backup", 0, "DEST",
	             "back up to there, now and every day"),
	OPTION_VALUE(install_flags, backup_key, "backup-key", 0, "FILE",
	             "the backups' key, which --backup makes (default ~/.triton/backup.key)"),
	OPTION_VALUE(install_flags, alert, "alert", 0, "URL", "send problems to this webhook"),
	OPTION_VALUE(install_flags, remove, "remove", 0, "NODES",
	             "take these nodes out for good; names or ids, with commas or repeated"),
	OPTION_VALUE(install_flags, restore, "restore", 0, "SOURCE",
	             "restore the latest good backup from there"),
	OPTION_SWITCH(install_flags, force, "force", 0,
	              "give up the data that has no copy, as the plan lists it"),
	OPTION_SWITCH(install_flags, give_up_objects, "give-up-objects", 0,
	              "give up the objects that have no copy, but no volume"),
	OPTION_SWITCH(install_flags, yes, "yes", 'y', "carry out the plan without asking"),
	OPTION_SWITCH(install_flags, json, "json", 0, "print the result as JSON"),
	OPTION_END,
};

static void step_line_end(struct install *i, const char *with)
{
	if (i->shows_step)
		fputs(with, i->out);
	i->shows_step = false;
	fflush(i->out);
}

void install_say(struct install *i, const char *format, ...)
{
	va_list ap;

	step_line_end(i, "\n");
	va_start(ap, format);
	fprintf(i->out, "%s\n",
	        arena_cstr(i->a, table_clean(i->a, arena_vprintf(i->a, format, ap))));
	va_end(ap);
	fflush(i->out);
}

static int flags_check(struct install *i, struct err *e)
{
	struct install_flags *f = &i->flags;
	struct str domain;
	const char *other;

	if (f->remove && !*f->remove)
		return err_set(e, EINVAL, "--remove takes the names of nodes");
	if (f->remove && f->restore)
		return err_set(
			e, EINVAL,
			"--restore removes the old nodes by itself, so it takes no --remove");
	if (f->force && !f->remove && !f->restore)
		return err_set(e, EINVAL, "--force goes with --remove or --restore");
	if (f->give_up_objects && !f->remove)
		return err_set(e, EINVAL, "--give-up-objects goes with --remove");
	if (f->data_disk && data_disk_parse(f->data_disk, &i->data_disk, e))
		return -1;
	if (safeguards_check_flags(i, e) || tenants_check_flags(i, e))
		return -1;
	if (f->domain && door_name_parse(i->a, str_of(f->domain), &domain, e))
		return err_wrap(e, "--domain");
	if (f->domain)
		f->domain = arena_cstr(i->a, domain);
	if (dns_check_flags(i, e))
		return -1;
	if (f->account && account_login_check(str_of(f->account), e))
		return err_wrap(e, "--account");
	if (f->operator_ && account_login_check(str_of(f->operator_), e))
		return err_wrap(e, "--operator");
	if (f->from && access(f->from, R_OK | X_OK))
		return err_sys(e, "--from %s", f->from);
	if (f->from && (other = release_other_program(i->a, f->from)))
		return err_set(e, EINVAL,
		               "--from %s holds another release than this %s; to install that one, "
		               "run %s",
		               f->from, i->release.p, other);
	return 0;
}

/* Each host takes two descriptors, and macOS allows 256 by default. */
static void allow_more_files(size_t hosts)
{
	struct rlimit files;

	if (getrlimit(RLIMIT_NOFILE, &files))
		return;
	files.rlim_cur += 2 * hosts;
	setrlimit(RLIMIT_NOFILE, &files);
}

static const char *login_hint(const struct install *i, const char *target)
{
	if (i->flags.dns && !strchr(target, '@'))
		return " (--dns takes no value; see --dns-name and --no-dns)";
	return i->flags.remove ? " (leave it out if it is dead)" : "";
}

static int log_in(struct install *i, const char *sockets, char **targets, struct err *e)
{
	const char *key = i->flags.key && access(i->flags.key, F_OK) == 0 ? i->flags.key : NULL;

	install_say(i, "Checking %s%s", targets[0], i->hosts.n > 1 ? " and the other hosts" : "");
	allow_more_files(i->hosts.n);
	EACH_HOST (h, i) {
		ptrdiff_t number = h - i->hosts.v;

		h->name = h->remote.target = targets[number];
		h->remote.socket = arena_printf(i->a, "%s/%td", sockets, number).p;
		if (remote_open(i->a, &h->remote, key, e))
			return err_wrap(e, "%s%s", h->name, login_hint(i, h->name));
	}
	return 0;
}

static void log_out(struct install *i)
{
	for (struct host *h = i->hosts.v; h < i->hosts.v + i->hosts.n; h++) {
		if (h->staged)
			host_call(i, h, ARGV("stage_remove"), NULL, NULL);
		remote_close(&h->remote);
	}
}

static void effects_print(struct install *i)
{
	if (i->effects.n)
		fputs("\nWhat this means for the data:\n", i->out);
	for (size_t k = 0; k < i->effects.n; k++)
		install_say(i, "  %s", arena_cstr(i->a, install_advice(i, i->effects.v[k])));
}

static int plan_confirm(struct install *i, struct err *e)
{
	int answer;

	if (i->failures.n) {
		effects_print(i);
		return failures_print(i, e);
	}
	for (size_t k = 0; k < i->warnings.n; k++)
		install_say(i, "warning: %.*s", STR_ARG(i->warnings.v[k]));
	if (i->warnings.n || i->done.n)
		fputc('\n', i->out);
	install_say(i, i->plan.n ? "Plan:" : "There is nothing to do.");
	for (size_t k = 0; k < i->plan.n; k++)
		if (!i->plan.v[k].is_implied)
			install_say(i, "  %s", i->plan.v[k].text.p);
	if (i->plan_is_partial)
		install_say(i, "Another plan follows this one.");
	effects_print(i);
	if (i->flags.yes || !i->plan.n)
		return 0;
	answer = tty_confirm("\nGo ahead?", NULL);
	if (answer < 0)
		return err_set(e, ENOTTY, "there is no terminal to ask on, so it needs --yes");
	return answer ? 0 : err_set(e, ECANCELED, "you have declined");
}

/* The plan is still on a terminal's screen, so there one line shows each step in turn. */
static void step_show(struct install *i, size_t at)
{
	struct str line =
		arena_printf(i->a, "[%zu/%zu] %s", at + 1, i->plan.n, i->plan.v[at].text.p);

	if (!isatty(fileno(i->out)))
		return install_say(i, "%s", line.p);
	fprintf(i->out, "%.*s\033[K", STR_ARG(str_head(table_clean(i->a, line), 79)));
	fflush(i->out);
	i->shows_step = true;
}

static int plan_run(struct install *i, struct err *e)
{
	if (i->plan.n && !isatty(fileno(i->out)))
		fputc('\n', i->out);
	for (size_t k = 0; k < i->effects.n; k++)
		strs_add(i->a, &i->announced, i->effects.v[k]);
	for (size_t k = 0; k < i->plan.n; k++) {
		const struct step *step = &i->plan.v[k];
		int rc;

		step_show(i, k);
		rc = step->run(i, step, e);
		step_line_end(i, rc ? "\n" : "\r\033[K");
		if (rc)
			return -1;
		strs_add(i->a, &i->done, step->text);
	}
	return 0;
}

/* The warnings of the result are those that the plan came with. */
static int survey_again(struct install *i, struct err *e)
{
	size_t warnings = i->warnings.n;
	int rc = survey_all(i, e);

	i->warnings.n = warnings;
	return rc;
}

/* `outcome` says what state a failure leaves. */
static int install(struct install *i, const char **outcome, struct err *e)
{
	struct strs unmet = { 0 };
	struct str former = STR_NONE;

	do {
		if (install_plan(i, e) || plan_confirm(i, e))
			return -1;
		if (i->plan.n && str_eq(i->plan.v[0].text, former))
			return err_set(e, EIO, "this step has had no effect: %s", former.p);
		former = i->plan.n ? i->plan.v[0].text : STR_NONE;
		*outcome = "When that is mended, the same command goes on from here.";
		if (plan_run(i, e))
			return -1;
		if (i->plan_is_partial)
			install_say(i, "Checking the hosts again");
	} while (i->plan_is_partial);
	if (i->plan.n && survey_again(i, e))
		return -1;
	ssh_labels_update(i);
	profiles_learn_managers(i);
	if (dns_await(i, e) || end_state_check(i, &unmet, e))
		return -1;
	summary_print(i, unmet);
	if (fflush(stdout))
		return err_sys(e, "write the result");
	*outcome = "The change of servers is complete.";
	return end_state_check_workloads(i, e);
}

int tool_install(int argc, char **argv)
{
	auto_arena a = ARENA_INIT;
	struct install i = { .a = &a,
		             .release = release_name(&a),
		             .operator_ = { .is_operator = true, .setup = SETUP_INIT },
		             .ordinary.setup = SETUP_INIT };
	char sockets[] = "/tmp/triton-install.XXXXXX"; /* $TMPDIR may be too long for a socket */
	const char *outcome = "Nothing was changed.";
	struct err e = { 0 };
	struct strs removed = options_take_repeated(&a, "--remove", &argc, argv);
	int words = options_parse(install_options, "install", argc, argv, &i.flags, &e), rc;

	if (removed.n)
		i.flags.remove = arena_cstr(&a, strs_join(&a, &removed, ','));
	if (words == 0)
		return usage_error("install", "name the servers, as USER@HOST");
	if (words < 0 || flags_check(&i, &e))
		return admin_misuse("install", e.msg);
	signal(SIGPIPE, SIG_IGN);
	i.out = i.flags.json ? stderr : stdout;
	i.hosts.v = arena_new_n(&a, struct host, (size_t)words);
	i.hosts.n = (size_t)words;
	if (!mkdtemp(sockets))
		rc = err_sys(&e, "make a directory in /tmp");
	else
		rc = log_in(&i, sockets, argv + 1, &e) ?: install(&i, &outcome, &e);
	if (rc && i.dc.status.quorum) /* the remedy may need them */
		profiles_learn_managers(&i);
	log_out(&i);
	rmdir(sockets);
	setup_release(&i.operator_.setup);
	setup_release(&i.ordinary.setup);
	if (rc)
		fprintf(stderr, "triton install: %s\n%s\n",
		        arena_cstr(&a, install_advice(&i, str_of(e.msg))), outcome);
	return rc || fflush(stdout);
}
