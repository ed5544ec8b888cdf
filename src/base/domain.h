/* Matching host names against domains, as NO_PROXY and X.509 name constraints both do. */
#ifndef BASE_DOMAIN_H
#define BASE_DOMAIN_H

#include "base/str.h"

/* "example.com" covers itself and its subdomains, ".example.com" only the subdomains, and ""
 * everything. Case and a final dot of the host are ignored. */
bool host_in_domain(struct str host, struct str domain);

#endif
