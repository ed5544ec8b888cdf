/* The screen and the first two serial ports, all alike. Writing waits a second at most. */
#ifndef BOOT_CONSOLE_H
#define BOOT_CONSOLE_H

#include "base/arena.h"

void console_open(void); /* once, in process 1 */
void console_say(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* Says `text` unless it is what was last said on this topic. Enter shows every topic again, until
 * it is cleared with "". */
void console_status(const char *topic, const char *text);
__attribute__((format(printf, 2, 3))) void console_statusf(const char *topic, const char *format,
                                                           ...);

/* Blocks until a line that is not empty is typed. */
const char *console_ask(struct arena *a, const char *question);
/* Without echo: serial consoles are often logged. */
const char *console_ask_secret(struct arena *a, const char *question);

#endif
