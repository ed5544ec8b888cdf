/* The messages of POST /join, between a new machine and the peer role of a node. */
#ifndef MODEL_JOIN_H
#define MODEL_JOIN_H

#include "model/command.h"

#define PEER_PROTOCOL 1                               /* what nodes say to each other; both must know it */
#define PEER_ANY_NODE "node.triton"                   /* a name in the certificate of every manager */

struct join_request {                                 /* JSON, body of POST /join */
	int64_t    protocol;
	struct str token;                             /* the secret only; empty: status 202 until the machine is accepted */
	struct str id, name, address, version, point; /* point: the public key, 130 hex digits */
	bool       named;                             /* the name was given, not taken from the host */
	struct field_time now;                        /* this machine's wall clock */
	int64_t    records;                           /* what its build knows (base/version.h) */
	bool       system_image;                      /* it runs the system image */
	bool       can_encrypt;
};
extern const struct field join_request_fields[];

struct join_answer {                                  /* JSON */
	struct str ca_pem;
	struct str sealed, certificate;               /* the CA's key in hex, for a manager; or PEM, for a worker */
	int64_t    server;
	struct str datacenter, suffix, name;          /* name: what it is called now */
	struct str lineage;                           /* cluster/lineage.h */
};
extern const struct field join_answer_fields[];

struct credentials { struct str sealed, certificate; }; /* as in join_answer, but `sealed` is raw */
extern const struct field credentials_fields[];

struct rejoin { struct str lineage; int64_t server; }; /* OP_REJOIN: the lineage to take; this node's id in the log */
extern const struct field rejoin_fields[];

#endif
