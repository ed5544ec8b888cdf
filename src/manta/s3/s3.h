/* A subset of S3 on the Manta listener (docs/s3.md). /BUCKET/KEY is /LOGIN/stor/BUCKET/KEY. */
#ifndef MANTA_S3_H
#define MANTA_S3_H

#include "codec/crypto/sigv2.h"
#include "codec/xml.h"
#include "manta/manta.h"
#include "model/s3_setting.h"

bool s3_is_signed(struct req *r); /* as S3's requests are */
bool s3_is_meant(struct req *r);  /* for one without any signature, after manta_fresh() */
void s3_claim(struct req *r);     /* routes it to a handler that also authenticates */
/* For an error that the server itself answers. */
void s3_error_body(struct req *r, int status, const struct err *e, struct buf *b);

/* --- within manta/ --- */

#define S3_PAGE_MAX 1000
#define S3_XML_HEAD "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n"

struct s3 {
	struct req *r;
	struct objects o;
	const struct s3_route *route;
	enum { S3_UNSIGNED, S3_V2, S3_V4 } signed_as;
	struct sigv4 sig; /* its key_id, payload and presigned are set for version 2 as well */
	struct sigv2 v2;
	struct s3_form *form; /* NULL unless it is an upload from one */
	struct str url_path;  /* decoded */
	struct str owner_id;  /* see s3_owner_id() */
	struct str owner; /* the login of the bucket's account; the caller may be somebody else */
	struct str bucket, key;
	struct str path;                    /* flat (model/object.h) */
	struct str version;                 /* that the request names; may be empty */
	struct object root;                 /* the bucket's directory */
	struct buf *xml;                    /* the response, inside its root element */
	const char *code;                   /* of the error, where its errno does not tell */
	const struct bucket_policy *policy; /* once it is loaded */
	struct object_meta given;           /* the tags and the ACL of a new object */
	bool by_host;                       /* the host's name has the bucket */
	bool by_acl;                        /* only the object's ACL lets the caller read it */
	bool by_part;                       /* the Range header stands for a partNumber */
	bool cors;                          /* a rule allows the request */
};

typedef int s3_operation(struct s3 *s, struct err *e);

enum s3_target { S3_SERVICE, S3_BUCKET, S3_OBJECT, S3_COPY };

#define S3_ANY_USER "" /* in place of an action: every user of the bucket's account */

/* A parameter or x-amz-* header that the route does not list is rejected by name, so that no claim
 * is ignored and PUT KEY?unknown cannot replace the object. Lists are globs, separated by blanks.
 */
struct s3_route {
	enum s3_target target;
	const char *methods;
	const char *selector;   /* the subresource: a parameter that must be there */
	s3_operation *run;      /* NULL: there is nothing to do */
	const char *permission; /* in bucket policies, without "s3:". NULL: `run` authorizes */
	const char *action;     /* in the rules of users */
	const char *result;     /* the root element of the response */
	const char *parameters;
	const char *headers; /* without "x-amz-" */
	const char *missing; /* for s3_setting_absent(): the error code */
};

/* routes.c */
const struct s3_route *s3_route_find(struct s3 *s, struct err *e);
bool s3_is_among(const char *globs, struct str word);

/* access.c */
/* May the caller do this to `key` of the bucket, whose entry is at `path`? The names are those of
 * struct s3_route. EPERM. */
int s3_authorize(struct s3 *s, const char *permission, const char *action, struct str key,
                 struct str path, struct err *e);
void s3_put_owner(struct s3 *s);

/* settings.c: `kind` is one of model/s3_setting.h. An empty value is none. */
int s3_setting_get(struct s3 *s, const char *kind, struct str *out, struct err *e);
int s3_setting_put(struct s3 *s, const char *kind, struct str value, struct err *e);

/* s3.c */
int s3_path(struct s3 *s, struct str bucket, struct str key, struct str *out, struct err *e);
int s3_bucket_check(struct s3 *s, struct err *e); /* ESRCH unless it exists */
int s3_fail(struct s3 *s, const char *code, int error, const char *message, struct err *e);
void s3_put_error(struct s3 *s, const struct err *e);

/* list.c */
s3_operation s3_list_buckets, s3_list_objects;
int s3_parent_authorize(struct s3 *s, struct str key, struct err *e);
int s3_page_size(struct s3 *s, const char *parameter, int64_t *out, struct err *e);
void s3_put_key(struct s3 *s, const char *element, struct str key); /* heeds encoding-type */
void s3_put_version(struct s3 *s, const struct object *obj);
void s3_put_truncated(struct s3 *s, bool truncated);
struct str s3_etag(struct s3 *s, const struct object *obj); /* without quotes */

/* object.c */
s3_operation s3_bucket_create, s3_bucket_delete, s3_get, s3_put;
/* The object that the request names. */
int s3_object_find(struct s3 *s, struct object *out, struct err *e);
/* Changes the tags or the ACL of that object, as CMD_OBJECT_UPDATE does. */
int s3_object_update(struct s3 *s, struct object_change *c, struct err *e);
struct object_meta s3_meta(struct s3 *s);
int s3_conditions(struct s3 *s, struct object_conditions *out, struct err *e);
/* `kind` is the checksum that an upload announced, or empty. */
int s3_receive(struct s3 *s, struct object_write *w, struct str kind, struct err *e);
int s3_body_load(struct s3 *s, struct str *out, struct err *e);
/* Rejects, by its name, a child element that is not among `names`. */
int s3_elements_check(struct s3 *s, struct str xml, const char *names, struct err *e);
int s3_document(struct s3 *s, const char *root, struct str *content, struct err *e);
int s3_becomes_folder(struct s3 *s, bool empty, struct err *e);
int s3_folder_put(struct s3 *s, struct object_meta meta, struct object *out, struct err *e);

/* copy.c */
s3_operation s3_copy;
/* Finds and authorizes what x-amz-copy-source names. `from` becomes a request for that. */
int s3_copy_source(struct s3 *s, struct s3 *from, struct object *out, struct err *e);

/* upload.c */
s3_operation s3_upload_begin, s3_upload_part, s3_upload_copy, s3_upload_commit, s3_upload_abort,
	s3_list_parts, s3_list_uploads;

#endif
