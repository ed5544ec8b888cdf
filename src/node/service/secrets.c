/* The secrets and configs of a task, as mounts. The node role passes them on sealed; the child that
 * starts the container opens them (runtime/secrets.h). */
#include "node/container/start_steps.h"

#include "model/service/placeholder.h"
#include "model/service/secrets_key.h"
#include "model/service/service.h"
#include "os/fd.h"
#include "store/service/secret.h"

#include <errno.h>

int secret_unseal(const struct node_role *n, struct arena *a, struct str sealed, struct str *plain,
                  struct err *e)
{
	auto_fd file = secrets_open_to_file(n->rt.data, &(struct strs){ &sealed, 1 }, e);
	size_t size = sealed_size(sealed);
	char *text = arena_alloc(a, size);

	*plain = str_make(text, size);
	if (file < 0)
		return -1;
	if (fd_read_full(file, text, size) == (ssize_t)size)
		return 0;
	secret_wipe(text, size);
	return err_sys(e, "read an opened secret");
}

void secret_mounts_add(struct arena *a, const struct container *c, struct runtime_spec *s)
{
	for (const struct secret_file *f = c->secrets.v; f < c->secrets.v + c->secrets.n; f++) {
		const struct runtime_mount m = { .kind = MOUNT_SECRET,
			                         .target = f->target,
			                         .read_only = true,
			                         .uid = f->uid,
			                         .gid = f->gid,
			                         .mode = f->mode };

		ARENA_APPEND(a, &s->mounts, m);
	}
}

static int template_context_fill(struct view_txn *t, struct arena *a, const struct container *c,
                                 struct runtime_spec *s, struct err *e)
{
	struct placeholder_values values;
	struct service service = { 0 };
	struct task task = { 0 };
	struct node node = { 0 };

	if (view_get(t, a, service_key(a, c->account, c->task.service), service_fields, &service,
	             e) < 0 ||
	    view_get(t, a, task_key(a, c->account, c->task.service, c->task.id), task_fields, &task,
	             e) < 0 ||
	    view_get(t, a, key_make(a, KEY_NODE, c->node), node_fields, &node, e) < 0)
		return -1;
	if (!c->task.id.n) /* It is a container of `triton service run`. */
		task = (struct task){ c->id, .slot = service.spec.mode == MODE_REPLICATED,
			              .node = c->node };
	if (!task.id.n)
		return err_set(e, ENOENT, "the task has been removed");
	values = placeholder_values_of(a, &service, &task, &node);
	s->template_fields = placeholder_fields(a, &values);
	s->service_labels = service.spec.labels;
	return 0;
}

int secret_mounts_fill(const struct node_role *n, struct view_txn *t, struct arena *a,
                       const struct container *c, struct runtime_spec *s, struct err *e)
{
	struct runtime_mount *m = s->mounts.v;

	for (size_t i = 0; i < c->secrets.n; i++, m++) {
		const struct secret_file *f = &c->secrets.v[i];
		struct secret record = { 0 };

		while (m->kind != MOUNT_SECRET)
			m++;
		if (secret_read(t, a, c->account, f->id, f->revision, &m->data, e) ||
		    (!f->is_config &&
		     resealed_take(n, a, secret_data_key(a, c->account, f->id, f->revision),
		                   &m->data, e)))
			return err_wrap(e, "%s %.*s", secret_noun(f->is_config), STR_ARG(f->name));
		if (view_get(t, a, secret_key(a, c->account, f->id), secret_fields, &record, e) <
		            0 ||
		    (record.is_template && !s->template_fields.n &&
		     template_context_fill(t, a, c, s, e)))
			return -1;
		m->sealed = !f->is_config;
		m->is_template = record.is_template;
	}
	return 0;
}
