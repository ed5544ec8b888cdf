/* What a VM's tenant controls: the disk's header, DHCP messages and the text in the seed. A reply
 * offers only the one address, and text stays inside its JSON string. */
#include "codec/json.h"
#include "vm/dhcp.h"
#include "vm/vmm.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	auto_arena a = ARENA_INIT;
	auto_buf reply = BUF_INIT(DHCP_MESSAGE_MAX);
	struct str input = str_make(data, size);
	struct vm_config vm = { .id = STR("1"), .hostname = input, .keys = { &input, 1 } };
	struct vm_nic nic = { .address = STR("10.1.2.3/24") };
	struct disk_image disk;
	struct err e;

	if (disk_image_check(input, 1, &disk, &e) == 0 && disk.size < 0)
		abort();
	if (dhcp_reply(&vm, &nic, input, &reply) &&
	    (!buf_ok(&reply) || (reply.p[16] && memcmp(reply.p + 16, "\12\1\2\3", 4))))
		abort();
	if (!str_has_nul(input) && json_check(vmm_seed(&a, &vm).v[0].val, &e))
		abort();
	return 0;
}
