/* dirname(3). Before musl 1.2.5, its own header contradicts <string.h> about basename in C23. */
#ifndef BASE_DIRNAME_H
#define BASE_DIRNAME_H

char *dirname(char *path);

#endif
