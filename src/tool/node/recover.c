/* `triton recover`: makes a stopped survivor the only voter. See replica/recovery.h. */
#include "base/ip.h"
#include "cluster/lineage.h"
#include "codec/crypto/x509.h"
#include "http/dial.h"
#include "http/tls.h"
#include "model/admin.h"
#include "model/node/node_kind.h"
#include "os/path.h"
#include "replica/recovery.h"
#include "tool/commands.h"
#include "tool/table.h"
#include "tool/tty.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/file.h>

#define CONNECT_MS   2000
#define HANDSHAKE_MS 5000
#define PROBE_STACK  (512 << 10)

const char recover_usage[] =
	"usage: triton recover [--data-dir DIR] [--yes]\n"
	"\n"
	"Makes this node the only voter when the majority is gone for good. It keeps its\n"
	"identity, containers, images and volumes. Changes that it never received are lost.\n"
	"Objects are readable while a node has a copy. Those whose names were lost appear\n"
	"in /LOGIN/stor/lost+found; `triton storage check` lists those without a copy.\n"
	"\n"
	"  1. Choose ONE survivor: the one with the highest revision in `triton status`.\n"
	"  2. Stop triton serve there, run `triton recover` as root, and start it again.\n"
	"  3. Other survivors, and nodes that return later, rejoin by themselves.\n"
	"  4. Use `triton node remove` for the nodes that will not return.\n";

struct recover_command {
	const char *data_dir;
	bool yes, dry_run, force, rejoin;
};

const struct option recover_options[] = {
	OPTION_VALUE(recover_command, data_dir, "data-dir", 0, "DIR",
	             "the node's data directory (default /var/lib/triton)"),
	OPTION_SWITCH(recover_command, yes, "yes", 'y', "do not ask"),
	OPTION_SWITCH(recover_command, dry_run, "dry-run", 0,
	              "show this node's revision and who responds; change nothing"),
	OPTION_SWITCH(recover_command, force, "force", 0,
	              "recover although a majority of the voters responds"),
	OPTION_SWITCH(recover_command, rejoin, "rejoin", 0,
	              "if two survivors were recovered: give up this one's recovery"),
	OPTION_END,
};

/* Takes serve's lock, enters the state directory and becomes its owner: the log came from other
 * machines, so root does not parse it. Returns the lock's descriptor. */
