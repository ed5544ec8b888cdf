/* `triton vmm`, the first process of a VM's container. It has no capabilities. */
#ifndef VM_VMM_H
#define VM_VMM_H

#include "codec/disk_image.h"
#include "model/container/vm.h"

#define VMM_DISKS      "/vm" /* in the writable layer */
#define VMM_SEED       "/dev/shm/seed"
#define VMM_VNC_SOCKET "/dev/shm/vnc"
#define VMM_KEYS_PORT  "triton-keys" /* a virtio serial port */

struct vmm {
	struct arena arena;
	struct vm_config config;
	struct str base_path; /* the image's disk */
	struct disk_image base;
	bool direct_io;
};

int vmm_main(int argc, char **argv);
int vmm_vnc(struct err *e); /* copies between stdio and qemu's VNC socket */

/* Checks the image; creates, grows and deletes disks as the configuration says. */
int vmm_prepare_disks(struct vmm *v, struct err *e);

/* The files of cloud-init's NoCloud source, by name. Pure. */
struct pairs vmm_seed(struct arena *a, const struct vm_config *c);
struct strs vmm_seed_keys(struct arena *a, const struct vm_config *c); /* root's, at the start */

/* Starts a thread that answers each line on `port`, which it takes, with root's keys of now. */
int vmm_keys_serve(const struct vm_config *c, int port, struct err *e);
/* Shell commands for each boot of the guest, after which it follows those answers. Pure. */
struct str vmm_keys_commands(struct arena *a, const struct vm_config *c);

/* qemu's command line, with its monitor on the descriptor `qmp` and VMM_KEYS_PORT on `keys`. Pure.
 */
struct strs vmm_qemu_arguments(struct vmm *v, int qmp, int keys);

#endif
