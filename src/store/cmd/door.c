/* Commands of the door: its settings, accounts' domains, and orders of certificates. */
#include "base/backoff.h"
#include "base/clock.h"
#include "base/domain.h"
#include "base/find.h"
#include "codec/crypto/x509.h"
#include "model/account/sealed_credential.h"
#include "model/door/door_dns.h"
#include "model/door/route_labels.h"
#include "model/service/service.h"
#include "store/account/tenancy.h"
#include "store/cmd.h"
#include "store/sealed.h"
#include "store/service/backend.h"
#include "store/service/routes.h"

#include <errno.h>
#include <sys/param.h>

#define WEEK (7 * NS_PER_DAY)
/* doubles with each attempt; longer than an order takes */
#define RETRY_FIRST         (2 * NS_PER_MINUTE)
#define RETRY_MAX           NS_PER_DAY
#define RENEWAL_RETRY_MAX   (4 * NS_PER_HOUR)
#define FORGET_AFTER        WEEK
#define FORGET_SECRET_AFTER (90 * NS_PER_DAY)    /* it is reported as expired for so long */
#define RESTART_PAUSE       (10 * NS_PER_SECOND) /* the roles restart after a rotation */

/* Let's Encrypt allows a name five failed orders at once, and one more every twelve minutes. */
#define FAILURES_MAX   5
#define FAILURE_REFILL (12 * NS_PER_MINUTE)

#define ISSUE_LIMITS 3 /* that can apply to one new certificate */

static bool overlap(struct str a, struct str b)
{
	return a.n && b.n && (host_in_domain(a, b) || host_in_domain(b, a));
}

/* Domain -> account, sorted. */
static int domains_load(struct command_env *c, struct pairs *out, struct err *e)
{
	struct str owner, domain;
	struct strs keys;

	*out = (struct pairs){ 0 };
	if (txn_keys(c->t, c->a, STR(KEY_DOMAIN "/"), SIZE_MAX, &keys, e))
		return -1;
	for (size_t i = 0; i < keys.n; i++)
		if (str_cut(str_drop(keys.v[i], sizeof KEY_DOMAIN), '/', &owner, &domain))
			pairs_add(c->a, out, domain, owner);
	domains_sort(out);
	return 0;
}

static int refuse_overlap(struct str domain, const struct pair *other, struct err *e)
{
	return err_set(e, EEXIST, "%.*s overlaps %.*s, a domain of account %.*s", STR_ARG(domain),
	               STR_ARG(other->key), STR_ARG(other->val));
}

/* EEXIST if an account other than `account` has a domain above or below this one. */
static int domain_is_free(struct command_env *c, struct str account, struct str domain,
                          struct err *e)
{
	struct pairs all;

	if (domains_load(c, &all, e))
		return -1;
	for (const struct pair *it = all.v; it < all.v + all.n; it++)
		if (!str_eq(it->val, account) && overlap(domain, it->key))
			return refuse_overlap(domain, it, e);
	return 0;
}

/* EEXIST if a route would lose its name when `domain` is taken out of `above`. */
static int domain_is_unused(struct command_env *c, const struct pairs *all,
                            const struct pair *above, struct str domain, struct err *e)
{
	auto_scan s = scan_all(c, STR(KEY_DOOR_BACKEND "/"), door_backend_fields, e);
	struct door_backend b;

	while (SCAN_NEXT(&s, &b)) {
		struct strs hosts = { 0 };

		if (str_eq(b.account, above->val))
			hosts = route_request_hosts(c->a, &b.route);
		for (const struct str *host = hosts.v; host < hosts.v + hosts.n; host++)
			if (host_in_domain(*host, domain) && domain_covering(all, *host) == above)
				return err_set(e, EEXIST,
				               "account %.*s serves %.*s; end that route first, or "
				               "choose another name",
				               STR_ARG(b.account), STR_ARG(*host));
	}
	return s.rc;
}

