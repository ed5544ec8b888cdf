/* Every key of the Compose specification, and what a deploy does with it. A unit test holds
 * docs/applications/compose-keys.md to this table. */
#include "tool/deploy/release.h"

#include "base/find.h"

#define SERVICE    "services.*"
#define COMPOSE_UP "a service cannot have this; remove it, or use `docker compose up`"
#define OWN_ADDRESS \
	"each task has an address of its own; use the service's name, or `docker compose up`"
#define UPDATE_KEYS "delay failure_action max_failure_ratio monitor order parallelism"

const struct compose_keys compose_keys[] = {
	{ "", KEY_HONOURED, "configs include name networks secrets services version volumes",
	  NULL },
	{ "", KEY_REFUSED, "models", "there is no model runner; run the model as a service" },

	{ SERVICE, KEY_HONOURED,
	  "build cap_add cap_drop command configs container_name cpu_period cpu_quota cpus "
	  "depends_on deploy dns dns_opt dns_search entrypoint env_file environment expose extends "
	  "extra_hosts group_add healthcheck hostname image init isolation label_file labels links "
	  "logging mem_limit mem_reservation network_mode networks oom_score_adj pids_limit "
	  "platform ports pre_start profiles pull_policy read_only restart scale secrets "
	  "security_opt "
	  "shm_size stdin_open stop_grace_period stop_signal sysctls tmpfs tty ulimits user "
	  "volumes working_dir",
	  NULL },
	{ SERVICE, KEY_NOTED, "attach develop", "it is only for `docker compose`" },
	{ SERVICE, KEY_NOTED, "annotations", "nothing reads them here" },
	{ SERVICE, KEY_NOTED, "domainname", "put the whole name into `hostname`" },
	{ SERVICE, KEY_NOTED, "external_links",
	  "containers on a common network have their own names" },
	{ SERVICE, KEY_NOTED, "pull_refresh_after", "use `pull_policy: always`" },
	{ SERVICE, KEY_NOTED,
	  "blkio_config cpu_count cpu_percent cpu_shares cpuset mem_swappiness memswap_limit "
	  "oom_kill_disable storage_opt",
	  "a task gets what its package gives" },
	{ SERVICE, KEY_REFUSED,
	  "cgroup cgroup_parent cpu_rt_period cpu_rt_runtime credential_spec device_cgroup_rules "
	  "devices gpus ipc pid post_start pre_stop privileged runtime userns_mode uts",
	  COMPOSE_UP },
	{ SERVICE, KEY_REFUSED, "mac_address", OWN_ADDRESS },
	{ SERVICE, KEY_REFUSED, "models provider",
	  "it runs on your machine; use an image instead" },
	{ SERVICE, KEY_REFUSED, "use_api_socket", "bind /var/run/docker.sock instead" },
	{ SERVICE, KEY_REFUSED, "volume_driver volumes_from",
	  "name the volumes under `volumes`, or use `docker compose up`" },

	{ SERVICE ".build", KEY_HONOURED,
	  "additional_contexts args cache_from context dockerfile dockerfile_inline extra_hosts "
	  "labels network no_cache no_cache_filter pull secrets shm_size ssh tags target ulimits",
	  NULL },
	{ SERVICE ".build", KEY_NOTED, "cache_to isolation platforms provenance sbom",
	  "the image is built for the data center, and stays there" },
	{ SERVICE ".build", KEY_REFUSED, "entitlements privileged",
	  "a build has no privileges here; build the image elsewhere, and name it in `image`" },
	{ SERVICE ".build.secrets", KEY_HONOURED, "source target", NULL },
	{ SERVICE ".build.secrets", KEY_NOTED, "gid mode uid", "set it in `RUN --mount`" },
	{ SERVICE ".configs", KEY_HONOURED, "gid mode source target uid", NULL },
	{ SERVICE ".secrets", KEY_HONOURED, "gid mode source target uid", NULL },
	{ SERVICE ".depends_on.*", KEY_HONOURED, "condition required", NULL },
	{ SERVICE ".depends_on.*", KEY_NOTED, "restart",
	  "a service keeps its address in an update, so its clients keep running" },
	{ SERVICE ".deploy", KEY_HONOURED,
	  "endpoint_mode labels mode placement replicas resources restart_policy rollback_config "
	  "update_config",
	  NULL },
	{ SERVICE ".deploy.placement", KEY_HONOURED,
	  "constraints max_replicas_per_node preferences", NULL },
	{ SERVICE ".deploy.resources", KEY_HONOURED, "limits reservations", NULL },
	{ SERVICE ".deploy.resources.limits", KEY_HONOURED, "cpus memory pids", NULL },
	{ SERVICE ".deploy.resources.reservations", KEY_HONOURED, "cpus memory", NULL },
	{ SERVICE ".deploy.resources.reservations", KEY_REFUSED, "devices generic_resources",
	  COMPOSE_UP },
	{ SERVICE ".deploy.restart_policy", KEY_HONOURED, "condition delay max_attempts window",
	  NULL },
	{ SERVICE ".deploy.rollback_config", KEY_HONOURED, UPDATE_KEYS, NULL },
	{ SERVICE ".deploy.update_config", KEY_HONOURED, UPDATE_KEYS, NULL },
	{ SERVICE ".healthcheck", KEY_HONOURED,
	  "disable interval retries start_interval start_period test timeout", NULL },
	{ SERVICE ".logging", KEY_HONOURED, "driver options", NULL },
	{ SERVICE ".networks.*", KEY_HONOURED, "aliases driver_opts ipv4_address ipv6_address",
	  NULL },
	{ SERVICE ".networks.*", KEY_NOTED, "gw_priority interface_name priority",
	  "a task joins its networks in the order of their names" },
	{ SERVICE ".networks.*", KEY_REFUSED, "link_local_ips mac_address", OWN_ADDRESS },
	{ SERVICE ".ports", KEY_HONOURED, "host_ip mode name protocol published target", NULL },
	{ SERVICE ".ports", KEY_NOTED, "app_protocol", "the door reads `triton.http.protocol`" },
	{ SERVICE ".pre_start", KEY_HONOURED, "command environment image user working_dir", NULL },
	{ SERVICE ".pre_start", KEY_REFUSED, "per_replica privileged", COMPOSE_UP },
	{ SERVICE ".volumes", KEY_HONOURED, "bind image read_only source target tmpfs type volume",
	  NULL },
	{ SERVICE ".volumes", KEY_NOTED, "consistency", "it is only for Docker Desktop" },
	{ SERVICE ".volumes.bind", KEY_HONOURED, "create_host_path propagation", NULL },
	{ SERVICE ".volumes.bind", KEY_NOTED, "recursive selinux",
	  "the account's files have no mounts below them, and no SELinux labels" },
	{ SERVICE ".volumes.image", KEY_HONOURED, "subpath", NULL },
	{ SERVICE ".volumes.tmpfs", KEY_HONOURED, "mode size", NULL },
	{ SERVICE ".volumes.volume", KEY_HONOURED, "labels nocopy subpath", NULL },

	{ "networks.*", KEY_HONOURED,
	  "attachable driver driver_opts enable_ipv4 enable_ipv6 external internal ipam labels "
	  "name",
	  NULL },
	{ "networks.*.ipam", KEY_HONOURED, "config driver options", NULL },
	{ "networks.*.ipam.config", KEY_HONOURED, "aux_addresses gateway ip_range subnet", NULL },
	{ "volumes.*", KEY_HONOURED, "driver driver_opts external labels name", NULL },
	{ "configs.*", KEY_HONOURED,
	  "content environment external file labels name template_driver", NULL },
	{ "secrets.*", KEY_HONOURED,
	  "content environment external file labels name template_driver", NULL },
	{ "secrets.*", KEY_REFUSED, "driver driver_opts", "use `file` or `environment`" },
	{ 0 },
};

