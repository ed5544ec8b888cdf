/* What a system container has beyond others: tmpfs mounts, and the program of src/guest. */
#ifndef RUNTIME_GUEST_H
#define RUNTIME_GUEST_H

#include "runtime/runtime.h"

/* The socket of the metadata service, which the container of a VM has too. */
struct runtime_mount guest_metadata_mount(void);

/* Makes `s` the spec of a system container. */
void guest_spec(struct arena *a, struct runtime_spec *s);

/* In its first process, once the root is entered. */
int guest_install(struct err *e);

/* The signal on which the process `init` shuts its system down. */
int guest_stop_signal(pid_t init);

/* Does this file ("etc/machine-id") belong to one instance, and so in no image? */
bool guest_is_identity(struct str path);

#endif
