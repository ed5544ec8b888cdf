#include "image/address_filter.h"

#include "codec/rec.h"

#include <errno.h>

static struct {
	struct arena arena;
	struct outgoing_filter filter;
	int64_t version;
} self;

void address_filter_set(const struct outgoing_filter *filter)
{
	auto_arena a = ARENA_INIT;

	if (self.version && str_eq(rec_encode_arena(&a, outgoing_filter_fields, filter),
	                           rec_encode_arena(&a, outgoing_filter_fields, &self.filter)))
		return;
	self.version++;
	arena_release(&self.arena);
	self.filter = (struct outgoing_filter){ 0 };
	rec_copy(&self.arena, outgoing_filter_fields, &self.filter, filter);
}

const struct outgoing_filter *address_filter(void)
{
	return &self.filter;
}

int64_t address_filter_version(void)
{
	return self.version;
}

/* Replaces a loopback address by that of the account's port. */
static int localhost_follow(const struct localhost *l, struct str host, int port,
                            struct str *address, struct err *e)
{
	for (size_t i = 0; i < l->ports.n; i++) {
		const struct localhost_port *p = &l->ports.v[i];

		if (p->port == port && (!p->bound.n || str_eq(p->bound, *address))) {
			*address = p->address;
			return 0;
		}
	}
	return err_set(e, EACCES,
	               "connections to port %d of %.*s are not allowed: no container of this "
	               "account publishes it there; publish it with -p",
	               port, STR_ARG(host));
}

static int filter_check(struct ip ip, struct str host, int port, bool udp, struct err *e)
{
	if (address_class_of_ip(ip) == ADDRESS_PRIVATE &&
	    !outgoing_filter_excepts(&self.filter, ip))
		return err_set(
			e, EACCES,
			"%.*s is at an address where registries are not allowed; an operator "
			"can open a private range by adding except:SUBNET to the list in "
			"block-outgoing",
			STR_ARG(host));
	if (outgoing_filter_refuses(&self.filter, ip, (uint16_t)port, udp))
		return err_set(e, EACCES,
		               "connections to port %d of %.*s are not allowed (block-outgoing)",
		               port, STR_ARG(host));
	return 0;
}

int address_choose(struct arena *a, const struct address_scope *scope, struct str host, int port,
                   bool udp, struct str *addresses, enum address_class *found, struct err *e)
{
	enum address_class most_public = ADDRESS_FORBIDDEN, unused;
	struct str rest, address;
	struct strs allowed = { 0 };
	struct err why = { .code = EACCES };
	struct ip ip;

	if (address_find(a, host, scope->most, scope->own, &rest, &unused, e))
		return -1;
	while (str_next(&rest, ' ', &address) && ip_parse(address, &ip)) {
		enum address_class class = address_class_of_ip(ip);

		if (class == ADDRESS_LOOPBACK && scope->localhost
		            ? localhost_follow(scope->localhost, host, port, &address, &why)
		            : scope->is_filtered && filter_check(ip, host, port, udp, &why))
			continue;
		if (!strs_has(&allowed, address))
			strs_add(a, &allowed, address);
		most_public = class < most_public ? class : most_public;
	}
	if (!allowed.n)
		return err_set(e, why.code, "%s", why.msg);
	*addresses = strs_join(a, &allowed, ' ');
	*found = most_public;
	return 0;
}
