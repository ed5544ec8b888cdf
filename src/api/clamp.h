/* Options that are granted as far as they can be, with a warning, rather than refused. */
#ifndef API_CLAMP_H
#define API_CLAMP_H

#include "model/container.h"

struct req;

/* Lowers max-file, then max-size, until the log fits LOG_TOTAL_MAX. The options have passed
 * create_check(); they are copied, not changed in place. */
void log_clamp(struct arena *a, struct log_config *log);

/* Adds a sentence for each way in which the new container `c` gets less than `asked`. May ask its
 * node. */
void clamp_warnings(struct req *r, const struct host_config *asked, const struct container *c,
                    struct strs *warnings);

#endif
