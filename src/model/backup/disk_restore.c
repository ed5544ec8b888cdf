#include "model/backup/disk_restore.h"

#include "model/container/vm.h"

const struct field disk_restore_fields[] = {
	FIELD(1, disk_restore, id, "id", 0),
	FIELD(2, disk_restore, action, "action", 0),
	FIELD(3, disk_restore, node, "node", 0),
	FIELD_END,
};

bool container_has_disk(const struct container *c)
{
	return (c->is_system || container_is_vm(c)) && c->want != WANT_REMOVED;
}
