#include "boot/conf.h"

#include "base/ip.h"
#include "billing/money.h"
#include "codec/crypto/keyfile.h"
#include "codec/crypto/sha256.h"
#include "codec/hex.h"
#include "codec/text.h"
#include "model/account/account.h"
#include "model/image/image.h"
#include "model/network/pool.h"
#include "model/node/token.h"

#include <ctype.h>
#include <errno.h>

struct strs conf_split(struct arena *a, const char *text, const char *separators)
{
	struct strs parts = { 0 };

	while (*(text += strspn(text, separators))) {
		size_t n = strcspn(text, separators);

		strs_add(a, &parts, arena_str(a, str_make(text, n)));
		text += n;
	}
	return parts;
}

static bool in_range(struct str s, int64_t min, int64_t max)
{
	int64_t n;

	return str_to_i64(s, &n) && s.p[0] != '0' && n >= min && n <= max;
}

bool conf_is_host(struct str s)
{
	return str_is_name(s, 1, 253);
}

static bool is_name(struct str s)
{
	return node_name_check(s, NULL) == 0;
}

static bool is_login(struct str s)
{
	return account_login_check(s, NULL) == 0;
}

static bool is_datacenter(struct str s)
{
	for (size_t i = 0; i < s.n; i++)
		if (!isalnum((unsigned char)s.p[i]) && s.p[i] != '-')
			return false;
	return s.n <= 24;
}

static bool is_disk(struct str s)
{
	return !str_starts(s, STR("/dev/")) && !str_glob(STR("?d?"), s) &&
	       !str_glob(STR("nvme?n?"), s);
}

static bool is_encrypt(struct str s)
{
	return str_is(s, "tpm") || str_is(s, "no");
}

static bool is_mac(struct str s)
{
	return mac_parse(s, &(struct mac){ 0 });
}

static bool is_bond(struct str s)
{
	return str_is(s, "802.3ad") || str_is(s, "active-backup");
}

static bool is_vlan(struct str s)
{
	return in_range(s, 1, 4094);
}

bool conf_is_mtu(struct str s)
{
	return in_range(s, 1280, 9216);
}

bool conf_is_ipv4(struct str s)
{
	struct ip ip;

	return ip_parse(s, &ip) && ip.family == 4;
}

bool conf_is_cidr(struct str s)
{
	struct cidr c;

	return cidr_parse(s, &c) && c.ip.family == 4;
}

static bool is_address(struct str s)
{
	return str_is(s, "dhcp") || str_is(s, "keep") || conf_is_cidr(s);
}

static bool is_range(struct str s)
{
	struct str first, last;

	return str_cut(s, '-', &first, &last) && conf_is_ipv4(first) && conf_is_ipv4(last);
}

static bool is_yes_or_no(struct str s)
{
	return str_is(s, "yes") || str_is(s, "no");
}

static struct str canonical_switch(struct arena *a, struct str s)
{
	bool on;

	return !str_to_switch(s, &on) ? arena_lower(a, s) : on ? STR("yes") : STR("no");
}

static bool is_price(struct str s)
{
	return price_parse_per_gib(s, &(int64_t){ 0 }, NULL) == 0;
}

static bool is_currency(struct str s)
{
	return currency_parse(s, &(struct currency){ 0 }, NULL) == 0;
}

static bool is_peer(struct str s)
{
	struct str host, port;

	return (!str_cut(s, ':', &host, &port) || in_range(port, 1, 65535)) && conf_is_host(host);
}

static bool is_token(struct str s)
{
	auto_arena a = ARENA_INIT;

	return token_parse(&a, s, &(struct token){ 0 }, NULL) == 0;
}

static bool is_ssh(struct str s)
{
	return str_is(s, "yes") || str_is(s, "no") || str_is(s, "shell");
}

/* As written on a label, by Windows or by a switch. Anything else is returned unchanged. */
static struct str canonical_mac(struct arena *a, struct str s)
{
	struct strs groups = conf_split(a, arena_cstr(a, s), ":-.");
	char text[MAC_TEXT_MAX];
	struct mac mac;

	if (!hex_read(mac.b, sizeof(mac.b), text_unwrap(a, strs_join(a, &groups, '\n'))))
		return s;
	return arena_str(a, mac_format(mac, text));
}

#define KEY(member) #member, offsetof(struct conf, member)

