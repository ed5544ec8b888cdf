#include "node/secrets.h"

#include "node/resealed.h"
#include "store/secret.h"

void secret_mounts_add(struct arena *a, const struct container *c, struct runtime_spec *s)
{
	struct runtime_mounts all = { .n = s->mounts.n };

	if (!c->secrets.n)
		return;
	all.v = arena_new_n(a, struct runtime_mount, all.n + c->secrets.n);
	for (size_t i = 0; i < all.n; i++)
		all.v[i] = s->mounts.v[i];
	for (const struct secret_file *f = c->secrets.v; f < c->secrets.v + c->secrets.n; f++)
		all.v[all.n++] = (struct runtime_mount){
			.kind = MOUNT_SECRET,
			.target = f->target,
			.read_only = true,
			.uid = f->uid,
			.gid = f->gid,
			.mode = f->mode,
		};
	s->mounts = all;
}

int secret_mounts_fill(const struct node_role *n, struct view_txn *t, struct arena *a,
                       const struct container *c, struct runtime_spec *s, struct err *e)
{
	struct runtime_mount *m = s->mounts.v;

	for (size_t i = 0; i < c->secrets.n; i++, m++) {
		const struct secret_file *f = &c->secrets.v[i];

		while (m->kind != MOUNT_SECRET)
			m++;
		if (secret_read(t, a, c->account, f->id, f->revision, &m->data, e) ||
		    (!f->is_config &&
		     resealed_take(n, a, secret_data_key(a, c->account, f->id, f->revision),
		                   &m->data, e)))
			return err_wrap(e, "%s %.*s", secret_noun(f->is_config), STR_ARG(f->name));
		m->sealed = !f->is_config;
	}
	return 0;
}
