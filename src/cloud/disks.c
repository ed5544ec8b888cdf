/* The disks of a VM. The root disk has the instance's id, and its size follows the package. */
#include "cloud/machine.h"

#include "api/container/create.h"
#include "api/container/create_steps.h"

#include <errno.h>

#define DISK_MIB_MAX (1 << 30)

struct disk_view {
	struct str id, pci_slot, state;
	int64_t size; /* MiB */
	bool boot;
};
static const struct field disk_view_fields[] = {
	FIELD(0, disk_view, id, "id", 0),       FIELD(0, disk_view, pci_slot, "pci_slot", 0),
	FIELD(0, disk_view, size, "size", 0),   FIELD(0, disk_view, boot, "boot", 0),
	FIELD(0, disk_view, state, "state", 0), FIELD_END,
};

struct disks {
	struct machine machine;
	struct disk_view v[VM_DISKS_MAX + 1];
	size_t n;
};

static void view_add(struct arena *a, struct disks *all, struct vm_disk disk)
{
	all->v[all->n++] = (struct disk_view){
		.id = uuid_of_id(a, disk.id),
		.pci_slot = arena_printf(a, "0:%d:0", VM_DISK_PCI_SLOT + (int)disk.slot),
		.state = str_of(container_is_running(&all->machine.c) ? "running" : "stopped"),
		.size = disk.size >> 20,
		.boot = !disk.slot,
	};
}

static int disks_read(struct req *r, struct disks *all, struct err *e)
{
	const struct container *c = &all->machine.c;

	all->n = 0;
	if (machine_of(r, &all->machine, e))
		return -1;
	if (!container_is_vm(c))
		return err_set(e, EINVAL, "instance %.*s is a container; only VMs have disks",
		               STR_ARG(c->name));
	view_add(&r->arena, all, (struct vm_disk){ .id = c->id, .size = vm_root_size(c) });
	for (size_t i = 0; i < c->vm.disks.n && i < VM_DISKS_MAX; i++)
		view_add(&r->arena, all, c->vm.disks.v[i]);
	return 0;
}

static const struct disk_view *disk_find(struct req *r, struct str id, struct disks *all,
                                         struct err *e)
{
	if (disks_read(r, all, e))
		return NULL;
	for (size_t i = 0; i < all->n; i++)
		if (str_eq_nocase(all->v[i].id, id))
			return &all->v[i];
	return err_set_null(e, ENOENT, "the instance has no disk %.*s", STR_ARG(str_head(id, 36)));
}

static int disk_reply(struct req *r, struct str id, struct err *e)
{
	struct disks all;
	const struct disk_view *disk = disk_find(r, id, &all, e);

	return disk ? cloud_reply_object(r, disk_view_fields, disk, e) : -1;
}

static int size_of(struct params *p, int64_t *bytes, struct err *e)
{
	params_unsupported(p, "pci_slot block_size dangerous_allow_shrink");
	param_required(p, "size");
	*bytes = param_int(p, "size", 0, 1, DISK_MIB_MAX) << 20;
	return params_check(p, e);
}

/* Of the disk in the path; 0 deletes it. */
static int set_size(struct req *r, int64_t bytes, struct err *e)
{
	struct disks all;
	const struct disk_view *disk = disk_find(r, req_var(r, "disk"), &all, e);
	struct vm_disk_change in = { .disk.size = bytes };

	if (!disk)
		return -1;
	if (disk->boot)
		return err_set(e, EINVAL, "the boot disk follows the package; resize the instance");
	in.container = all.machine.c.id;
	in.disk.id = uuid_digits(&r->arena, disk->id);
	return cloud_command(r, CMD_VM_DISK, vm_disk_change_fields, &in, e);
}

int cloud_disk_list(struct req *r, struct err *e)
{
	struct disks all;

	if (disks_read(r, &all, e))
		return -1;
	return cloud_reply_list(r, disk_view_fields, all.v, all.n, sizeof *all.v, e);
}

int cloud_disk_get(struct req *r, struct err *e)
{
	return disk_reply(r, req_var(r, "disk"), e);
}

int cloud_disk_add(struct req *r, struct err *e)
{
	struct vm_disk_change in = { .disk.id = vm_disk_id_new(&r->arena) };
	struct disks all;
	struct params p;

	if (params_read(r, &p, e) || disks_read(r, &all, e) || size_of(&p, &in.disk.size, e))
		return -1;
	in.container = all.machine.c.id;
	if (cloud_command(r, CMD_VM_DISK, vm_disk_change_fields, &in, e))
		return -1;
	return disk_reply(r, uuid_of_id(p.a, in.disk.id), e);
}

int cloud_disk_resize(struct req *r, struct err *e)
{
	struct machine m;
	struct params p;
	int64_t bytes;

	if (params_read(r, &p, e) || machine_of(r, &m, e) || size_of(&p, &bytes, e) ||
	    set_size(r, bytes, e))
		return -1;
	return cloud_disk_get(r, e);
}

int cloud_disk_delete(struct req *r, struct err *e)
{
	return set_size(r, 0, e) ? -1 : reply_empty(r, 204, e);
}

int cloud_vm_request(struct params *p, const struct image *image, struct create_request *q,
                     struct err *e)
{
	struct str brand = param_text(p, "brand");
	struct strs disks = param_list(p, "disks"), sizes = { 0 };

	if (brand.n && !str_is(brand, "lx") && !str_is(brand, "kvm"))
		return err_set(e, ENOTSUP, "brands other than lx and kvm are not implemented");
	if (brand.n ? str_is(brand, "lx") : !image_is_disk(image))
		return disks.n ? err_set(e, EINVAL, "only VMs have disks") : 0;
	q->host.runtime = STR(VM_RUNTIME);
	for (size_t i = 0; i < disks.n; i++) {
		struct params disk;
		int64_t bytes;

		if (params_of_json(p->a, disks.v[i], &disk, e))
			return -1;
		if (i == 0 && !param_matches(&disk, "size", STR("remaining")))
			return err_set(e, EINVAL,
			               "the first disk is the boot disk, which takes the remaining "
			               "space; give it no size");
		if (i == 0)
			continue;
		if (size_of(&disk, &bytes, e))
			return -1;
		strs_add(p->a, &sizes, arena_printf(p->a, "%lldm", (long long)(bytes >> 20)));
	}
	if (sizes.n)
		pairs_set(p->a, &q->config.labels, STR(LABEL_VM_DISKS),
		          strs_join(p->a, &sizes, ','));
	return 0;
}
