/* CloudAPI's users, roles, policies and role tags. */
#ifndef CLOUD_RBAC_H
#define CLOUD_RBAC_H

#include "api/auth/resource.h"
#include "cloud/machine.h"

/* A PUT without a route sets the role tags of its path: gives the request that route. */
void cloud_route_role_tags(struct req *r);
/* Decides a user's request, and adds the header role-tag to the answer of a read. */
int cloud_authorize_route(struct req *r, struct err *e);
struct str cloud_collection(const struct req *r); /* "machines"; empty for the account */

/* The id of the path's {user}; empty on a route without one. */
int cloud_key_owner(struct req *r, struct str *id, struct err *e);

/* Adds the parameters of these blank-separated names that were given: one short line each. */
int cloud_details_read(struct params *p, const char *names, struct pairs *out, struct err *e);
#define CONTACT_FIELDS \
	"email companyName firstName lastName address postalCode city state country phone"

endpoint_fn cloud_rbac_get, cloud_rbac_put, cloud_rbac_delete, cloud_user_password,
	cloud_user_key_delete;

#endif
