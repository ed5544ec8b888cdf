/* The administrator's doors for packages: GET and POST /triton/v1/packages, DELETE /triton/v1/packages/{name}. `triton package` speaks to
 * these. */
#include "admin/admin.h"

#include "base/size.h"
#include "codec/json.h"
#include "model/admin.h"

#include <errno.h>

int admin_packages(struct req *r, struct err *e)
{
	auto_view t = { 0 };
	auto_buf b = BUF_INIT(16 << 20);
	struct packages all = { 0 };

	if (api_view(r, &t, e) || view_list(&t, &r->arena, STR("p/"), package_fields, sizeof(*all.v), &all, e))
		return -1;
	json_encode_list(&b, package_fields, sizeof(*all.v), &all);
	return reply_json(r, 200, &b, e);
}

static int size_read(struct str s, const char *what, int64_t *out, struct err *e)
{
	return s.n && size_parse(s, out, e) ? err_wrap(e, "%s", what) : 0;
}

static int count_read(struct str s, const char *what, int64_t *out, struct err *e)
{
	return s.n && (!str_to_i64(s, out) || *out <= 0) ? err_set(e, EINVAL, "%s: '%.*s' is not a number", what, STR_ARG(str_head(s, 40))) : 0;
}

/* "1.5": at most nine digits behind the point. */
static int cpus_read(struct str s, int64_t *nano, struct err *e)
{
	struct str whole, part;
	int64_t n, fraction = 0;

	if (!s.n)
		return 0;
	str_cut(s, '.', &whole, &part);
	if (!str_to_i64(whole.n ? whole : STR("0"), &n) || n < 0 || n > 1 << 20 || part.n > 9 || (part.n && (!str_to_i64(part, &fraction) || fraction < 0)))
		return err_set(e, EINVAL, "cpus: '%.*s' is not a number", STR_ARG(str_head(s, 40)));
	for (size_t i = part.n; i < 9; i++)
		fraction *= 10;
	*nano = n * 1000000000 + fraction;
	return 0;
}

int admin_package_add(struct req *r, struct err *e)
{
	struct package_request q = { 0 };
	struct package in = { 0 }, out = { 0 };

	if (req_json(r, package_request_fields, &q, e) || size_read(q.memory, "memory", &in.memory, e) || size_read(q.swap, "swap", &in.swap, e) ||
	    size_read(q.disk, "disk", &in.disk, e) || cpus_read(q.cpus, &in.nano_cpus, e) || count_read(q.pids, "pids", &in.pids, e) ||
	    count_read(q.io_weight, "io-weight", &in.io_weight, e))
		return -1;
	in.name = q.name;
	if (api_command(r, CMD_PACKAGE_ADD, package_fields, &in, package_fields, &out, e))
		return -1;
	return reply(r, 201, package_fields, &out, e);
}

int admin_package_remove(struct req *r, struct err *e)
{
	if (api_command(r, CMD_PACKAGE_REMOVE, by_name_fields, &(struct by_name){ req_var(r, "name") }, NULL, NULL, e))
		return -1;
	return reply_empty(r, 204, e);
}
