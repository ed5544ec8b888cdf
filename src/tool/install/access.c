/* The steps that make the data center usable: accounts, the door, and this laptop's profiles. */
#include "tool/install/install.h"

#include "base/domain.h"
#include "base/find.h"
#include "base/ip.h"
#include "codec/crypto/ca_bundle.h"
#include "codec/crypto/x509.h"
#include "tool/docker_context.h"
#include "tool/install/release.h"
#include "tool/managers.h"

#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

#define KEY_NOTE "key" /* the fingerprint of one that was added */

static bool runs_quietly(const char *const *argv)
{
	struct subprocess p = { argv, .in = DEV_NULL, .out = DEV_NULL, .errors = DEV_NULL };

	return subprocess_wait(subprocess_start(&p, NULL)) == 0;
}

/* --- keys --- */

static int key_make(struct install *i, const struct step *step, struct err *e)
{
	const char *path = step->login->key;

	mkdir(arena_printf(i->a, "%s/.ssh", getenv("HOME") ?: "").p, 0700);
	if (!runs_quietly(ARGV("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C",
	                       step->login->name, "-f", path)))
		return err_set(e, EIO, "ssh-keygen cannot write %s", path);
	return 0;
}

/* 1 if the account has the open key of `l`, 0 if not, or -1. */
static int key_is_on(struct install *i, struct str account, struct login *l, struct err *e)
{
	struct account_keys keys = { 0 };
	struct str text;

	if (manager_call(i, &text, e, "key", "list", arena_cstr(i->a, account), "--json") ||
	    json_decode_list(i->a, text, account_key_fields, sizeof *keys.v, &keys, e))
		return -1;
	return FIND_BY(&keys, sha256, pubkey_sha256(i->a, l->setup.key.by.pub)) != NULL;
}

/* --- accounts --- */

/* The comment becomes the key's name, which says whose it is, and must be unique in its account. */
static const char *key_line(struct install *i, const struct login *l)
{
	struct str line = pubkey_line(i->a, l->setup.key.by.pub);
	char host[256] = "";

	gethostname(host, sizeof host - 1);
	return arena_printf(i->a, "%.*s %.24s@%.24s-%.6s", STR_ARG(line), getenv("USER") ?: "user",
	                    host, hash_sha256_hex(i->a, line).p)
	        .p;
}

static int key_send(struct install *i, const struct step *step, struct err *e)
{
	struct login *l = step->login;
	bool exists = FIND_BY(&i->dc.accounts, login, str_of(l->name));
	const char *key;

	if (login_key_open(l, e))
		return -1;
	key = key_line(i, l);
	if (exists)
		return host_call(i, i->manager, ARGV("with_input", key, "key", "add", l->name, "-"),
		                 NULL, e);
	return host_call(i, i->manager,
	                 ARGV(l->is_operator              ? "operator_add"
	                      : install_is_for_tenants(i) ? "owner_add"
	                                                  : "account_add",
	                      l->name, key),
	                 NULL, e);
}

static struct str key_fingerprint(struct install *i, const struct login *l)
{
	return pubkey_sha256(i->a, l->setup.key.by.pub);
}

static int account_add(struct install *i, const struct step *step, struct err *e)
{
	return key_send(i, step, e) ?: hosts_note(i, KEY_NOTE, key_fingerprint(i, step->login), e);
}

static const char *grants_text(struct install *i, const struct login *l)
{
	if (l->is_operator)
		return "";
	return install_is_for_tenants(i) ? "; it may reach your own networks"
	                                 : "; it may overcommit memory and reach your own networks";
}

