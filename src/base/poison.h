/* For who hands out pieces of one malloc block: tells AddressSanitizer which bytes nobody has been given, so that it sees a piece
 * overrun as it sees a block overrun (sanitizer/asan_interface.h). In the program itself this is nothing. */
#ifndef BASE_POISON_H
#define BASE_POISON_H

#ifdef __has_feature
#if __has_feature(address_sanitizer)
#define SANITIZED 1
#endif
#endif

#ifdef SANITIZED
#include <sanitizer/asan_interface.h>
#define REDZONE        16                             /* bytes to leave between two pieces */
#define poison(p, n)   __asan_poison_memory_region(p, n)
#define unpoison(p, n) __asan_unpoison_memory_region(p, n)
#else
#define REDZONE        0
#define poison(p, n)   ((void)0)
#define unpoison(p, n) ((void)0)
#endif

#endif
