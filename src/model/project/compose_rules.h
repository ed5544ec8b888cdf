/* The labels by which `triton deploy` asks that a service behave as Compose's container does. The
 * rules themselves are in sched/compose.h. */
#ifndef MODEL_COMPOSE_RULES_H
#define MODEL_COMPOSE_RULES_H

/* RULE_COMPOSE and, after commas, what the spec cannot say about the file. */
#define LABEL_DEPLOY_RULES "deploy.triton.rules"

#define RULE_COMPOSE     "compose"
#define RULE_BACKOFF     "backoff"     /* it states no delay for restarts */
#define RULE_FREE_ORDER  "free-order"  /* it states neither a port nor an order for updates */
#define RULE_IMAGE_CHECK "image-check" /* it states no health check, and nothing waits for one */
#define RULE_HELPER      "helper"      /* it has no restarts and no port, and nothing needs it */
#define RULE_OPTIONAL    "optional"    /* all that depend on it say `required: false` */

#define LABEL_DEPLOY_CONTAINER "deploy.triton.container" /* its `container_name` */
/* With a network's name: the service's address there. */
#define LABEL_DEPLOY_IPV4 "deploy.triton.ipv4."
#define LABEL_DEPLOY_IPV6 "deploy.triton.ipv6."

/* The path that a deploy asks the service's sites for, or "none". */
#define LABEL_READY_PATH "triton.ready.path"

#endif
