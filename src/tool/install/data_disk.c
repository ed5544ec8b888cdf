#include "tool/install/data_disk.h"

#include "base/size.h"
#include "tool/install/install.h"
#include "tool/table.h"

#include <errno.h>
#include <sys/param.h>

#define GIB (INT64_C(1) << 30)

/* What the file leaves free on the root disk, for the system's upgrades and logs. */
#define SPARE_PART   5
#define SPARE_USUAL  (5 * GIB)
#define SPARE_STATED GIB

int data_disk_parse(const char *text, struct data_disk_wish *out, struct err *e)
{
	struct str word = str_of(text), size;

	*out = (struct data_disk_wish){ 0 };
	if (str_starts(word, STR("/dev/"))) {
		out->device = text;
		return 0;
	}
	if (str_is(word, "file"))
		return 0;
	if (!str_cut(str_of(text), ':', &word, &size) || !str_is(word, "file"))
		return err_set(
			e, EINVAL,
			"--data-disk takes a device such as /dev/sdb, or file, or file:SIZE");
	if (size_parse(size, &out->file_bytes, e))
		return err_wrap(e, "--data-disk");
	if (out->file_bytes < DATA_DISK_MIN)
		return err_set(e, EINVAL, "--data-disk: the file needs at least %lldg",
		               (long long)(DATA_DISK_MIN / GIB));
	return 0;
}

int64_t data_file_size(int64_t stated_bytes, int64_t free_bytes)
{
	int64_t usual = (free_bytes - MAX(free_bytes / SPARE_PART, SPARE_USUAL)) / GIB * GIB;

	if (stated_bytes)
		return stated_bytes <= free_bytes - SPARE_STATED ? stated_bytes : 0;
	return usual >= DATA_DISK_MIN ? usual : 0;
}

static int64_t bytes_of(struct str text)
{
	int64_t bytes;

	return str_to_i64(text, &bytes) ? MAX(bytes, 0) : 0;
}

static const char *source_of(const struct install *i)
{
	return i->data_disk.device ?: "file";
}

static bool has_data_disk(const struct host *h)
{
	return host_fact(h, "data_disk").n;
}

/* --- disks that are not mounted --- */

static bool is_unmounted(const struct host *h)
{
	return has_data_disk(h) && !str_is(host_fact(h, "data_disk_state"), "mounted");
}

bool data_disks_are_unmounted(const struct install *i)
{
	EACH_HOST (h, i)
		if (is_unmounted(h))
			return true;
	return false;
}

static int disk_mount(struct install *i, const struct step *step, struct err *e)
{
	return host_call(i, step->host, ARGV("disk_mount"), NULL, e);
}

void plan_mounts(struct install *i)
{
	EACH_HOST (h, i)
		if (str_is(host_fact(h, "data_disk_state"), "missing"))
			install_fail(
				i, h,
				"its data disk %.*s is missing; attach it, or if it is gone for "
				"good, leave this host out and give --remove with its node",
				STR_ARG(host_fact(h, "data_disk")));
		else if (is_unmounted(h))
			plan_add(i, (struct step){ .run = disk_mount, .host = h },
			         "mount its data disk");
	i->plan_is_partial = true;
}

/* --- before anything is changed --- */

static struct pairs ask(struct install *i, struct host *h, const char *const *words)
{
	struct str text = STR_NONE;
	struct err e;

	if (host_call(i, h, words, &text, &e))
		install_fail(i, NULL, "%s", e.msg);
	return facts_parse(i->a, text);
}

static void mention_unused(struct install *i, struct host *h)
{
	struct pairs disks = ask(i, h, ARGV("disks_unused"));

	for (size_t k = 0; k < disks.n; k++) {
		struct unused_disk d = { str_of(h->name), disks.v[k].key,
			                 bytes_of(disks.v[k].val) };

		if (d.bytes < DATA_DISK_MIN)
			continue;
		install_warn(
			i, h,
			"its disk %.*s (%s) is unused; with --data-disk %.*s the node keeps its "
			"data there, with quotas and short pauses for snapshots",
			STR_ARG(d.device), table_size(i->a, d.bytes).p, STR_ARG(d.device));
		if (!h->disks_are_listed)
			ARENA_APPEND(i->a, &i->unused_disks, d);
	}
	h->disks_are_listed = true;
}

/* Only a new node can get a data disk, so this cannot wait for the status. */
static void check_quotas(struct install *i, struct host *h)
{
	struct pairs found = ask(i, h, ARGV("quota_survey"));

	if (str_is(pairs_value(&found, "quotas"), "impossible"))
		install_warn(i, h,
		             "its kernel has no XFS with quotas, so limits hold only by pausing "
		             "containers; "
		             "remedy: boot your distribution's kernel, and give --data-disk");
	else if (!str_is(pairs_value(&found, "quotas"), "on"))
		install_fail(i, h,
		             "tenants need disk quotas; remedy: give --data-disk with an empty "
		             "device, or --data-disk file for a part of the root disk");
}

