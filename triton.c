/* The program's entry: the applet is chosen by the name it was started under (`triton-api`) or by the first argument. */
#include "portable/client.h"
#if !CLIENT_BUILD
#include "boot/init.h"
#include "door/acme.h"
#include "door/agent.h"
#include "ipc/spawn.h"
#include "os/proc.h"
#include "role/api.h"
#include "role/arp.h"
#include "role/blob.h"
#include "role/dns.h"
#include "node/node.h"
#include "serve/check.h"
#include "serve/join.h"
#include "serve/options.h"
#include "role/peer/peer.h"
#include "role/pull.h"
#include "role/scheduler/scheduler.h"
#include "serve/serve.h"
#include "role/state.h"
#include "role/watchdog.h"
#include "tool/import/helper.h"
#include "tool/install/probe.h"
#include "tool/served.h"
#include "vm/vmm.h"
#endif
#include "tool/applet.h"
#include "tool/backup/backup.h"
#include "tool/commands.h"
#include "tool/deploy/command.h"
#include "tool/project/command.h"
#include "tool/ssh.h"
#include "tool/volume/sync.h"
#include "tool/image/system_images.h"

#include <string.h>

static int help(int argc, char **argv);

#if CLIENT_BUILD
static int needs_linux(int argc, char **argv)
{
	(void)argc;
	fprintf(stderr, "triton %s: this command" NEEDS_LINUX "\n", argv[0]);
	return 1;
}

#define NODE_APPLET(name, run, summary, ...) { name, needs_linux, summary, "usage: triton " name "\n\nThis command" NEEDS_LINUX ".\n", NULL, false }
#define ROLE_OR_TOOL(role, tool)             (tool)
#else
static int ssh_command(int argc, char **argv);

static int api(int argc, char **argv)
{
	served_commands_install();
	return role_api(argc, argv);
}

#define NODE_APPLET(...)         { __VA_ARGS__, false }
#define ROLE_OR_TOOL(role, tool) (spawn_fd("serve", 0) >= 0 ? (role) : (tool))
#endif

/* `state` and `node` are two things: the role, started by serve under the name triton-state, and the user's `triton state dump`. */
static int state(int argc, char **argv)
{
	return ROLE_OR_TOOL(role_state, tool_state)(argc, argv);
}

static int node(int argc, char **argv)
{
	return ROLE_OR_TOOL(role_node, tool_node)(argc, argv);
}

