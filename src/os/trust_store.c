#include "os/trust_store.h"

#include <fcntl.h>
#include <unistd.h>

const char *const trust_store_paths[] = {
	"/etc/ssl/certs/ca-certificates.crt",                /* Debian, Ubuntu, Arch */
	"/etc/pki/tls/certs/ca-bundle.crt",                  /* RHEL, older Fedora */
	"/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", /* Fedora */
	"/etc/ssl/ca-bundle.pem",                            /* SUSE */
	"/etc/ssl/cert.pem",                                 /* Alpine, macOS */
	NULL,
};

const char *trust_store_path(void)
{
	const char *const *path = trust_store_paths;

	while (*path && access(*path, R_OK))
		path++;
	return *path;
}

int trust_store_open(void)
{
	const char *path = trust_store_path();

	return path ? open(path, O_RDONLY | O_CLOEXEC) : -1;
}
