#include "os/trust_store.h"

#include <fcntl.h>

int trust_store_open(void)
{
	static const char *const usual[] = { "/etc/ssl/certs/ca-certificates.crt",
		                             "/etc/pki/tls/certs/ca-bundle.crt",
		                             "/etc/ssl/ca-bundle.pem", "/etc/ssl/cert.pem" };
	int fd = -1;

	for (size_t i = 0; fd < 0 && i < sizeof usual / sizeof *usual; i++)
		fd = open(usual[i], O_RDONLY | O_CLOEXEC);
	return fd;
}