/* A part of one account's domain may go to another, and the longer name wins. */
static int domain_is_available(struct command_env *c, const struct domain_change *in, struct err *e)
{
	const struct pair *above;
	struct pairs all;

	if (domains_load(c, &all, e))
		return -1;
	if (!(above = domain_covering(&all, in->domain)))
		return domain_is_free(c, in->account, in->domain, e);
	if (str_eq(above->val, in->account))
		return 0;
	if (str_eq(above->key, in->domain))
		return refuse_overlap(in->domain, above, e);
	return domain_is_unused(c, &all, above, in->domain, e);
}

static int domain_add(struct command_env *c, const struct domain_change *in, struct str key,
                      struct err *e)
{
	struct door door = { 0 };
	struct strs own;

	if (!txn_has(c->t, key_make(c->a, KEY_ACCOUNT, in->account)))
		return err_set(e, ENOENT, "no such account: %.*s", STR_ARG(in->account));
	if (txn_get(c->t, c->a, STR(KEY_DOOR), door_fields, &door, e) < 0 ||
	    domain_is_available(c, in, e) ||
	    txn_keys(c->t, c->a, key_prefix(c->a, KEY_DOMAIN, in->account), DOMAINS_PER_ACCOUNT,
	             &own, e))
		return -1;
	if (door_dns_domain_check(door.dns_name, in->domain, e))
		return -1;
	if (overlap(in->domain, door.domain))
		return err_set(e, EEXIST,
		               "%.*s overlaps the door's domain %.*s, which all accounts share",
		               STR_ARG(in->domain), STR_ARG(door.domain));
	if (own.n == DOMAINS_PER_ACCOUNT)
		return err_set(e, EPERM, "account %.*s has %d domains; remove one first",
		               STR_ARG(in->account), DOMAINS_PER_ACCOUNT);
	return txn_put_raw(c->t, key, STR(""), e);
}

COMMAND(cmd_domain_change)
{
	const struct domain_change *change = in;
	struct str key;

	if (operators_only(c, e))
		return -1;
	if (!door_name_is_valid(change->domain) || change->account.n > 64)
		return err_set(e, EINVAL, "not an account and a domain");
	key = key_make(c->a, KEY_DOMAIN, change->account, change->domain);
	if (change->remove && !txn_has(c->t, key))
		return err_set(e, ENOENT,
		               "account %.*s has no domain %.*s; see triton account domain list",
		               STR_ARG(change->account), STR_ARG(change->domain));
	return (change->remove ? txn_del(c->t, key, e) : domain_add(c, change, key, e))
	               ?: door_touch(c, e);
}

static int port_is_free(struct command_env *c, const char *proto, int port, const char *otherwise,
                        struct err *e)
{
	struct str holder;
	struct strs keys;

	if (txn_keys(c->t, c->a, arena_printf(c->a, KEY_PORT "/%s/%d/", proto, port), 1, &keys, e))
		return -1;
	if (keys.n && txn_get_raw(c->t, keys.v[0], &holder, e) == 1)
		return err_set(e, EBUSY,
		               "a container or service (%.*s) publishes port %d; remove it, or %s",
		               STR_ARG(str_head(holder, 64)), port, otherwise);
	return 0;
}

static int ports_are_free(struct command_env *c, struct err *e)
{
	const char *otherwise = "give the door an address of its own with --address";

	return port_is_free(c, "tcp", 80, otherwise, e)
	               ?: port_is_free(c, "tcp", 443, otherwise, e);
}

