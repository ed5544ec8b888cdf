/* What the seeds have done together. A new command fails this check until an event sends it, or
 * the list below says why none does. */
#include "sim/year.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>

#define SEEDS_MIN  400 /* fewer may miss a pair by chance */
#define EVENTS_MAX 128

static const struct {
	const char *commands; /* their names, each followed by a space */
	const char *reason;
} never_drawn[] = {
	{ "mirror.step mirror.promote mirror.tend mirror.discarded mirror.regroup ",
	  "these nodes have no model of DRBD; the seeds of drbd_volume.h test its arbiter" },
	{ "volume.set-aside ",
	  "it ends an orphan's key, which is written only while a node runs an earlier release" },
	{ "vm.disk ", "it changes only the disk list of a stopped VM, and these nodes run none" },
	{ "backup.step blob.adopt ",
	  "they belong to a backup and its restore, which test/year takes with real files" },
	{ "disk.restore ",
	  "it needs an instance without its disk, which only a restored data center has" },
	{ "blob.change blob.disk storage.set storage.expire ",
	  "they place and collect blobs, and the snapshots here are empty objects without one" },
	{ "object.update object.lock upload.begin upload.end bucket.set "
	  "bucket.versioning lifecycle.expire s3.setting ",
	  "they change only objects and buckets; of those, the model has only the put, the link "
	  "and the removal of a snapshot" },
	{ "job.create job.change ",
	  "they write only a compute job's record; its containers come from container.create" },
	{ "accesskey.add accesskey.remove session.link session.begin session.end "
	  "invitation.create invitation.revoke invitation.use ",
	  "they decide who may send a request, and the simulation authenticates nobody" },
	{ "alert.add alert.remove alert.report alert.silence audit.syslog ",
	  "they say where problems and audit lines are sent, and nothing is sent here" },
	{ "authority.rotate authority.reseal authority.finish credential.seal ",
	  "they need the keys of a CA, which this data center does not have" },
	{ "door.order door.renew door.report ",
	  "they follow the orders of certificates, and no service here has a host name" },
	{ "port.blocks ", "only a node's NAT reads the blocks; the unit tests of store/network "
	                  "play them from seeds" },
	{ "tunnel.report ", "it advances the encryption between nodes, which stays off" },
	{ "usage.put billing.currency billing.close ",
	  "they write only usage and the bills' settings, on which no placement or removal "
	  "depends" },
};

/* The processes of all seeds share this. */
static struct {
	_Atomic bool sent[CMD_MAX];
	_Atomic unsigned met[EVENTS_MAX][TRAITS];
} * seen;

void coverage_begin(void)
{
	seen = mmap(NULL, sizeof *seen, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	if (seen == MAP_FAILED)
		abort();
}

/* Numbers the events of both tables. Returns NULL after the last. */
static const struct year_event *event_at(int index)
{
	const struct year_event *event = year_events;

	for (; event->name && index; event++)
		index--;
	if (!event->name)
		event = year_chores + index;
	return event->name ? event : NULL;
}

void coverage_count_command(int cmd)
{
	seen->sent[cmd] = true;
}

void coverage_count_event(const struct year_event *event, unsigned traits)
{
	int index = 0;

	while (event_at(index) != event)
		index++;
	for (int trait = 0; trait < TRAITS; trait++)
		seen->met[index][trait] += traits >> trait & 1;
}

static const char *reason_for(const char *command)
{
	for (size_t i = 0; i < sizeof never_drawn / sizeof *never_drawn; i++) {
		struct str names = str_of(never_drawn[i].commands), name;

		while (str_next(&names, ' ', &name))
			if (str_is(name, command))
				return never_drawn[i].reason;
	}
	return NULL;
}

static bool commands_are_covered(void)
{
	int drawn = 0, excused = 0, wrong = 0;

	for (int cmd = 0; cmd < CMD_MAX; cmd++) {
		const char *name = command_name(cmd);
		bool listed = *name && reason_for(name);

		if (*name && listed == seen->sent[cmd]) {
			printf("# %s %s\n", name,
			       listed ? "is drawn; take it off the list in test/sim/year_coverage.c"
			              : "never succeeded; send it in an event, or give the reason "
			                "in "
			                "test/sim/year_coverage.c");
			wrong++;
		}
		drawn += seen->sent[cmd];
		excused += listed;
	}
	printf("# %d commands were drawn, and %d are listed with a reason\n", drawn, excused);
	return !wrong;
}

static bool pairs_are_covered(void)
{
	unsigned rarest = ~0u;
	int index;

	for (index = 0; event_at(index); index++)
		for (int trait = 0; trait < TRAITS; trait++) {
			unsigned count = seen->met[index][trait];

			if (!count)
				printf("# the event %s never met the trait %s\n",
				       event_at(index)->name, trait_name(trait));
			rarest = count < rarest ? count : rarest;
		}
	printf("# %d events and %d traits; the rarest pair met %u times\n", index, TRAITS, rarest);
	return rarest > 0;
}

bool coverage_is_complete(uint64_t seeds)
{
	return seeds < SEEDS_MIN || (commands_are_covered() & pairs_are_covered());
}
