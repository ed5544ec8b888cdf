#include "os/resident.h"

#include "base/fd.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>

int resident_lock_program(struct err *e)
{
	auto_fd fd = open("/proc/self/exe", O_RDONLY | O_CLOEXEC);
	struct stat st;
	size_t size;
	void *pages;

	if (fd < 0 || fstat(fd, &st))
		return err_sys(e, "open the binary");
	size = (size_t)st.st_size;
	pages = mmap(NULL, size, PROT_READ, MAP_SHARED, fd, 0);
	if (pages == MAP_FAILED)
		return err_sys(e, "map the binary");
	if (madvise(pages, size, MADV_DONTFORK) == 0 && mlock(pages, size) == 0)
		return 0;
	err_sys(e, "lock the binary in memory");
	munmap(pages, size);
	return -1;
}
