/* The flags of `triton serve`, and what the roles are told of them. */
#ifndef ROLE_OPTIONS_H
#define ROLE_OPTIONS_H

#include "base/arena.h"
#include "base/err.h"
#include "model/network/egress.h"
#include "serve/address.h"

#define SERVE_PEER_DEFAULT "0.0.0.0:2377"

struct serve_options {
	const char *tls_cert, *tls_key;               /* NULL: none */
	const char *data_dir, *run_dir;               /* "/var/lib/triton", "/run/triton" */
	const char *docker, *cloudapi, *peer;         /* HOST:PORT; "" turns a listener off */
	const char *datacenter, *suffix;              /* "dc1", "triton.local" */
	const char *name;                             /* of this node; NULL: it keeps the one it has, or gets its host's */
	const char *join, *token;                     /* HOST:PORT of a node's --peer and what `triton token` printed; NULL: do not join */
	const char *authority;                        /* without a token: "sha256:HEX" of the CA to join; NULL: any */
	const char *instance;                         /* distinguishes instances on one machine: cgroups, firewall table */
	const char *hosts;                            /* further names and addresses of the server certificate, comma-separated */
	const char *dns;                              /* HOST:PORT; NULL or "": off */
	const char *manta;                            /* HOST:PORT; NULL: the default; "": off */
	const char *metrics;                          /* likewise */
	struct strs dns_ns, dns_transfer;             /* dns/config.h */
	struct egress egress;                         /* mirrors, insecure registries, proxies */
	int64_t     uid_base;                         /* first of the roles' users: api, peer, state, scheduler, pull, dns, blob */
	int64_t     usage_days;                       /* that records of usage are kept */
	bool        stop_containers;                  /* at SIGTERM */
	int64_t     link_speed;                       /* Mbit/s; 0: as the drivers say (node/network/link_shares.h) */
	int64_t     low_memory;                       /* bytes; -1: the default (node/container/eviction.h) */
	bool        no_tuning;                        /* serve/tuning.c */
	bool        no_check;                         /* serve/check.h */
	struct home home;                             /* no flag: serve_home_find() */
	bool        private_registries;               /* pull may connect to registries at private and loopback addresses */
};

extern const char serve_usage[];                      /* what `triton help serve` prints */

#define UID_PULL 4                                    /* the pull processes' place after uid_base */

int serve_options_parse(int argc, char **argv, struct serve_options *o, struct err *e);

/* "HOST:PORT" or "[HOST]:PORT"; the host may be empty. EINVAL. */
int host_port(const char *text, char host[256], char port[8], struct err *e);
/* The same, with the host as a numeric address, of IPv4 if it has one: that is spoken between nodes. Blocks on the resolver. Errors name
 * the flag. */
int host_port_resolve(const char *flag, const char *text, char host[256], int64_t *port, struct err *e);

/* Names and addresses that clients may use for this machine: as it is now. */
struct strs serve_hosts(const struct serve_options *o, struct arena *a);
/* What to tell others to connect to, "HOST:PORT": the host of this flag, or the home address, or else our first, when it says "all". "" when it is off. */
struct str serve_address(const struct serve_options *o, struct arena *a, const char *flag);

#endif
