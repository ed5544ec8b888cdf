/* A URL's USER:PASSWORD@, as the Basic scheme sends it (RFC 7617). Pure. */
#ifndef HTTP_BASIC_AUTH_H
#define HTTP_BASIC_AUTH_H

#include "http/client.h"

/* As url_parse(), but the URL may have a user and a password, both percent-encoded. `header` is
 * then a complete line "Authorization: ...", and otherwise empty. */
int url_parse_with_login(struct arena *a, struct str text, struct url *out, struct str *header,
                         struct err *e);

#endif
