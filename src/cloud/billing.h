/* What the account has used and owes. */
#ifndef CLOUD_BILLING_H
#define CLOUD_BILLING_H

#include "cloud/cloud.h"

endpoint_fn cloud_statement_list, cloud_statement_get, cloud_usage;

#endif
