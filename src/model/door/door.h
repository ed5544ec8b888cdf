/* The door: HAProxy in front of the containers that have the label triton.http.host. Plain data
 * and pure functions; nothing blocks.
 *
 *     door/settings                 struct door
 *     door/changed                  the revision (decimal) of the last change to any of these
 *     door/changed-all              the same, without the changes of backends
 *     door/account/<account>/changed    the same, for the account's backends
 *     door/next-port                (decimal) where the search for a backend's port begins
 *     door/problem/<node>           why the door does not start there (text)
 *     door/problem/<node>/plan      why some changes do not reach the door there (text)
 *     door/port/<port>              the id of the backend that has it
 *     door/sealed/binding           struct sealed_credential: KEYID:KEY (RFC 8555, 7.3.4)
 *     door/sealed/former/<id>       the same: the key of an ACME account that is to be deactivated
 *     backend/<container>[/<route>] struct door_backend, one for each of its routes
 *     certificate/<name>            struct certificate
 *     htpasswd/<account>/<secret>   what a door has found wrong in that password file (text)
 *     failing/<account>/<host>      wall clock ns (decimal): when a door last saw mostly 5xx
 *     domain/<account>/<domain>     (empty) the account may claim that name and all below it
 *     orders/<account>/due          wall clock ns (decimal) at which its allowance is full again
 *     orders/<account>/<domain>     the same for its new certificates in a registered domain
 *     door/issued/<domain>          the same for those of all accounts
 *
 * A name belongs to the account with the longest domain above it, and so needs no record itself. */
#ifndef MODEL_DOOR_H
#define MODEL_DOOR_H

#include "model/container/container.h"

#define KEY_DOOR             "door/settings"
#define KEY_DOOR_CHANGED     "door/changed"
#define KEY_DOOR_CHANGED_ALL "door/changed-all"
#define KEY_DOOR_ACCOUNT     "door/account"
#define KEY_DOOR_NEXT_PORT   "door/next-port"
#define KEY_DOOR_PROBLEM     "door/problem"
#define KEY_DOOR_PORT        "door/port"
#define KEY_DOOR_ISSUED      "door/issued"
#define KEY_DOOR_SEALED      "door/sealed/"
#define KEY_ACME_BINDING     KEY_DOOR_SEALED "binding"
#define KEY_ACME_FORMER      KEY_DOOR_SEALED "former"
#define KEY_DOOR_BACKEND     "backend"
#define KEY_CERTIFICATE      "certificate"
#define KEY_HTPASSWD         "htpasswd"
#define KEY_SITE_FAILING     "failing"
#define KEY_DOMAIN           "domain"
#define KEY_ORDERS           "orders"

#define LABEL_HTTP             "triton.http."
#define LABEL_HTTP_HOST        LABEL_HTTP "host"
#define LABEL_HTTP_TIMEOUT     LABEL_HTTP "timeout"
#define LABEL_HTTP_PORT        LABEL_HTTP "port"
#define LABEL_HTTP_PROTOCOL    LABEL_HTTP "protocol"
#define LABEL_HTTP_CERTIFICATE LABEL_HTTP "certificate"
#define LABEL_HTTP_REDIRECT    LABEL_HTTP "redirect"
#define LABEL_HTTP_USERS       LABEL_HTTP "users"
#define LABEL_DOOR             "com.triton.door" /* see container_is_door() */

#define DOOR_NAME          "triton-door" /* of its service and its network */
#define DOOR_IMAGE         "triton-door:latest"
#define DOOR_IMAGE_BUNDLED "triton-door:bundled" /* see tool/image/system_images.h */

/* Both are also in door/haproxy.cfg. A handshake for this name needs no certificate of a site. */
#define DOOR_CHECK_NAME     "invalid"
#define ACME_CHALLENGE_PATH "/.well-known/acme-challenge"

#define ACME_DEFAULT "https://acme-v02.api.letsencrypt.org/directory"

/* A door reaches each backend at a port of this address, which means something only on its uplink.
 */
#define DOOR_BACKENDS_IP "198.18.255.254"
#define DOOR_PORT_FIRST  1024
#define DOOR_PORTS       60000

