/* `triton account`: the tenants of the data center. */
#include "tool/admin.h"
#include "model/network/outgoing.h"
#include "tool/commands.h"
#include "tool/account/invite.h"
#include "tool/node/regroup.h"
#include "tool/verbs.h"
#include "tool/request.h"
#include "tool/tty.h"

#include "base/clock.h"
#include "codec/json.h"
#include "model/admin.h"
#include "model/node/failover.h"
#include "model/account/grant.h"
#include "model/account/invitation.h"
#include "model/problem.h"
#include "model/account/suspension.h"

#include <errno.h>
#include <time.h>
#include <unistd.h>

#define INVITATIONS "/triton/v1/invitations"
#define NAMED_MAX 20                                  /* volumes in the question of `rm` */

const char account_usage[] =
	"usage: triton account add LOGIN [--key FILE] [--operator] [--containers N] [--memory SIZE] [--disk SIZE] [--addresses N]\n"
	"       triton account invite [--uses N] [--expires DURATION] [...]   prints lines with which people create their own accounts\n"
	"       triton account invitations       lists them\n"
	"       triton account revoke ID         ends one; its accounts stay\n"
	"       triton account list              what each uses now, and its limits\n"
	"       triton account show [LOGIN]      what it uses, beside its limits (default: your own)\n"
	"       triton account limit LOGIN [--containers N] [--memory SIZE] [--disk SIZE] [--addresses N] [--storage SIZE] [--objects N]\n"
	"       triton account limit --default [...]   shows or changes the limits of new accounts\n"
	"       triton account disable LOGIN     its keys are refused; containers run on\n"
	"       triton account enable LOGIN\n"
	"       triton account suspend LOGIN     its keys are refused, and all that it runs or serves is stopped; data and addresses stay\n"
	"       triton account resume LOGIN      starts what ran\n"
	"       triton account group LOGIN GROUP   its work and data go only to the nodes of that group, and move there\n"
	"       triton account operator LOGIN on|off\n"
	"       triton account allow LOGIN net-admin   its containers may have NET_ADMIN and /dev/net/tun\n"
	"       triton account allow LOGIN nesting     its --privileged containers may mount, and run containers of their own\n"
	"       triton account allow LOGIN overcommit  as with Docker, a limit reserves nothing, and without one a container may use its whole node\n"
	"       triton account allow LOGIN unfiltered  block-outgoing and public-registries-only do not hold for it, and it may pull from a node's loopback\n"
	"       triton account deny LOGIN GRANT        containers lose it at their next start; those that nest are killed\n"
	"       triton account domain add LOGIN DOMAIN   the door serves this name, and those below it, for the account\n"
	"       triton account domain remove LOGIN DOMAIN\n"
	"       triton account domain list [LOGIN]\n"
	"       triton account rm LOGIN [--force]  with its volumes, objects, images and networks; on a terminal it asks first\n"
	"\n"
	"An account is a login name with SSH public keys. It sees only what it owns.\n"
	"@add, invite, limit\n"
	"Without limits it can take all room of the data center. Sizes are written as 512m, 96g or 2t; `none` lifts a limit.\n";