static int dns_name_check(struct command_env *c, const struct door *door, struct err *e)
{
	const char *otherwise = "do without --dns";
	struct str name, owner, domain;
	struct strs keys;

	if (door_dns_name_parse(c->a, door->dns_name, &name, e) ||
	    door_dns_domain_check(name, door->domain, e) ||
	    txn_keys(c->t, c->a, STR(KEY_DOMAIN "/"), SIZE_MAX, &keys, e))
		return -1;
	if (door->address.n)
		return err_set(e, EINVAL,
		               "a door with a floating address needs no name in DNS; set --dns or "
		               "--address to none");
	for (size_t i = 0; i < keys.n; i++)
		if (str_cut(str_drop(keys.v[i], sizeof KEY_DOMAIN), '/', &owner, &domain) &&
		    door_dns_domain_check(name, domain, e))
			return -1;
	return port_is_free(c, "udp", DOOR_DNS_PORT, otherwise, e)
	               ?: port_is_free(c, "tcp", DOOR_DNS_PORT, otherwise, e);
}

/* Unless `due_ns` is 0, failed orders are tried again then, or with `all` every certificate is
 * replaced. Also forgets the certificates that no door has asked to renew. */
static int certificates_review(struct command_env *c, int64_t due_ns, bool all, struct err *e)
{
	struct strs keys;

	if (txn_keys(c->t, c->a, STR(KEY_CERTIFICATE "/"), SIZE_MAX, &keys, e))
		return -1;
	for (size_t i = 0; i < keys.n; i++) {
		auto_arena a = ARENA_INIT;
		struct certificate cert = { 0 };
		int rc = txn_get(c->t, &a, keys.v[i], certificate_fields, &cert, e) < 0;

		if (!rc && !cert.secret_error.n &&
		    cert.secret_expires.ns < c->now_ns - FORGET_SECRET_AFTER &&
		    MAX(cert.expires.ns, cert.next_order.ns) + FORGET_AFTER < c->now_ns) {
			rc = txn_del(c->t, keys.v[i], e);
		} else if (!rc && due_ns && (all || cert.attempts || cert.reached)) {
			cert.ordered_by = all ? STR_NONE : cert.ordered_by;
			cert.next_order.ns = due_ns;
			cert.attempts = 0;
			rc = txn_put(c->t, keys.v[i], certificate_fields, &cert, e);
		}
		if (rc)
			return -1;
	}
	return 0;
}

static int sealed_put(struct command_env *c, struct str key, struct str sealed, struct err *e)
{
	return txn_put(c->t, key, sealed_credential_fields,
	               &(struct sealed_credential){ .sealed = sealed }, e);
}

/* Every door answers every challenge of the account, so its key alone gets any certificate. */
int door_account_replace(struct command_env *c, struct str key, struct str thumbprint,
                         struct err *e)
{
	struct door door = { 0 };

	if (txn_get(c->t, c->a, STR(KEY_DOOR), door_fields, &door, e) < 0)
		return -1;
	if (!door.account_key.n || !key.n)
		return 0;
	if (door.acme.n &&
	    sealed_put(c, key_make(c->a, KEY_ACME_FORMER, door.thumbprint), door.account_key, e))
		return -1;
	door.account_key = key;
	door.thumbprint = thumbprint;
	return certificates_review(c, c->now_ns + RESTART_PAUSE, true, e)
	               ?: txn_put(c->t, STR(KEY_DOOR), door_fields, &door, e) ?: door_touch(c, e);
}

/* It has a record of its own, because a rotation seals one value in each. */
static int binding_store(struct command_env *c, struct door *door, bool new_ca, struct err *e)
{
	struct str given = door->binding;

	door->binding = STR_NONE;
	if (given.n && !str_is(given, "none"))
		return sealed_put(c, STR(KEY_ACME_BINDING), given, e);
	return given.n || new_ca ? txn_del(c->t, STR(KEY_ACME_BINDING), e) : 0;
}