/* With `key` NULL, any row of the section. */
static const struct compose_keys *row_find(const char *section, const char *key)
{
	for (const struct compose_keys *row = compose_keys; row->section; row++)
		if (strcmp(row->section, section) == 0 &&
		    (!key || str_lists(str_of(row->keys), ' ', str_of(key))))
			return row;
	return NULL;
}

static const char *below(struct arena *a, const char *path, const char *name)
{
	return arena_printf(a, "%s%s%s", path, *path ? "." : "", name).p;
}

static void review(const struct json *j, const char *section, const char *path, struct findings *f);

static void key_review(const struct json *key, const char *section, const char *path,
                       struct findings *f)
{
	const struct compose_keys *row = row_find(section, key->name);

	if (str_starts(str_of(key->name), STR("x-")) || !json_has(key, ""))
		return;
	if (!row)
		refuse(f,
		       "%s: triton does not know this key; remove it, or use `docker compose up`",
		       path);
	else if (row->fate == KEY_REFUSED)
		refuse(f, "%s: %s", path, row->remark);
	else if (row->fate == KEY_NOTED)
		note(f, "%s has no effect: %s", path, row->remark);
	else
		review(key, below(f->a, section, key->name), path, f);
}

static void review(const struct json *j, const char *section, const char *path, struct findings *f)
{
	const char *any = below(f->a, section, "*");

	JSON_EACH (child, j) {
		if (j->type == JSON_ARRAY)
			review(child, section, path, f);
		else if (row_find(any, NULL))
			review(child, any, below(f->a, path, child->name), f);
		else if (row_find(section, NULL))
			key_review(child, section, below(f->a, path, child->name), f);
	}
}

void keys_review(const struct json *compose, struct findings *f)
{
	review(compose, "", "", f);
}
