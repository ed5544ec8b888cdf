/* The certificate that browsers see. */
#ifndef WEB_CERTIFICATE_H
#define WEB_CERTIFICATE_H

#include "api/api.h"
#include "api/background.h"
#include "http/tls.h"

/* Makes `tls` ask for no client certificate, and fills api->portal. `address` is CloudAPI's. */
void portal_tls_init(struct api *api, struct arena *a, struct tls_identity *tls,
                     struct str cert_pem, struct str address);

/* Adds the certificate of `serve --tls-cert`. Links then use its first name. Errors: EINVAL. */
int portal_tls_add_public(struct api *api, struct arena *a, struct tls_identity *tls,
                          struct str cert_pem, struct str key_pem, struct err *e);

/* Would that succeed? */
int portal_tls_check_files(const char *cert_path, const char *key_path, struct err *e);

/* --- door_certificate.c --- */

/* Clients of these two that ask for its name get it, as soon as the scanner has fetched it. */
void door_certificate_serve(struct tls_identity *cloudapi, struct tls_identity *store);
background_scan_fn door_certificate_scan;

#endif
