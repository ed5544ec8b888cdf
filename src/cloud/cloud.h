/* CloudAPI: a second view of the accounts, containers, images and networks of the Docker API. Requests are signed with
 * the account's SSH keys (codec/crypto/httpsig.h). Bodies, headers and error codes are the original's (CloudAPI 7 to 9), so that its
 * clients work. A listener's functions and endpoints. */
#ifndef CLOUD_CLOUD_H
#define CLOUD_CLOUD_H

#include "api/api.h"
#include "http/server.h"
#include "model/account/account.h"
#include "store/view.h"

#define CLOUD_VERSION "9.0.0"
#define CLOUD_RELEASE "9.20.0"                        /* of the original: clients choose features by it */
#define CLOUD_REPLY_MAX (64 << 20)
#define CLOUD_PAGE_MAX 1000

extern const struct endpoint cloud_endpoints[];
extern const struct field account_view_fields[], key_view_fields[], package_view_fields[], services_fields[]; /* what they answer */

/* The listener of CloudAPI on descriptor `fd`. `c` must live as long as the server. */
struct listener cloud_listener(struct api *c, int fd, const struct tls_identity *tls);
struct door *metadata_service_door(struct api *api);  /* for the metadata sockets of system containers */

/* --- within cloud/ ------------------------------------------------------------------------------------ */

enum cloud_flag { CLOUD_PUBLIC = 1 };                 /* answers without a signature; one that is there is checked all the same */

static inline struct api *cloud_of(struct req *r)
{
	return r->listener->ctx;
}

/* The account that signed; an empty one on a public endpoint without a signature. */
static inline const struct account *cloud_caller(struct req *r)
{
	return who(r)->account;
}

int  cloud_authorize(struct req *r, struct err *e);
bool cloud_version_fits(struct str ranges);           /* "~8||~9": does it admit a version that we speak? None given: yes */
int  cloud_version(struct req *r);                    /* the highest major version that the request admits; 0: none */
bool cloud_is_read(const struct req *r);
struct str cloud_client_address(const struct req *r);
int  cloud_check_implemented(struct req *r, struct err *e); /* of a request without a route: ENOTSUP if the original has one */
void cloud_error_body(struct req *r, int status, const struct err *e, struct buf *b);

/* {account} of the path must be the caller's login or "my": ENOENT otherwise, whatever exists. */
int cloud_owns(struct req *r, struct err *e);

/* One line of JSON, last in the response (the 2015 script reads it with sed), with Content-MD5. */
int cloud_reply(struct req *r, int status, struct str json, struct err *e);
int cloud_reply_buf(struct req *r, int status, const struct buf *b, struct err *e);
int cloud_reply_status(struct req *r, int status, const struct field *f, const void *in, struct err *e);
int cloud_reply_list(struct req *r, const struct field *f, void *v, size_t n, size_t size, struct err *e);
void cloud_page_headers(struct req *r, size_t count, size_t limit);
int cloud_reply_object(struct req *r, const struct field *f, const void *in, struct err *e);

struct account_keys {
	struct account_key *v;
	size_t n;
};
int cloud_keys(struct req *r, struct view_txn *t, struct str login, struct account_keys *out, struct err *e);
int cloud_key_reply(struct req *r, int status, struct str name, struct err *e);
/* By name, MD5 or SHA256 fingerprint; NULL when absent. */
const struct account_key *cloud_key_find(const struct account_keys *keys, struct str name);

int cloud_ping(struct req *r, struct err *e), cloud_ca(struct req *r, struct err *e), cloud_account(struct req *r, struct err *e),
	cloud_key_list(struct req *r, struct err *e), cloud_key_get(struct req *r, struct err *e), cloud_services(struct req *r, struct err *e),
	cloud_package_list(struct req *r, struct err *e), cloud_package_get(struct req *r, struct err *e),
	cloud_datacenter_list(struct req *r, struct err *e), cloud_datacenter_get(struct req *r, struct err *e);

#endif
