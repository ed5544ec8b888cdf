/* Portal sessions. A token stands for the SSH key that made its link: every API authorizes it as it
 * would that key, on each request. */
#ifndef API_AUTH_SESSION_H
#define API_AUTH_SESSION_H

#include "api/api.h"
#include "model/account/session.h"

#define SESSION_ACT_AS '~' /* an operator sends TOKEN~LOGIN to act as that account */

/* From X-Auth-Token, or a WebSocket's subprotocol "token.TOKEN". Empty if the request has none, or
 * has a signature or a client certificate. */
struct str session_token(struct req *r);

/* Fills `p` from the request's token, by this node's copy of the state. Errors: EACCES. */
int session_identify(struct req *r, struct principal *p, struct err *e);

/* A link for the caller. `seconds` of `link` is the input; `address` is CloudAPI's HOST:PORT. */
int session_link(struct req *r, struct str address, struct portal_link *link, struct err *e);

/* Trades the secret of a link for a token, once. Errors: EACCES, EAGAIN without a quorum. */
int session_begin(struct req *r, struct str secret, struct str *token, struct err *e);

/* Ends the request's session, or if it has none, all those of the caller's key. */
int session_end(struct req *r, struct err *e);

#endif