static const struct applet applets[] = {
	APPLET_GROUP("For everyday use, as in the guide"),
	{ "install", tool_install, "set up, add, upgrade or replace servers, and set up backups", install_usage, install_options, false },
	{ "deploy",  tool_deploy,  "deploy the Compose project of this folder, or roll it back", deploy_usage, deploy_options, false },
	{ "project", tool_project, "list, show, snapshot, restore and remove whole applications", project_usage, project_options, false },
	{ "status",  tool_status,  "what is wrong; for operators also nodes and processes", status_usage, status_options, false },
	{ "service", tool_service, "run commands in a service, read its logs, and wait for it", service_usage, service_options, false },
	{ "volume",  tool_volume,  "take and restore snapshots, and move volumes between nodes", volume_usage, volume_options, false },
	{ "portal",  tool_portal,  "sign in to the web portal", portal_usage, portal_options, false },
	{ "user",    tool_user,    "keys with limited rights, for colleagues and CI", user_usage, user_options, false },
	{ "setup",   tool_setup,   "connect this machine to an account, with your SSH key", setup_usage, setup_options, false },
	{ "env",     tool_env,     "print the environment for the docker command", env_usage, env_options, false },

	APPLET_GROUP("More for every account"),
	{ "sync",    tool_sync,    "copy local files to where your bind mounts find them", sync_usage, sync_options, false },
	{ "forward", tool_forward, "reach a port of a container that publishes none", forward_usage, forward_options, false },
	{ "import",  tool_import,  "move in from a Docker host or a Swarm", import_usage, import_options, false },
	{ "bind",    tool_bind,    "list and remove the files behind your bind mounts", bind_usage, bind_options, false },
	{ "fwrule",  tool_fwrule,  "firewall rules for your containers", fwrule_usage, fwrule_options, false },
	{ "door",    tool_door,    "HTTPS for your containers: routes and certificates", door_usage, door_options, false },
	{ "accesskey", tool_accesskey, "keys for S3 clients", accesskey_usage, accesskey_options, false },
	{ "alert",   tool_alert,   "send problems to a chat or a pager", alert_usage, alert_options, false },
	{ "metrics", tool_metrics, "set up Prometheus", metrics_usage, metrics_options, false },
	{ "bill",    tool_bill,    "what containers cost, by the minute", bill_usage, bill_options, false },
	{ "audit",   tool_audit,   "who did what, and who was refused", audit_usage, audit_options, false },
	{ "version", tool_version, "version and licences", version_usage, version_options, false },
	{ "help",    help,         "this list, or all about one command", "usage: triton help [COMMAND [SUBCOMMAND]]\n", NULL, false },

	APPLET_GROUP("For operators, on a node or after `triton setup`"),
	{ "log",     tool_log,     "the log of a node", log_usage, log_options, false },
	{ "account", tool_account, "add, list, disable and remove accounts", account_usage, account_options, false },
	{ "key",     tool_key,     "the SSH public keys of accounts", key_usage, key_options, false },
	{ "token",   tool_token,   "a token with which another machine can join", token_usage, token_options, false },
	{ "node",    node,         "the machines of the data center: list, drain, label, remove", node_usage, node_options, false },
	{ "datacenter", tool_datacenter, "settings of the whole data center", datacenter_usage, datacenter_options, false },
	{ "network", tool_network, "pools of addresses for containers", network_usage, network_options, false },
	{ "package", tool_package, "the sizes that containers can have", package_usage, package_options, false },
	{ "billing", tool_billing, "the currency and the price list", billing_usage, billing_options, false },
	{ "usage",   tool_usage,   "what accounts used, to look at or to bill from", usage_usage, usage_options, false },
	{ "storage", tool_storage, "the object store: health, scrub, settings", storage_usage, storage_options, false },
	{ "image",   tool_image,   "the images that every account can create instances from", image_usage, image_options, false },
	{ "system",  tool_system,  "install qemu for VMs, the door, or restic for backups", system_usage, system_options, false },
	{ "netboot", tool_netboot, "install further machines over the network", netboot_usage, netboot_options, false },
	{ "backup",  tool_backup,  "save the data center, with or without its data", backup_usage, backup_options, false },
	{ "state",   state,        "print the replicated state", state_usage, state_options, false },

	APPLET_GROUP("On a node only"),
	NODE_APPLET("serve",   role_serve,   "run this machine as a node of a new or existing data center", serve_usage, NULL),
	NODE_APPLET("check",   tool_check,   "try whether this machine can be a node", check_usage, NULL),
	NODE_APPLET("restore", tool_restore, "make a new data directory from a backup", restore_usage, restore_options),
	NODE_APPLET("recover", tool_recover, "make a survivor the only voter when the majority is gone", recover_usage, recover_options),
	NODE_APPLET("ssh-keys", tool_ssh_keys, "let accounts use triton over SSH, also from Windows", ssh_keys_usage, ssh_keys_options),

#if !CLIENT_BUILD
	{ "pull",    role_pull,    "fetch an image (started by the node)", NULL, NULL, true },
	{ "ssh-command", ssh_command, "the forced command (started by sshd)", ssh_command_usage, ssh_command_options, true },
	{ "init",    boot_init,    "process 1 of the system image", NULL, NULL, true },
	{ "init-login", boot_login, "the forced SSH command of the system image", NULL, NULL, true },
	{ "vmm",     vmm_main,     "the first process of a VM's container", NULL, NULL, true },
	{ "door-agent", door_agent_main, "the first process of the door's container", NULL, NULL, true },
	{ "import-helper", import_helper_main, "copies files in the containers of an import", NULL, NULL, true },
	{ "install-probe", install_probe_main, "tries the ways between hosts for an installation", NULL, NULL, true },
	{ "system-follow", system_follow_main, "moves to this release's images (started by serve)", NULL, NULL, true },
	{ "door-hook", acme_hook_main, "the hook of the door's ACME client", NULL, NULL, true },
	{ "backup-agent", backup_agent_main, "the command of a scheduled backup's container", NULL, NULL, true },
	{ "backup-describe", backup_describe_main, "reads a backup for an installation", NULL, NULL, true },
	{ "api",     api,          "a role: TLS, HTTP, the APIs", NULL, NULL, true },
	{ "peer",    role_peer,    "a role: links to the other nodes", NULL, NULL, true },
	{ "blob",    role_blob,    "a role: the files of the object store", NULL, NULL, true },
	{ "join",    role_join,    "asks to join a data center (started by serve)", NULL, NULL, true },
	{ "scheduler", role_scheduler, "a role: lost and drained nodes", NULL, NULL, true },
	{ "arp", role_arp, "reads ARP packets for address pools (started by the node)", NULL, NULL, true },
	{ "watchdog", role_watchdog, "guards containers while the node has no lease (started by the node)", NULL, NULL, true },
	{ "dns",     role_dns,     "a role: names of containers", NULL, NULL, true },
#endif
	{ 0 }
};

static int help(int argc, char **argv)
{
	return help_main(applets, argc, argv);
}

#if !CLIENT_BUILD
static int ssh_command(int argc, char **argv)
{
	return tool_ssh_command(applets, argc, argv);
}
#endif

static bool is_help(const char *word)
{
	return strcmp(word, "--help") == 0 || strcmp(word, "-h") == 0;
}

/* After `--`, it is meant for another program, as in `triton service exec web -- df -h`. */
static bool asks_for_help(int argc, char **argv)
{
	for (int i = 2; i < argc; i++)
		if (strcmp(argv[i], "--") == 0)
			return false;
	return is_help(argv[argc - 1]);
}

int main(int argc, char **argv)
{
	const char *slash = argc > 0 ? strrchr(argv[0], '/') : NULL;
	const char *name = slash ? slash + 1 : argc > 0 ? argv[0] : "triton";
	const struct applet *a = NULL;

	help_applets = applets;
#if !CLIENT_BUILD
	proc_keep_argv(argc, argv);
	spawn_begin(argc > 0 ? argv[0] : "triton");
#endif
	if (strncmp(name, "triton-", 7) == 0)
		a = applet_find(applets, name + 7);
	if (a)
		return a->run(argc, argv);
	if (argc < 2) {
		help_list(applets, stderr);
		return 2;
	}
	if (is_help(argv[1]))
		return help(argc - 1, argv + 1);
	if (strcmp(argv[1], "--version") == 0)
		argv[1] = "version";
	a = applet_find(applets, argv[1]);
	if (!a && argv[1][0] == '-') {
		fprintf(stderr, "triton: flags such as %s go after the command: triton COMMAND [FLAG...]\n", argv[1]);
		return 2;
	}
	if (!a) {
		fprintf(stderr, "triton: there is no command %s; `triton help` lists all\n", argv[1]);
		return 2;
	}
	if (asks_for_help(argc, argv))
		return help(argc - 1, argv);
	return a->run(argc - 1, argv + 1);
}
