/* Any bytes as a template. What renders must pass the check, the result keeps to the limit, and no
 * error has a secret. */
#include "model/service/template.h"

#include <stdlib.h>

#define WORK   (1 << 16)
#define SECRET "hunter2"

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
	auto_arena a = ARENA_INIT;
	auto_buf out = BUF_INIT(SIZE_MAX);
	struct template_context c = {
		.fields = placeholder_fields(&a, NULL),
		.work = WORK,
		.in_file = true,
	};
	struct err e;
	bool valid = template_check_file(str_make(p, n), &e) == 0;

	pairs_add(&a, &c.labels, STR("a"), STR("label"));
	pairs_add(&a, &c.secrets, STR("/run/secrets/a"), STR(SECRET));
	strs_add(&a, &c.env, STR("a=b"));
	if (template_write(str_make(p, n), &c, &out, &e) ? strstr(e.msg, SECRET) != NULL
	                                                 : !valid || out.n > WORK)
		abort();
	return 0;
}
