/* A network keeps the options with which it was created, so the plan says where the file differs.
 */
#include "tool/deploy/translate.h"

#include "base/ip.h"

/* An IPv6 address has several spellings. */
static const char *canonical(struct arena *a, const char *text)
{
	char spelled[IP_TEXT_MAX + 4];
	struct cidr c;

	return cidr_or_ip_parse(str_of(text), &c) ? arena_cstr(a, cidr_format(c, spelled)) : text;
}

/* What the file leaves out is the data center's choice. */
static bool address_fits(struct arena *a, const struct json *wanted, const char *has)
{
	return !wanted || strcmp(canonical(a, wanted->text), canonical(a, has)) == 0;
}

static bool subnet_exists(struct arena *a, const struct json *wanted, const struct json *present)
{
	const struct json *range =
		json_has(wanted, RANGE_CHOSEN) ? NULL : json_at(wanted, "ip_range");

	JSON_EACH (has, json_at(present, "IPAM/Config"))
		if (address_fits(a, json_at(wanted, "subnet"), json_text(has, "Subnet")) &&
		    address_fits(a, range, json_text(has, "IPRange")) &&
		    (!json_has(has, "Gateway") ||
		     address_fits(a, json_at(wanted, "gateway"), json_text(has, "Gateway"))) &&
		    json_alike(json_at(wanted, "aux_addresses"),
		               json_at(has, "AuxiliaryAddresses")))
			return true;
	return false;
}

static bool ipam_differs(struct arena *a, const struct json *wanted, const struct json *present)
{
	JSON_EACH (subnet, json_at(wanted, "ipam/config"))
		if (!subnet_exists(a, subnet, present))
			return true;
	return !json_alike(json_at(wanted, "ipam/options"), json_at(present, "IPAM/Options"));
}

static bool labels_differ(const struct json *wanted, const struct json *present)
{
	JSON_EACH (label, json_at(wanted, "labels"))
		if (!str_starts(str_of(label->name), STR("com.docker.compose.")) &&
		    !json_alike(label, json_member(json_at(present, "Labels"), label->name)))
			return true;
	return false;
}

void network_changes_note(struct translation *t, const struct json *wanted,
                          const struct json *present)
{
	struct strs keys = { 0 };

	if (json_has(wanted, "external"))
		return;
	if (json_has(wanted, "internal") != json_has(present, "Internal"))
		strs_add(t->a, &keys, STR("internal"));
	if (json_at(wanted, "enable_ipv6") &&
	    json_has(wanted, "enable_ipv6") != json_has(present, "EnableIPv6"))
		strs_add(t->a, &keys, STR("enable_ipv6"));
	if (!json_alike(json_at(wanted, "driver_opts"), json_at(present, "Options")))
		strs_add(t->a, &keys, STR("driver_opts"));
	if (ipam_differs(t->a, wanted, present))
		strs_add(t->a, &keys, STR("ipam"));
	if (labels_differ(wanted, present))
		strs_add(t->a, &keys, STR("labels"));
	if (!keys.n)
		return;
	note(t->findings, "the network %s stays as it is, so this change has no effect: %s; %s",
	     json_text(wanted, "name"), words_join(t->a, keys),
	     json_has(wanted, "ipam/config") || t->project->is_copy
	             ? arena_printf(
			       t->a,
			       "run `docker stack rm %s`, then `docker network rm %s` if that is "
			       "left, and deploy again",
			       t->project->name, json_text(wanted, "name"))
	                       .p
	             : arena_printf(t->a,
	                            "to move the services to a new one, write `name: %s-2` under "
	                            "networks.%s",
	                            json_text(wanted, "name"), wanted->name)
	                       .p);
}
