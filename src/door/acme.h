/* Orders of certificates, one at a time, carried out by uacme as a user of its own. Every door
 * answers every HTTP-01 challenge of the data center's account, so there is nothing to set up. A
 * wildcard needs DNS-01, whose TXT record goes through the state to the DNS servers.
 *
 * An inquiry (door/renewal_info.h) or a self-check (door/self_check.h) takes the place of an order
 * while it runs. */
#ifndef DOOR_ACME_H
#define DOOR_ACME_H

#include "door/protocol.h"
#include "model/service/secrets_key.h"

#include <sys/types.h>

struct acme {
	pid_t pid; /* 0: no order is under way */
	char name[254], challenge[65];
	int64_t report_ms;      /* when to say next that the order goes on */
	struct sealer seal_for; /* only its point */
	enum { ACME_ORDER, ACME_INQUIRY, ACME_SELF_CHECK } job;
	struct field_time expires; /* of the certificate that it is about */
};

/* None blocks. When `pid` has exited, or they have failed, call acme_end(). */
int acme_begin(struct acme *o, const struct acme_order *order, struct err *e);
int acme_inquire(struct acme *o, const struct acme_inquiry *inquiry, struct err *e);
int acme_self_check(struct acme *o, struct str name, struct str thumbprint, struct err *e);
void acme_end(struct acme *o, struct arena *a, struct door_reports *reports);

/* Reports the TXT record that the order needs, if there is a new one, and otherwise now and then
 * that the order goes on. Call it often meanwhile. */
void acme_poll(struct acme *o, struct arena *a, struct door_reports *reports);

/* uacme's hook. Its arguments are the step, the challenge's type, the name, the token and the
 * answer. */
int acme_hook_main(int argc, char **argv);

#endif
