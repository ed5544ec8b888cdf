#include "boot/tpm.h"

#include "base/buf.h"

#include <assert.h>
#include <endian.h>
#include <errno.h>
#include <unistd.h>

#define MESSAGE_MAX 4096
#define HEADER      10 /* tag, size, and the code of a command or a result */
#define OWNER       "\x40\x00\x00\x01"
#define SHA256      "\x00\x0b"
#define EMPTY       "\x00\x00" /* a buffer with its size */
#define NO_PASSWORD        \
	"\x00\x00\x00\x09" \
	"\x40\x00\x00\x09" EMPTY "\x00" EMPTY

enum { CC_CREATE_PRIMARY = 0x131, CC_HMAC = 0x155 };

/* Changing a byte of it changes the key, and locks every encrypted disk. */
static const char key_template[] =
	"\x00\x04" EMPTY EMPTY /* no password, no data of ours */
	"\x00\x10"             /* the public area: */
	"\x00\x08" SHA256      /* a keyed hash, */
	"\x00\x04\x04\x72"     /* which signs, never leaves the TPM, and causes no lockout; */
	EMPTY                  /* no policy; */
	"\x00\x05" SHA256      /* HMAC; */
		EMPTY          /* no unique part */
			EMPTY "\x00\x00\x00\x00"; /* no outside information, no PCRs */

static uint32_t be32_at(const char *p)
{
	uint32_t n;

	memcpy(&n, p, sizeof(n));
	return be32toh(n);
}

static int transact(int tpm, uint32_t code, struct str handle, struct str parameters,
                    char reply[MESSAGE_MAX], ssize_t at_least, struct err *e)
{
	auto_buf b = BUF_INIT(MESSAGE_MAX);
	ssize_t n;

	buf_str(&b, STR("\x80\x02")); /* with a session */
	buf_be32(&b, (uint32_t)(HEADER + handle.n + STR(NO_PASSWORD).n + parameters.n));
	buf_be32(&b, code);
	buf_str(&b, handle);
	buf_str(&b, STR(NO_PASSWORD));
	buf_str(&b, parameters);

	struct str command = buf_as_str(&b);

	if (write(tpm, command.p, command.n) < 0 || (n = read(tpm, reply, MESSAGE_MAX)) < 0)
		return err_sys(e, "talk to the TPM");
	if (n >= HEADER && be32_at(reply + 6))
		return err_set(e, EIO,
		               "the TPM refuses with code 0x%x; it must be enabled and have no "
		               "owner password",
		               be32_at(reply + 6));
	return n < at_least ? err_set(e, EIO, "the TPM's response is too short") : 0;
}

int tpm_secret(int tpm, struct str label, uint8_t out[TPM_SECRET_BYTES], struct err *e)
{
	const size_t digest_at =
		HEADER + 4 + 2; /* after the sizes of the parameters and of itself */
	auto_buf parameters = BUF_INIT(MESSAGE_MAX);
	char key[MESSAGE_MAX], hmac[MESSAGE_MAX];

	assert(label.n <= TPM_LABEL_MAX);
	buf_char(&parameters, 0);
	buf_char(&parameters, (char)label.n);
	buf_str(&parameters, label);
	buf_str(&parameters, STR(SHA256));
	if (transact(tpm, CC_CREATE_PRIMARY, STR(OWNER),
	             str_make(key_template, sizeof(key_template) - 1), key, HEADER + 4, e) ||
	    transact(tpm, CC_HMAC, str_make(key + HEADER, 4), buf_as_str(&parameters), hmac,
	             (ssize_t)digest_at + TPM_SECRET_BYTES, e))
		return -1;
	memcpy(out, hmac + digest_at, TPM_SECRET_BYTES);
	return 0;
}
