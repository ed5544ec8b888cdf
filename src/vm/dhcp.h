/* A DHCP server with one client and one lease, which never expires (RFC 2131, 2132). Pure. */
#ifndef VM_DHCP_H
#define VM_DHCP_H

#include "base/buf.h"
#include "model/container/vm.h"

#define DHCP_MESSAGE_MAX 1500 /* longer ones get no reply */

/* Appends the reply, which is to be broadcast. False: the message needs none. */
bool dhcp_reply(const struct vm_config *vm, const struct vm_nic *nic, struct str message,
                struct buf *out);

#endif
