#include "model/container/vm.h"

#include "base/find.h"
#include "base/size.h"
#include "codec/text.h"

#include <errno.h>

#define MIB        (INT64_C(1) << 20)
#define MEMORY_MIN (256 * MIB)
#define CPUS_MAX   240

const struct field vm_disk_fields[] = {
	FIELD(1, vm_disk, id, "id", 0),
	FIELD(2, vm_disk, slot, "slot", 0),
	FIELD(3, vm_disk, size, "size", 0),
	FIELD_END,
};

const struct field vm_settings_fields[] = {
	FIELD(1, vm_settings, accelerator, "accelerator", 0),
	FIELD(2, vm_settings, machine, "machine", 0),
	FIELD(3, vm_settings, uefi, "uefi", 0),
	FIELD(4, vm_settings, root_size, "root_size", 0),
	FIELD_LIST(5, vm_settings, disks, "disks", 0, vm_disk_fields, struct vm_disk),
	FIELD_END,
};

const struct field vm_disk_change_fields[] = {
	FIELD(1, vm_disk_change, container, "container", 0),
	FIELD_OBJ(2, vm_disk_change, disk, "disk", 0, vm_disk_fields),
	FIELD_END,
};

static const struct field vm_nic_fields[] = {
	FIELD(1, vm_nic, slot, "slot", 0),
	FIELD(2, vm_nic, mac, "mac", 0),
	FIELD(3, vm_nic, address, "address", 0),
	FIELD(4, vm_nic, address6, "address6", 0),
	FIELD(5, vm_nic, own, "own", 0),
	FIELD(6, vm_nic, own6, "own6", 0),
	FIELD(7, vm_nic, gateway, "gateway", 0),
	FIELD(8, vm_nic, gateway6, "gateway6", 0),
	FIELD_END,
};

const struct field vm_config_fields[] = {
	FIELD(1, vm_config, id, "id", 0),
	FIELD(2, vm_config, hostname, "hostname", 0),
	FIELD_OBJ(3, vm_config, settings, "settings", 0, vm_settings_fields),
	FIELD(4, vm_config, memory, "memory", 0),
	FIELD(5, vm_config, cpus, "cpus", 0),
	FIELD_LIST(6, vm_config, nics, "nics", 0, vm_nic_fields, struct vm_nic),
	FIELD(7, vm_config, resolvers, "resolvers", 0),
	FIELD(8, vm_config, search, "search", 0),
	FIELD(9, vm_config, keys, "keys", 0),
	FIELD(10, vm_config, env, "env", 0),
	FIELD(11, vm_config, metadata, "metadata", 0),
	FIELD_END,
};

bool container_is_vm(const struct container *c)
{
	return c->vm.machine.n > 0;
}

/* A containerDisk has no mark of its own. Those that KubeVirt publishes have this entrypoint. */
bool image_is_disk(const struct image *i)
{
	if (pairs_get(&i->config.labels, STR(LABEL_VM_FIRMWARE)) ||
	    strs_has(&i->config.entrypoint, STR("no-entrypoint")))
		return true;
	for (size_t k = 0; i->layers.n == 1 && k < i->history.n; k++)
		if (str_contains(i->history.v[k].created_by, " /disk/"))
			return !i->config.cmd.n && !i->config.entrypoint.n;
	return false;
}

struct str node_accelerator(const struct node *n)
{
	const struct str *label = pairs_get(&n->labels, STR(LABEL_VM));

	return label ? *label : n->accelerator;
}

int vm_label_check(struct arena *a, struct pair label, struct err *e)
{
	struct str item;
	int64_t size;

	(void)a;
	if (str_is(label.key, LABEL_VM) && !str_lists(STR("kvm emulated off"), ' ', label.val))
		return err_set(e, EINVAL, "use kvm, emulated or off");
	if (str_is(label.key, LABEL_VM_FIRMWARE) && !str_lists(STR("bios uefi"), ' ', label.val))
		return err_set(e, EINVAL, "use bios or uefi");
	while (str_is(label.key, LABEL_VM_DISKS) && text_list_next(&label.val, &item))
		if (size_parse(item, &size, e))
			return -1;
	return 0;
}

