/* Lets files that are written for Linux compile for macOS. packaging/client.mk includes it before
 * each of them, also in the client's Linux build, so that tests run the same replacements. */
#ifndef PORTABLE_COMPAT_H
#define PORTABLE_COMPAT_H

#include "portable/libc.h"

/* The system declares its names before they are redefined. */
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define explicit_bzero(...)    portable_explicit_bzero(__VA_ARGS__)
#define fdatasync(...)         portable_fdatasync(__VA_ARGS__)
#define get_current_dir_name() portable_get_current_dir_name()
#define getrandom(...)         portable_getrandom(__VA_ARGS__)
#define mempcpy(...)           portable_mempcpy(__VA_ARGS__)
#define memrchr(...)           portable_memrchr(__VA_ARGS__)
#define socket(...)            portable_socket(__VA_ARGS__)
#define strchrnul(...)         portable_strchrnul(__VA_ARGS__)

/* As on a file system without it: the caller then writes zeros. */
#define fallocate(...) (errno = EOPNOTSUPP, -1)

/* For functions that share a file with the client's, and that the linker drops. This is defined
 * nowhere, so the link fails if the client can reach one. */
int missing_on_macos(int unused, ...);
#define pthread_condattr_setclock(...) missing_on_macos(0, __VA_ARGS__)
#define strverscmp(...)                missing_on_macos(0, __VA_ARGS__)

/* codec/crypto/seal.c has a function of this name, and does not expect <unistd.h>. */
#define crypt seal_crypt

#ifdef __APPLE__
#define CLOCK_BOOTTIME CLOCK_MONOTONIC /* which counts sleep there */
#define MSG_MORE       0               /* only saves packets */
#define POLLRDHUP      POLLHUP         /* which a half-close raises there */
#define st_mtim        st_mtimespec

/* Codes of struct err. They never cross the network: a node sends an HTTP status and a text. */
#define EKEYREJECTED 1001
#define ENOKEY       1002
#define EUCLEAN      1003

extern char **environ;
#endif

_Static_assert(S_IFMT == 0170000 && S_IFREG == 0100000 && S_IFDIR == 0040000 &&
                       S_IFLNK == 0120000 && S_ISVTX == 01000,
               "triton sync sends file modes with Linux's numbers");

#endif
