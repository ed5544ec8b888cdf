#include "cloud/client.h"

#include "base/fd.h"
#include "model/account/user.h"
#include "os/fd.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>

static struct str program;

void cloud_client_open(void)
{
	auto_fd fd = open("/proc/self/exe", O_RDONLY | O_CLOEXEC);
	struct stat st;
	void *bytes;

	if (fd < 0 || fstat(fd, &st))
		return;
	bytes = mmap(NULL, (size_t)st.st_size, PROT_READ, MAP_PRIVATE, fd, 0);
	if (bytes != MAP_FAILED)
		program = str_make(bytes, (size_t)st.st_size);
}

int cloud_client(struct req *r, struct err *e)
{
	if (!str_is(req_var(r, "platform"), CLIENT_PLATFORM))
		return err_set(e, ENOENT, "this node has only the program for " CLIENT_PLATFORM);
	if (!program.n)
		return err_set(e, ENOENT, "this node cannot read its program");
	if (reply_begin_sized(r, 200, "application/octet-stream", (int64_t)program.n, e) ||
	    reply_write(r, program.p, program.n, e))
		return -1;
	return reply_end(r, e);
}
