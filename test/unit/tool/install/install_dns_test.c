/* The DNS records that `triton install` says to delete. */
#include "tool/install/install.h"
#include "unit/test.h"

#define DOOR              "door.a.test"
#define OLD               "198.51.100.1"
#define NEW               "198.51.100.2"
#define DELEGATION_OF_OLD DOOR ". NS ns-198-51-100-1.a.test.,ns-198-51-100-1.a.test. A " OLD

static struct arena arena;
static struct install in;
static struct host host;
static struct node_detail running;
static struct node old;

/* The data center runs on one host, and its door has this name. */
static void survey(const char *address, const char *door_name)
{
	host.peer_ip = str_of(address);
	running.node = (struct node){ .id = STR("new"),
		                      .address = arena_printf(&arena, "%s:2378", address) };
	in.manager = &host;
	in.dc.nodes = (struct node_details){ &running, 1 };
	in.dc.door = (struct door_status){ .enabled = true,
		                           .domain = STR("a.test"),
		                           .dns_name = str_of(door_name) };
	if (*door_name)
		strs_add(&arena, &in.dc.door.dns_servers, host.peer_ip);
}

static void begin(void)
{
	host = (struct host){ .name = "host", .remote.target = "host", .state = HOST_RUNNING };
	in = (struct install){ .a = &arena, .hosts = { &host, 1 } };
}

/* Both plans of a restore onto `address`, of a backup whose door had this name. */
static void restore(const char *address, const char *door_name)
{
	begin();
	in.flags.restore = "/backup";
	in.dc.door.enabled = true;
	checks_dns(&in);

	survey(address, door_name);
	old = (struct node){ .id = STR("old"), .address = STR(OLD ":2378") };
	in.dc.old_nodes = (struct nodes){ &old, 1 };
	host.worker = true; /* spares the check of its port 53 */
	checks_dns(&in);
	host.worker = false;
	plan_restored_data(&in);
}

static void name_change(const char *door_name)
{
	in.flags.dns = *door_name;
	in.flags.no_dns = !*door_name;
	in.dns.has_changed = true;
	survey(host.peer_ip.p, door_name);
}

static struct str to_delete(void)
{
	struct strs all = summary_old_records(&in);

	return strs_join(&arena, &all, ',');
}

TEST(a_restore_deletes_the_dns_records_that_the_backup_had)
{
	restore(NEW, DOOR);
	CHECK_STR(to_delete(), DELEGATION_OF_OLD ",a.test. A " OLD);
	name_change("");
	CHECK_STR(to_delete(), DELEGATION_OF_OLD ",*.a.test. CNAME " DOOR ".,a.test. A " OLD);

	restore(NEW, "");
	CHECK_STR(to_delete(), "a.test. A " OLD ",*.a.test. A " OLD);
	name_change(DOOR);
	CHECK_STR(to_delete(), "a.test. A " OLD ",*.a.test. A " OLD);
	arena_release(&arena);
}

TEST(a_restore_onto_the_old_address_keeps_the_dns_records_that_still_hold)
{
	restore(OLD, DOOR);
	CHECK_STR(to_delete(), "");
	restore(OLD, "");
	name_change(DOOR);
	CHECK_STR(to_delete(), "*.a.test. A " OLD);
	arena_release(&arena);
}

TEST(a_repeated_restore_deletes_the_dns_records_that_the_first_did)
{
	begin();
	in.flags.restore = "/backup";
	host.facts = facts_parse(&arena, STR("removed_from=old \nremoved=1 old n1 " OLD "\n"));
	survey(NEW, DOOR);
	host.worker = true;
	checks_dns(&in);
	host.worker = false;
	plan_restored_data(&in);
	CHECK_STR(to_delete(), "a.test. A " OLD ",*.a.test. A " OLD);
	arena_release(&arena);
}

TEST(the_doors_name_replaces_only_the_dns_records_of_servers_that_had_some)
{
	begin();
	survey(OLD, "");
	checks_dns(&in);
	host.peer_ip = STR(NEW);
	name_change(DOOR);
	CHECK_STR(to_delete(), "*.a.test. A " OLD);
	arena_release(&arena);
}