#define DOOR_NAMES_MAX            2048
#define DOOR_NAMES_PER_ACCOUNT    256
#define DOOR_NAMES_PER_LABEL      16
#define DOOR_ROUTES_PER_CONTAINER 8
#define DOOR_PATH_MAX             200
#define DOOR_ALLOW_MAX            512  /* bytes of the label */
#define DOOR_PROXIES_MAX          4096 /* bytes of --trusted-proxy */
#define DOOR_TIMEOUT_MAX_S        (24 * 3600)
#define DOOR_LOG_MAX              (1 << 20) /* bytes that one door answers with */
#define DOOR_CONNECTIONS          20000
#define DOOR_HOLD_S               30  /* that a request waits by default; also in door/door.lua */
#define DOOR_FAILING_S            600 /* for which a site without requests still counts as failing */
#define DOOR_SPARE_FILES          200
#define DOOR_BACKENDS_PER_ACCOUNT 6000
#define DOOR_PEM_MAX              12000 /* a command must fit into one of HAProxy's buffers */
#define DOOR_ERROR_MAX            240   /* bytes that the state keeps of a report's error */
#define DOMAINS_PER_ACCOUNT       256

struct door {
	bool enabled;
	struct str address;  /* the floating one; empty: every node's */
	struct str domain;   /* each account has LOGIN.<domain> */
	struct str api_name; /* that the portal, CloudAPI and the store get a certificate for */
	struct str acme, acme_ca,
		email;       /* the directory's URL, empty for none; PEM that it chains to */
	int64_t connections; /* of each door; 0: DOOR_CONNECTIONS */
	struct str proxies;  /* subnets whose X-Forwarded-For is believed, separated by commas */
	struct str dns_name; /* model/door/door_dns.h */
	struct str account_key, thumbprint; /* sealed PEM; RFC 7638 */
	struct str binding; /* only in CMD_DOOR_SET: sealed, or "none", or empty to keep it */
	struct str unknown;
};
extern const struct field door_fields[];

struct route_options {
	struct str path;  /* door_path_is_valid() */
	struct str allow; /* subnets, separated by commas; empty: all */
	struct str users; /* the name of a secret, or empty */
	struct str
		redirect; /* the name that it leads to, if it is a route of LABEL_HTTP_REDIRECT */
	bool strip, sticky;
	bool http1_only;   /* clients are not offered HTTP/2 for the whole name */
	int64_t timeout_s; /* of silence, and of waiting for a task; 0: the defaults */
};
extern const struct field route_options_fields[];

static inline bool route_has_options(const struct route_options *o)
{
	return o->path.n || o->allow.n || o->users.n || o->redirect.n || o->strip || o->sticky ||
	       o->timeout_s || o->http1_only;
}

/* What the labels triton.http.* ask for, or those that begin with triton.http.<id>. */
struct route_request {
	struct str id;
	struct strs names; /* door_host_is_valid() */
	int64_t port;
	bool h2c, tls;
	struct str secret;     /* its name; empty: ACME */
	struct strs redirects; /* further names, which lead to the first */
	struct route_options options;
};

DEFINE_LIST(route_requests, struct route_request);

/* Follows its container (store/service/backend.h). */
struct door_backend {
	struct str container, account, node;
	struct route_request route;
	int64_t door_port;      /* of DOOR_BACKENDS_IP; not reused until all others have been */
	struct str network, ip; /* empty unless it runs and has a gateway */
	bool ready;             /* for new requests */
	bool cut_off;           /* it runs without a gateway */
	bool holds;             /* it is meant to become ready, so requests may wait for it */
	struct str scaled;      /* its service's id, if that follows the load */
	int64_t streams_end;    /* the revision at which doors were told to close its streams */
	struct str unknown;
};
extern const struct field door_backend_fields[];

struct certificate {
	struct str name;
	struct str chain, key; /* PEM, the key sealed; empty before the first is issued */
	struct field_time expires;
	struct field_time next_order;
	int64_t attempts;        /* since the last success */
	struct str ordered_by;   /* the node whose order is under way */
	struct str error;        /* of the last order */
	struct str secret_error; /* why the name's secret cannot be used */
	struct field_time secret_expires;
	struct str account;       /* for which it was last ordered */
	struct str challenge;     /* the TXT record of a wildcard's order */
	struct field_time rested; /* when the CA will have forgotten the name's failed orders */
	bool reached;             /* a self-check has passed since the last success */
	bool limited;             /* `error` is one of our limits, and no answer of the CA */
	struct str unknown;
};
extern const struct field certificate_fields[];

#define ACME_RETRY_WORDS "retry after " /* in an error of Let's Encrypt, before a time */

/* Returns whether its last order has failed, and the time of the next is ours to choose. */
static inline bool certificate_may_hasten(const struct certificate *cert)
{
	return cert->attempts && !cert->ordered_by.n &&
	       !str_contains(cert->error, ACME_RETRY_WORDS);
}

/* "; the next order is at 2027-01-05 09:30 UTC", or "" if that time has come. */
const char *next_order_text(struct arena *a, struct field_time next, int64_t now_ns);

/* Returns whether the address is in a domain that RFC 2606 reserves for examples. */
bool door_contact_is_example(struct str email);

