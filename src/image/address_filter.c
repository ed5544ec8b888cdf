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

int address_filter_apply(struct arena *a, struct str host, int port, bool udp,
                         struct str *addresses, struct err *e)
{
	struct str rest = *addresses, address;
	struct strs allowed = { 0 };
	struct ip ip;

	while (str_next(&rest, ' ', &address))
		if (ip_parse(address, &ip) &&
		    !outgoing_filter_refuses(&self.filter, ip, (uint16_t)port, udp))
			strs_add(a, &allowed, address);
	if (!allowed.n)
		return err_set(e, EACCES,
		               "connections to port %d of %.*s are not allowed (block-outgoing)",
		               port, STR_ARG(host));
	*addresses = strs_join(a, &allowed, ' ');
	return 0;
}
