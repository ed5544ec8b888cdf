/* Any bytes as the "Secrets" and "Configs" of a service. What is accepted has clean, distinct
 * targets, and owners and modes that a container can have. */
#include "api/service/spec.h"
#include "model/service/secret.h"

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
	auto_arena a = ARENA_INIT;
	const struct raw list = { str_make(p, n) };
	struct secret_files files = { 0 };
	struct err e;

	secret_files_decode(&a, list, false, &files, &e);
	secret_files_decode(&a, list, true, &files, &e);
	for (size_t i = 0; i < files.n; i++) {
		const struct secret_file *f = &files.v[i];

		if (i >= SECRET_FILES_MAX || f->target.p[0] != '/' || str_has_nul(f->target) ||
		    str_find_str(f->target, STR("/../")) >= 0 || f->mode > 0777 ||
		    f->uid > INT32_MAX)
			abort();
		for (size_t k = 0; k < i; k++)
			if (str_eq(f->target, files.v[k].target))
				abort();
	}
	return 0;
}
