/* triton.conf, the settings of a machine (docs/setup/boot.md). Pure; results live in `a`. */
#ifndef BOOT_CONF_H
#define BOOT_CONF_H

#include "base/arena.h"
#include "base/err.h"

#define CONF_MAX (256 << 10) /* bytes */

struct conf { /* checked values, "" if not set; lists are separated by one space */
	const char *name, *disk, *erase, *encrypt;
	const char *interface, *bond, *vlan, *mtu, *address, *gateway, *dns, *ntp;
	const char *datacenter, *join, *token, *authority, *pool;
	const char *tenants, *dedicated_managers, *price, *currency;
	const char *account, *ssh, *options, *proxy, *no_proxy;
	struct strs keys; /* OpenSSH lines */
};

/* `ids` are this machine's MAC addresses and serial number, which select sections. The sections of
 * other machines are checked too. Errors name the line. */
int conf_parse(struct arena *a, struct str file, struct strs ids, struct conf *c, struct err *e);
struct conf conf_empty(void);
int conf_set(struct arena *a, struct conf *c, struct str key, struct str value, struct err *e);
int conf_add_keys(struct arena *a, struct conf *c, struct str file, struct err *e);
struct str conf_format(struct arena *a, const struct conf *c);

/* The non-empty parts of `text`, each followed by a NUL. */
struct strs conf_split(struct arena *a, const char *text, const char *separators);
bool conf_is_host(struct str s);
bool conf_is_ipv4(struct str s);
bool conf_is_cidr(struct str s); /* IPv4 with a prefix length */
bool conf_is_mtu(struct str s);

#endif