COMMAND(cmd_door_set)
{
	struct door *door = in, was = { 0 };
	bool new_ca;

	if (operators_only(c, e) || txn_get(c->t, c->a, STR(KEY_DOOR), door_fields, &was, e) < 0 ||
	    domain_is_free(c, STR_NONE, door->domain, e) ||
	    (door_dns_name(door).n && dns_name_check(c, door, e)) ||
	    (door->enabled && !door->address.n && ports_are_free(c, e)))
		return -1;
	if (was.account_key.n) { /* running doors answer challenges with it */
		door->account_key = was.account_key;
		door->thumbprint = was.thumbprint;
	}
	new_ca = door->acme.n && !str_eq(door->acme, was.acme);
	if (certificates_review(c, c->now_ns, new_ca, e) || binding_store(c, door, new_ca, e) ||
	    txn_del_all(c->t, STR(KEY_DOOR_PROBLEM "/"), e) ||
	    txn_put(c->t, STR(KEY_DOOR), door_fields, door, e))
		return -1;
	return door_touch(c, e);
}

/* A token bucket, stored as the time at which it is full again. */
struct allowance {
	struct str key;
	int64_t burst, refill_ns;
	const char *spent;
};

static int64_t allowance_due(struct command_env *c, struct allowance a)
{
	return number_get(c, a.key, 0) - (a.burst - 1) * a.refill_ns;
}

static int allowance_take(struct command_env *c, struct allowance a, struct err *e)
{
	return number_put(c, a.key, MAX(number_get(c, a.key, 0), c->now_ns) + a.refill_ns, e);
}

/* A CA limits the orders of the door's one ACME account, also those that fail. */
static struct allowance orders_of(struct command_env *c, struct str account)
{
	return (struct allowance){
		key_make(c->a, KEY_ORDERS, account, STR("due")), 30, NS_PER_HOUR,
		"the account has used up its orders, and gets one more each hour"
	};
}

/* Failed orders back off by name, but an account may have hundreds of names. */
static struct allowance retries_of(struct command_env *c, struct str account)
{
	return (struct allowance){
		key_make(c->a, KEY_ORDERS, account, STR("retries")), 100, 6 * NS_PER_MINUTE,
		"too many of the account's orders have failed, and it gets ten more each hour"
	};
}

/* Without the Public Suffix List: the last two labels, or three for the likes of co.uk. */
static struct str registered_domain(struct str name)
{
	struct str label, rest, second, top;

	for (; str_cut(name, '.', &label, &rest) && str_cut(rest, '.', &second, &top); name = rest)
		if (top.n == 2 && str_lists(STR("ac co com edu gov ne net or org"), ' ', second))
			break;
	return name;
}

/* The new certificates in the door's own domain that only accounts within their share can have. */
static int64_t reserve_of(struct command_env *c)
{
	struct tenancy tenancy;

	return tenancy_load(c, &tenancy, NULL) == 0 && tenancy.on ? 20 : 10;
}

/* Let's Encrypt issues 50 new certificates a week for a registered domain. The door leaves some to
 * the domain's other users, and an account some to other accounts. Returns how many apply. */
static size_t issues_of(struct command_env *c, struct str account, struct str name,
                        struct allowance out[ISSUE_LIMITS])
{
	struct str domain = registered_domain(certificate_host(name));
	struct door door = { 0 };

	out[0] = (struct allowance){
		key_make(c->a, KEY_ORDERS, account, domain), 30, WEEK / 30,
		"the account has had its 30 new certificates a week in this domain"
	};
	out[1] = (struct allowance){ key_make(c->a, KEY_DOOR_ISSUED, domain), 40, WEEK / 40,
		                     "this domain has had its 40 new certificates a week" };
	txn_get(c->t, c->a, STR(KEY_DOOR), door_fields, &door, NULL);
	if (!str_is(door.acme, ACME_DEFAULT))
		return 0;
	if (!str_eq(domain, registered_domain(door.domain)))
		return 2;
	out[2] = (struct allowance){ key_make(c->a, KEY_ORDERS, account, STR("share")), 3, WEEK / 3,
		                     "" };
	if (allowance_due(c, out[2]) <= c->now_ns)
		return 3;
	out[1].burst -= reserve_of(c);
	out[1].spent = "the account has had its share of this domain's new certificates, and the "
		       "rest is kept for other accounts";
	return 2;
}

