/* `triton vmm`, the first process of a VM's container. It has no capabilities. */
#ifndef VM_VMM_H
#define VM_VMM_H

#include "codec/disk_image.h"
#include "model/vm.h"

#define VMM_DISKS      "/vm" /* in the writable layer */
#define VMM_SEED       "/dev/shm/seed"
#define VMM_VNC_SOCKET "/dev/shm/vnc"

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

/* qemu's command line, with its monitor on the descriptor `qmp`. Pure. */
struct strs vmm_qemu_arguments(struct vmm *v, int qmp);

#endif
