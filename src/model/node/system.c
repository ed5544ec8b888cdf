#include "model/node/system.h"

#include "codec/rec.h"
#include "os/fd.h"

#include <arpa/inet.h>
#include <errno.h>

const struct field system_request_fields[] = {
	FIELD(1, system_request, action, "action", 0),
	FIELD(2, system_request, seconds, "seconds", 0),
	FIELD(3, system_request, dhcp, "dhcp", 0),
	FIELD(4, system_request, token, "token", 0),
	FIELD(5, system_request, disk, "disk", FIELD_OMIT_EMPTY),
	FIELD(6, system_request, erase, "erase", FIELD_OMIT_EMPTY),
	FIELD_END,
};

const struct field system_reply_fields[] = {
	FIELD(1, system_reply, slot, "slot", 0),
	FIELD(2, system_reply, image, "image", 0),
	FIELD(3, system_reply, version, "version", 0),
	FIELD(4, system_reply, boot_id, "boot_id", 0),
	FIELD(5, system_reply, trial, "trial", 0),
	FIELD(6, system_reply, address, "address", 0),
	FIELD(7, system_reply, error, "error", FIELD_OMIT_EMPTY),
	FIELD(8, system_reply, message, "message", FIELD_OMIT_EMPTY),
	FIELD_LIST(9, system_reply, disks, "disks", FIELD_OMIT_EMPTY, machine_disk_fields,
	           struct machine_disk),
	FIELD(10, system_reply, recovery_key, "recovery_key", FIELD_OMIT_EMPTY | FIELD_SECRET),
	FIELD_END,
};

int system_send(int fd, const struct field *f, const void *in, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct str record = rec_encode_arena(&a, f, in);
	uint32_t n = htonl((uint32_t)record.n);

	if (record.n > SYSTEM_MESSAGE_MAX)
		return err_set(e, EINVAL, "the request is longer than %d bytes",
		               SYSTEM_MESSAGE_MAX);
	if (fd_write_all(fd, &n, sizeof(n)) || fd_write_all(fd, record.p, record.n))
		return err_sys(e, "write to init's socket");
	return 0;
}

int system_receive(struct arena *a, int fd, const struct field *f, void *out, struct err *e)
{
	char *record = arena_alloc(a, SYSTEM_MESSAGE_MAX);
	uint32_t n;

	if (fd_read_full(fd, &n, sizeof(n)) != sizeof(n) || ntohl(n) > SYSTEM_MESSAGE_MAX ||
	    fd_read_full(fd, record, ntohl(n)) != ntohl(n))
		return err_set(e, EIO, "the connection to the node's init broke");
	return rec_decode(a, str_make(record, ntohl(n)), f, out, e);
}
