/* Virtual machines. A VM is a container whose program is qemu, whose image is the guest's disk, and
 * whose writable layer holds the disks' changes. Pure. */
#ifndef MODEL_VM_H
#define MODEL_VM_H

#include "model/image/image.h"

#define VM_RUNTIME  "vm"
#define VMM_IMAGE   "triton-vmm:latest" /* of the operator account */
#define VMM_PROGRAM "/triton"
#define VMM_MISSING                                                                           \
	"this data center has no qemu for VMs; an operator can run `make vmm`, then `triton " \
	"system add build/triton-vmm.tar.gz`"
#define VM_CONFIG_PATH    "/dev/vm.json"
#define LABEL_VM          "triton.vm" /* of a node: overrides what it reports */
#define LABEL_VM_FIRMWARE "triton.vm.firmware"
#define LABEL_VM_DISKS    "triton.vm.disks"
#define VM_USER_DATA      "cloud-init:user-data"
#define VM_USER_SCRIPT    "user-script"
#define VM_KEYS           "root_authorized_keys"
#define VM_DISKS_MAX      7 /* besides the root disk */
#define VM_NICS_MAX       8
#define VM_DISK_PCI_SLOT  4 /* of the root disk; the others follow */

extern const struct field vm_disk_fields[], vm_settings_fields[];

struct vm_disk_change {
	struct str container;
	struct vm_disk disk; /* added or grown; size 0 deletes it */
};
extern const struct field vm_disk_change_fields[];

struct vm_nic {
	int64_t slot; /* tap<slot> is joined to eth<slot> */
	int64_t mtu;  /* filled in by the VMM */
	struct str mac;
	struct str address, address6; /* with the prefix length */
	struct str own, own6;         /* from a pool */
	struct str gateway, gateway6; /* only where the default route is */
};

/* What the node tells `triton vmm`, as JSON. That may be of another release: only add members. */
struct vm_config {
	struct str id, hostname;
	struct vm_settings settings; /* root_size is the size to grow to */
	int64_t memory, cpus;
	LIST_OF(struct vm_nic) nics;
	struct strs resolvers, search, keys, env;
	struct pairs metadata; /* values are JSON */
};
extern const struct field vm_config_fields[];

bool container_is_vm(const struct container *c);
bool image_is_disk(const struct image *i);
struct str node_accelerator(const struct node *n); /* "kvm", "emulated"; else it runs no VMs */

int vm_label_check(struct arena *a, struct pair label, struct err *e); /* of the three; EINVAL */

int64_t vm_cpus(const struct resources *r);
int64_t vm_overhead(const struct container *c, const struct resources *r); /* bytes; 0 if no VM */
int64_t vm_root_size(const struct container *c);

/* May `c` have the size `r` from now on? Always, if it is no VM. EINVAL, EBUSY. */
int vm_size_check(const struct container *c, const struct resources *r, struct err *e);
int vm_disk_apply(struct arena *a, struct container *c, struct vm_disk disk, struct err *e);

/* EBUSY if `c` is a VM, for operations that would show qemu's container instead of the guest. */
int vm_refuse(const struct container *c, const char *operation, struct err *e);
struct exec_config vm_vnc_exec(void); /* the only exec that a VM takes */

#endif