const struct option account_options[] = {
	OPTION_VALUE_OF("add", admin, key, "key", 0, "FILE", "add: its SSH public keys (a .pub or authorized_keys file; - reads it from stdin)"),
	OPTION_SWITCH_OF("add", admin, operator_, "operator", 0, "add: may administer the data center and use host-level powers (devices, host mounts)"),
	OPTION_VALUE_OF("add invite limit", admin, limits.containers, "containers", 0, "N", "add, invite, limit: containers, stopped ones included"),
	OPTION_VALUE_OF("add invite limit", admin, limits.memory, "memory", 0, "SIZE", "add, invite, limit: the memory of their packages"),
	OPTION_VALUE_OF("add invite limit", admin, limits.disk, "disk", 0, "SIZE", "add, invite, limit: what its images, containers, volumes and logs store"),
	OPTION_VALUE_OF("add invite limit", admin, limits.addresses, "addresses", 0, "N", "add, invite, limit: containers with an address of a pool"),
	OPTION_VALUE_OF("add invite limit", admin, limits.storage, "storage", 0, "SIZE", "add, invite, limit: its objects, counting every copy"),
	OPTION_VALUE_OF("add invite limit", admin, limits.objects, "objects", 0, "N", "add, invite, limit: objects and directories (default 2000000)"),
	OPTION_VALUE_OF("add invite", admin, group, "group", 0, "GROUP", "add, invite: the group of nodes that it runs on"),
	OPTION_VALUE_OF("invite", admin, invitation.uses, "uses", 0, "N", "invite: how many accounts it may create (default 1)"),
	OPTION_VALUE_OF("invite", admin, invitation.expires, "expires", 0, "DURATION", "invite: how long it is good, such as 12h or 30d (default 7d)"),
	OPTION_SWITCH_OF("limit", admin, defaults, "default", 0, "limit: for accounts that are added from now on"),
	OPTION_SWITCH_OF("rm", admin, force, "force", 0, "rm: also remove its containers and services"),
	OPTION_SWITCH_OF("group rm", admin, yes, "yes", 'y', "group, rm: do not ask"),
	ADMIN_OPTIONS,
	OPTION_END
};

static const char *state_of(const struct account *a)
{
	return a->suspended && a->disabled ? "suspended,disabled" : a->suspended ? "suspended" : a->disabled ? "disabled" : a->operator_ ? "operator" : "active";
}

static struct str when(struct admin *c, int64_t ns)
{
	time_t s = (time_t)(ns / 1000000000);
	struct tm tm;
	char text[32] = "";

	if (ns && localtime_r(&s, &tm))
		strftime(text, sizeof(text), "%Y-%m-%d %H:%M", &tm);
	return arena_str(&c->arena, str_of(text));
}

static struct limits_request limits_given(const struct admin *c)
{
	return (struct limits_request){ str_of(c->limits.containers), str_of(c->limits.memory), str_of(c->limits.disk), str_of(c->limits.addresses),
		str_of(c->limits.storage), str_of(c->limits.objects) };
}

static struct str count_text(struct arena *a, int64_t n)
{
	return arena_printf(a, "%lld", (long long)n);
}

static const char *limit_shown(struct admin *c, int64_t limit, struct str (*text)(struct arena *a, int64_t n))
{
	return limit ? text(&c->arena, limit).p : "none";
}

static void limits_print(struct admin *c, const char *heading, const struct limits *l)
{
	printf("%s: containers %s, memory %s, disk %s, addresses %s, storage %s, objects %s.\n", heading, limit_shown(c, l->containers, count_text),
	       limit_shown(c, l->memory, table_size), limit_shown(c, l->disk, table_size), limit_shown(c, l->addresses, count_text),
	       limit_shown(c, l->storage, table_size), limit_shown(c, l->objects ?: OBJECTS_PER_ACCOUNT, count_text));
}

/* Says only what is true: limits and closed destinations can be set without the switch. The account is there, whatever fails here. */
static void openness_print(struct admin *c, const struct account *a)
{
	const struct limits *l = &a->limits;
	const char *limits = field_all_zero(limits_fields, l) ? "has no limits" : l->containers && l->memory && l->disk ? "" : "lacks some limits";
	struct datacenter_settings now = { 0 };
	struct outgoing_block b;
	struct err ignored;
	bool reaches;

	if (admin_do(c, "GET", STR("/triton/v1/datacenter"), &ignored) || admin_decode(c, datacenter_settings_fields, &now, &ignored) ||
	    outgoing_parse(&c->arena, now.block_outgoing, &b, &ignored))
		return;
	reaches = !b.servers && !b.addresses[0].n && !b.addresses[1].n;
	if (*limits || reaches)
		printf("It %s%s%s. To host strangers, run `triton datacenter set tenants on`.\n", limits, *limits && reaches ? " and " : "",
		       reaches ? "reaches the LAN" : "");
}

