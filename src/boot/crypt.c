/* `encrypt = tpm`: the data partition as LUKS2, with one key from the TPM and a recovery key. */
#include "boot/storage.h"

#include "base/fd.h"
#include "base/rand.h"
#include "boot/command.h"
#include "boot/console.h"
#include "boot/files.h"
#include "boot/tpm.h"
#include "codec/hex.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>

#define NEW_KEY_FILE  INIT_DIR "/new-key"
#define TPM_SLOT      "0"
#define RECOVERY_SLOT "1"
#define KEY_GROUPS    8 /* of 4 hexadecimal digits */
#define WRONG_KEY     2 /* exit status */
/* Both keys are random, so stretching them adds nothing. */
#define UNSTRETCHED "--pbkdf=pbkdf2", "--pbkdf-force-iterations=1000"
#define CRYPTSETUP(a, key, e, ...)                                                               \
	command_capture(a, ARGV("cryptsetup", "--batch-mode", "--key-file=-", __VA_ARGS__), key, \
	                NULL, e)

static const char *tpm_key(struct arena *a, const char *uuid, struct err *e)
{
	auto_fd tpm = open(TPM_DEVICE, O_RDWR | O_CLOEXEC);
	uint8_t secret[TPM_SECRET_BYTES];

	if (tpm < 0)
		return err_set_null(e, ENODEV,
		                    "this machine has no TPM 2.0, or the firmware has disabled it");
	if (tpm_secret(tpm, str_head(str_of(uuid), TPM_LABEL_MAX), secret, e))
		return NULL;
	return arena_cstr(a, hex_encode(a, str_make(secret, sizeof(secret))));
}

/* "" if it is not encrypted. */
static const char *luks_uuid(struct arena *a, const char *device)
{
	const char *found = device_probe(a, device);

	return strcmp(property(a, found, "TYPE"), "crypto_LUKS") ? "" : property(a, found, "UUID");
}

static int unlock(struct arena *a, const char *device, const char *key, struct err *e)
{
	if (RUN(a, e, "modprobe", "dm-crypt"))
		return -1;
	RUN(a, NULL, "modprobe", "-q",
	    "aesni-intel"); /* before dm-crypt settles for a slower one */
	return CRYPTSETUP(a, key, e, "open", "--allow-discards", device, "data");
}

static int set_key(struct arena *a, const char *device, const char *known, const char *slot,
                   const char *key, struct err *e)
{
	const char *file = NEW_KEY_FILE;

	CRYPTSETUP(a, known, NULL, "luksKillSlot", device, slot); /* it may be empty */

	int rc = file_store(file, str_of(key), e) ||
	         CRYPTSETUP(a, known, e, "luksAddKey", UNSTRETCHED, "--new-key-slot", slot, device,
	                    file);

	unlink(file);
	return rc ? -1 : 0;
}

int crypt_check(struct arena *a, struct err *e)
{
	return tpm_key(a, "check", e) ? 0 : err_wrap(e, "encrypt = tpm");
}

int crypt_format(struct arena *a, const char *device, struct err *e)
{
	const char *uuid = file_value(a, "/proc/sys/kernel/random/uuid"),
		   *key = tpm_key(a, uuid, e);

	if (!key || CRYPTSETUP(a, key, e, "luksFormat", "--type=luks2", UNSTRETCHED, "--uuid", uuid,
	                       device))
		return -1;
	return unlock(a, device, key, e) ? -1 : 0;
}

int crypt_close(struct arena *a, struct err *e)
{
	return file_exists(CRYPT_DEVICE) ? RUN(a, e, "cryptsetup", "close", "data") : 0;
}

/* In groups, as it is shown; it may be typed with or without the hyphens, in either case. */
static const char *grouped(struct arena *a, const char *typed)
{
	char *key = arena_alloc(a, 2 * strlen(typed) + 1), *end = key;

	for (size_t digits = 0; *typed; typed++) {
		if (!isalnum((unsigned char)*typed))
			continue;
		if (digits && digits % 4 == 0)
			*end++ = '-';
		*end++ = (char)tolower((unsigned char)*typed);
		digits++;
	}
	*end = 0;
	return key;
}

static int recover(struct arena *a, const char *device, const char *from_tpm, const char *why,
                   struct err *e)
{
	struct str question = arena_printf(
		a, "The data is encrypted, and %s.\nInput is hidden. Type the recovery key:", why);
	const char *key;
	int status;

	for (;;) {
		key = grouped(a, console_ask_secret(a, question.p));
		if ((status = unlock(a, device, key, e)) != WRONG_KEY)
			break;
		console_say("That is not the key.");
	}
	if (status)
		return -1;
	if (from_tpm && set_key(a, device, key, TPM_SLOT, from_tpm, e) == 0)
		console_say("From now on this machine's TPM opens the data.");
	else
		console_status(
			"encryption",
			"Warning: without a working TPM, each boot asks for the recovery key");
	return 0;
}

const char *crypt_open(struct arena *a, const char *device, struct err *e)
{
	const char *uuid = luks_uuid(a, device);
	struct err why;

	if (!*uuid)
		return device;

	const char *key = tpm_key(a, uuid, &why);
	int status = file_exists(CRYPT_DEVICE) ? 0 : key ? unlock(a, device, key, e) : WRONG_KEY;

	if (status == WRONG_KEY)
		status = recover(a, device, key, key ? "this TPM does not have its key" : why.msg,
		                 e);
	return status ? NULL : CRYPT_DEVICE;
}

/* The file comes last, so it never holds a key that does not work. */
int crypt_add_recovery(struct arena *a, const char *device, struct err *e)
{
	if (!file_exists(CRYPT_DEVICE) || file_exists(RECOVERY_KEY))
		return 0;

	const char *known = tpm_key(a, luks_uuid(a, device), NULL);
	const char *key = grouped(a, arena_cstr(a, rand_hex(a, 4 * KEY_GROUPS)));

	if (!known) /* opened by a recovery key whose file is gone: that key stays */
		return 0;
	if (set_key(a, device, known, RECOVERY_SLOT, key, e) ||
	    file_store(RECOVERY_KEY, str_of(key), e))
		return -1;
	console_say("The data is encrypted. Keep its recovery key somewhere else: `triton node "
	            "disk key NODE` prints it.");
	return 0;
}