static int plan_account(struct install *i, struct login *l, struct err *e)
{
	const struct account *there = FIND_BY(&i->dc.accounts, login, str_of(l->name));
	const char *kind = l->is_operator ? "operator" : "ordinary";
	int has = 0, key_exists;

	if (there && there->operator_ != l->is_operator) {
		install_fail(i, NULL, "account %s is no %s account; choose another with --%s",
		             l->name, kind, l->is_operator ? "operator" : "account");
		return 0;
	}
	if ((key_exists = login_key_choose(i, l, e)) < 0)
		return -1;
	if (!key_exists)
		plan_add(i, (struct step){ .run = key_make, .login = l, .is_implied = true },
		         "make the SSH key %s", l->key);
	else if (there && (has = key_is_on(i, there->login, l, e)) < 0)
		return -1;
	if (!has && key_exists && hosts_have_note(i, KEY_NOTE, key_fingerprint(i, l)))
		install_fail(i, NULL,
		             "the key %s was removed from account %s, so it is not added again; %s",
		             l->setup.key.shown.p, l->name,
		             l->is_operator ? "give another with -k"
		                            : "delete its file to get a new one");
	if (!has)
		plan_add(i, (struct step){ .run = account_add, .login = l },
		         there ? "give the %s account %s the %s %s%s"
		               : "add the %s account %s, with the %s %s%s",
		         kind, l->name, key_exists ? "key" : "new key",
		         key_exists ? l->setup.key.shown.p : l->key,
		         there ? "" : grants_text(i, l));
	return 0;
}

/* --- profiles --- */

/* During a rotation a profile trusts two CAs. */
static bool profile_is_ours(struct install *i, struct str login)
{
	struct strs known = { 0 };

	certificates_decode(i->a, profile_ca(i->a, login), &known, NULL);
	for (size_t k = 0; i->manager && k < known.n; k++)
		if (str_eq(x509_fingerprint(i->a, known.v[k]), i->manager->ca))
			return true;
	return false;
}

static int profile_at(struct install *i, struct login *l, struct str host, struct err *e)
{
	const char *format = str_find(host, ':') < 0 ? "https://%s:%d#%s" : "https://[%s]:%d#%s";

	l->setup.flags = (struct setup_flags){ .account = l->name, .quiet = true };
	cloudapi_release(&l->setup.api);
	return setup_profile(&l->setup,
	                     arena_printf(i->a, format, host.p, CLOUDAPI_PORT, i->manager->ca.p).p,
	                     e);
}

/* The certificate of a node that was set up by hand may lack the name that ssh uses. */
static int profile_make(struct install *i, const struct step *step, struct err *e)
{
	const struct host *m;

	if ((!i->manager->ca.n && survey_all(i, e)) || login_key_open(step->login, e))
		return -1;
	m = i->manager;
	if (profile_at(i, step->login, m->remote.host, e) == 0 ||
	    (m->peer_ip.n && !str_eq(m->peer_ip, m->remote.host) &&
	     profile_at(i, step->login, m->peer_ip, &(struct err){ 0 }) == 0))
		return 0;
	return err_wrap(e,
	                "this machine must reach TCP ports 8443 and 2376 of %s; admit them in your "
	                "provider's firewall",
	                m->remote.host.p);
}

static bool leads_to_leaver(struct install *i, const struct profile *p)
{
	struct str host = profile_host(i->a, p);

	EACH_LEAVER (l, i)
		if (str_eq(host, l->address) || (l->host && str_eq(host, l->host->remote.host)))
			return true;
	return false;
}

/* The certificate and its key stay, so this gives nobody access who had lost it. */
static int profile_mend(struct install *i, const struct step *step, struct err *e)
{
	struct profile p;

	if (profile_load(i->a, step->login->name, &p, e) ||
	    (!profile_is_ours(i, p.account) &&
	     profile_set_ca(i->a, p.account, i->manager->ca_pem, e)))
		return -1;
	if (!leads_to_leaver(i, &p) && profile_try(i->a, &p) != PROFILE_UNANSWERED)
		return profile_update(i->a, &p, e);
	for (const char *const *host = ARGV(i->manager->remote.host.p, i->manager->peer_ip.p);
	     *host && **host; host++) {
		profile_set_host(i->a, &p, str_of(*host));
		if (profile_try(i->a, &p) != PROFILE_UNANSWERED)
			return profile_update(i->a, &p, e);
	}
	return 0; /* the summary says that it does not work */
}

int profiles_mend(struct install *i, const struct step *step, struct err *e)
{
	struct strs all = profile_list(i->a);
	struct profile p;

	(void)step;
	for (size_t k = 0; k < all.n; k++) {
		struct login l = { .name = all.v[k].p };

		if (!profile_is_ours(i, all.v[k]))
			continue;
		if (profile_mend(i, &(struct step){ .login = &l }, e) ||
		    profile_load(i->a, l.name, &p, e))
			return -1;
		docker_context_mend(i->a, &p);
	}
	return 0;
}

