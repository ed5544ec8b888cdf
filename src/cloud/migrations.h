/* The routes of `triton instance migration`. */
#ifndef CLOUD_MIGRATIONS_H
#define CLOUD_MIGRATIONS_H

#include "cloud/params.h"

endpoint_fn cloud_migration_list, cloud_migration_get, cloud_migrate;

/* The parameter "affinity", as entries "affinity:RULE" of an environment (machine_create.c). */
int cloud_affinity_read(struct params *p, struct strs *env, struct err *e);

#endif