static const struct setting {
	const char *key;
	size_t offset;
	size_t max_words;
	struct str (*normalize)(struct arena *a, struct str word);
	bool (*valid)(struct str word); /* NULL: the value is for serve, which checks it */
	const char *expected;
} settings[] = {
	{ KEY(name), 1, NULL, is_name, "a host name" },
	{ KEY(disk), 2, NULL, is_disk, "auto, or one or two serial numbers (device names change)" },
	{ KEY(erase), 256, NULL, is_disk, "serial numbers (device names change)" },
	{ KEY(encrypt), 1, canonical_switch, is_encrypt, "tpm or no" },
	{ KEY(interface), 8, canonical_mac, is_mac, "up to 8 MAC addresses" },
	{ KEY(bond), 1, arena_lower, is_bond, "802.3ad or active-backup" },
	{ KEY(vlan), 1, NULL, is_vlan, "a number from 1 to 4094" },
	{ KEY(mtu), 1, NULL, conf_is_mtu, "a number from 1280 to 9216" },
	{ KEY(address), 1, arena_lower, is_address,
	  "dhcp, keep, or an address such as 10.0.0.13/24" },
	{ KEY(gateway), 1, NULL, conf_is_ipv4, "an IPv4 address" },
	{ KEY(dns), 3, NULL, conf_is_ipv4, "up to 3 IPv4 addresses" },
	{ KEY(ntp), 4, NULL, conf_is_host, "up to 4 host names or IPv4 addresses" },
	{ KEY(datacenter), 1, arena_lower, is_datacenter, "up to 24 letters, digits and '-'" },
	{ KEY(join), 1, NULL, is_peer, "the HOST or HOST:PORT of a node" },
	{ KEY(token), 1, NULL, is_token, "the whole token that `triton token` printed" },
	{ KEY(authority), 1, arena_lower, digest_is, "sha256: and 64 hexadecimal digits" },
	{ KEY(pool), 1, NULL, is_range, "a range such as 10.0.0.100-10.0.0.199" },
	{ KEY(tenants), 1, canonical_switch, is_yes_or_no, "yes or no" },
	{ KEY(dedicated_managers), 1, canonical_switch, is_yes_or_no, "yes or no" },
	{ KEY(price), 1, NULL, is_price, "the price of a GiB-hour with a point, such as 0.02" },
	{ KEY(currency), 1, arena_upper, is_currency, "three letters, such as EUR" },
	{ KEY(account), 1, arena_lower, is_login,
	  "2 to 32 letters and digits, the first a letter" },
	{ KEY(ssh), 1, canonical_switch, is_ssh, "yes, no or shell" },
	{ KEY(options), 64, NULL, NULL, "up to 64 words for `triton serve`" },
	{ KEY(proxy), 1, NULL, NULL, "a URL" },
	{ KEY(no_proxy), 256, NULL, NULL, "up to 256 names and networks" },
	{ 0 },
};

static const char **value_of(const struct conf *c, const struct setting *s)
{
	return (const char **)((const char *)c + s->offset);
}

int conf_add_keys(struct arena *a, struct conf *c, struct str file, struct err *e)
{
	struct keyfile f;

	if (keyfile_parse(a, file, &f, e))
		return -1;
	for (size_t i = 0; i < f.n; i++) {
		struct str line = pubkey_line(a, &f.v[i].key);

		if (f.v[i].has_options)
			return err_set(e, EINVAL,
			               "options before a key are not supported; remove them");
		if (!strs_has(&c->keys, line))
			strs_add(a, &c->keys, line);
	}
	return c->keys.n > KEYFILE_KEYS_MAX
	               ? err_set(e, EINVAL, "more than %d keys", KEYFILE_KEYS_MAX)
	               : 0;
}

int conf_set(struct arena *a, struct conf *c, struct str key, struct str value, struct err *e)
{
	const struct setting *s = settings;

	if (str_eq_nocase(key, STR("key")))
		return value.n ? conf_add_keys(a, c, value, e) : 0;
	while (s->key && !str_eq_nocase(key, str_of(s->key)))
		s++;
	if (!s->key)
		return err_set(e, EINVAL, "there is no setting \"%.*s\"",
		               STR_ARG(str_head(key, 40)));

	if (s->valid == is_range)
		value = pool_range_tidy(a, value);

	struct strs words = conf_split(a, arena_cstr(a, value), s->valid ? " \t,;" : " \t");

	for (size_t i = 0; i < words.n; i++) {
		if (s->normalize)
			words.v[i] = s->normalize(a, words.v[i]);
		if (i == s->max_words || (s->valid && !s->valid(words.v[i])))
			return err_set(e, EINVAL, "%s must be %s, not \"%.*s\"", s->key,
			               s->expected, STR_ARG(str_head(value, 60)));
	}
	*value_of(c, s) = arena_cstr(a, strs_join(a, &words, ' '));
	return 0;
}

struct conf conf_empty(void)
{
	struct conf c = { 0 };

	for (const struct setting *s = settings; s->key; s++)
		*value_of(&c, s) = "";
	return c;
}

static struct str without_comment(struct str line)
{
	for (size_t i = 0; i < line.n; i++)
		if (line.p[i] == '#' && (i == 0 || isblank((unsigned char)line.p[i - 1])))
			line.n = i;
	return str_trim(line);
}

