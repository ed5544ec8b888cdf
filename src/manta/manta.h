/* The Manta API: HTTP in front of api/object/objects.h. Headers and error codes are the original's,
 * so that its clients work unchanged. */
#ifndef MANTA_MANTA_H
#define MANTA_MANTA_H

#include "api/object/objects.h"

/* The listener on `fd`. `api` must live as long as the server. */
struct listener manta_listener(struct api *api, int fd, const struct tls_identity *tls);

/* Serves a request that came to another listener, which has authenticated who(r) after api_fresh().
 * `path` is "/LOGIN/...", not escaped. Errors are answered here, in Manta's form. */
int manta_serve(struct req *r, struct str path, struct err *e);

/* --- within manta/ --- */

#define S3_META "x-amz-meta-" /* S3's prefix for "m-" */

struct manta {
	struct req *r;
	struct objects o;
	struct object_path path;
	bool signed_url;      /* whoever has the URL sends the headers, so they grant nothing */
	bool mounted;         /* by manta_serve() */
	bool s3;              /* response headers take S3's form */
	struct pairs headers; /* more of them, for a response with an object's content */
};

static inline bool manta_method_is(const struct manta *m, const char *method)
{
	return str_is(m->r->head.method, method);
}

static inline bool manta_is_read(const struct manta *m)
{
	return manta_method_is(m, "GET") || manta_method_is(m, "HEAD");
}

int manta_bad_method(const struct manta *m, struct err *e);

/* auth.c */
/* Sets who(r), whose login is empty without a signature. */
int manta_authenticate(struct req *r, struct err *e);
int manta_fresh(struct req *r, struct err *e); /* as api_fresh() (barrier.c) */
bool manta_is_signed_url(struct req *r);
/* May the caller do this? A user needs a rule that names the path, or a role tag on the entry or,
 * if there is none, on its nearest ancestor. EPERM. */
int manta_authorize(struct req *r, const char *action, struct str path, struct err *e);
int manta_authorize_name(struct req *r, const char *action, struct object_name name, struct err *e);
/* Comes before an object is deleted or replaced. If the account does that to a snapshot, the rules
 * of `triton volume remove-snapshot` apply. */
int manta_snapshot_release(struct req *r, struct objects o, struct object_name name, struct err *e);

/* headers.c: these read `h`, which is the request's head or the headers of an upload */
int manta_meta_read(struct manta *m, const struct http_head *h, struct object_change *c,
                    struct err *e);
int manta_write_read(struct manta *m, const struct http_head *h, struct object_write *w,
                     struct err *e);
struct object_conditions manta_conditions(const struct http_head *h);
bool manta_is_kept(struct str name); /* is this header stored with an object? */
void manta_reply_version(struct manta *m, const struct object *obj);
int manta_reply_meta(struct manta *m, const struct object *obj, struct err *e);

/* read.c, write.c, uploads.c */
int manta_get(struct manta *m, struct err *e);
int manta_put(struct manta *m, struct err *e);
int manta_delete(struct manta *m, struct err *e);
int manta_uploads(struct manta *m, struct err *e);
/* These two leave authorization to the caller. */
int manta_send(struct manta *m, const struct object *obj, struct err *e);
int manta_receive(struct manta *m, struct err *e);
source_read_fn manta_body_read;                     /* of a struct req */
struct str manta_time(struct arena *a, int64_t ns); /* RFC 3339 with milliseconds */

/* jobs.c, mlogin.c. Everything else below /LOGIN/jobs is an ordinary object or directory. */
struct job;
bool manta_is_job_request(const struct manta *m);
int manta_jobs(struct manta *m, struct err *e);
int mlogin_attach(struct manta *m, struct err *e);
/* Of an archived job, `out` has only id and account. `creator_only` keeps other users from acting
 * with the rights of its creator. */
int manta_job_find(struct manta *m, struct str id, const char *action, bool creator_only,
                   struct job *out, struct err *e);

#endif
