/* What the nodes and `triton deploy` agree on. */
#ifndef MODEL_DEPLOY_H
#define MODEL_DEPLOY_H

/* On a service: the TCP port that shows when a task without a health check is ready. */
#define LABEL_READY_PORT "triton.ready.port"

/* On a service: its name in the Compose file. */
#define LABEL_DEPLOY_SERVICE "deploy.triton.service"

/* A snapshot whose name is this and so many digits is deleted after so many days. */
#define DEPLOY_SNAPSHOT        "before-deploy."
#define DEPLOY_SNAPSHOT_DIGITS 17
#define DEPLOY_SNAPSHOT_DAYS   7

#endif
