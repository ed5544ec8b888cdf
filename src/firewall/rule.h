/* The firewall rule language of Triton, as npm's fwrule 2.1.1 reads and prints it. The grammar is
 * in docs/networking/firewall.md. Pure. */
#ifndef FIREWALL_RULE_H
#define FIREWALL_RULE_H

#include "model/container/container.h"
#include "model/network/firewall.h"

#define FWRULE_TEXT_MAX 4096 /* bytes, as typed and as printed */
#define FWRULE_LIST_MAX 24   /* targets of one side; ports or types */

struct fw_protocol {
	const char *name;
	uint32_t number;
};
extern const struct fw_protocol fw_protocols[]; /* ends with name NULL */

bool fw_is_icmp(uint32_t protocol);

/* Targets and ports come out sorted, and may point into `text`. EINVAL names the column. */
int fwrule_parse(struct arena *a, struct str text, struct fw_match *out, struct err *e);

/* The canonical text. Empty if it would exceed FWRULE_TEXT_MAX, which fwrule_parse rules out. */
struct str fwrule_format(struct arena *a, const struct fw_match *m);

/* --- select.c --- */

struct str fw_target_selector(struct arena *a, const struct fw_target *t);
struct strs fw_container_selectors(struct arena *a, const struct container *c);

/* Does either side name the container with these selectors? */
bool fwrule_names(const struct fwrule *rule, const struct strs *selectors);

#endif
