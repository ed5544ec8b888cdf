/* The disks of a VM. The VMM makes the files match at the next start. */
#include "model/container/vm.h"
#include "store/cmd.h"

#include <errno.h>

COMMAND(cmd_vm_disk)
{
	const struct vm_disk_change *q = in;
	struct container ct = { 0 };

	if (container_load(c, q->container, &ct, e))
		return -1;
	if (!container_is_vm(&ct) || ct.want != WANT_STOPPED || container_is_running(&ct))
		return err_set(e, EINVAL, "%.*s must be a stopped VM for its disks to change",
		               STR_ARG(ct.name));
	if (vm_disk_apply(c->a, &ct, q->disk, e) || vm_size_check(&ct, &ct.resources, e) ||
	    container_save(c, &ct, e))
		return -1;
	return event_container(c, &ct, "update", NULL, e);
}