/* For a name without a certificate. 1: the order may go ahead; 0: not before cert->next_order. */
static int order_admit(struct command_env *c, const struct door_order *order,
                       struct certificate *cert, struct err *e)
{
	struct allowance all[ISSUE_LIMITS + 1];
	size_t n = issues_of(c, order->account, order->name, all);

	all[n++] = cert->account.n ? retries_of(c, order->account) : orders_of(c, order->account);
	for (size_t i = 0; i < n; i++) {
		cert->next_order.ns = allowance_due(c, all[i]);
		if (cert->next_order.ns > c->now_ns) {
			cert->error = str_of(all[i].spent);
			return 0;
		}
	}
	return allowance_take(c, all[n - 1], e) ? -1 : 1;
}

static int certificate_load(struct command_env *c, struct str name, struct certificate *out,
                            struct err *e)
{
	if (!door_name_is_valid(certificate_host(name)))
		return err_set(e, EINVAL, "not a host name");
	*out = (struct certificate){ .name = name };
	return txn_get(c->t, c->a, certificate_key(c->a, name), certificate_fields, out, e) < 0 ? -1
	                                                                                        : 0;
}

static int certificate_save(struct command_env *c, const struct certificate *cert, struct err *e)
{
	return txn_put(c->t, certificate_key(c->a, cert->name), certificate_fields, cert, e)
	               ?: door_touch(c, e);
}

/* A new image often comes to mend what made orders fail, so they wait for the new doors. The wait
 * has an end, since an update that is stuck must not hold up renewals. */
static bool door_is_being_replaced(struct command_env *c)
{
	auto_scan all =
		scan_readable(c, STR(KEY_SERVICE "/" OPERATOR_ACCOUNT "/"), service_fields, NULL);
	struct service s;

	while (SCAN_NEXT(&all, &s))
		if (str_is(s.spec.name, DOOR_NAME) && !s.removed)
			return s.status.state == UPDATE_RUNNING &&
			       c->now_ns - s.status.started.ns < RETRY_FIRST;
	return false;
}

/* From when the name can afford so many failed orders. */
static int64_t affordable_ns(const struct certificate *cert, int failures)
{
	return cert->rested.ns - (FAILURES_MAX - failures) * FAILURE_REFILL;
}

/* The attempt counts as failed until a report says otherwise, so a lost node needs no care. */
COMMAND(cmd_door_order)
{
	const struct door_order *order = in;
	struct certificate cert;
	int allowed = 1;

	if (certificate_load(c, order->name, &cert, e))
		return -1;
	if (c->now_ns < cert.next_order.ns || door_is_being_replaced(c))
		return 0;
	if (!cert.chain.n && (certificates_review(c, 0, false, e) ||
	                      (allowed = order_admit(c, order, &cert, e)) < 0))
		return -1;
	if (allowed && cert.limited)
		cert.error = STR_NONE;
	cert.limited = !allowed;
	if (allowed) {
		int64_t most = cert.chain.n ? RENEWAL_RETRY_MAX : RETRY_MAX;

		cert.rested.ns = MIN(MAX(cert.rested.ns, c->now_ns) + FAILURE_REFILL,
		                     c->now_ns + FAILURES_MAX * FAILURE_REFILL);
		cert.next_order.ns = MAX(c->now_ns + backoff(RETRY_FIRST, cert.attempts, most),
		                         affordable_ns(&cert, 1));
		cert.account = order->account;
		cert.attempts++;
		cert.ordered_by = c->node;
		*result = STR("\1"); /* an empty record */
	}
	return certificate_save(c, &cert, e);
}

/* However often it is asked for, it leaves the name two orders, so that a self-check has one, and
 * the account half of its own for new names. */
static int order_retry(struct command_env *c, struct certificate *cert, struct err *e)
{
	struct allowance orders = orders_of(c, c->account);

	orders.burst /= 2;
	if (!certificate_may_hasten(cert) || cert->next_order.ns <= c->now_ns ||
	    MAX(affordable_ns(cert, 3), allowance_due(c, orders)) > c->now_ns)
		return 0;
	cert->next_order.ns = c->now_ns;
	cert->error = STR_NONE;
	return allowance_take(c, orders, e) ?: certificate_save(c, cert, e);
}

