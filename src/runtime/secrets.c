#include "runtime/secrets.h"

#include "ipc/sandbox.h"
#include "model/service/secret.h"
#include "model/service/template.h"
#include "os/fd.h"
#include "os/subprocess.h"

#include <errno.h>
#include <sys/mman.h>

#define NOBODY 65534

/* What the child that renders leaves behind. It has parsed a tenant's text, so it is not trusted.
 */
struct rendering {
	struct err failure;
	size_t sizes[SECRET_FILES_MAX];
	char text[SECRET_FILES_BYTES_MAX];
};

static int unseal_all(struct runtime *rt, struct arena *a, struct runtime_spec *s,
                      struct opened_secrets *out, struct err *e)
{
	struct runtime_mount *first = s->mounts.v, *end = first + s->mounts.n;
	struct strs sealed = { 0 };
	auto_fd file = -1;
	size_t size = 0;
	char *text;

	for (struct runtime_mount *m = first; m < end; m++) {
		if (!m->sealed)
			continue;
		strs_add(a, &sealed, m->data);
		size += sealed_size(m->data);
	}
	if (!sealed.n)
		return 0;
	file = secrets_open_to_file(rt->data, &sealed, e);
	if (file < 0)
		return -1;
	text = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
	if (text == MAP_FAILED)
		return err_sys(e, "map the secrets");
	out->unsealed = str_make(text, size);
	for (struct runtime_mount *m = first; m < end; m++) {
		if (!m->sealed)
			continue;
		m->data = str_make(text, sealed_size(m->data));
		m->sealed = false;
		text += m->data.n;
	}
	return 0;
}

static int render_in_child(const struct runtime_spec *s, struct template_context *c,
                           struct rendering *out)
{
	static const char *const syscalls[] = { "@base", NULL };
	auto_buf text = BUF_INIT(sizeof out->text);
	size_t n = 0;

	fd_close_others(NULL, 0);
	if (sandbox_enter(&(struct sandbox){ NOBODY, NOBODY, .syscalls = syscalls }, &out->failure))
		return -1;
	for (const struct runtime_mount *m = s->mounts.v; m < s->mounts.v + s->mounts.n; m++) {
		size_t before = text.n;

		if (!m->is_template)
			continue;
		if (template_write(m->data, c, &text, &out->failure))
			return err_wrap(&out->failure, "%.*s", STR_ARG(str_head(m->target, 100)));
		out->sizes[n++] = text.n - before;
	}
	bytes_copy(out->text, text.p, text.n);
	out->failure.code = 0;
	return 0;
}

static int render_all(struct runtime_spec *s, struct template_context *c,
                      struct opened_secrets *out, struct err *e)
{
	struct rendering *r =
		mmap(NULL, sizeof *r, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	struct str rest;
	size_t n = 0;
	pid_t child;

	if (r == MAP_FAILED)
		return err_sys(e, "map the templates");
	out->rendered = str_make(r, sizeof *r);
	err_set(&r->failure, EAGAIN, "templates: the node is short of processes or memory");
	child = fork();
	if (child == 0)
		_exit(render_in_child(s, c, r) != 0);
	subprocess_wait(child);
	if (r->failure.code)
		return err_set(e, child < 0 ? EAGAIN : EINVAL, "%.*s", (int)sizeof r->failure.msg,
		               r->failure.msg);
	rest = str_make(r->text, sizeof r->text);
	for (struct runtime_mount *m = s->mounts.v; m < s->mounts.v + s->mounts.n; m++) {
		if (!m->is_template)
			continue;
		m->data = str_head(rest, r->sizes[n++]);
		rest = str_drop(rest, m->data.n);
	}
	return 0;
}

int secrets_open(struct runtime *rt, struct arena *a, struct runtime_spec *s,
                 struct opened_secrets *out, struct err *e)
{
	struct template_context c = {
		.fields = s->template_fields,
		.labels = s->service_labels,
		.work = TEMPLATE_FILES_WORK,
		.in_file = true,
		.env = s->env,
	};
	bool *is_secret = arena_new_n(a, bool, s->mounts.n);

	for (size_t i = 0; i < s->mounts.n; i++)
		is_secret[i] = s->mounts.v[i].sealed;
	if (unseal_all(rt, a, s, out, e))
		return -1;
	if (!c.fields.n)
		return 0;
	for (size_t i = 0; i < s->mounts.n; i++)
		if (s->mounts.v[i].kind == MOUNT_SECRET)
			pairs_add(a, is_secret[i] ? &c.secrets : &c.configs, s->mounts.v[i].target,
			          s->mounts.v[i].data);
	return render_all(s, &c, out, e);
}

static void discard(struct str mapping)
{
	if (!mapping.n)
		return;
	madvise((void *)mapping.p, mapping.n, MADV_REMOVE);
	munmap((void *)mapping.p, mapping.n);
}

void secrets_close(struct opened_secrets *opened)
{
	discard(opened->unsealed);
	discard(opened->rendered);
	*opened = (struct opened_secrets){ 0 };
}
