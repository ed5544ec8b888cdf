/* Writes CSV (RFC 4180). */
#ifndef CODEC_CSV_H
#define CODEC_CSV_H

#include "base/buf.h"

/* Appends one line. A cell that a spreadsheet would run as a formula gets a leading apostrophe. */
void csv_row(struct buf *b, const struct str *cells, size_t n);

#endif
