#include "tool/docker_context.h"

#include "base/fd.h"
#include "codec/json.h"
#include "os/fd.h"

#include <fcntl.h>
#include <stdlib.h>

#define CONFIG_MAX (256 << 10)

struct docker_config {
	struct str context;
};

static const struct field docker_config_fields[] = {
	FIELD(0, docker_config, context, "currentContext", 0),
	FIELD_END,
};

static struct str configured_context(struct arena *a)
{
	const char *dir =
		getenv("DOCKER_CONFIG") ?: arena_printf(a, "%s/.docker", getenv("HOME") ?: "").p;
	auto_fd file = open(arena_printf(a, "%s/config.json", dir).p, O_RDONLY | O_CLOEXEC);
	char *text = arena_alloc(a, CONFIG_MAX);
	ssize_t n = file < 0 ? -1 : fd_read_full(file, text, CONFIG_MAX);
	struct docker_config config = { 0 };

	if (n < 0 || json_decode(a, str_make(text, (size_t)n), docker_config_fields, &config, NULL))
		return STR_NONE;
	return config.context;
}

bool docker_uses_login(struct arena *a, struct str login)
{
	struct str certificates = str_of(getenv("DOCKER_CERT_PATH"));
	struct str context = str_of(getenv("DOCKER_CONTEXT"));

	if (certificates.n || str_of(getenv("DOCKER_HOST")).n)
		return str_ends(certificates,
		                arena_printf(a, "/.triton/docker/%.*s", STR_ARG(login)));
	return str_eq(context.n ? context : configured_context(a),
	              arena_printf(a, DOCKER_CONTEXT_PREFIX "%.*s", STR_ARG(login)));
}
