/* Copies the kernel's warnings and errors since the boot into the node's log, each once. A node in
 * a network namespace of its own does not own the machine, and copies none. */
#include "serve/parts.h"

#include "base/clock.h"
#include "base/log.h"
#include "codec/kmsg.h"
#include "os/net/netns.h"
#include "os/path.h"
#include "os/tunable.h"

#include <errno.h>
#include <fcntl.h>

#define CURSOR_FILE      "kmsg" /* "BOOT_ID SEQUENCE": where the next serve goes on */
#define PRIORITY_WARNING 4
#define USER_WARNING     12 /* written by a process */
#define BATCH            256

/* A container can make the kernel talk, as by running out of memory. It must not flush the log, nor
 * hide a disk's errors behind warnings. */
#define BURST           300
#define KEPT_FOR_ERRORS 100
#define REFILL_MS       2000

static struct {
	struct serve *serve;
	struct loop_watch watch;
	struct str boot;
	uint64_t next;
	int64_t credit, refilled_ms, dropped;
} self;

static bool admit(const struct kmsg *m)
{
	int64_t earned = (clock_mono_ms() - self.refilled_ms) / REFILL_MS;

	self.refilled_ms += earned * REFILL_MS;
	self.credit = self.credit + earned < BURST ? self.credit + earned : BURST;
	if (self.credit <= (m->priority == PRIORITY_WARNING ? KEPT_FOR_ERRORS : 0)) {
		self.dropped++;
		return false;
	}
	self.credit--;
	return true;
}

static void copy(const struct kmsg *m)
{
	if (self.dropped)
		log_warn("kernel messages were left out; dmesg has them", L("count", self.dropped));
	self.dropped = 0;
	log_warn("kernel", L("message", m->text),
	         L("severity", m->priority == PRIORITY_WARNING ? "warning" : "error"),
	         L("uptime_s", (int64_t)(m->uptime_us / 1000000)));
}

static void on_records(struct loop_watch *w, uint32_t events)
{
	auto_arena a = ARENA_INIT;
	char record[KMSG_RECORD_MAX];
	uint64_t before = self.next;
	struct kmsg m;

	(void)events;
	for (int i = 0; i < BATCH; i++) {
		ssize_t n = read(w->fd, record, sizeof record);

		if (n < 0 && errno == EPIPE) /* the ring has overtaken us */
			continue;
		if (n == 0 || (n < 0 && errno != EAGAIN))
			loop_remove(&self.serve->loop, w);
		if (n <= 0)
			break;
		if (!kmsg_parse(str_make(record, (size_t)n), &m))
			continue;
		if (m.priority == USER_WARNING && str_starts(m.text, STR("triton init: ")))
			m.priority = PRIORITY_WARNING;
		if (m.priority > PRIORITY_WARNING || m.sequence < self.next || !admit(&m))
			continue;
		copy(&m);
		self.next = m.sequence + 1;
	}
	if (self.next != before)
		path_write(
			self.serve->run, CURSOR_FILE,
			arena_printf(&a, "%s %llu\n", self.boot.p, (unsigned long long)self.next),
			0600, false, &(struct err){ 0 });
}

void serve_kernel_log_begin(struct serve *s)
{
	struct str boot, sequence;
	struct err e;

	if (!netns_is_first())
		return;
	self.serve = s;
	self.credit = BURST;
	self.boot = tunable_read(&s->arena, AT_FDCWD, "/proc/sys/kernel/random/boot_id");
	if (str_cut(tunable_read(&s->arena, s->run, CURSOR_FILE), ' ', &boot, &sequence) &&
	    str_eq(boot, self.boot))
		str_to_u64(sequence, &self.next);
	self.watch =
		(struct loop_watch){ .fd = open("/dev/kmsg", O_RDONLY | O_NONBLOCK | O_CLOEXEC),
		                     .ready = on_records };
	if (self.watch.fd < 0 ? err_sys(&e, "open /dev/kmsg")
	                      : loop_add(&s->loop, &self.watch, EPOLLIN, &e))
		log_warn("the kernel's warnings are not logged", L("error", e.msg));
}
