/* The routes of operations (model/project/operation.h), and the threads that drive them. */
#ifndef ADMIN_OPERATIONS_H
#define ADMIN_OPERATIONS_H

#include "api/background.h"
#include "model/project/operation.h"

/* --- operations.c: below /triton/v1/projects/{project}/operations --- */

int admin_operation_begin(struct req *r, struct err *e);
/* The number may be "last". With `after`, it waits a second at most for a later version. */
int admin_operation_show(struct req *r, struct err *e);
int admin_operation_mark(struct req *r, struct err *e);
struct operation_author operation_author_of(struct req *r);

int admin_project_return(struct req *r, struct err *e); /* project_return.c */

/* --- operation_driver.c --- */

/* A driver's requests go to `door`, which must authorize them with authorize_operation(). */
void operation_drivers_init(struct api *api, struct server *server, struct door *door);
/* Returns a socket that leads to that door, and counts as a connection of the account; or -1. */
int operation_connect(struct str account, struct err *e);
/* Drives an operation that this node has just begun, unless too many run already. */
void operation_drive(const struct operation *op);
background_scan_fn operations_scan;

/* --- operation_adoption.c --- */

#endif
