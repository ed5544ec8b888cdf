#include "runtime/secrets.h"

#include "base/fd.h"
#include "model/secrets_key.h"

#include <sys/mman.h>

int secrets_open(struct runtime *rt, struct arena *a, struct runtime_spec *s,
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
	*out = (struct opened_secrets){ text, size };
	for (struct runtime_mount *m = first; m < end; m++) {
		if (!m->sealed)
			continue;
		m->data = str_make(text, sealed_size(m->data));
		m->sealed = false;
		text += m->data.n;
	}
	return 0;
}

void secrets_close(struct opened_secrets *opened)
{
	if (!opened->n)
		return;
	madvise(opened->p, opened->n, MADV_REMOVE);
	munmap(opened->p, opened->n);
	*opened = (struct opened_secrets){ 0 };
}
