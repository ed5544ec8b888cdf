/* Large blocks of memory that arenas have given back, kept for the next arena. malloc returns them
 * to the kernel at once, so work that repeats would pay for each page anew. Each thread has its
 * own, and keeps none until it calls spares_keep(). */
#ifndef BASE_SPARES_H
#define BASE_SPARES_H

#include <stdbool.h>
#include <stddef.h>

/* Turning it off frees what was kept. */
void spares_keep(bool on);

/* Frees what was kept, so that an idle process is small. */
void spares_trim(void);

/* A kept block of at least `*size` bytes and less than twice as many; `*size` becomes its size.
 * NULL: there is none. */
void *spares_take(size_t *size);

/* `block` is from malloc, and is kept or freed. */
void spares_give(void *block, size_t size);

#endif