/* A host name of two or more labels, made of a-z, 0-9 and '-'. Only such text reaches HAProxy. */
bool door_name_is_valid(struct str name);
/* The same in any case, with or without a final dot. EINVAL. */
int door_name_parse(struct arena *a, struct str text, struct str *name, struct err *e);
/* These two also take a wildcard: "*." and a name. It stands for one label. */
bool door_host_is_valid(struct str host);
int door_host_parse(struct arena *a, struct str text, struct str *host, struct err *e);

static inline bool door_host_is_wildcard(struct str host)
{
	return str_starts(host, STR("*."));
}

/* Empty, or segments of a-z, 0-9 and "-._~" that each follow a slash and are not all dots. */
bool door_path_is_valid(struct str path);

/* `owner` is a container's id, or SERVICE/TEMPLATE. The key of its route without an id is the
 * parent of the others. */
struct str door_backend_key(struct arena *a, struct str owner, struct str route_id);
struct str door_plan_problem_key(struct arena *a, struct str node);
struct str htpasswd_problem_key(struct arena *a, struct str account, struct str secret);
struct str certificate_key(struct arena *a, struct str name);
struct str certificate_host(struct str name); /* without the "*." of a wildcard */

/* --- payloads of commands --- */

struct domain_change {
	struct str account, domain;
	bool remove;
};
extern const struct field domain_change_fields[];

struct door_order {
	struct str name, account;
	bool retry; /* of CMD_DOOR_RENEW: only if its last order has failed, and the limits allow */
};
extern const struct field door_order_fields[];

enum door_subject {
	ABOUT_ORDER,
	ABOUT_SECRET,
	ABOUT_NODE,
	ABOUT_CHALLENGE,
	ABOUT_PLAN,
	ABOUT_HTPASSWD, /* `name` is that of a secret of `account` */
	ABOUT_RENEWAL,  /* the CA wants the certificate that `expires` renewed early */
	ABOUT_ANSWERS,  /* with `error`, those of the host `name` are mostly 5xx */
	ABOUT_REACHED,  /* `name` has passed a self-check (door/self_check.h) */
};
struct door_report {
	int64_t subject;
	struct str name, error;
	struct str chain, key;     /* of an order that succeeded; the key is sealed */
	struct field_time expires; /* of a secret's certificate */
	struct str challenge;
	bool deactivated; /* all former ACME accounts */
	struct field_time renew_at;
	struct str account;
};
extern const struct field door_report_fields[];

/* --- `triton door` --- */

struct door_request { /* an empty member keeps its value, and "none" clears it */
	struct str address, domain, acme, acme_ca, email, acme_eab, connections, proxies, dns_name;
};
extern const struct field door_request_fields[];

#define DOOR_NOT_YET "no certificate yet"

struct route_status {
	struct str name, account, secret, problem;
	int64_t ready, backends;
	struct field_time expires;
	bool ordering; /* an order is due or under way, and the last one has not failed */
	struct route_options options;
	bool asleep;
	struct field_time next_order; /* after a failure, or at a limit */
};

struct door_node_status {
	struct str name, state, problem;
	struct str plan_problem; /* the door serves, but not all that it should */
};

struct door_image {
	struct str architecture; /* as Go names it */
	struct field_time built;
	bool own; /* an operator has added it, so no upgrade replaces it */
};

struct door_status {
	bool enabled, settled; /* settled: every door is up to date and serves */
	struct str address, domain, acme, api_name;
	struct str problem; /* of the last update */
	struct str wildcard_problem;
	int64_t former_accounts; /* at the CA, which are still to be deactivated */
	struct strs domains;     /* the caller's */
	struct strs down;        /* managers that are lost, whose doors follow no change */
	struct strs proxies;     /* for operators */
	struct door_image image; /* the same */
	struct str dns_name;
	struct strs dns_servers; /* for operators: the public addresses of the managers */
	struct strs dns_silent;  /* the same: managers that are up and cannot open the port */
	LIST_OF(struct door_node_status) nodes;
	LIST_OF(struct route_status) routes;
};
extern const struct field door_status_fields[];

struct door_log_call {            /* see door/access_log.c */
	struct str account, host; /* empty: all */
};
extern const struct field door_log_call_fields[];

/* Returns whether it has the log's columns. HAProxy also logs failed handshakes, in another form.
 */
bool door_log_line_is_request(struct str line);

struct domain_list {
	struct pairs domains; /* domain -> account */
};
extern const struct field domain_list_fields[];

/* A door gets every account's keys, so a label, which an image can bring along, is not enough. */
bool container_is_door(const struct container *c);

#endif