static bool is_this_machine(struct arena *a, struct str id, struct strs ids)
{
	struct str mac = canonical_mac(a, id);

	for (size_t i = 0; id.n && i < ids.n; i++)
		if (str_eq_nocase(id, ids.v[i]) || str_eq(mac, ids.v[i]))
			return true;
	return false;
}

/* `seen` has the keys of the current section. */
static int parse_line(struct arena *a, struct str line, struct strs *seen, struct conf *c,
                      struct err *e)
{
	struct str key, value;

	if (!str_cut(line, '=', &key, &value))
		return err_set(e, EINVAL, "expected SETTING = VALUE on one line, or [MACHINE]");
	key = arena_lower(a, str_trim(key));
	if (str_is(key, "dedicated-managers")) /* as the flag is spelled */
		key = STR("dedicated_managers");
	value = text_value(value);
	if (strs_has(seen, key))
		return err_set(e, EINVAL, "%.*s is set twice; use one line", STR_ARG(key));
	if (value.n && !str_is(key, "key"))
		strs_add(a, seen, key);
	if (strs_has(seen, STR("join")) && strs_has(seen, STR("datacenter")))
		return err_set(e, EINVAL, "set datacenter (to create one) or join, not both");
	if (value.n && (str_is(key, "join") || str_is(key, "datacenter")))
		c->join = c->datacenter = ""; /* a section overrides either with the other */
	return conf_set(a, c, key, value, e);
}

/* Without tenants, a bad pool is only a warning: installed machines may have one in their file. */
static int tenants_check(const struct conf *c, struct err *e)
{
	struct pool pool = { .name = STR("lan"),
		             .range = str_of(c->pool),
		             .gateway = str_of(c->gateway) };
	char subnet[IP_TEXT_MAX + 4];
	struct pool_range range[2];
	struct ip first, last;
	struct cidr own;

	if (!*c->price != !*c->currency)
		return err_set(e, EINVAL, "price and currency go together");
	if (!strcmp(c->dedicated_managers, "yes") && strcmp(c->tenants, "yes") != 0)
		return err_set(e, EINVAL, "dedicated_managers goes with tenants = yes");
	if (strcmp(c->tenants, "yes") != 0 || !*c->pool)
		return 0;
	if (!pool_range_ends(pool.range, &first, &last))
		return err_set(e, EINVAL, "the last address of pool comes before its first");
	if (!*c->datacenter || !cidr_parse(str_of(c->address), &own))
		return 0;
	pool.subnet = cidr_format(cidr_network(own), subnet);
	if (pool_parse(&pool, range, e))
		return err_wrap(e, "pool does not fit address %s", c->address);
	if (pool_range_index(range, own.ip) >= 0)
		return err_set(e, EINVAL, "pool includes the machine's own address");
	return 0;
}

int conf_parse(struct arena *a, struct str file, struct strs ids, struct conf *c, struct err *e)
{
	struct conf others = conf_empty(), *target = c;
	struct strs seen = { 0 };
	struct str text, line;

	*c = conf_empty();
	if (file.n > CONF_MAX)
		return err_set(e, EFBIG, "triton.conf is longer than %d KiB", CONF_MAX >> 10);
	if (text_decode(a, file, &text, e))
		return err_wrap(e, "triton.conf");
	if (str_starts(text, STR("{\\rtf")))
		return err_set(e, EINVAL, "triton.conf is rich text; save it as plain text");
	for (int number = 1; str_next(&text, '\n', &line); number++) {
		line = without_comment(line);
		if (str_starts(line, STR("[")) && str_ends(line, STR("]"))) {
			line = text_value(str_make(line.p + 1, line.n - 2));
			target = is_this_machine(a, line, ids) ? c : &others;
			seen.n = others.keys.n = 0;
		} else if (line.n && line.p[0] != ';' && parse_line(a, line, &seen, target, e)) {
			return err_wrap(e, "triton.conf, line %d", number);
		}
	}
	if (!*c->bond != !strchr(c->interface, ' '))
		return err_set(e, EINVAL,
		               "triton.conf: a bond needs both bond = MODE and several MAC "
		               "addresses in interface");
	return tenants_check(c, e) ? err_wrap(e, "triton.conf") : 0;
}

struct str conf_format(struct arena *a, const struct conf *c)
{
	struct strs lines = { 0 };

	for (const struct setting *s = settings; s->key; s++)
		if (**value_of(c, s))
			strs_add(a, &lines, arena_printf(a, "%s = %s", s->key, *value_of(c, s)));
	for (size_t i = 0; i < c->keys.n; i++)
		strs_add(a, &lines, arena_printf(a, "key = %.*s", STR_ARG(c->keys.v[i])));
	strs_add(a, &lines, STR(""));
	return strs_join(a, &lines, '\n');
}
