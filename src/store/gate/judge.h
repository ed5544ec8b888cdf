/* Which action each effect needs (effects.h), and whether a user has it. It reads the state through
 * a reader, so the API can ask it too while the leader may be of a release without the gate.
 * Every refusal is EPERM, and names the action and the object. */
#ifndef STORE_GATE_JUDGE_H
#define STORE_GATE_JUDGE_H

#include "model/volume/removed_volume.h"
#include "object/tree.h"
#include "policy/policy.h"
#include "store/gate/effects.h"

#define ACTION_HOST_NAME "usehostname" /* on /ACCOUNT/hostnames/NAME */
#define ACTION_NESTING   "usenesting"  /* on /ACCOUNT/machines */

struct judge {
	struct object_tree state; /* as it was before the change */
	struct str account, user_id;
	struct policy_roles roles;
	struct policy_request request; /* without its action and resource */
};

/* Appends the role with its rules to `roles`, unless it has been removed. */
int role_read(struct object_tree state, struct str account, struct str id,
              struct policy_roles *roles, struct err *e);

/* Reads the user's name, and those roles that are `active`, or all if that is NULL. */
int judge_roles_read(struct judge *j, const struct strs *active, struct err *e);

/* The user has written this container or template, so its code gets all its effects. */
int judge_written(const struct judge *j, const struct container *ct, struct err *e);
/* These effects appear in code that somebody else may have written. */
int judge_added(const struct judge *j, const struct effects *added, struct err *e);
/* These are removed, while their container or service stays. */
int judge_removed(const struct judge *j, const struct effects *removed, struct err *e);

/* The volume's files or snapshots are at stake: it is removed, or its options change. */
int judge_volume_loss(const struct judge *j, const struct volume *v, struct err *e);

/* Rules see a removed volume as the volume that it was, with the role tags that it had. */
int judge_removed_volume(const struct judge *j, const char *action, const struct removed_volume *it,
                         struct err *e);

struct service;
int judge_service(const struct judge *j, const char *action, const struct service *s,
                  struct err *e);

/* The service, which has these effects, is changed or removed by `action`. A role that is limited
 * to host names may do that only to its own sites. */
int judge_site_change(const struct judge *j, const char *action, const struct service *s,
                      const struct effects *has, struct err *e);
/* The same for the removal of a plain container. */
int judge_site_removal(const struct judge *j, const struct container *ct, struct err *e);

int judge_host_name(const struct judge *j, struct str name, struct err *e);
bool judge_is_limited_to_hosts(const struct judge *j, const struct policy_request *q);

/* Stored roles give a user the containers *.run.*, meaning that user's own `triton service run`. So
 * rules see those of another author as *-run.*. */
struct str container_name_for_rules(struct arena *a, const struct container *ct,
                                    struct str user_id);

/* An action on one of the account's collections, such as "volumes". */
int judge_collection(const struct judge *j, const char *action, const char *collection,
                     struct err *e);

#endif