static void check_new_disk(struct install *i, struct host *h)
{
	const struct data_disk_wish *wish = &i->data_disk;
	struct pairs found = ask(
		i, h,
		ARGV("disk_inspect", source_of(i), install_is_for_tenants(i) ? "may-install" : ""));
	struct str path = table_clean(i->a, pairs_value(&found, "path"));
	int64_t room = bytes_of(pairs_value(&found, "bytes"));
	int64_t bytes = wish->device ? room : data_file_size(wish->file_bytes, room);

	h->new_disk =
		(struct new_disk){ .wanted = true, .path = path, .room = room, .bytes = bytes };
	h->new_disk.needs_tools = pairs_value(&found, "installer").n;
	for (size_t k = 0; k < found.n; k++)
		if (str_is(found.v[k].key, "obstacle"))
			install_fail(i, h, "%.*s", STR_ARG(found.v[k].val));
	if (!path.n || bytes >= DATA_DISK_MIN)
		return;
	if (wish->device)
		install_fail(i, h, "%s has only %s; remedy: name a device of at least %s",
		             wish->device, table_size(i->a, room).p,
		             table_size(i->a, DATA_DISK_MIN).p);
	else
		install_fail(i, h,
		             "%s is free for %.*s, which leaves too little for the system; remedy: "
		             "make room, or state a smaller size, as in --data-disk file:2g",
		             table_size(i->a, room).p, STR_ARG(path));
}

/* The name of a device may have passed to another disk since the first run, so this is no failure.
 */
static void check_kept_disk(struct install *i, struct host *h)
{
	const struct data_disk_wish *wish = &i->data_disk;
	int64_t file_bytes = bytes_of(host_fact(h, "data_file_bytes"));
	struct str in_use = host_fact(h, "data_disk"), named = STR_NONE;

	if (wish->device)
		host_call(i, h, ARGV("realpath", "-m", wish->device), &named, NULL);
	if (wish->device ? str_eq(named, in_use)
	                 : file_bytes && (!wish->file_bytes || wish->file_bytes == file_bytes))
		return;
	install_warn(i, h, "its data stays on %.*s%s%s, so --data-disk %s is not used there",
	             STR_ARG(in_use), file_bytes ? " of " : "",
	             file_bytes ? table_size(i->a, file_bytes).p : "", i->flags.data_disk);
}

/* A replacement names the other nodes too, and so does its repeat. */
static void report_old_nodes(struct install *i)
{
	bool has_use = false;

	EACH_HOST (h, i)
		has_use |= h->state == HOST_FRESH || has_data_disk(h);
	EACH_HOST (h, i) {
		const struct node *n = survey_node(i, h);

		if (h->state == HOST_FRESH || has_data_disk(h) ||
		    (has_use && host_is_leaving(i, h)))
			continue;
		(has_use ? install_warn : install_fail)(
			i, h,
			"it is a node already, and --data-disk is only for new ones; to get its "
			"data "
			"onto such a disk, replace the server: name a new one too, and give "
			"--remove %.*s",
			STR_ARG(n ? n->name : host_fact(h, "hostname")));
	}
}

void checks_data_disks(struct install *i)
{
	EACH_HOST (h, i) {
		bool is_empty = h->state == HOST_FRESH && !has_data_disk(h);

		h->new_disk = (struct new_disk){ 0 };
		if (is_empty)
			(i->flags.data_disk ? check_new_disk : mention_unused)(i, h);
		else if (i->flags.data_disk && has_data_disk(h))
			check_kept_disk(i, h);
		if (is_empty && !i->flags.data_disk && install_is_for_tenants(i))
			check_quotas(i, h);
	}
	if (i->flags.data_disk)
		report_old_nodes(i);
}

/* --- the step --- */

static int disk_make(struct install *i, const struct step *step, struct err *e)
{
	const char *bytes = arena_printf(i->a, "%lld", (long long)step->host->new_disk.bytes).p;

	return host_call(i, step->host, ARGV("disk_make", source_of(i), bytes), NULL, e);
}

static int tools_install(struct install *i, const struct step *step, struct err *e)
{
	return host_call(i, step->host, ARGV("xfsprogs_install"), NULL, e);
}

void plan_data_disk(struct install *i, struct host *h)
{
	const struct step step = { .run = disk_make, .host = h };
	const struct new_disk *d = &h->new_disk;
	struct str data = table_clean(i->a, host_fact(h, "data"));

	if (d->needs_tools)
		plan_add(i, (struct step){ .run = tools_install, .host = h },
		         "install the package xfsprogs");
	if (d->wanted && i->data_disk.device)
		plan_add(i, step,
		         "format the empty device %.*s (%s) with XFS, and mount it at %.*s",
		         STR_ARG(d->path), table_size(i->a, d->bytes).p, STR_ARG(data));
	else if (d->wanted)
		plan_add(
			i, step,
			"give %s of the free %s to the file %.*s, format it with XFS, and mount it "
			"at %.*s",
			table_size(i->a, d->bytes).p, table_size(i->a, d->room).p, STR_ARG(d->path),
			STR_ARG(data));
}