/* A node says how to connect only in a data center for tenants. */
static int tenant_print(struct admin *c, struct str answer, struct err *e)
{
	struct keys_added k = { 0 };
	struct account a = { 0 };

	if (json_decode(&c->arena, answer, account_fields, &a, e) || json_decode(&c->arena, answer, keys_added_fields, &k, e))
		return -1;
	if (a.operator_)
		return 0;
	if (!k.cloudapi.n)
		return openness_print(c, &a), 0;
	limits_print(c, "Its limits", &a.limits);
	if (k.domain.n)
		printf("Its sites may use %.*s and the names below it.\n", STR_ARG(table_clean(&c->arena, k.domain)));
	if (c->key)
		printf("\nSend the tenant what follows.\n\n%s", invite_text(c, (struct invitee){ a.login, k.cloudapi, k.ca_fingerprint, .client = k.client }));
	return 0;
}

static int account_add(struct admin *c, char **word, struct err *e)
{
	auto_buf body = BUF_INIT(256 << 10);
	struct account_request q = { .login = str_of(word[0]), .operator_ = c->operator_, .limits = limits_given(c), .group = str_of(c->group) };
	struct account_keys added;
	struct str answer;

	if (c->key && key_file_read(c, c->key, &q.key, e))
		return -1;
	json_encode(&body, account_request_fields, &q);
	if (admin_call(c, "POST", STR("/triton/v1/accounts"), buf_as_str(&body), &answer, e) || key_response_read(c, answer, &added, e))
		return -1;
	if (c->json)
		admin_puts(answer);
	else if (added.n > 1)
		printf("Account %s is there, with the %zu keys of %s.\n", word[0], added.n, c->key);
	else if (c->key)
		printf("Account %s is there, with the key of %s.\n", word[0], c->key);
	else
		printf("Account %s is there. It needs a user, or a key of its own: triton key add %s FILE\n", word[0], word[0]);
	if (!c->json && tenant_print(c, answer, e))
		return -1;
	if (c->group)
		group_warn(c, c->group, c->operator_);
	if (q.limits.disk.n && !str_is(q.limits.disk, "none"))
		missing_quotas_warn(c);
	return 0;
}

static void tenancy_off_warn(struct admin *c)
{
	struct datacenter_settings now = { 0 };

	fflush(stdout);
	if (admin_ask(c, "GET", STR("/triton/v1/datacenter"), datacenter_settings_fields, &now, &(struct err){ 0 }) == 0 && !str_is(now.tenants, "on"))
		fprintf(stderr, "Warning: this data center is not set up for strangers; run `triton datacenter set tenants on`.\n");
}

static int account_invite(struct admin *c, char **word, struct err *e)
{
	const struct invitation_request q = { str_of(c->invitation.uses), str_of(c->invitation.expires), limits_given(c), str_of(c->group) };
	struct account_invitation made = { 0 };
	struct keys_added k = { 0 };

	(void)word;
	if (admin_send(c, "POST", STR(INVITATIONS), invitation_request_fields, &q, e) || admin_decode(c, account_invitation_fields, &made, e) ||
	    admin_decode(c, keys_added_fields, &k, e))
		return -1;
	admin_report(c, "Invitation %s is good for %lld account%s until %s. Its code is shown only now.\n\nSend what follows.\n\n%s",
		     table_clean(&c->arena, made.id).p, (long long)made.uses, made.uses == 1 ? "" : "s", when(c, made.expires.ns).p,
		     invite_text(c, (struct invitee){ STR_NONE, k.cloudapi, k.ca_fingerprint, k.client, k.code }));
	tenancy_off_warn(c);
	if (c->group)
		group_warn(c, c->group, false);
	return 0;
}

