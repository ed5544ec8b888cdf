/* What the files behind door/sites.h share. */
#ifndef DOOR_SITES_PRIVATE_H
#define DOOR_SITES_PRIVATE_H

#include "base/map.h"
#include "door/sites.h"

#define SLOT(s, site) ((int)((site) - (s)->slots))

/* Does nothing before HAProxy runs. `expected` is part of a good reply; "" stands for an empty one.
 */
__attribute__((format(printf, 4, 5))) int sites_command(struct sites *s, const char *expected,
                                                        struct err *e, const char *format, ...);

/* Keeps it in the site until sites_load_certificates(), or reports why it cannot be used. */
void site_certificate_take(struct arena *a, struct site *site, const struct door_site *want,
                           struct door_reports *reports);
int site_protocols_set(struct sites *s, struct site *site, bool http1_only, struct err *e);
int site_certificate_drop(struct sites *s, struct site *site, struct err *e);

void site_streams_ends_take(struct site *site, const struct door_site *want, int64_t now_ms);

/* Gives the sites of `v` their present entries, and takes away those of the sites in `unwanted`. */
int sites_maps_apply(struct sites *s, const struct mapped_site *v, size_t n,
                     const struct map *unwanted, struct err *e);
int sites_nodes_map_apply(struct sites *s, const struct pairs *nodes, struct err *e);
int sites_proxies_map_apply(struct sites *s, struct str proxies, struct err *e);

#endif
