/* Any bytes as a blob's file. A frame that was accepted is exactly what its writer makes. */
#include "base/fd.h"
#include "object/frame.h"

#include <sys/mman.h>

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
	static struct frame f;
	auto_fd file = memfd_create("blob", 0);
	struct err e;

	if (pwrite(file, p, n, 0) != (ssize_t)n)
		abort();
	while (frame_read(file, &f, 0, 0, &e) == 0) {
		n = frame_payload(&f).n;
		frame_seal(&f, frame_type(&f), n, 0);
		if (memcmp(&f, p, FRAME_HEAD + n))
			abort();
		p += FRAME_HEAD + n;
	}
	return 0;
}
