/* What HAProxy has, and the commands that take it from there to a plan. HAProxy is never reloaded:
 * its configuration has DOOR_NAMES_MAX backends, and each site borrows one. No I/O of its own. */
#ifndef DOOR_SITES_H
#define DOOR_SITES_H

#include "door/answers.h"
#include "door/maps.h"

#define DOOR_CRT_LIST DOOR_DIR "/certificates"

struct server_slot {
	int64_t port; /* negative: it is the one that holds requests, and has this number */
	bool h2c, tls, enabled;
	bool busy;           /* it is disabled, and may have requests */
	int64_t disabled_ms; /* or when its deletion failed */
	int64_t streams_end; /* the last serial of a door_streams_end */
	bool sweeps;         /* its streams are looked for at `sweep_ms` */
	int64_t sweep_ms;
};

struct site {
	char name[254];                  /* empty: the slot is free */
	char route[254 + DOOR_PATH_MAX]; /* the name and the path */
	struct ip hold; /* never reused, so that no waiting request goes to the slot's next site */
	bool listed;    /* handshakes for the name get its certificate */
	bool http1_only;
	struct buf pem;   /* until HAProxy has it */
	struct buf users; /* its htpasswd files, with a NUL between two */
	struct buf allow;
	uint32_t users_serial, allow_serial;
	struct buf lines[DOOR_MAPS]; /* its entries */
	char account[65];
	struct site_answers answers;
	bool measured, awake;
	int64_t requests;      /* so far */
	int64_t open, sampled; /* requests: in both of the last two samples; in the last */
	int64_t active_ms;     /* until then it counts as having requests */
	struct server_slot *servers;
	size_t count;
};

/* A request that may be a stream. */
struct swept_session {
	struct str id;
	int slot, port;
};

/* Runs a command of HAProxy's runtime API. The reply lives in `a`. */
typedef int haproxy_fn(struct arena *a, struct str command, struct str *reply, struct err *e);

struct sites {
	haproxy_fn *run; /* NULL before HAProxy starts: only this struct changes then */
	struct buf nodes_map, proxies_map;
	size_t allow_unused;      /* bytes of entries that HAProxy has, and no site */
	uint32_t opened, serials; /* so far */
	struct arena sweep_arena;
	LIST_OF(struct swept_session) sweep; /* those that have yet to be looked at */
	struct site slots[DOOR_NAMES_MAX]; /* slot N has the backend bN and the certificate N.pem */
};

struct sites_news {
	struct door_reports reports; /* what became of each secret */
	struct door_reports answers; /* as in a door_state */
	struct strs homeless;        /* as in a door_state */
};

/* Adds to `news`, in `a`. After an error, HAProxy's state is unknown. */
int sites_apply(struct sites *s, struct arena *a, struct door_plan *plan, int64_t now_ms,
                struct sites_news *news, struct err *e);

struct strs sites_hosts(const struct sites *s, struct arena *a); /* once for each route */
void sites_map_write(const struct sites *s, int which, struct buf *out);

/* Loads the certificates that HAProxy does not have yet. */
void sites_load_certificates(struct sites *s, struct arena *a, struct door_reports *reports);

/* Lists the disabled servers that still have requests, and deletes those that have long had none.
 * Returns how many disabled ones are left, or -1. */
int sites_drain(struct sites *s, struct arena *a, int64_t now_ms, struct strs *draining,
                struct err *e);

/* Closes some of the streams that plans have asked to close. Returns whether more is to do at once.
 * Call it as often as sites_drain(). */
bool sites_streams_close(struct sites *s, int64_t now_ms);

/* Samples the requests of the measured sites. Returns 0 if all of those sleep, 1 or -1. */
int sites_measure(struct sites *s, struct arena *a, int64_t now_ms, struct err *e);
/* Samples the statuses of all sites' answers, and adds what has changed to `news`, in `a`. */
void sites_answers_sample(struct sites *s, struct arena *a, int64_t now_ms,
                          struct sites_news *news);
/* Notes a request that waits at this address. Returns whether that makes its site active. */
bool sites_wake(struct sites *s, struct ip hold, int64_t now_ms);
struct pairs sites_open_requests(const struct sites *s, struct arena *a, int64_t now_ms);

/* Its name, address and options, as in a configuration. */
const char *site_server(struct arena *a, const struct site *site, const struct server_slot *server);

/* Its line of the crt-list. */
const char *site_list_entry(struct arena *a, const struct sites *s, const struct site *site);

/* A chain and one key, encoded anew, so that no other byte of `text` survives. EINVAL. */
int site_pem_clean(struct arena *a, struct str name, struct str text, struct buf *out,
                   struct err *e);

#endif