static int account_invitations(struct admin *c, char **word, struct err *e)
{
	struct table t = table_make(&c->arena, "ID|>USED|EXPIRES|GROUP|BY|CREATED");
	struct account_invitations all = { 0 };

	(void)word;
	if (admin_get_list(c, STR(INVITATIONS), account_invitation_fields, &all, e))
		return -1;
	for (const struct account_invitation *it = all.v; it < all.v + all.n; it++)
		table_row(&t, it->id, arena_printf(&c->arena, "%lld/%lld", (long long)it->used, (long long)it->uses),
			  it->expires.ns > clock_wall_ns() ? when(c, it->expires.ns) : STR("expired"), group_shown(&c->arena, it->group, STR_NONE), it->by, when(c, it->created.ns));
	table_hide_if_all(&t, "GROUP", STR(GROUP_DEFAULT));
	admin_report_table(c, &t);
	return 0;
}

static int account_revoke(struct admin *c, char **word, struct err *e)
{
	if (admin_do(c, "DELETE", admin_path(c, INVITATIONS "/", word[0], ""), e))
		return -1;
	admin_report(c, "Invitation %s is revoked.", word[0]);
	return 0;
}

static struct str use_text(struct arena *a, int64_t held, int64_t limit, struct str (*text)(struct arena *a, int64_t n))
{
	return limit ? arena_printf(a, "%s/%s", text(a, held).p, text(a, limit).p) : text(a, held);
}

static int account_list(struct admin *c, char **word, struct err *e)
{
	struct arena *a = &c->arena;
	struct accounts all = { 0 };
	LIST_OF(struct account_use) uses = { 0 };
	struct table t = table_make(a, "LOGIN|STATE|GROUP|>CONTAINERS|>RUNNING|>MEMORY|>CPUS|>DISK|>ADDRESSES|CREATED|ID");

	(void)word;
	if (admin_get_list(c, STR("/triton/v1/accounts"), account_fields, &all, e) || admin_decode_list(c, account_use_fields, &uses, e))
		return -1;
	for (size_t i = 0; i < all.n; i++) {
		const struct limits *limit = &all.v[i].limits, *held = &uses.v[i].held;

		table_row(&t, all.v[i].login, str_of(state_of(&all.v[i])), group_shown(a, all.v[i].group, all.v[i].former_group));
		table_row(&t, use_text(a, held->containers, limit->containers, count_text), count_text(a, uses.v[i].running),
			  use_text(a, held->memory, limit->memory, table_size), arena_printf(a, "%g", (double)uses.v[i].cpu_percent / 100),
			  use_text(a, held->disk, limit->disk, table_size), use_text(a, held->addresses, limit->addresses, count_text));
		table_row(&t, when(c, all.v[i].created.ns), all.v[i].id);
	}
	table_hide_if_all(&t, "GROUP", STR(GROUP_DEFAULT));
	admin_report_table(c, &t);
	return 0;
}

static struct str limit_text(struct admin *c, int64_t limit, struct str (*text)(struct arena *a, int64_t n))
{
	return limit ? arena_printf(&c->arena, "limit %s", text(&c->arena, limit).p) : STR("no limit");
}

static const char *grants_text(struct arena *a, const struct account *account)
{
	struct str all = arena_printf(a, "%s%s%s%s", account->net_admin ? ", " GRANT_NET_ADMIN : "", account->nesting ? ", " GRANT_NESTING : "",
				      account->overcommit ? ", " GRANT_OVERCOMMIT : "", account->unfiltered ? ", " GRANT_UNFILTERED : "");

	return all.n ? all.p + strlen(", ") : "none";
}

/* They keep working when an SSH key of the account is replaced. */
static void others_print(struct admin *c, const struct account_detail *d)
{
	struct table t = table_make(&c->arena, "  S3 KEY|USER|DESCRIPTION|ADDED");

	for (const struct accesskey *k = d->access_keys.v; k < d->access_keys.v + d->access_keys.n; k++)
		table_row(&t, arena_printf(&c->arena, "  %.*s", STR_ARG(k->id)), k->user, k->description, when(c, k->created.ns));
	if (d->access_keys.n)
		table_print(&t, stdout);
	if (d->users.n)
		printf("Users       %.*s\n", STR_ARG(table_clean(&c->arena, strs_join(&c->arena, &d->users, ' '))));
}

