#include "tool/setup_key.h"

#include "codec/crypto/keyfile.h"
#include "codec/text.h"
#include "os/fd.h"
#include "tool/tty.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static int read_file(struct arena *a, const char *path, struct str *out, struct err *e)
{
	auto_fd fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	struct stat st;
	ssize_t n;

	if (fd < 0)
		return errno == ENOENT ? err_set(e, ENOENT, "%s does not exist", path) : err_sys(e, "cannot read %s", path);
	if (fstat(fd, &st) || !S_ISREG(st.st_mode))
		return err_set(e, EINVAL, "%s is not a file", path);
	if (st.st_size > PRIVKEY_FILE_MAX)
		return err_set(e, EINVAL, "%s is too long to be a key", path);
	char *p = arena_alloc(a, (size_t)st.st_size + 1);

	n = fd_read_full(fd, p, (size_t)st.st_size);
	if (n < 0)
		return err_sys(e, "cannot read %s", path);
	int rc = text_decode(a, str_make(p, (size_t)n), out, e);

	secret_wipe(p, (size_t)n);
	return rc ? err_wrap(e, "%s is not a private key", path) : 0;
}

/* --- private key files -------------------------------------------------------------------------------- */

static int ask_and_parse(struct arena *a, const char *path, struct str file, struct privkey *k, struct err *e)
{
	struct buf pass = BUF_INIT(2048);
	struct err why = { 0 };
	int rc;

	if (tty_secret(arena_printf(a, "Passphrase for %s: ", path).p, &pass, &why)) {
		buf_wipe(&pass);
		return err_set(e, why.code, "%s has a passphrase: %s; add the key to an ssh-agent and give its .pub file or fingerprint", path,
			       why.msg);
	}
	rc = privkey_parse(a, file, buf_as_str(&pass), k, e);
	buf_wipe(&pass);
	return rc ? err_wrap(e, "%s", path) : 0;
}

static int from_file(struct arena *a, const char *path, struct str file, struct setup_key *k, struct err *e)
{
	int rc = privkey_parse(a, file, STR_NONE, &k->priv, e);

	if (rc && e->code == ENOKEY && !k->silent)
		rc = ask_and_parse(a, path, file, &k->priv, e);
	else if (rc)
		err_wrap(e, "%s", path);
	secret_wipe((void *)file.p, file.n);
	if (rc)
		return -1;
	k->by = privkey_signer(&k->priv);
	k->file = arena_str(a, str_of(realpath(path, (char[PATH_MAX]){ 0 })));
	k->shown = arena_printf(a, "%.*s (%s)", STR_ARG(pubkey_sha256(a, &k->priv.pub)), path);
	return 0;
}

/* --- the agent ---------------------------------------------------------------------------------------- */

static bool fingerprint_is(struct arena *a, const struct pubkey *k, struct str text)
{
	if (str_starts(text, STR("MD5:")))
		text = str_drop(text, 4);
	while (text.n && text.p[text.n - 1] == '=')
		text.n--;                             /* base64 copied with its padding */
	return str_eq(text, pubkey_sha256(a, k)) || str_eq_nocase(text, pubkey_md5(a, k));
}

static bool looks_like_fingerprint(struct str text)
{
	return str_starts(text, STR("SHA256:")) || str_starts(text, STR("MD5:")) || (text.n == 47 && str_find(text, ':') == 2);
}

/* By key, or by fingerprint when `key` is NULL. */
static int from_agent(struct arena *a, const struct pubkey *key, const char *text, struct setup_key *k, struct err *e)
{
	struct agent_keys all;

	if (agent_open(&k->agent, e) || agent_list(a, &k->agent, &all, e))
		return err_wrap(e, "the private half of %s must be in an ssh-agent", text);
	for (size_t i = 0; i < all.n; i++) {
		if (key ? !pubkey_eq(key, &all.v[i].key) : !fingerprint_is(a, &all.v[i].key, str_of(text)))
			continue;
		k->agent.key = all.v[i].key;
		k->by = agent_signer(&k->agent);
		k->shown = arena_printf(a, "%.*s (ssh-agent)", STR_ARG(pubkey_sha256(a, &k->agent.key)));
		return 0;
	}
	return err_set(e, ENOENT, "the ssh-agent does not hold %s; add it with ssh-add", text);
}