static int enter_state(const char *path, struct err *e)
{
	auto_fd lock = -1;
	struct stat st;

	if (geteuid())
		return err_set(e, EPERM, "it changes the data directory; run it as root");
	if (chdir(path))
		return err_sys(e, "--data-dir %s", path);
	if (access("state/log/meta-0", F_OK))
		return err_set(e, ENOENT,
		               "%s holds no node's state; give the --data-dir of triton serve",
		               path);
	if (access(WORKER_MARKER, F_OK) == 0)
		return err_set(
			e, EPERM,
			"this node is a worker, and has not the data center's keys; recover a "
			"manager, or restore a backup");
	lock = open("lock", O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
	if (lock < 0)
		return err_sys(e, "open %s/lock", path);
	if (flock(lock, LOCK_EX | LOCK_NB))
		return err_set(e, EBUSY,
		               "triton serve is using %s; stop it first (`systemctl stop triton`)",
		               path);
	if (chdir("state") || stat(".", &st) || setgroups(0, NULL) || setgid(st.st_gid) ||
	    setuid(st.st_uid))
		return err_sys(e, "become the owner of %s/state", path);
	return fd_take(&lock);
}

/* The kernel accepts connections for a process that hangs, and the address may be another
 * machine's by now. So a node responds only if it completes a handshake with its own key. */
static bool responds(const struct node *n)
{
	auto_arena a = ARENA_INIT;
	struct str host, port;
	struct conn *conn;
	struct x509 cert;
	struct err e;
	int64_t number;
	bool proven;
	int fd;

	if (!host_port_cut(n->address, &host, &port) || !str_to_i64(port, &number))
		return false;
	fd = dial((struct strs){ &host, 1 }, (int)number, CONNECT_MS, &e);
	if (fd < 0)
		return false;
	conn = tls_connect(fd, "", &(struct tls_trust){ .insecure = true }, NULL, HANDSHAKE_MS, &e);
	if (!conn)
		return false;
	proven = x509_parse(&a, conn->cert, &cert, &e) == 0 &&
	         str_eq(hash_sha256_hex(&a, cert.spki), n->key);
	conn_free(conn);
	return proven;
}

static void *probe_main(void *arg)
{
	struct recovery_node *n = arg;

	n->reachable = responds(&n->record);
	return NULL;
}

/* Tries all peer ports at once. Returns how many voters there would be with this node running. */
static size_t probe_nodes(struct recovery *r)
{
	pthread_t *threads = arena_new_n(&r->arena, pthread_t, r->n_nodes);
	size_t started = 0, voters = 0;
	pthread_attr_t attr;

	pthread_attr_init(&attr);
	pthread_attr_setstacksize(&attr, PROBE_STACK);
	for (struct recovery_node *n = r->nodes; n < r->nodes + r->n_nodes; n++) {
		n->reachable = n == r->self;
		if (n == r->self || !n->record.server)
			continue;
		if (pthread_create(&threads[started], &attr, probe_main, n))
			probe_main(n);
		else
			started++;
	}
	pthread_attr_destroy(&attr);
	while (started)
		pthread_join(threads[--started], NULL);
	for (size_t i = 0; i < r->n_nodes; i++)
		voters += r->nodes[i].voter && r->nodes[i].reachable;
	return voters;
}

static int compare_names(const void *a, const void *b)
{
	return node_name_compare(((const struct recovery_node *)a)->record.name,
	                         ((const struct recovery_node *)b)->record.name);
}

static void print_nodes(struct recovery *r)
{
	struct table t = table_make(&r->arena, "NODE|ADDRESS|VOTER|RESPONDS");
	struct recovery_node *sorted = arena_new_n(&r->arena, struct recovery_node, r->n_nodes);

	memcpy(sorted, r->nodes, r->n_nodes * sizeof *sorted);
	qsort(sorted, r->n_nodes, sizeof *sorted, compare_names);
	printf("Node %.*s has data center %.*s at revision %llu, term %llu.\n\n",
	       STR_ARG(r->self->record.name), STR_ARG(r->cluster.name),
	       (unsigned long long)r->db.applied, (unsigned long long)r->db.term);
	for (const struct recovery_node *n = sorted; n < sorted + r->n_nodes; n++) {
		bool self = str_eq(n->record.id, r->self->record.id);

		table_row(&t, n->record.name, n->record.address, str_of(n->voter ? "yes" : "no"),
		          str_of(self           ? "(this node)"
		                 : n->reachable ? "yes"
		                                : "no"));
	}
	table_print(&t, stdout);
	putchar('\n');
	fflush(stdout);
}

static int confirm(const struct recover_command *c, const char *question, struct err *e)
{
	int answer = c->yes ? 1 : tty_confirm(question, e);

	if (answer < 0)
		return err_set(e, ENOTTY, "there is no terminal to ask on; add --yes to confirm");
	return answer ? 0 : err_set(e, ECANCELED, "nothing was changed");
}

static int rejoin(const struct recover_command *c, struct recovery *r, struct err *e)
{
	auto_fd marker = -1;

	if (!r->lineage.n) {
		puts("This node was never recovered. Start it, and it rejoins by itself.");
		return 0;
	}
	if (confirm(c, "Changes made here since the recovery will be lost. Rejoin the other side?",
	            e))
		return -1;
	marker = path_open(r->state, LINEAGE_REJOIN, O_WRONLY | O_CREAT, 0600, e);
	if (marker < 0)
		return -1;
	puts("Start triton serve. This node takes the other side's state when they meet.");
	return 0;
}

static int recover_node(const struct recover_command *c, struct recovery *r, struct err *e)
{
	size_t voters = probe_nodes(r);

	print_nodes(r);
	if (c->dry_run)
		return 0;
	if (c->rejoin)
		return rejoin(c, r, e);
	if (r->voters == 1 && r->self->voter) {
		puts("This node is the only voter already. Start triton serve.");
		return 0;
	}
	if (voters > r->voters / 2 && !c->force)
		return err_set(e, EBUSY,
		               "the majority is not gone (%zu of %zu voters with this node "
		               "running); start triton serve and it rejoins them, or add --force",
		               voters, r->voters);
	if (confirm(c, "Changes after this revision will be lost. Make this node the only voter?",
	            e) ||
	    recovery_commit(r, e))
		return -1;
	printf("Node %.*s is now the only voter. Start triton serve as before.\n"
	       "Other survivors rejoin by themselves; do not recover them, too.\n"
	       "`triton storage check` lists the objects that no survivor has.\n"
	       "Use `triton node remove` for the nodes that will not return.\n",
	       STR_ARG(r->self->record.name));
	return 0;
}

static int run(const struct recover_command *c, struct err *e)
{
	auto_fd lock = enter_state(c->data_dir, e);
	struct recovery r;
	int rc;

	if (lock < 0)
		return -1;
	rc = recovery_open(&r, ".", e) ? -1 : recover_node(c, &r, e);
	recovery_close(&r);
	return rc;
}

int tool_recover(int argc, char **argv)
{
	struct recover_command c = { .data_dir = "/var/lib/triton" };
	struct err e = { 0 };
	int words = options_parse(recover_options, "recover", argc, argv, &c, &e);

	if (words > 0)
		err_set(&e, EINVAL, "unexpected argument %s; name the directory with --data-dir",
		        argv[1]);
	if (words == 0 && run(&c, &e) == 0)
		return 0;
	fprintf(stderr, "triton recover: %s\n", e.msg);
	return words ? 2 : 1;
}