void profiles_learn_managers(struct install *i)
{
	struct strs all = profile_list(i->a);
	struct profile p, asked;

	for (size_t k = 0; k < all.n; k++) {
		if (!profile_is_ours(i, all.v[k]) || profile_load(i->a, all.v[k].p, &p, NULL))
			continue;
		asked = p;
		profile_set_host(i->a, &asked, i->manager->remote.host);
		if (profile_try(i->a, &asked) != PROFILE_WORKS ||
		    strs_eq(&asked.managers, &p.managers))
			continue;
		p.managers = asked.managers;
		profile_update(i->a, &p, &(struct err){ 0 });
	}
}

/* A backup does not know the keys of a laptop that was set up after it. */
static int profile_restore(struct install *i, const struct step *step, struct err *e)
{
	struct login *l = step->login;
	struct profile p;
	int exists, has = 0;

	if (profile_mend(i, step, e) || profile_load(i->a, l->name, &p, e))
		return -1;
	if (profile_try(i->a, &p) != PROFILE_REJECTED)
		return 0;
	if ((exists = login_key_choose(i, l, e)) <= 0)
		return exists;
	if (FIND_BY(&i->dc.accounts, login, p.account) && (has = key_is_on(i, p.account, l, e)) < 0)
		return -1;
	return !has && account_add(i, step, e) ? -1 : profile_make(i, step, e);
}

/* Whether it is this data center's although it trusts another CA, as after a rotation. */
static bool profile_is_outdated(struct install *i, const struct profile *p)
{
	struct str host = profile_host(i->a, p);
	struct profile tried = *p;

	if (!FIND_BY(&i->dc.accounts, login, p->account))
		return false;
	EACH_HOST (h, i)
		if (h->state == HOST_RUNNING &&
		    (str_eq(host, h->remote.host) || str_eq(host, h->peer_ip)))
			return profile_try(i->a, &tried) == PROFILE_UNANSWERED;
	return leads_to_leaver(i, p) && profile_try(i->a, &tried) == PROFILE_UNANSWERED;
}

static void plan_profile_mend(struct install *i, struct login *l, struct profile *p)
{
	bool nodes_leave = false;

	EACH_LEAVER (leaver, i)
		nodes_leave |= leaver->node != NULL;
	if (i->flags.restore && i->dc.status.backup.restoring.n)
		plan_add(i, (struct step){ .run = profile_restore, .login = l },
		         "point the profile %s at the restored data center, and add this machine's "
		         "key if the backup lacks it",
		         l->name);
	else if (nodes_leave || profile_try(i->a, p) == PROFILE_UNANSWERED)
		plan_add(i, (struct step){ .run = profile_mend, .login = l },
		         "point the profile %s at a manager that answers", l->name);
}

static int plan_login(struct install *i, struct login *l, struct err *e)
{
	size_t before = i->plan.n;
	struct profile other;
	bool exists = profile_load(i->a, l->name, &other, NULL) == 0;

	if (exists && (profile_is_ours(i, other.account) || profile_is_outdated(i, &other))) {
		plan_profile_mend(i, l, &other);
		return 0;
	}
	if (exists)
		install_fail(i, NULL,
		             "this machine has the profile %s of another data center, %.*s. To add "
		             "hosts to that one, name one of its managers too. Otherwise choose "
		             "another login with --%s, or remove %.*s",
		             l->name, STR_ARG(other.cloudapi),
		             l->is_operator ? "operator" : "account", STR_ARG(other.dir));
	if (plan_account(i, l, e))
		return -1;
	plan_add(i,
	         (struct step){ .run = profile_make, .login = l, .is_implied = i->plan.n > before },
	         "set this machine up for %s", l->name);
	return 0;
}

static const char *context_of(struct install *i)
{
	return arena_printf(i->a, DOCKER_CONTEXT_PREFIX "%s", i->ordinary.name).p;
}

const char *context_name(struct install *i)
{
	return runs_quietly(ARGV("docker", "context", "inspect", context_of(i))) ? context_of(i)
	                                                                         : NULL;
}

