/* Writes Prometheus' text exposition format, version 0.0.4. */
#ifndef CODEC_EXPOSITION_H
#define CODEC_EXPOSITION_H

#include "base/buf.h"
#include "base/histogram.h"

#define EXPOSITION_TYPE "text/plain; version=0.0.4; charset=utf-8"

struct metric_label {
	const char *name;
	struct str value; /* any bytes: what is not printable ASCII becomes '?' */
};

/* For the `labels` below, which may also be NULL. */
#define LABELS(...) ((const struct metric_label[]){ __VA_ARGS__, { 0 } })

struct metric_family {
	struct buf *out;
	const char *name;
};

/* Its samples must be written before the next family begins. */
struct metric_family metric_family(struct buf *out, const char *name, const char *type,
                                   const char *help);
void metric_sample(struct metric_family f, const struct metric_label *labels, int64_t value);
void metric_seconds(struct metric_family f, const struct metric_label *labels, uint64_t ns);
void metric_histogram(struct metric_family f, const struct metric_label *labels,
                      const struct histogram *h);

/* Families of one sample without labels. */
void metric_gauge(struct buf *out, const char *name, const char *help, int64_t value);
void metric_counter(struct buf *out, const char *name, const char *help, uint64_t value);

#endif
