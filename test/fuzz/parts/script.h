/* A connection in memory, whose other side says what it was given. */
#ifndef FUZZ_PARTS_SCRIPT_H
#define FUZZ_PARTS_SCRIPT_H

#include "base/buf.h"
#include "http/conn.h"

struct script {
	struct conn conn;
	struct str  says;                             /* borrowed; after it the connection ends */
	struct buf  heard;
	void      (*answer)(struct script *s);        /* may be NULL: before a read, when something was heard */
};

struct script *script_new(struct str says);           /* conn_free() */

#endif
