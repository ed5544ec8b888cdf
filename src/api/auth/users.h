/* How many containers have each volume and each image: counted once, for lists that ask it of thousands. Nothing blocks. */
#ifndef API_AUTH_USERS_H
#define API_AUTH_USERS_H

#include "base/map.h"
#include "api/api.h"

struct users { struct map volumes, images; struct arena a; };

#define auto_users __attribute__((cleanup(users_release))) struct users
void users_release(struct users *u);

/* `u` is zeroed, and borrows nothing. A container counts once for what it has several times; a mounted image is had, too. */
void users_count(struct users *u, const struct containers *all);
void users_need_image(struct users *u, struct str id); /* afterwards it has at least one */
void users_need_volume(struct users *u, struct str name); /* likewise */
int64_t users_of_volume(const struct users *u, struct str name);
int64_t users_of_image(const struct users *u, struct str id);

#endif
