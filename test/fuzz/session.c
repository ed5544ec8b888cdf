/* Any bytes as a portal link's secret, or as a WebSocket's subprotocols: the account that they
 * name is safe as one segment of a state key. */
#include "model/account/session.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n);

static void check_secret(struct str secret)
{
	struct str login = session_secret_account(secret);

	if (login.n && (login.p != secret.p || login.n + 1 + SESSION_DIGITS != secret.n ||
	                str_find(secret, '/') >= 0 || str_find(secret, 0) >= 0))
		abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n)
{
	struct str token = session_protocol_token(str_make(bytes, n));

	if (token.n && str_find(token, ',') >= 0)
		abort();
	check_secret(token);
	check_secret(str_make(bytes, n));
	return 0;
}
