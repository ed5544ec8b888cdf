/* The shim's thread that answers intercepted system calls (os/seccomp_notify.h). It starts with the
 * first such call, so a container that makes none has no such thread.
 *
 * Its CPU time is not in the container's cgroup: with cgroup v2 it would have to be a process that
 * the container's pause, pids limit and OOM killer apply to. The container's CPU limit still bounds
 * it, because an answer costs about what the call costs the caller. The few answers that cost much
 * more are followed by a delay. */
#ifndef RUNTIME_SHIM_RESPONDER_H
#define RUNTIME_SHIM_RESPONDER_H

#include "runtime/shim/procview.h"

/* Starts the thread, which lasts as long as the process. Returns a socket to it, or -1 with errno.
 * Each message has one byte and one descriptor: to the thread a listener, from it a connection for
 * socketcall_serve(). */
int responder_start(struct procview *view, const struct runtime_spec *spec);

#endif
