/* Packages: the sizes that containers can have. A container has its figures in its own record, so nothing here changes one. */
#include "codec/rec.h"
#include "model/billing/package.h"
#include "store/cmd.h"
#include "store/account/tenancy.h"

#include <errno.h>

#define SHOWN(s) STR_ARG(str_head(s, 64))

COMMAND(cmd_package_add)
{
	struct package *p = in;
	struct str key = key_make(c->a, "p", p->name, STR_NONE, STR_NONE);

	if (operators_only(c, e))
		return -1;
	package_complete(c->a, p);
	if (package_check(p, e))
		return -1;
	if (txn_has(c->t, key))
		return err_set(e, EEXIST, "package %.*s exists", SHOWN(p->name));
	p->id = alloc_uuid(c);
	*result = rec_encode_arena(c->a, package_fields, p);
	return txn_put(c->t, key, package_fields, p, e) ?: tenancy_price_package(c, p, e);
}

COMMAND(cmd_package_remove)
{
	struct str name = ((struct by_name *)in)->name, key = key_make(c->a, "p", name, STR_NONE, STR_NONE);

	(void)result;
	if (operators_only(c, e))
		return -1;
	if (str_is(name, PACKAGE_DEFAULT))
		return err_set(e, EPERM, "package %s stays: containers without a size have it", PACKAGE_DEFAULT);
	if (!txn_has(c->t, key))
		return err_set(e, ENOENT, "no package %.*s; `triton package list` shows all", SHOWN(name));
	return txn_del(c->t, key, e);
}
