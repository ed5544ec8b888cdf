/* Process 1 of a machine that boots triton's own system image (docs/boot.md). */
#ifndef BOOT_INIT_H
#define BOOT_INIT_H

int boot_init(int argc, char **argv);

/* The forced SSH command for the keys of triton.conf. */
int boot_login(int argc, char **argv);

#endif
