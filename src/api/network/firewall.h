/* Operations on the caller's firewall. Changes return when they are committed; each node applies
 * them as it learns of them. */
#ifndef API_FIREWALL_H
#define API_FIREWALL_H

#include "api/api.h"
#include "model/network/firewall.h"

int api_fwrules(struct req *r, struct fwrules *out, struct err *e);

/* `ref` and q->id are an id or a unique prefix of one. ENOENT; EINVAL when ambiguous. */
int api_fwrule_find(struct req *r, struct str ref, struct fwrule *out, struct err *e);
int api_fwrule_put(struct req *r, struct fwrule_put *q, struct fwrule *out, struct err *e);
int api_fwrule_remove(struct req *r, struct str ref, struct err *e);

/* What the rule has logged, or with an empty `ref` all rules. Blocks while it asks the nodes. */
int api_firewall_log(struct req *r, struct str ref, struct fw_log *out, struct err *e);

int api_firewall_set(struct req *r, const struct container *c, bool enabled, struct err *e);

/* Containers whose firewall is on; with a rule, only those that it names. */
int api_guarded(struct req *r, const struct fwrule *rule, struct guarded_containers *out,
                struct err *e);

/* All that the rule names, whether their firewall is on or not. */
int api_fwrule_containers(struct req *r, const struct fwrule *rule, struct guarded_containers *out,
                          struct err *e);

#endif
