/* The certificate of `triton datacenter set certificate`, which the door orders and renews. */
#ifndef WEB_DOOR_CERTIFICATE_H
#define WEB_DOOR_CERTIFICATE_H

#include "api/background.h"
#include "http/tls.h"

/* Clients of these two that ask for its name get it, as soon as the scanner has fetched it. */
void door_certificate_serve(struct tls_identity *cloudapi, struct tls_identity *store);
background_scan_fn door_certificate_scan;

#endif
