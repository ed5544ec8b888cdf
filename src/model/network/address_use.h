/* Who had an address of a pool, and when. Plain data.
 *
 *     address-use/<IPv4 address>/<until>     struct address_use: a use that has ended
 *     q/<pool id>/since/<IPv4 address>       ns (decimal): when the present one began
 *
 * Both are written in the transaction that takes or gives back the address. The records outlive
 * their account and their pool. */
#ifndef MODEL_ADDRESS_USE_H
#define MODEL_ADDRESS_USE_H

#include "codec/field.h"

#define KEY_ADDRESS_USE "address-use"

#define ADDRESS_USE_DAYS 400
/* Of one address. Beyond that, two successive uses by one account become one without a name. So an
 * account cannot push itself out of the history by creating containers. */
#define ADDRESS_USES_MAX 256

struct address_use {
	struct str ip, ip6;
	struct str account, account_id;
	struct str kind;                /* "container" or "service"; empty: several */
	struct str name, id;            /* a service has no id here */
	struct field_time since, until; /* until 0: it lasts */
	struct str node; /* only in an answer, with the kind "ports" and a name like "1024-1039" */
};
extern const struct field address_use_fields[];
DEFINE_LIST(address_uses, struct address_use);

#endif
