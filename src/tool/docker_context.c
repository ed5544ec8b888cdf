#include "tool/docker_context.h"

#include "base/fd.h"
#include "codec/crypto/pubkey.h"
#include "codec/json.h"
#include "os/fd.h"
#include "os/subprocess.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>

#define CONFIG_MAX (256 << 10)

struct docker_config {
	struct str context;
};

static const struct field docker_config_fields[] = {
	FIELD(0, docker_config, context, "currentContext", 0),
	FIELD_END,
};

static const char *config_directory(struct arena *a)
{
	return getenv("DOCKER_CONFIG") ?: arena_printf(a, "%s/.docker", getenv("HOME") ?: "").p;
}

/* Empty if it cannot be read. */
static struct str file_text(struct arena *a, const char *dir, const char *name)
{
	auto_fd file = open(arena_printf(a, "%s/%s", dir, name).p, O_RDONLY | O_CLOEXEC);
	char *text = arena_alloc(a, CONFIG_MAX);
	ssize_t n = file < 0 ? -1 : fd_read_full(file, text, CONFIG_MAX);

	return str_make(text, n < 0 ? 0 : (size_t)n);
}

static struct str configured_context(struct arena *a)
{
	struct str text = file_text(a, config_directory(a), "config.json");
	struct docker_config config = { 0 };

	return json_decode(a, text, docker_config_fields, &config, NULL) ? STR_NONE
	                                                                 : config.context;
}

static struct str context_name(struct arena *a, const struct profile *p)
{
	return arena_printf(a, DOCKER_CONTEXT_PREFIX "%.*s", STR_ARG(p->account));
}

/* docker files a context under the hash of its name. */
static struct str context_file(struct arena *a, const struct profile *p, const char *kind,
                               const char *name)
{
	struct str dir = arena_printf(a, "%s/contexts/%s/%s", config_directory(a), kind,
	                              hash_sha256_hex(a, context_name(a, p)).p);

	return file_text(a, dir.p, name);
}

static bool has_copy(struct arena *a, const struct profile *p, const char *name)
{
	return str_eq(context_file(a, p, "tls", arena_printf(a, "docker/%s", name).p),
	              file_text(a, p->dir.p, name));
}

bool docker_has_context(struct arena *a, struct str login)
{
	return context_file(a, &(struct profile){ .account = login }, "meta", "meta.json").n;
}

bool docker_context_leads_to(struct arena *a, const struct profile *p, struct str endpoint)
{
	return str_contains(context_file(a, p, "meta", "meta.json"),
	                    arena_printf(a, "\"%.*s\"", STR_ARG(endpoint)).p);
}

bool docker_context_is_stale(struct arena *a, const struct profile *p)
{
	return docker_has_context(a, p->account) &&
	       !(docker_context_leads_to(a, p, p->docker_host) && has_copy(a, p, "ca.pem") &&
	         has_copy(a, p, "cert.pem"));
}

bool docker_context_write(struct arena *a, const struct profile *p)
{
	const char *verb = context_file(a, p, "meta", "meta.json").n ? "update" : "create";
	struct str endpoint =
		arena_printf(a, "host=%.*s,ca=%s/ca.pem,cert=%s/cert.pem,key=%s/key.pem",
	                     STR_ARG(p->docker_host), p->dir.p, p->dir.p, p->dir.p);
	struct subprocess docker = {
		ARGV("docker", "context", verb, context_name(a, p).p, "--docker", endpoint.p),
		.in = DEV_NULL,
		.out = DEV_NULL,
		.errors = DEV_NULL,
	};

	return subprocess_wait(subprocess_start(&docker, NULL)) == 0;
}

void docker_context_mend(struct arena *a, const struct profile *p)
{
	if (docker_context_is_stale(a, p) && docker_context_write(a, p))
		fprintf(stderr, "Updated the Docker context %s, which leads to %.*s.\n",
		        context_name(a, p).p, STR_ARG(p->docker_host));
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