COMMAND(cmd_door_renew)
{
	const struct door_order *order = in;
	struct allowance orders = orders_of(c, c->account);
	struct field_time due = { allowance_due(c, orders) };
	struct certificate cert;

	if (certificate_load(c, order->name, &cert, e))
		return -1;
	if (order->retry)
		return order_retry(c, &cert, e);
	if (due.ns > c->now_ns)
		return err_set(e, EPERM, "%s%s", orders.spent,
		               next_order_text(c->a, due, c->now_ns));
	cert.next_order.ns = c->now_ns - NS_PER_MINUTE; /* due also where the clock lags */
	cert.attempts = 0;
	cert.error = STR_NONE;
	return allowance_take(c, orders, e) ?: certificate_save(c, &cert, e);
}

/* Let's Encrypt words a rate limit as "..., retry after 2027-01-05 09:30:00 UTC: see ...". */
static void retry_time_take(struct command_env *c, struct certificate *cert)
{
	struct str words = STR(ACME_RETRY_WORDS);
	ptrdiff_t at = str_find_str(cert->error, words);
	int64_t ns;

	if (at >= 0 &&
	    clock_parse_date(str_head(str_drop(cert->error, (size_t)at + words.n), 19), &ns))
		cert->next_order.ns = MIN(MAX(ns, c->now_ns) + RETRY_FIRST, c->now_ns + WEEK);
}

static void certificate_take(struct command_env *c, const struct door_report *report,
                             struct certificate *cert)
{
	struct x509 leaf;
	struct str der;
	struct err why;

	if (x509_from_pem(c->a, report->chain, &der, &why) || x509_parse(c->a, der, &leaf, &why)) {
		cert->error =
			arena_printf(c->a, "the CA's certificate cannot be read: %s", why.msg);
		return;
	}
	if (!strs_has(&leaf.dns, cert->name) || leaf.not_before < 0 ||
	    leaf.not_after > INT64_MAX / NS_PER_SECOND ||
	    leaf.not_after * NS_PER_SECOND <= c->now_ns || leaf.not_before > leaf.not_after) {
		cert->error = STR("the CA's certificate is for another name or time");
		return;
	}
	cert->chain = report->chain;
	cert->key = report->key;
	cert->expires.ns = leaf.not_after * NS_PER_SECOND;
	cert->next_order.ns =
		(leaf.not_after - (leaf.not_after - leaf.not_before) / 3) * NS_PER_SECOND;
	cert->next_order.ns = MAX(cert->next_order.ns, c->now_ns + RETRY_FIRST);
	cert->attempts = 0;
	cert->rested.ns -= FAILURE_REFILL;
	cert->reached = false;
}

/* The pauses begin anew, since the CA may see the new record later than the door. That happens only
 * once: a name can pass every self-check, and yet be refused by the CA. */
static int reached_take(struct command_env *c, struct certificate *cert, struct err *e)
{
	if (cert->reached || !certificate_may_hasten(cert))
		return 0;
	cert->reached = true;
	cert->attempts = 0;
	cert->next_order.ns = MAX(c->now_ns, affordable_ns(cert, 1));
	return certificate_save(c, cert, e);
}

/* The CA can only advance a renewal. The report may be about a certificate that has been replaced
 * since, and an order that is under way or has failed keeps its own times. */
static int renewal_advance(struct command_env *c, const struct door_report *report,
                           struct certificate *cert, struct err *e)
{
	int64_t due_ns = MAX(report->renew_at.ns, c->now_ns);

	if (!cert->chain.n || cert->expires.ns != report->expires.ns || cert->attempts ||
	    due_ns >= cert->next_order.ns)
		return 0;
	cert->next_order.ns = due_ns;
	return certificate_save(c, cert, e);
}

