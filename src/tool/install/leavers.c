/* Finds the nodes that --remove means, and whether they still run. Before a node is removed, the
 * hosts get a note of it. So a repeat can tell a finished removal from a typing error, and does not
 * retire the new server that has taken the name. */
#include "tool/install/install.h"

#include "base/clock.h"
#include "base/find.h"
#include "http/client.h"

#define NOTE       "removed"      /* TIME ID NAME PUBLIC_ADDRESS */
#define DOOR_NOTE  "removed_from" /* ID DOOR_NAME, which may be empty */
#define NAMESAKE_S 86400          /* for which a name still means the node that was removed */
#define CONNECT_MS 3000

const struct leaver *leaver_of(const struct install *i, struct str id)
{
	return FIND_BY(&i->leavers, id, id);
}

bool host_is_leaving(const struct install *i, const struct host *h)
{
	return leaver_of(i, host_fact(h, "node")) != NULL;
}

bool host_takes_place_of(const struct host *h, const struct node *n)
{
	return h->state == HOST_FRESH &&
	       (str_eq(host_fact(h, "hostname"), n->name) || strs_has(&h->addresses, node_ip(n)));
}

bool node_answers_manager(const struct install *i, struct str id)
{
	const struct node_status *n = FIND_BY(&i->dc.status.nodes, id, id);

	return n && !n->stale;
}

/* The address may be another machine's by now, so only a certificate of that CA counts. */
static bool api_answers(struct str address, struct str ca_pem)
{
	struct http_client c = { .host = address,
		                 .port = DOCKER_PORT,
		                 .tls = true,
		                 .trust.ca_pem = ca_pem,
		                 .connect_ms = CONNECT_MS,
		                 .handshake_ms = CONNECT_MS };
	bool answers = address.n && http_client_connect(&c, &(struct err){ 0 }) == 0;

	http_client_release(&c);
	return answers;
}

bool node_answers_laptop(struct install *i, const struct node *n, struct str ca_pem)
{
	struct str address = node_public_ip(n);

	EACH_HOST (h, i)
		if (str_eq(host_fact(h, "node"), n->id))
			return true;
	EACH_HOST (h, i)
		if (str_eq(host_public_ip(i, h), address))
			return false;
	return api_answers(address, ca_pem);
}

struct leaver leaver_make(struct install *i, const struct node *n)
{
	struct leaver l = { .id = n->id, .name = n->name, .node = n };

	EACH_HOST (h, i)
		if (str_eq(host_fact(h, "node"), n->id))
			l.host = h;
	if (!n->worker)
		l.address = l.host ? host_public_ip(i, l.host) : node_public_ip(n);
	return l;
}

int leaver_note(struct install *i, const struct leaver *l, struct err *e)
{
	if (i->dns.former.enabled && hosts_note(i, DOOR_NOTE,
	                                        arena_printf(i->a, "%.*s %.*s", STR_ARG(l->id),
	                                                     STR_ARG(i->dns.former.dns_name)),
	                                        e))
		return -1;
	return hosts_note(i, NOTE,
	                  arena_printf(i->a, "%lld %.*s %.*s %.*s",
	                               (long long)(clock_wall_ns() / NS_PER_SECOND), STR_ARG(l->id),
	                               STR_ARG(l->name), STR_ARG(l->address)),
	                  e);
}

static bool note_parse(struct pair fact, struct leaver *out)
{
	struct str rest = fact.val, time;

	*out = (struct leaver){ 0 };
	return str_is(fact.key, NOTE) && str_cut(rest, ' ', &time, &rest) &&
	       str_to_i64(time, &out->noted_s) && str_cut(rest, ' ', &out->id, &rest) &&
	       str_cut(rest, ' ', &out->name, &out->address);
}

static const char *door_name_noted(struct install *i, struct str id)
{
	struct str of, name;

	EACH_HOST (h, i)
		for (const struct pair *fact = h->facts.v; fact < h->facts.v + h->facts.n; fact++) {
			str_cut(fact->val, ' ', &of, &name);
			if (str_is(fact->key, DOOR_NOTE) && str_eq(of, id))
				return arena_cstr(i->a, name);
		}
	return NULL;
}

struct leavers leavers_noted(struct install *i)
{
	struct leavers all = { 0 };
	struct leaver l;

	EACH_HOST (h, i)
		for (size_t k = 0; k < h->facts.n; k++)
			if (note_parse(h->facts.v[k], &l) && !FIND_BY(&all, id, l.id)) {
				l.door_name = door_name_noted(i, l.id);
				ARENA_APPEND(i->a, &all, l);
			}
	return all;
}

static bool word_means(struct str word, struct str id, struct str name)
{
	return str_eq(word, name) || (word.n >= NODE_ID_SHOWN && str_starts(id, word));
}

static struct leaver newest_note(struct install *i, struct str word)
{
	struct leavers all = leavers_noted(i);
	struct leaver newest = { 0 };

	for (const struct leaver *l = all.v; l < all.v + all.n; l++)
		if (word_means(word, l->id, l->name) && l->noted_s >= newest.noted_s)
			newest = *l;
	return newest;
}

static struct str node_names(struct install *i)
{
	struct strs names = { 0 };

	EACH_NODE (d, i)
		strs_add(i->a, &names, d->node.name);
	return strs_join(i->a, &names, ' ');
}

static bool has_just_replaced(struct install *i, const struct node *n, const struct leaver *former)
{
	return former->id.n && !str_eq(former->id, n->id) &&
	       clock_wall_ns() / NS_PER_SECOND - former->noted_s < NAMESAKE_S &&
	       (survey_is_named(i, n) || node_answers_manager(i, n->id));
}

static void word_resolve(struct install *i, struct str word)
{
	struct leaver l = newest_note(i, word);
	const struct node *n = NULL;

	EACH_NODE (d, i)
		if (word_means(word, d->node.id, d->node.name))
			n = &d->node;
	if (n && has_just_replaced(i, n, &l))
		install_warn(i, NULL,
		             "node %.*s has been replaced already; to remove the new node of that "
		             "name too, give --remove %.*s",
		             STR_ARG(word), STR_ARG(str_head(n->id, NODE_ID_SHOWN)));
	else if (n)
		l = leaver_make(i, n);
	if (!l.id.n)
		install_fail(i, NULL, "--remove: there is no node \"%.*s\"; the nodes are: %s",
		             STR_ARG(word), arena_cstr(i->a, node_names(i)));
	else if (!leaver_of(i, l.id))
		ARENA_APPEND(i->a, &i->leavers, l);
}

void leavers_find(struct install *i)
{
	struct str rest = str_of(i->flags.remove), word;

	i->leavers = (struct leavers){ 0 };
	while (str_next(&rest, ',', &word))
		word_resolve(i, str_trim(word));
	EACH_LEAVER (l, i)
		EACH_HOST (h, i)
			if (!l->node && str_eq(host_fact(h, "node"), l->id)) {
				l->host = h;
				h->has_left = true;
			}
}
