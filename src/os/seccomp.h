/* System call filters (seccomp(2)): allow-lists compiled to classic BPF as a binary search over the call's number, which is
 * what loading one costs (performance.md section 1.3). A filter has rules for the native ABI and may have rules for
 * the 32-bit one (i386, arm); a call of an ABI without rules ends the process. Used for the roles and for containers. */
#ifndef OS_SECCOMP_H
#define OS_SECCOMP_H

#include "base/arena.h"
#include "base/err.h"

#include <linux/filter.h>
#include <linux/seccomp.h>

#define SECCOMP_CONDS_MAX 6
#define SECCOMP_ERRNO(n)  (SECCOMP_RET_ERRNO | (n))

enum seccomp_abi { ABI_NATIVE, ABI_COMPAT, ABI_COUNT };

enum seccomp_op { SECCOMP_EQ, SECCOMP_NE, SECCOMP_LT, SECCOMP_LE, SECCOMP_GT, SECCOMP_GE, SECCOMP_MASKED_EQ };

struct seccomp_cond {                                 /* on a whole argument, unsigned: 64 bits, or 32 with ABI_COMPAT */
	uint8_t         arg;                          /* 0..5 */
	enum seccomp_op op;
	uint64_t        value;
	uint64_t        mask;                         /* MASKED_EQ: (argument & mask) == value */
};

struct seccomp_rule {
	int                 nr;
	uint32_t            action;                   /* SECCOMP_RET_... */
	const struct seccomp_cond *conds;             /* all must hold; borrowed */
	size_t              nconds;
};

/* Several rules for one number: the first that holds decides. What no rule decides gets `otherwise`; numbers above
 * `last` (of those a newer kernel may have) get ENOSYS, so that programs fall back; last -1: `otherwise` as well.
 * E2BIG when it does not fit 4096 instructions. The program lives in `a`. */
int seccomp_compile(struct arena *a, const struct seccomp_rule *rules, size_t n, uint32_t otherwise, int last,
                    struct sock_fprog *out, struct err *e);

/* The same with one policy for each of the first `nabis` ABIs. With both, x32 calls get ENOSYS, as on Debian's kernels. */
struct seccomp_policy {
	const struct seccomp_rule *rules;
	size_t   n;
	uint32_t otherwise;
	int      last;
};
int seccomp_compile_abis(struct arena *a, const struct seccomp_policy *policies, size_t nabis, struct sock_fprog *out, struct err *e);

/* In `caps`, in place of SYS_ADMIN: only the calls for mounts and namespaces, with pivot_root(2). */
#define SECCOMP_NESTING (UINT64_C(1) << 62)

/* What Docker 28's default profile allows to a container with these capabilities, without AF_ALG; anything else fails with EPERM.
 * The arguments of socketcall(2) are in memory, so they are checked by runtime/shim/socketcall.h. */
int seccomp_container_program(struct arena *a, uint64_t caps, struct sock_fprog *out, struct err *e);
/* The same, but the rules of `first` come before each rule that allows their call whatever its arguments. They can allow nothing more. */
int seccomp_container_program_with(struct arena *a, uint64_t caps, const struct seccomp_policy first[ABI_COUNT], struct sock_fprog *out,
                                   struct err *e);

/* An allow-list by names, NULL-terminated; names that this architecture does not have are skipped. "thread-clone" is clone for
 * threads only, no processes or namespaces; "ioctl-clone" is ioctl for FICLONERANGE only. EINVAL for a name that no architecture has. */
int seccomp_names_program(struct arena *a, const char *const *names, uint32_t otherwise, struct sock_fprog *out, struct err *e);

/* `flags`: SECCOMP_FILTER_FLAG_..., 0 for this thread only, TSYNC for all. Needs no_new_privs or CAP_SYS_ADMIN in the user
 * namespace. */
int seccomp_install(const struct sock_fprog *p, unsigned flags, struct err *e);
/* Whether the kernel refuses a filter as large as a container's for want of room. For a child: it gives up its capabilities. */
bool seccomp_room_is_used_up(void);
int seccomp_refused(const struct sock_fprog *p, struct err *e); /* the errno of seccomp(2) as a sentence; -1 */

#define SYSCALL_OTHER_ARCH -1
#define SYSCALL_UNKNOWN    -2
int         syscall_number(struct str name);          /* on this architecture, or one of the two above */
int         syscall_number_in(enum seccomp_abi abi, struct str name);

#endif