static int account_show(struct admin *c, char **word, struct err *e)
{
	struct str answer;
	struct account_detail d = { 0 };
	struct table t = table_make(&c->arena, "  KEY|NAME|ADDED");

	if (admin_call(c, "GET", admin_path(c, "/triton/v1/accounts/", word[0] ?: "my", ""), STR_NONE, &answer, e))
		return -1;
	if (c->json)
		return admin_puts(answer), 0;
	if (json_decode(&c->arena, answer, account_detail_fields, &d, e))
		return -1;
	printf("Account     %.*s (%s)\nId          %.*s\nCreated     %.*s\n",
	       STR_ARG(d.account.login), state_of(&d.account), STR_ARG(d.account.id), STR_ARG(when(c, d.account.created.ns)));
	if (d.account.group.n || d.account.former_group.n)
		printf("Group       %.*s\n", STR_ARG(group_shown(&c->arena, d.account.group, d.account.former_group)));
	if (d.account.invitation.n)
		printf("Invitation  %s\n", table_clean(&c->arena, d.account.invitation).p);
	printf("Containers  %lld, %lld of them running; %s\n", (long long)d.containers, (long long)d.running,
	       limit_text(c, d.account.limits.containers, count_text).p);
	printf("Memory      %s; %s\n", table_size(&c->arena, d.held.memory).p, limit_text(c, d.account.limits.memory, table_size).p);
	printf("Disk        %s; %s\n", table_size(&c->arena, d.held.disk).p, limit_text(c, d.account.limits.disk, table_size).p);
	printf("Addresses   %lld; %s\n", (long long)d.held.addresses, limit_text(c, d.account.limits.addresses, count_text).p);
	printf("Storage     %s; %s\n", table_size(&c->arena, d.held.storage).p, limit_text(c, d.account.limits.storage, table_size).p);
	printf("Objects     %lld; %s\n", (long long)d.held.objects, limit_text(c, d.account.limits.objects ?: OBJECTS_PER_ACCOUNT, count_text).p);
	printf("Grants      %s\n", grants_text(&c->arena, &d.account));
	printf("Images      %lld\nVolumes     %lld\n", (long long)d.images, (long long)d.volumes);
	for (size_t i = 0; i < d.keys.n; i++) {
		table_cellf(&t, "  %.*s", STR_ARG(d.keys.v[i].fingerprint));
		table_cell(&t, d.keys.v[i].name);
		table_cell(&t, when(c, d.keys.v[i].created.ns));
	}
	if (d.keys.n)
		table_print(&t, stdout);
	else
		printf("Keys        none; triton key add %.*s FILE\n", STR_ARG(d.account.login));
	others_print(c, &d);
	return 0;
}

static void excess_warn(const char *login, const char *option, int64_t held, int64_t limit)
{
	if (limit && held > limit)
		fprintf(stderr, "Warning: account %s already has more than its limit of %s. It keeps what it has, but can add no more.\n", login, option);
}

