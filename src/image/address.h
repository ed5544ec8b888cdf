/* What kind of address a name leads to: a registry must not lead us into our own network. Blocks on name resolution. */
#ifndef IMAGE_ADDRESS_H
#define IMAGE_ADDRESS_H

#include "base/arena.h"
#include "base/err.h"
#include "base/ip.h"

#include <netinet/in.h>

enum address_class { ADDRESS_PUBLIC, ADDRESS_PRIVATE, ADDRESS_LOOPBACK, ADDRESS_FORBIDDEN }; /* forbidden: link-local, multicast, ... */

/* Where clouds give the machine's credentials to whoever asks. They are forbidden. */
#define ADDRESS_METADATA_COUNT 9
extern const struct cidr address_metadata[ADDRESS_METADATA_COUNT];

enum address_class address_class_of(const struct sockaddr *sa);
enum address_class address_class_of_ip(struct ip ip);

/* Of the other nodes, as text; copied. They are the process's, like this machine's own, and set before it has threads. */
void        address_nodes_set(struct strs all);
struct strs address_nodes(void);                      /* until they are set again */

/* The addresses of `host` whose class is at most `most`, as text in the arena, a blank between two: for http_client.address. *found is the
 * most public class among them. `own`: also those of this machine and the other nodes, loopback apart; what listens there takes us for one of its own.
 * EACCES when there is none. */
int address_find(struct arena *a, struct str host, enum address_class most, bool own, struct str *address, enum address_class *found,
                 struct err *e);

#endif
