/* The certificate that browsers see. */
#ifndef WEB_CERTIFICATE_H
#define WEB_CERTIFICATE_H

#include "api/api.h"

/* Makes `tls` ask for no client certificate, and fills api->portal. `address` is CloudAPI's. */
void portal_tls_init(struct api *api, struct arena *a, struct tls_identity *tls,
                     struct str cert_pem, struct str address);

/* Adds the certificate of `serve --tls-cert`. Links then use its first name. Errors: EINVAL. */
int portal_tls_add_public(struct api *api, struct arena *a, struct tls_identity *tls,
                          struct str cert_pem, struct str key_pem, struct err *e);

/* Would that succeed? */
int portal_tls_check_files(const char *cert_path, const char *key_path, struct err *e);

#endif
