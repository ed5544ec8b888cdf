#include "codec/exposition.h"

#include "base/clock.h"

#include <inttypes.h>
#include <stdio.h>

static void write_label(struct buf *out, char separator, const char *name, struct str value)
{
	buf_printf(out, "%c%s=\"", separator, name);
	for (size_t i = 0; i < value.n; i++) {
		char c = value.p[i];

		if (c == '"' || c == '\\')
			buf_char(out, '\\');
		buf_char(out, c >= ' ' && c <= '~' ? c : '?');
	}
	buf_char(out, '"');
}

/* A line up to its value. `bound`: of a histogram's bucket, or NULL. */
static void write_series(struct metric_family f, const char *suffix,
                         const struct metric_label *labels, const char *bound)
{
	char separator = '{';

	buf_puts(f.out, f.name);
	buf_puts(f.out, suffix);
	for (; labels && labels->name; labels++, separator = ',')
		write_label(f.out, separator, labels->name, labels->value);
	if (bound)
		write_label(f.out, separator, "le", str_of(bound));
	buf_puts(f.out, bound || separator == ',' ? "} " : " ");
}

static void write_seconds(struct buf *out, uint64_t ns)
{
	buf_printf(out, "%" PRIu64 ".%09" PRIu64 "\n", ns / NS_PER_SECOND, ns % NS_PER_SECOND);
}

struct metric_family metric_family(struct buf *out, const char *name, const char *type,
                                   const char *help)
{
	buf_printf(out, "# HELP %s %s\n# TYPE %s %s\n", name, help, name, type);
	return (struct metric_family){ out, name };
}

void metric_sample(struct metric_family f, const struct metric_label *labels, int64_t value)
{
	write_series(f, "", labels, NULL);
	buf_printf(f.out, "%" PRId64 "\n", value);
}

void metric_seconds(struct metric_family f, const struct metric_label *labels, uint64_t ns)
{
	write_series(f, "", labels, NULL);
	write_seconds(f.out, ns);
}

void metric_histogram(struct metric_family f, const struct metric_label *labels,
                      const struct histogram *h)
{
	uint64_t count = 0;

	for (int i = 0; i <= HISTOGRAM_BOUNDS; i++) {
		char bound[16] = "+Inf";

		if (i < HISTOGRAM_BOUNDS)
			snprintf(bound, sizeof bound, "%g",
			         (double)histogram_bounds_ns[i] / NS_PER_SECOND);
		count += h->counts[i];
		write_series(f, "_bucket", labels, bound);
		buf_printf(f.out, "%" PRIu64 "\n", count);
	}
	write_series(f, "_sum", labels, NULL);
	write_seconds(f.out, h->sum_ns);
	write_series(f, "_count", labels, NULL);
	buf_printf(f.out, "%" PRIu64 "\n", count);
}

void metric_gauge(struct buf *out, const char *name, const char *help, int64_t value)
{
	metric_sample(metric_family(out, name, "gauge", help), NULL, value);
}

void metric_counter(struct buf *out, const char *name, const char *help, uint64_t value)
{
	metric_family(out, name, "counter", help);
	buf_printf(out, "%s %" PRIu64 "\n", name, value);
}