/* A service's next task may not fit although all that the account has now does, so the list of problems is asked as well. */
static int limits_warn(struct admin *c, const char *login, struct err *e)
{
	struct account_detail d = { 0 };
	const struct limits *limit = &d.account.limits;
	struct problem_list all = { 0 };
	struct str answer;

	if (admin_call(c, "GET", admin_path(c, "/triton/v1/accounts/", login, ""), STR_NONE, &answer, e) ||
	    json_decode(&c->arena, answer, account_detail_fields, &d, e))
		return -1;
	excess_warn(login, "--containers", d.held.containers, limit->containers);
	excess_warn(login, "--memory", d.held.memory, limit->memory);
	excess_warn(login, "--disk", d.held.disk, limit->disk);
	excess_warn(login, "--addresses", d.held.addresses, limit->addresses);
	excess_warn(login, "--storage", d.held.storage, limit->storage);
	excess_warn(login, "--objects", d.held.objects, limit->objects);
	if (limit->storage && d.held.storage > limit->storage)
		fprintf(stderr, "Warning: snapshots of its volumes will fail, so a failover would lose more.\n");
	if (admin_call(c, "GET", STR("/triton/v1/problems"), STR_NONE, &answer, e) || json_decode(&c->arena, answer, problem_list_fields, &all, e))
		return -1;
	for (const struct problem *p = all.problems.v; p < all.problems.v + all.problems.n; p++)
		if (str_eq(p->account, d.account.login) && str_contains(p->text, "its limit"))
			fprintf(stderr, "Warning: %.*s: %.*s\n", STR_ARG(table_clean(&c->arena, problem_subject(&c->arena, p))),
			        STR_ARG(table_clean(&c->arena, p->text)));
	return 0;
}

static bool states_any(const struct limits_request *q)
{
	return q->containers.n || q->memory.n || q->disk.n || q->addresses.n || q->storage.n || q->objects.n;
}

static int default_limits(struct admin *c, const struct limits_request *q, struct err *e)
{
	struct datacenter_settings now = { 0 };

	if ((states_any(q) ? admin_send(c, "POST", STR("/triton/v1/datacenter/limits"), limits_request_fields, q, e)
			   : admin_do(c, "GET", STR("/triton/v1/datacenter"), e)) || admin_decode(c, datacenter_settings_fields, &now, e))
		return -1;
	if (c->json)
		admin_print_json(limits_fields, &now.default_limits);
	else
		limits_print(c, "New accounts get these limits", &now.default_limits);
	if (q->disk.n && now.default_limits.disk)
		missing_quotas_warn(c);
	return 0;
}

static int account_limit(struct admin *c, char **word, struct err *e)
{
	auto_buf body = BUF_INIT(256 << 10);
	struct limits_request q = limits_given(c);
	struct str answer;

	if (c->defaults == (word[0] != NULL))
		return err_set(e, EINVAL, "name either an account, or --default for the accounts that are added later");
	if (c->defaults)
		return default_limits(c, &q, e);
	if (!states_any(&q))
		return err_set(e, EINVAL, "say --containers, --memory or --disk, or --addresses, --storage or --objects; `triton account show %s` shows the limits that it has", word[0]);
	json_encode(&body, limits_request_fields, &q);
	if (admin_call(c, "POST", admin_path(c, "/triton/v1/accounts/", word[0], "/limits"), buf_as_str(&body), &answer, e))
		return -1;
	if (account_show(c, word, e))
		return -1;
	fflush(stdout);
	if (limits_warn(c, word[0], e))
		fprintf(stderr, "Warning: the limit is set, but see `triton status` for what no longer fits: %s\n", e->msg);
	if (q.disk.n && !str_is(q.disk, "none"))
		missing_quotas_warn(c);
	return 0;
}

static int account_change(struct admin *c, const char *method, const char *login, const char *suffix, const char *done, struct err *e)
{
	struct str answer;

	if (admin_call(c, method, admin_path(c, "/triton/v1/accounts/", login, suffix), STR_NONE, &answer, e))
		return -1;
	if (!c->json)
		printf("Account %s is %s.\n", login, done);
	return 0;
}

static int account_disable(struct admin *c, char **word, struct err *e)
{
	return account_change(c, "POST", word[0], "/disable", "disabled", e);
}

/* Being disabled and being suspended end separately. */
static void closed_warn(struct admin *c, const char *login)
{
	struct account_detail d = { 0 };

	fflush(stdout);
	if (admin_ask(c, "GET", admin_path(c, "/triton/v1/accounts/", login, ""), account_detail_fields, &d, &(struct err){ 0 }) == 0 && !account_is_open(&d.account))
		fprintf(stderr, "Warning: it is still %s, so its keys are refused until `triton account %s %s`.\n", state_of(&d.account),
			d.account.suspended ? "resume" : "enable", login);
}

