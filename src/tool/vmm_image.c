#include "tool/vmm_image.h"

#include "base/fd.h"
#include "codec/json.h"
#include "model/vm.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>

const char system_usage[] =
	"usage: triton system add FILE\n"
	"\n"
	"Installs qemu for virtual machines. FILE is build/triton-vmm.tar.gz, written by `make "
	"vmm`.\n"
	"Nodes copy it as they need it, and each VM uses it from its next start.\n";

const struct option system_options[] = { ADMIN_OPTIONS, OPTION_END };

struct load_line {
	struct str stream, error;
};
static const struct field load_line_fields[] = {
	FIELD(0, load_line, stream, "stream", 0),
	FIELD(0, load_line, error, "error", 0),
	FIELD_END,
};

static int check_loaded(struct admin *c, struct err *e)
{
	struct str rest, text;

	if (http_body(&c->http, &c->arena, 1 << 20, &rest, e))
		return -1;
	while (str_next(&rest, '\n', &text)) {
		struct load_line line = { 0 };

		if (text.n && json_decode(&c->arena, text, load_line_fields, &line, e))
			return -1;
		if (line.error.n)
			return err_set(e, EIO, "%.*s", STR_ARG(line.error));
		if (str_is(line.stream, "Loaded image: " VMM_IMAGE "\n"))
			return 0;
	}
	return err_set(e, EINVAL, "it has no image " VMM_IMAGE "; use the file of `make vmm`");
}

static int add(struct admin *c, char **word, struct err *e)
{
	auto_fd file = open(word[0], O_RDONLY | O_CLOEXEC);
	struct stat st;

	if (file < 0 || fstat(file, &st))
		return err_sys(e, "cannot read %s", word[0]);
	fprintf(stderr, "Sending %s (%lld MiB)\n", word[0], (long long)(st.st_size >> 20));
	if (admin_upload(c, "POST", STR("/triton/v1/vmm"),
	                 &(struct http_upload){ .fd = file, .size = st.st_size }, e) ||
	    check_loaded(c, e))
		return err_wrap(e, "%s", word[0]);
	puts(c->json ? "{\"image\":\"" VMM_IMAGE "\"}"
	             : "VMs use this qemu from their next start.");
	return 0;
}

int tool_system(int argc, char **argv)
{
	static const struct admin_verb verbs[] = { { "add", 1, add, 0 }, { 0 } };

	return admin_verbs("system", system_options, verbs, argc, argv);
}
