/* Creating a VM. */
#include "api/container/create_steps.h"

#include "api/container/create.h"
#include "base/rand.h"
#include "base/size.h"
#include "codec/text.h"
#include "image/change.h"

#include <errno.h>

#define MACHINE_TYPE   "pc-q35-7.2"
#define STOP_TIMEOUT_S "50" /* what `serve --stop-containers` allows */

static bool is_shared(struct str mode)
{
	return str_is(mode, "host") || str_starts(mode, STR("container:"));
}

static const char *unsuitable_option(const struct create_request *q)
{
	const struct container_config *c = &q->config;
	const struct host_config *h = &q->host;
	const struct {
		bool given;
		const char *name;
	} options[] = {
		{ c->cmd.n, "a command" },
		{ c->entrypoint.n, "--entrypoint" },
		{ c->user.n, "--user" },
		{ c->working_dir.n, "--workdir" },
		{ c->domainname.n, "--domainname" },
		{ c->stop_signal.n, "--stop-signal" },
		{ c->healthcheck.test.n > 1, "--health-cmd" },
		{ c->volumes.n || h->binds.n, "--volume" },
		{ h->mounts.n, "--mount" },
		{ h->tmpfs.n, "--tmpfs" },
		{ h->volumes_from.n, "--volumes-from" },
		{ h->privileged, "--privileged" },
		{ h->readonly_rootfs, "--read-only" },
		{ h->cap_add.n, "--cap-add" },
		{ h->cap_drop.n, "--cap-drop" },
		{ h->devices.n || h->device_cgroup_rules.n, "--device" },
		{ h->security_opt.n, "--security-opt" },
		{ h->group_add.n, "--group-add" },
		{ h->sysctls.n, "--sysctl" },
		{ h->ulimits.n, "--ulimit" },
		{ h->pids_limit > 0, "--pids-limit" },
		{ h->shm_size && h->shm_size != SHM_SIZE_DEFAULT, "--shm-size" },
		{ h->links.n, "--link" },
		{ h->extra_hosts.n, "--add-host" },
		{ h->dns_options.n, "--dns-option" },
		{ str_is(h->init.json, "true"), "--init" },
		{ is_shared(h->network_mode), "a shared --network" },
		{ h->ipc_mode.n && !str_is(h->ipc_mode, "private"), "--ipc" },
		{ is_shared(h->pid_mode), "--pid" },
		{ is_shared(h->uts_mode), "--uts" },
		{ is_shared(h->userns_mode), "--userns" },
		{ is_shared(h->cgroupns_mode), "--cgroupns" },
	};

	for (size_t i = 0; i < sizeof options / sizeof *options; i++)
		if (options[i].given)
			return options[i].name;
	return NULL;
}

static int check_options(const struct create_request *q, struct err *e)
{
	const char *option = unsuitable_option(q);
	struct str name, value;

	if (option)
		return err_set(
			e, EINVAL,
			"%s does not apply to a VM; configure the guest with -e " VM_USER_DATA,
			option);
	for (size_t i = 0; i < q->config.env.n; i++) {
		str_cut(q->config.env.v[i], '=', &name, &value);
		if (!str_is(name, VM_USER_DATA) && !str_is(name, VM_USER_SCRIPT) &&
		    !str_is(name, VM_KEYS) && !str_starts(name, STR("constraint:")) &&
		    !str_starts(name, STR("affinity:")))
			return err_set(
				e, EINVAL,
				"--env %.*s does not reach a VM's guest, which takes " VM_USER_DATA
				", " VM_USER_SCRIPT " and " VM_KEYS,
				STR_ARG(str_head(name, 60)));
	}
	return 0;
}

/* Emulation only in a data center without KVM: it costs the same and is ten times slower. */
static int choose_accelerator(struct arena *a, struct view_txn *t, struct str *out, struct err *e)
{
	struct nodes nodes = { 0 };

	if (!view_count(t, STR(KEY_IMAGE_TAG "/" OPERATOR_ACCOUNT "/" VMM_IMAGE)))
		return err_set(e, ENOTSUP, VMM_MISSING);
	if (view_nodes(t, a, &nodes, e))
		return -1;
	*out = STR("emulated");
	for (size_t i = 0; i < nodes.n; i++)
		if (str_is(node_accelerator(&nodes.v[i]), "kvm"))
			*out = STR("kvm");
	return 0;
}

struct str vm_disk_id_new(struct arena *a)
{
	return rand_hex(a, 32);
}

static int read_labels(struct arena *a, const struct pairs *labels, struct container *c,
                       struct err *e)
{
	const struct str *firmware = pairs_get(labels, STR(LABEL_VM_FIRMWARE));
	const struct str *disks = pairs_get(labels, STR(LABEL_VM_DISKS));
	struct str rest = disks ? *disks : STR_NONE, size;

	c->vm.uefi = firmware && str_is(*firmware, "uefi");
	if (firmware && !c->vm.uefi && !str_is(*firmware, "bios"))
		return err_set(e, EINVAL, "label " LABEL_VM_FIRMWARE " must be bios or uefi");
	while (text_list_next(&rest, &size)) {
		struct vm_disk disk = { .id = vm_disk_id_new(a) };

		if (size_parse(size, &disk.size, e) || vm_disk_apply(a, c, disk, e))
			return err_wrap(e, "label " LABEL_VM_DISKS);
	}
	return 0;
}

int vm_plan(struct req *r, struct view_txn *t, struct create_request *q, struct image *image,
            struct container *c, struct err *e)
{
	struct arena *a = &r->arena;
	struct pairs labels = pairs_merge(a, &image->config.labels, &q->config.labels);

	if (check_options(q, e) || read_labels(a, &labels, c, e) ||
	    choose_accelerator(a, t, &c->vm.accelerator, e))
		return -1;
	c->vm.machine = STR(MACHINE_TYPE);
	image->config = (struct container_config){ .labels = image->config.labels,
		                                   .exposed_ports = image->config.exposed_ports };
	strs_add(a, &q->config.cmd, STR(VMM_PROGRAM));
	strs_add(a, &q->config.cmd, STR("vmm"));
	strs_add(a, &q->config.env,
	         arena_printf(a, "constraint:" LABEL_VM "==%.*s", STR_ARG(c->vm.accelerator)));
	pairs_set(a, &q->config.labels, STR("triton.vm.accelerator"), c->vm.accelerator);
	q->config.open_stdin = true;
	q->config.stdin_once = false;
	if (!q->config.stop_timeout_json.json.n || str_is(q->config.stop_timeout_json.json, "null"))
		q->config.stop_timeout_json.json = STR(STOP_TIMEOUT_S);
	return 0;
}
