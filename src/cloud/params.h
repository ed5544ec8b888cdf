/* The parameters of a CloudAPI request: one set, merged from the query and a JSON or form body.
 * The getters remember the first bad value, so a handler reads all and then calls params_check. */
#ifndef CLOUD_PARAMS_H
#define CLOUD_PARAMS_H

#include "http/server.h"

#define PARAMS_MAX      512
#define PARAMS_BODY_MAX (1 << 20)

struct params {
	struct arena *a;
	struct pairs all; /* values are JSON */
	struct err err;
};

/* The body wins over the query. Pure. Errors: EINVAL. */
int params_parse(struct arena *a, struct str query, struct str content_type, struct str body,
                 struct params *out, struct err *e);
int params_of_json(struct arena *a, struct str json, struct params *out, struct err *e);
int params_read(struct req *r, struct params *out, struct err *e);
int params_check(const struct params *p, struct err *e);

struct str param_json(const struct params *p, const char *name); /* empty when absent or null */
struct str param_text(struct params *p, const char *name);
struct str param_required(struct params *p, const char *name); /* ENODATA */
bool param_bool(struct params *p, const char *name);
int64_t param_int(struct params *p, const char *name, int64_t fallback, int64_t min, int64_t max);
/* The JSON of each element. A single value is a list of one. */
struct strs param_list(struct params *p, const char *name);
/* Those whose names begin with `prefix`, without it. */
struct pairs params_prefixed(struct params *p, const char *prefix);
/* A filter: true when it is absent or equals `value`. */
bool param_matches(struct params *p, const char *name, struct str value);
/* ENOTSUP for any of the blank-separated `names` that is neither empty nor false. */
void params_unsupported(struct params *p, const char *names);

#endif