static int account_enable(struct admin *c, char **word, struct err *e)
{
	if (account_change(c, "POST", word[0], "/enable", "enabled", e))
		return -1;
	closed_warn(c, word[0]);
	return 0;
}

static int account_operator(struct admin *c, char **word, struct err *e)
{
	bool on;

	if (!str_to_switch(str_of(word[1]), &on))
		return err_set(e, EINVAL, "operator takes on or off, not %s", word[1]);
	if (on)
		return account_change(c, "PUT", word[0], "/operator", "an operator", e);
	return account_change(c, "DELETE", word[0], "/operator",
			      "no longer an operator. Containers and volumes that it created with host-level powers keep them until they are removed", e);
}

static int grant_change(struct admin *c, const char *method, char **word, struct err *e)
{
	struct str answer, account = admin_path(c, "/triton/v1/accounts/", word[0], "/grants/");
	struct grant_change done = { 0 };

	if (admin_call(c, method, admin_path(c, arena_cstr(&c->arena, account), word[1], ""), STR_NONE, &answer, e))
		return -1;
	if (c->json)
		return admin_puts(answer), 0;
	if (json_decode(&c->arena, answer, grant_change_fields, &done, e))
		return -1;
	printf("Account %s %s the grant %s.\n", word[0], done.allow ? "has" : "does not have", word[1]);
	if (done.allow && str_is(done.grant, GRANT_OVERCOMMIT))
		printf("From its next start, a container reserves only its --memory-reservation, and without a limit may use its whole node.\n");
	else if (done.running.n && str_is(done.grant, GRANT_OVERCOMMIT))
		printf("These containers keep it until `docker restart`: %.*s\n", STR_ARG(strs_join(&c->arena, &done.running, ' ')));
	else if (done.running.n && str_is(done.grant, GRANT_NESTING))
		printf("These containers are killed, and need the grant and `docker start` to run again: %.*s\n", STR_ARG(strs_join(&c->arena, &done.running, ' ')));
	else if (done.running.n)
		printf("These containers keep it until they stop, and then cannot start: %.*s\n", STR_ARG(strs_join(&c->arena, &done.running, ' ')));
	return 0;
}

static int account_allow(struct admin *c, char **word, struct err *e)
{
	return grant_change(c, "PUT", word, e);
}

static int account_deny(struct admin *c, char **word, struct err *e)
{
	return grant_change(c, "DELETE", word, e);
}

static const char *counted(struct arena *a, int64_t n, const char *noun)
{
	return arena_printf(a, "%lld %s%s", (long long)n, noun, n == 1 ? "" : "s").p;
}

/* The account's state has changed even if this fails for the containers that it names. */
static int suspension_change(struct admin *c, const char *login, bool suspend, struct err *e)
{
	struct arena *a = &c->arena;
	struct suspension_progress done = { 0 };

	c->http.stall_ms = -1;
	tty_on_interruption(ADMIN_GOES_ON);
	if (!c->json && isatty(STDERR_FILENO))
		fprintf(stderr, "%s the containers of %s...\n", suspend ? "Stopping" : "Starting", login);
	if (admin_ask(c, "POST", admin_path(c, "/triton/v1/accounts/", login, suspend ? "/suspend" : "/resume"), suspension_progress_fields, &done, e))
		return -1;
	admin_report(c, "Account %s is %s: %s and %s %s.", login, suspend ? "suspended" : "resumed", counted(a, done.containers, "container"),
		     counted(a, done.services, "service"), suspend ? "are stopped" : "start again");
	fflush(stdout);
	for (const struct pair *p = done.failed.v; !c->json && p < done.failed.v + done.failed.n; p++)
		fprintf(stderr, "  %.*s: %.*s\n", STR_ARG(table_clean(a, p->key)), STR_ARG(table_clean(a, p->val)));
	return done.failed.n ? err_set(e, EIO, "%s %s", counted(a, (int64_t)done.failed.n, "container"), suspend ? "may still run" : "did not start") : 0;
}

