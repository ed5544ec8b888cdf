/* What this program is: set by the build (Makefile). */
#ifndef BASE_VERSION_H
#define BASE_VERSION_H

extern const char triton_version[];                   /* "0.1.0" */
extern const char triton_revision[];                  /* of the source tree; "" when unknown */

/* Formats of the records (state, log entries), as one number. What a format has brought is written
 * only once every node knows it (docs/internals/state.md). */
enum {
	RECORDS_0_8 = 14, /* the oldest whose nodes can run beside this build */
	RECORDS_0_9 = 15,
};
extern const int triton_records;

#endif
