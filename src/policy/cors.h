/* The CORS rules of an S3 bucket: which web pages may send which requests. Pure. */
#ifndef POLICY_CORS_H
#define POLICY_CORS_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"

#define CORS_RULES_MAX   100
#define CORS_HEADERS_MAX 2048 /* bytes of the names that a preflight asks for */

struct cors_rule {
	struct strs id, origins, methods, headers, exposed, max_age; /* as the XML lists them */
};

DEFINE_LIST(cors_rules, struct cors_rule);

/* `xml` is the content of a CORSConfiguration. EINVAL. */
int cors_parse(struct arena *a, struct str xml, struct cors_rules *out, struct err *e);
void cors_format(struct buf *b, const struct cors_rules *rules);

/* The first rule that allows the request, or NULL. `headers` is a list with commas. */
const struct cors_rule *cors_match(const struct cors_rules *rules, struct str origin,
                                   struct str method, struct str headers);

#endif
