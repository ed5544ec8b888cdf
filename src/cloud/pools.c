#include "cloud/pools.h"

int cloud_pools_read(struct req *r, struct pools *out, struct err *e)
{
	auto_view t = { 0 };
	size_t n = 0;

	*out = (struct pools){ 0 };
	if (api_view(r, &t, e) ||
	    view_list(&t, &r->arena, STR(KEY_POOL "/"), pool_fields, sizeof *out->v, out, e))
		return -1;
	for (size_t i = 0; i < out->n; i++)
		if (pool_admits(&out->v[i], who(r)->login))
			out->v[n++] = out->v[i];
	out->n = n;
	return 0;
}

const struct pool *cloud_pool_pick(const struct pools *all, struct str id)
{
	for (size_t i = 0; i < all->n; i++)
		if (str_eq_nocase(all->v[i].id, id))
			return &all->v[i];
	return NULL;
}
