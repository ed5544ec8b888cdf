/* What the routes of the API know of operations (model/project/operation.h). Nothing blocks. */
#ifndef API_PROJECT_OPERATIONS_H
#define API_PROJECT_OPERATIONS_H

#include "api/api.h"
#include "model/project/operation.h"

/* In the requests of a driver: ACCOUNT/PROJECT/NUMBER/TERM. */
#define OPERATION_HEADER "Triton-Operation"
/* In its place before an operation has begun: its account and author, as a record in hexadecimal.
 */
#define CALLER_HEADER "Triton-Caller"

/* As JSON for this caller, in the request's arena, with its log from line `first` on. */
struct str operation_describe(struct req *r, struct view_txn *t, const struct operation *op,
                              int64_t first);

/* For a change of the project that names no holder of its lock, or that is no command. It fails if
 * the caller is a driver that has been replaced. */
int project_check_writer(struct req *r, struct str project, struct err *e);

#endif