int64_t vm_cpus(const struct resources *r)
{
	int64_t cpus = (r->cpu_shares + 1023) / 1024;

	return cpus < 1 ? 1 : cpus > CPUS_MAX ? CPUS_MAX : cpus;
}

/* qemu, its vCPU threads, page tables, and under emulation the translated code. Without huge pages,
 * KVM's own page tables and its reverse map take another 1/512 each. */
int64_t vm_overhead(const struct container *c, const struct resources *r)
{
	bool kvm = str_is(c->vm.accelerator, "kvm");
	int64_t accelerator = kvm ? r->memory / 128 : 128 * MIB + r->memory / 512;

	return container_is_vm(c) ? (128 + 8 * vm_cpus(r)) * MIB + accelerator : 0;
}

/* What is left of `disk` bytes after qcow2's tables and the further disks. */
static int64_t room_for_root(const struct vm_settings *vm, int64_t disk)
{
	int64_t room = disk - disk / 50 - 64 * MIB;

	for (size_t i = 0; i < vm->disks.n; i++)
		room -= vm->disks.v[i].size;
	return room / MIB * MIB;
}

int64_t vm_root_size(const struct container *c)
{
	int64_t room = room_for_root(&c->vm, c->resources.disk);

	return room > c->vm.root_size ? room : c->vm.root_size;
}

int vm_size_check(const struct container *c, const struct resources *r, struct err *e)
{
	if (!container_is_vm(c))
		return 0;
	if (r->memory < MEMORY_MIN)
		return err_set(e, EINVAL, "a VM needs a package of 256 MiB or more");
	if (room_for_root(&c->vm, r->disk) <= 0)
		return err_set(e, EINVAL,
		               "the VM's disks do not fit into the %lld MiB of package %.*s",
		               (long long)(r->disk / MIB), STR_ARG(r->package));
	if (c->start_gen && r->disk < c->resources.disk)
		return err_set(
			e, EINVAL,
			"a VM's disk only grows; choose a package with at least %lld MiB of disk",
			(long long)(c->resources.disk / MIB));
	if ((c->want == WANT_RUNNING || container_is_running(c)) && r->memory < c->resources.memory)
		return err_set(e, EBUSY, "stop VM %.*s before you take memory from it",
		               STR_ARG(c->name));
	return 0;
}

int vm_disk_apply(struct arena *a, struct container *c, struct vm_disk disk, struct err *e)
{
	struct vm_disks next = { arena_new_n(a, struct vm_disk, c->vm.disks.n + 1), 0 };
	const struct vm_disk *old = NULL;
	uint64_t taken = 1; /* slots */

	if (!str_is_hex(disk.id, 32) || disk.size < 0 || disk.size % MIB || disk.size > MIB << 30)
		return err_set(e, EINVAL, "a disk's size must be whole MiB, and at most 1 PiB");
	for (size_t i = 0; i < c->vm.disks.n; i++) {
		if (str_eq(c->vm.disks.v[i].id, disk.id))
			old = &c->vm.disks.v[i];
		else
			next.v[next.n++] = c->vm.disks.v[i];
		taken |= UINT64_C(1) << (c->vm.disks.v[i].slot & 31);
	}
	if (old && disk.size && disk.size < old->size)
		return err_set(e, EINVAL, "a VM's disks only grow");
	if (disk.size && next.n >= VM_DISKS_MAX)
		return err_set(e, EINVAL, "a VM has at most %d further disks", VM_DISKS_MAX);
	disk.slot = old ? old->slot : __builtin_ctzll(~taken);
	if (disk.size)
		next.v[next.n++] = disk;
	if (c->start_gen)
		c->vm.root_size = vm_root_size(c);
	c->vm.disks = next;
	return 0;
}

int vm_refuse(const struct container *c, const char *operation, struct err *e)
{
	if (!container_is_vm(c))
		return 0;
	return err_set(
		e, EBUSY,
		"%.*s is a VM, and %s cannot reach into its guest; use SSH or `docker attach`",
		STR_ARG(c->name), operation);
}

struct exec_config vm_vnc_exec(void)
{
	static struct str command[] = { STR(VMM_PROGRAM), STR("vmm"), STR("vnc") };

	return (struct exec_config){ .cmd = { command, 3 },
		                     .attach_stdin = true,
		                     .attach_stdout = true };
}