/* A .pub file: the agent has the private half, or it lies beside the file. */
static int from_public(struct arena *a, const char *path, struct str line, struct setup_key *k, struct err *e)
{
	struct str name = str_of(path), file;
	struct keyfile keys;
	struct err why = { 0 };

	if (keyfile_parse(a, line, &keys, e))
		return err_wrap(e, "%s", path);
	for (size_t i = 0; i < keys.n; i++) {
		if (from_agent(a, &keys.v[i].key, path, k, e) == 0)
			return 0;
		agent_close(&k->agent);
	}
	if (!str_ends(name, STR(".pub")))
		return -1;
	name.n -= 4;
	path = arena_cstr(a, name);
	if (access(path, F_OK) || read_file(a, path, &file, &why))
		return -1;                            /* e: what the agent said */
	if (from_file(a, path, file, k, e))
		return -1;
	return keyfile_has(&keys, k->by.pub) ? 0 : err_set(e, EINVAL, "%s.pub does not belong to %s", path, path);
}

/* --- choosing ----------------------------------------------------------------------------------------- */

const char *setup_key_usual_file(struct arena *a)
{
	static const char *const names[] = { "id_ed25519", "id_ecdsa", "id_rsa" };
	const char *home = getenv("HOME");

	for (size_t i = 0; home && i < 3; i++) {
		const char *path = arena_printf(a, "%s/.ssh/%s", home, names[i]).p;

		if (access(path, F_OK) == 0)
			return path;
	}
	return NULL;
}

static bool is_public(struct str file)
{
	return keyfile_check_public(file, NULL) == 0 &&
	       (str_find_str(file, STR("ssh-")) >= 0 || str_find_str(file, STR("ecdsa-")) >= 0 || str_find_str(file, STR("PUBLIC KEY")) >= 0);
}

struct agent_keys setup_key_agent_keys(struct arena *a)
{
	struct agent agent = { .fd = -1 };
	struct agent_keys all = { 0 };
	struct err e;

	if (agent_open(&agent, &e) || agent_list(a, &agent, &all, &e))
		all.n = 0;
	agent_close(&agent);
	return all;
}

static const char *only_agent_key(struct arena *a)
{
	struct agent_keys all = setup_key_agent_keys(a);

	return all.n == 1 ? pubkey_sha256(a, &all.v[0].key).p : NULL;
}

/* The contents of the key's .pub file; empty if it has none. */
static struct str public_half(struct arena *a, const char *path)
{
	const char *suffix = str_ends(str_of(path), STR(".pub")) ? "" : ".pub";
	struct str file;
	struct err e;

	return read_file(a, arena_printf(a, "%s%s", path, suffix).p, &file, &e) ? STR("") : file;
}

/* As ssh does, spare the user a passphrase that the agent has been given. */
static bool agent_has_unlocked(struct arena *a, const char *path, struct str file, struct setup_key *k)
{
	struct keyfile keys;
	struct err e;
	bool locked = privkey_parse(a, file, STR_NONE, &k->priv, &e) && e.code == ENOKEY;

	privkey_wipe(&k->priv);
	if (locked && keyfile_parse(a, public_half(a, path), &keys, &e) == 0 && keys.n && from_agent(a, &keys.v[0].key, path, k, &e) == 0)
		return true;
	agent_close(&k->agent);
	return false;
}

static int key_open(struct arena *a, const char *text, struct setup_key *k, struct err *e)
{
	struct str file;

	if (!text)
		text = setup_key_usual_file(a) ?: only_agent_key(a);
	if (!text)
		return err_set(e, ENOENT, "which SSH key is yours? Give a private key file, a .pub file or a fingerprint with -k");
	if (looks_like_fingerprint(str_of(text)) && access(text, F_OK))
		return from_agent(a, NULL, text, k, e);
	if (read_file(a, text, &file, e))
		return -1;
	if (is_public(file))
		return from_public(a, text, file, k, e);
	return agent_has_unlocked(a, text, file, k) ? 0 : from_file(a, text, file, k, e);
}

int setup_key_open(struct arena *a, const char *text, struct setup_key *k, struct err *e)
{
	*k = (struct setup_key){ .agent.fd = -1 };
	return key_open(a, text, k, e);
}

enum setup_key_state setup_key_examine(const char *text)
{
	struct setup_key k = { .agent.fd = -1, .silent = true };
	auto_arena a = ARENA_INIT;
	struct err e;
	int rc;

	if (str_starts(public_half(&a, text), STR("sk-")))
		return SETUP_KEY_HARDWARE;
	rc = key_open(&a, text, &k, &e);
	setup_key_close(&k);
	if (rc == 0)
		return SETUP_KEY_READY;
	return e.code == ENOKEY ? SETUP_KEY_LOCKED : SETUP_KEY_UNUSABLE;
}

void setup_key_close(struct setup_key *k)
{
	privkey_wipe(&k->priv);
	agent_close(&k->agent);
}