static int context_make(struct install *i, const struct step *step, struct err *e)
{
	struct profile p;

	(void)step;
	if (profile_load(i->a, i->ordinary.name, &p, e))
		return -1;
	if (!docker_context_write(i->a, &p))
		fprintf(stderr, "triton install: warning: docker cannot make the context\n");
	return 0;
}

static bool context_is_current(struct install *i)
{
	struct profile p;

	return context_name(i) && profile_load(i->a, i->ordinary.name, &p, NULL) == 0 &&
	       !docker_context_is_stale(i->a, &p);
}

/* --- choosing the logins --- */

/* The account of that kind for which this machine is set up already, or NULL. */
static const char *login_in_use(struct install *i, bool is_operator)
{
	for (const struct account *a = i->dc.accounts.v; a < i->dc.accounts.v + i->dc.accounts.n;
	     a++)
		if (a->operator_ == is_operator && profile_is_ours(i, a->login))
			return arena_cstr(i->a, a->login);
	return NULL;
}

static int operator_by_key(struct install *i, struct err *e)
{
	for (size_t k = 0; !i->operator_.name && k < i->dc.accounts.n; k++) {
		const struct account *a = &i->dc.accounts.v[k];
		int has = a->operator_ ? login_key_choose(i, &i->operator_, e) : 0;

		if (has > 0)
			has = key_is_on(i, a->login, &i->operator_, e);
		if (has < 0)
			return -1;
		if (has)
			i->operator_.name = arena_cstr(i->a, a->login);
	}
	return 0;
}

/* Whoever has set this machine up by hand keeps those accounts, and gets no others unasked. Nor
 * does a provider get an ordinary one. A name stays NULL then. */
static int logins_choose(struct install *i, struct err *e)
{
	const char *own_operator = login_in_use(i, true), *own_ordinary = login_in_use(i, false);
	bool by_hand =
		own_operator ? strcmp(own_operator, OPERATOR_LOGIN) != 0 : own_ordinary != NULL;

	i->operator_.name = i->flags.operator_ ?: own_operator;
	i->ordinary.name = i->flags.account ?: own_ordinary;
	if (!i->ordinary.name && !install_is_for_tenants(i) &&
	    (!by_hand || i->flags.operator_ || i->flags.domain))
		i->ordinary.name = ORDINARY_LOGIN;
	if (by_hand)
		return 0;
	if (operator_by_key(i, e))
		return -1;
	i->operator_.name = i->operator_.name ?: OPERATOR_LOGIN;
	return 0;
}

/* --- the images and the door --- */

static bool door_image_is_at_hand(struct install *i, const struct host *h)
{
	bool changes = !h->has_this;

	if (host_has_package(h))
		return changes || host_fact(h, "door").n;
	return (!changes && host_fact(h, "door").n) ||
	       release_image(i->a, i->flags.from, "door", host_fact(h, "arch"));
}

static int images_send(struct install *i, const struct step *step, struct err *e)
{
	return host_stage(i, step->host, e) || host_stage_images(i, step->host, e) ||
	                       host_call(i, step->host, ARGV("put_images"), NULL, e)
	               ? -1
	               : 0;
}

/* An image tells only the name of its release, which two builds may share. */
static int images_update(struct install *i, const struct step *step, struct err *e)
{
	bool same_name = false;

	(void)step;
	EACH_HOST (h, i)
		same_name |= !h->runs_this && str_eq(host_fact(h, "running"), i->release);
	return manager_call(i, NULL, e, "system", "update", same_name ? "--force" : NULL);
}

/* While some node has another release, the nodes do this by themselves later. */
static int plan_images(struct install *i, struct err *e)
{
	struct host *first = i->manager ?: i->hosts.v;
	bool sent = !first->runs_this;
	struct str due = STR("");

	if (!door_image_is_at_hand(i, first)) {
		if (sent && i->dc.door.enabled)
			install_warn(i, NULL,
			             "the door keeps its old image, since this program has no "
			             "triton-door-%.*s.tar.gz beside it; give --from",
			             STR_ARG(host_fact(first, "arch")));
		if (!sent)
			plan_door_renewal(i);
		return 0;
	}
	EACH_HOST (h, i)
		if (h->runs_this && !host_has_package(h) && !host_fact(h, "door").n &&
		    door_image_is_at_hand(i, h)) {
			plan_add(i, (struct step){ .run = images_send, .host = h },
			         "add the images");
			sent = true;
		}
	if (!sent && manager_call(i, &due, e, "system", "update", "--dry-run"))
		return -1;
	if (sent || due.n || door_loses_its_cpu(i))
		plan_add(i, (struct step){ .run = images_update, .is_implied = !i->manager },
		         "use this release's images for the door and for backups");
	else
		plan_door_renewal(i);
	return 0;
}

