#include "boot/command.h"

#include "codec/text.h"
#include "ipc/sandbox.h"
#include "os/caps.h"

#include <errno.h>

#define QUOTED_MAX 300

int command_become(uid_t uid, uint64_t caps, struct err *e)
{
	struct sandbox user = { .uid = uid, .gid = uid, .caps = caps };

	return sandbox_enter(&user, e)
	               ?: caps_set(&(struct caps){ caps, caps, caps, caps, caps }, e);
}

int command_capture(struct arena *a, const char *const *argv, const char *input,
                    const char **output, struct err *e)
{
	struct str said;
	int status = subprocess_capture(a, (struct subprocess){ .argv = argv }, input, &said, e);

	if (output)
		*output = said.p;
	said = text_value(str_of(said.n > QUOTED_MAX ? said.p + said.n - QUOTED_MAX : said.p));
	if (status > 0)
		err_set(e, EIO, "%s failed with status %d: %.*s", argv[0], status, STR_ARG(said));
	return status;
}

int command_check(struct arena *a, const char *const *argv, const char *input, struct err *e)
{
	return command_capture(a, argv, input, NULL, e) ? -1 : 0;
}