/* An empty text deletes the note. */
static int note_set(struct command_env *c, struct str key, struct str text, struct err *e)
{
	return text.n ? txn_put_raw(c->t, key, text, e) : txn_del(c->t, key, e);
}

static int htpasswd_note(struct command_env *c, const struct door_report *report, struct str error,
                         struct err *e)
{
	if (!str_is_name(report->account, 1, 64) || !str_is_name(report->name, 1, 64))
		return err_set(e, EINVAL, "not the name of a secret");
	return note_set(c, htpasswd_problem_key(c->a, report->account, report->name), error, e);
}

/* No door reports on a name that has gone, so each report also deletes the account's old notes. */
static int answers_note(struct command_env *c, const struct door_report *report, struct err *e)
{
	struct strs all;
	struct str key;

	if (!str_is_name(report->account, 1, 64) || !door_host_is_valid(report->name))
		return err_set(e, EINVAL, "not the name of a site");
	if (txn_keys(c->t, c->a, key_prefix(c->a, KEY_SITE_FAILING, report->account), SIZE_MAX,
	             &all, e))
		return -1;
	for (size_t i = 0; i < all.n; i++)
		if (c->now_ns - number_get(c, all.v[i], 0) > DOOR_FAILING_S * NS_PER_SECOND &&
		    txn_del(c->t, all.v[i], e))
			return -1;
	key = key_make(c->a, KEY_SITE_FAILING, report->account, report->name);
	return report->error.n ? number_put(c, key, c->now_ns, e) : txn_del(c->t, key, e);
}

COMMAND(cmd_door_report)
{
	const struct door_report *report = in;
	struct str error = str_head(report->error, DOOR_ERROR_MAX);
	struct allowance issues[ISSUE_LIMITS];
	struct certificate cert;
	size_t n;

	if (report->subject == ABOUT_NODE)
		return note_set(c, key_make(c->a, KEY_DOOR_PROBLEM, c->node), error, e);
	if (report->subject == ABOUT_PLAN)
		return note_set(c, door_plan_problem_key(c->a, c->node), error, e);
	if (report->subject == ABOUT_ANSWERS)
		return answers_note(c, report, e);
	if (report->subject == ABOUT_HTPASSWD)
		return htpasswd_note(c, report, error, e);
	if (certificate_load(c, report->name, &cert, e))
		return -1;
	if (report->subject == ABOUT_RENEWAL)
		return renewal_advance(c, report, &cert, e);
	if (report->subject == ABOUT_REACHED)
		return reached_take(c, &cert, e);
	if (report->subject == ABOUT_SECRET) {
		if (str_eq(cert.secret_error, error) &&
		    cert.secret_expires.ns == report->expires.ns)
			return 0;
		cert.secret_error = error;
		cert.secret_expires = report->expires;
		return certificate_save(c, &cert, e);
	}
	if (!str_eq(cert.ordered_by, c->node) || report->chain.n > DOOR_PEM_MAX ||
	    report->key.n > DOOR_PEM_MAX)
		return err_set(e, EPERM, "this node has no order for %.*s", STR_ARG(cert.name));
	cert.challenge = str_head(report->challenge, 64);
	if (report->subject == ABOUT_CHALLENGE) { /* The order goes on, so no other begins. */
		cert.next_order.ns = MAX(cert.next_order.ns, c->now_ns + RETRY_FIRST);
		return certificate_save(c, &cert, e);
	}
	if (report->deactivated && txn_del_all(c->t, STR(KEY_ACME_FORMER "/"), e))
		return -1;
	cert.ordered_by = STR_NONE;
	cert.error = error;
	n = cert.chain.n ? 0 : issues_of(c, cert.account, cert.name, issues);
	if (error.n)
		retry_time_take(c, &cert);
	else
		certificate_take(c, report, &cert);
	for (size_t i = 0; cert.chain.n && i < n; i++)
		if (allowance_take(c, issues[i], e))
			return -1;
	return certificate_save(c, &cert, e);
}