static int account_suspend(struct admin *c, char **word, struct err *e)
{
	return suspension_change(c, word[0], true, e);
}

static int account_resume(struct admin *c, char **word, struct err *e)
{
	int rc = suspension_change(c, word[0], false, e);

	if (rc && e->code != EIO)
		return -1;
	closed_warn(c, word[0]);
	limits_warn(c, word[0], &(struct err){ 0 }); /* its services start only if they fit */
	return rc;
}

static void data_print(struct arena *a, const struct account_detail *d)
{
	struct strs named = { d->volume_names.v, d->volume_names.n < NAMED_MAX ? d->volume_names.n : NAMED_MAX };

	fprintf(stderr, "This deletes for good, with account %.*s:\n", STR_ARG(d->account.login));
	if (d->containers)
		fprintf(stderr, "  %s, with files and logs\n", counted(a, d->containers, "container"));
	if (d->services)
		fprintf(stderr, "  %s\n", counted(a, d->services, "service"));
	if (d->volumes)
		fprintf(stderr, "  %s, with snapshots: %.*s%s\n", counted(a, d->volumes, "volume"), STR_ARG(table_clean(a, strs_join(a, &named, ' '))),
			named.n < d->volume_names.n ? " ..." : "");
	if (d->held.objects)
		fprintf(stderr, "  its objects and directories (%lld), which take %s\n", (long long)d->held.objects, table_size(a, d->held.storage).p);
	if (d->images)
		fprintf(stderr, "  %s\n", counted(a, d->images, "image"));
	fprintf(stderr, "  its keys, users, networks, secrets and domains\n");
}

/* Where the removal will be refused, nothing is announced or asked. */
static int account_rm(struct admin *c, char **word, struct err *e)
{
	struct account_detail d = { 0 };

	if (admin_ask(c, "GET", admin_path(c, "/triton/v1/accounts/", word[0], ""), account_detail_fields, &d, e))
		return -1;
	if (!c->json && !str_is(d.account.login, OPERATOR_ACCOUNT) && (c->force || !(d.containers || d.services))) {
		data_print(&c->arena, &d);
		if (!c->yes && isatty(STDIN_FILENO) && isatty(STDERR_FILENO) && tty_confirm("Remove it?", e) == 0)
			return err_set(e, ECANCELED, "account %s was not removed", word[0]);
	}
	c->http.stall_ms = -1;                        /* a million objects take minutes */
	tty_on_interruption(ADMIN_GOES_ON);
	return account_change(c, "DELETE", word[0], c->force ? "?force=1" : "", "gone", e);
}

int tool_account(int argc, char **argv)
{
	static const struct admin_verb verbs[] = {
		{ "add",     1, account_add, 0 },
		{ "list",    0, account_list,    0 },
		{ "invite",  0, account_invite,  0 },
		{ "invitations", 0, account_invitations, 0 },
		{ "revoke",  1, account_revoke,  0 },
		{ "show",    0, account_show,    ADMIN_OPTIONAL_WORD },
		{ "limit",   0, account_limit,   ADMIN_OPTIONAL_WORD },
		{ "disable", 1, account_disable, 0 },
		{ "enable",  1, account_enable,  0 },
		{ "group", 2, account_group, 0 },
		{ "operator", 2, account_operator, 0 },
		{ "allow",   2, account_allow,   0 },
		{ "deny",    2, account_deny,    0 },
		{ "suspend", 1, account_suspend, 0 },
		{ "resume",  1, account_resume,  0 },
		{ "rm",      1, account_rm, 0 },
		{ 0 }
	};

	if (options_first_word_is(account_options, "domain", argc, argv))
		return account_domain_main(argc - 1, argv + 1);
	return admin_verbs("account", account_options, verbs, argc, argv);
}
