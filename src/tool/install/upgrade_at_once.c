/* The plan for nodes before 0.8.0, which cannot run beside this release: all stop, get the program,
 * and start. Nothing goes back to the old program, since the first quorum of new nodes converts the
 * records, and a host cannot tell whether there has been one. Instead, the same command goes on. */
#include "tool/install/install.h"

#include "base/version.h"
#include "tool/install/release.h"

#define OLDEST_BESIDE_THIS "triton 0.8.0"

static bool is_too_old(struct str release)
{
	return release.n && release_compare(release, STR(OLDEST_BESIDE_THIS)) < 0;
}

/* The release that the host runs, or would run if it were started. */
static struct str release_of(const struct host *h)
{
	return h->state == HOST_FRESH
	               ? STR_NONE
	               : host_fact(h, h->state == HOST_RUNNING ? "running" : "installed");
}

bool hosts_are_too_old(const struct install *i)
{
	EACH_HOST (h, i)
		if (is_too_old(release_of(h)))
			return true;
	return false;
}

bool hosts_are_torn(const struct install *i)
{
	EACH_HOST (h, i)
		if (release_compare(release_of(h), i->release) >= 0)
			return hosts_are_too_old(i);
	return false;
}

static void check_all_are_named(struct install *i)
{
	EACH_NODE (d, i) {
		const struct node *n = &d->node;

		if (n->records >= RECORDS_0_8 || survey_is_named(i, n))
			continue;
		if (!str_is(n->state, "lost"))
			install_fail(
				i, NULL,
				"node %.*s runs a release before 0.8.0, so all nodes must be "
				"upgraded at once; name its host too, or upgrade to 0.8.0 first",
				STR_ARG(n->name));
		else if (!leaver_of(i, n->id))
			install_warn(i, NULL,
			             "node %.*s is lost; if it returns, it is refused until you "
			             "repeat this command with its host",
			             STR_ARG(n->name));
	}
}

static bool needs_program(const struct host *h)
{
	return h->state == HOST_RUNNING ? !h->runs_this : h->state == HOST_STOPPED && !h->has_this;
}

static int files_send(struct install *i, const struct step *step, struct err *e)
{
	(void)step;
	EACH_HOST (h, i)
		if (needs_program(h) && (host_stage(i, h, e) || host_stage_images(i, h, e)))
			return -1;
	return 0;
}

static int stop(struct install *i, const struct step *step, struct err *e)
{
	return host_call(i, step->host, ARGV("systemctl", "stop", "triton.service"), NULL, e);
}

static int replace(struct install *i, const struct step *step, struct err *e)
{
	return host_call(i, step->host, ARGV("replace_program"), NULL, e);
}

static void costs_announce(struct install *i)
{
	install_announce(i,
	                 "containers keep running, but until the nodes are back there is no API, "
	                 "no failover, no DNS for containers, and no access to volumes on "
	                 "other nodes");
	install_announce(i, "there is no way back to the old release, except from a backup");
}

void plan_upgrade_at_once(struct install *i)
{
	check_all_are_named(i);
	if (i->failures.n)
		return;
	if (hosts_are_torn(i))
		install_warn(
			i, NULL,
			"only some nodes have this release; a node before 0.8.0 whose host you "
			"have not named will be refused");
	costs_announce(i);
	plan_add(i, (struct step){ .run = files_send },
	         "send %s to the hosts, whose nodes cannot run beside it", i->release.p);
	EACH_HOST (h, i)
		if (needs_program(h) && h->state == HOST_RUNNING)
			plan_add(i, (struct step){ .run = stop, .host = h }, "stop its node");
	EACH_HOST (h, i)
		if (needs_program(h)) {
			plan_add(i, (struct step){ .run = replace, .host = h },
			         "upgrade %.*s to %s%s", STR_ARG(release_of(h)), i->release.p,
			         host_has_package(h) ? ", with the package" : "");
			h->state = HOST_STOPPED; /* by then */
		}
	plan_starts(i);
	i->plan_is_partial = true;
}
