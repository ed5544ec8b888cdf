/* The content of S3's LifecycleConfiguration. Pure. */
#ifndef MANTA_S3_LIFECYCLE_XML_H
#define MANTA_S3_LIFECYCLE_XML_H

#include "model/container/lifecycle.h"

/* A rule deletes data, so an element that is unknown, repeated or unreadable is never passed over.
 * EBADMSG: not the schema's XML; EINVAL: a bad value; ENOTSUP: a transition. */
int lifecycle_xml_read(struct arena *a, struct str xml, struct lifecycle *out, struct err *e);
void lifecycle_xml_write(struct buf *b, const struct lifecycle *l);

#endif
