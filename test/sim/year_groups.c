/* The operator changes the groups of nodes and of the owner, among failovers, drains and restores.
 *
 * - The owner's containers and volumes are never on a node outside the group that it is in or is
 *   leaving.
 * - Once its group has room and the faults are over, every change ends, and all runs again. */
#include "sim/year.h"

#include "admin/admin.h"
#include "admin/door/routes.h"
#include "codec/rec.h"
#include "model/admin.h"
#include "model/command_list.h" /* for the payloads */
#include "model/node/group.h"
#include "model/volume/removed_volume.h"

#define ROUNDS       6
#define CHANGE_TICKS 300  /* a move that has failed is repeated after a minute */
#define REST_TICKS   3600 /* or after this, if it had stopped its containers */

static const char *const names[] = { GROUP_DEFAULT, "red", "blue" };
#define NAME_COUNT (int)(sizeof names / sizeof *names)

static struct account owner_read(void)
{
	struct accounts all;

	READ_ALL(KEY_ACCOUNT, account, all);
	EACH_IN (a, all) {
		if (str_is(a->login, OWNER))
			return *a;
	}
	return (struct account){ 0 };
}

static void check_place(const struct account *owner, struct str name, struct str node)
{
	const struct host *h = host_named(node);
	struct node n = h ? node_of(h) : (struct node){ 0 };

	if (n.id.n && !group_has(node_present_group(&n), owner))
		year_fail("%.*s is on %s, which is in another group", STR_ARG(name), h->name.p);
}

static void check_places(void)
{
	const struct account owner = owner_read();
	struct containers containers;
	struct volumes volumes;

	READ_ALL(KEY_CONTAINER "/" OWNER, container, containers);
	READ_ALL(KEY_VOLUME "/" OWNER, volume, volumes);
	EACH_IN (c, containers) {
		check_place(&owner, c->name, c->node);
	}
	EACH_IN (v, volumes) {
		check_place(&owner, v->name, v->node);
	}
}

static bool regroup(endpoint_fn *handler, struct str name, struct str group)
{
	return api_handle(OPERATOR_ACCOUNT, handler, name, (struct pair){ STR("group"), group });
}

/* As the thread of a manager does. Returns whether a change is still under way. */
static bool changes_drive(void)
{
	const struct account owner = owner_read();

	hosts_copy_images();
	if (year_scan(STR(KEY_REGROUPING "/")).n)
		AS_OPERATOR(NULL, CMD_BLOBS_REGROUP, by_name, { STR(OWNER) });
	if (owner.former_group.n)
		return regroup(admin_account_group, owner.login, group_name(owner.group)), true;
	EACH_HOST (h) {
		struct node n = node_of(h);

		if (n.former_group.n)
			return regroup(admin_node_group, h->id, group_name(n.group)), true;
	}
	return false;
}

static void live(int ticks)
{
	for (; ticks > 0 && !year.failed; ticks--) {
		year_tick();
		changes_drive();
		check_places();
	}
}

static struct str other_than(struct str group)
{
	int at = year_chance(NAME_COUNT);

	return str_of(names[str_is(group_name(group), names[at]) ? (at + 1) % NAME_COUNT : at]);
}

static void change(void)
{
	struct host *h = &year.hosts[year_chance(year.host_count)];
	bool of_node = year_chance(3) && !h->removed;
	struct str group = other_than(of_node ? node_of(h).group : owner_read().group);

	year_trace("triton %s group %s %s", of_node ? "node" : "account",
	           of_node ? h->name.p : OWNER, group.p);
	told(of_node ? regroup(admin_node_group, h->id, group)
	             : regroup(admin_account_group, STR(OWNER), group));
}

static void disturb(void)
{
	struct str volume = release_of(&year.apps[year_chance(year.app_count)]).volume;
	struct host *h = &year.hosts[year_chance(year.host_count)];

	switch (h->removed ? -1 : year_chance(5)) {
	case 0:
		year_trace("%s loses power", h->name.p);
		h->off = true;
		break;
	case 1:
		year_trace("triton node drain --move-data %s", h->name.p);
		told(api_handle(OPERATOR_ACCOUNT, admin_evacuate, h->id, (struct pair){ 0 }));
		break;
	case 2:
		owner_restores(volume);
		break;
	case 3:
		owner_moves(volume, h);
		break;
	default:
		owner_snapshots(volume);
	}
}

/* The operator mends all nodes, and gives the owner's group at least three. */
static void room_make(void)
{
	const struct account owner = owner_read();
	struct str group = arena_str(&year.lasting, group_name(owner.group));
	int first_new = year.host_count;

	EACH_HOST (h) {
		if (h->removed)
			continue;
		host_mend(h);
		operator_activates(h->name);
	}
	for (int n = 0; n < 3; n++)
		host_join();
	for (struct host *h = year.hosts + first_new; h < year.hosts + year.host_count; h++)
		told(regroup(admin_node_group, h->id, group));
}

/* A constraint or a volume of one node cannot follow its account. */
static bool can_all_move(void)
{
	EACH_APP (app) {
		struct release r = release_of(app);

		if (r.pinned || r.storage == NODE_SCOPE || r.storage == BIND_WRITE ||
		    app->spec.mode == MODE_GLOBAL)
			return false;
	}
	return true;
}

static void removed_volumes_purge(void)
{
	struct removed_volumes all;

	READ_ALL(KEY_REMOVED "/" OWNER, removed_volume, all);
	EACH_IN (it, all) {
		owner_purges(it->id);
	}
}

/* With what the last request of changes_drive() has reported. */
static void fail_as_unfinished(void)
{
	struct regrouping left = { 0 };

	rec_decode(&year.tick, year.reply, regrouping_fields, &left, NULL);
	year_fail("the change of %.*s does not end. Left: %s. Obstacles: %s", STR_ARG(left.name),
	          strs_join(&year.tick, &left.named, ';').p,
	          strs_join(&year.tick, &left.obstacles, ';').p);
}

static void live_through(const void *unused)
{
	const struct app *broken;
	int patience;

	(void)unused;
	if (year.host_count + 3 > HOSTS_MAX || settle())
		return;
	for (int round = 0; round < ROUNDS; round++) {
		change();
		live(year_chance(20));
		disturb();
		live(year_chance(40));
	}
	room_make();
	patience = CHANGE_TICKS + (can_all_move() ? REST_TICKS : 0);
	for (int ticks = 0; ticks < patience && changes_drive(); ticks += 10) {
		removed_volumes_purge();
		live(10);
	}
	if (year.failed || !can_all_move())
		return;
	if (changes_drive())
		return fail_as_unfinished();
	if ((broken = settle())) {
		app_describe(broken);
		year_fail("%s does not come back", broken->name.p);
	}
	check_places();
}

void check_groups(void)
{
	if (!year.failed)
		year_check_copy(STR("groups change"), live_through, NULL);
}
