/* Any bytes as the name of a kept log and, after a line feed, its header. What is accepted can
 * stand in the details of a line. */
#include "api/service/kept_logs.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
	struct pair header = { .key = STR("m-log") };
	struct object obj = { .meta.headers = { &header, 1 } };
	struct log_object l = { 0 };

	str_cut(str_make(p, n), '\n', &obj.name, &header.val);
	if (log_object_parse(&obj, &l) &&
	    (l.lines < 0 || l.next.offset < 0 || str_find(l.task.node, ' ') >= 0 ||
	     str_find(l.task.node, ',') >= 0 || l.task.id.n != SERVICE_ID_LENGTH))
		abort();
	return 0;
}