static int door_enable(struct install *i, const struct step *step, struct err *e)
{
	(void)step;
	return manager_call(i, NULL, e, "door", "enable");
}

static int domain_add(struct install *i, const struct step *step, struct err *e)
{
	i->has_new_domain = true;
	return manager_call(i, NULL, e, "account", "domain", "add", step->login->name,
	                    i->flags.domain);
}

static int domain_share(struct install *i, const struct step *step, struct err *e)
{
	(void)step;
	i->has_new_domain = true;
	return manager_call(i, NULL, e, "door", "enable", "--domain", i->flags.domain);
}

static void plan_shared_domain(struct install *i)
{
	const struct pairs *owners = &i->dc.domains.domains;
	struct str domain = str_of(i->flags.domain);

	for (const struct pair *p = owners->v; p < owners->v + owners->n; p++)
		if (host_in_domain(p->key, domain) || host_in_domain(domain, p->key))
			install_fail(
				i, NULL,
				"%.*s belongs to account %.*s, so tenants cannot share %s; give "
				"--domain another name",
				STR_ARG(p->key), STR_ARG(p->val), i->flags.domain);
	if (i->dc.door.domain.n && !str_eq(i->dc.door.domain, domain))
		install_warn(i, NULL, "the accounts lose their names below %.*s",
		             STR_ARG(i->dc.door.domain));
	if (!str_eq(i->dc.door.domain, domain))
		plan_add(i, (struct step){ .run = domain_share },
		         "let every account use LOGIN.%s and the names below it", i->flags.domain);
}

/* A domain that the ordinary account has from an earlier run stays its own. */
static void plan_door(struct install *i)
{
	const struct host *first = i->manager ?: i->hosts.v;
	struct str owner = pairs_value(&i->dc.domains.domains, i->flags.domain);
	bool is_shared =
		install_is_for_tenants(i) && !(i->ordinary.name && str_is(owner, i->ordinary.name));

	if (!i->dc.door.enabled && !door_image_is_at_hand(i, first))
		install_fail(
			i, NULL,
			"--domain needs the door's image, triton-door-%.*s.tar.gz; give --from "
			"the folder that has it (`make images`, or a release)",
			STR_ARG(host_fact(first, "arch")));
	if (!is_shared && owner.n && !str_is(owner, i->ordinary.name))
		install_fail(i, NULL, "%s belongs to account %.*s; give --account %.*s",
		             i->flags.domain, STR_ARG(owner), STR_ARG(owner));
	if (!i->dc.door.enabled)
		plan_add(i, (struct step){ .run = door_enable },
		         "open the door at ports 80 and 443, and accept the terms of %s",
		         i->dc.door.acme.n ? arena_cstr(i->a, i->dc.door.acme) : "Let's Encrypt");
	if (is_shared)
		plan_shared_domain(i);
	else if (!owner.n)
		plan_add(i, (struct step){ .run = domain_add, .login = &i->ordinary },
		         "let %s use %s and the names below it", i->ordinary.name, i->flags.domain);
}

static int plan_ordinary(struct install *i, struct err *e)
{
	size_t before = i->plan.n;

	if (plan_login(i, &i->ordinary, e))
		return -1;
	if (runs_quietly(ARGV("docker", "context", "ls")) &&
	    (i->plan.n > before || !context_is_current(i)))
		plan_add(i, (struct step){ .run = context_make }, "make the Docker context %s",
		         context_of(i));
	return 0;
}

int plan_access(struct install *i, struct err *e)
{
	if (logins_choose(i, e) || plan_images(i, e) ||
	    (i->operator_.name && plan_login(i, &i->operator_, e)) ||
	    (i->ordinary.name && plan_ordinary(i, e)))
		return -1;
	if (i->flags.domain)
		plan_door(i);
	plan_dns(i);
	return 0;
}
