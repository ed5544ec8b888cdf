/* The program that runs inside a system container: its first process, and the mdata commands.
 * It is built by itself, with only libc, and has only the container's rights. runtime/guest.c
 * embeds it and gives each container a copy. */
#ifndef GUEST_GUEST_H
#define GUEST_GUEST_H

#include "guest/text.h"

#include <stdbool.h>
#include <sys/types.h>

#define GUEST_DIR     "/run/triton"
#define GUEST_PROGRAM GUEST_DIR "/triton-init"
#define GUEST_PRIVATE GUEST_DIR "/private" /* only root enters it */
#define GUEST_SOCKET  GUEST_PRIVATE "/metadata.sock"

#define GUEST_KEYS_POLL_S 5 /* between two looks at root's keys */

#define GUEST_SSHD     "/usr/sbin/sshd"
#define GUEST_DROPBEAR "/usr/sbin/dropbear"

struct guest_text guest_read(int fd);
struct guest_text guest_read_file(const char *path);
bool guest_write(int fd, const char *p, size_t n);
bool guest_has_program(const char *path);

/* The child has its own session, no input and no blocked signals. */
pid_t guest_fork(void);
pid_t guest_spawn(char *const argv[]);
int guest_run(char *const argv[]); /* the exit status, as a shell reports it */

/* One request to the metadata service, with `key` appended to `path`. Returns the HTTP status, or
 * 0 when nothing answers. */
int mdata_request(const char *method, const char *path, const char *key, struct guest_text body,
                  struct guest_text *answer);
int mdata_main(const char *name, int argc, char **argv);
void mdata_install(void);

int guest_init(void);
void guest_provision(bool systemd);

#endif
