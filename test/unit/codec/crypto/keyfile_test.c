#include "codec/crypto/keyfile.h"

#include "base/buf.h"
#include "unit/test.h"

#define HEAD "AAAAC3NzaC1lZDI1NTE5AAAAIHdf8YsT"
#define TAIL "D7l4LjQmHh5GBX3H9JsHvwNOVEsKUPQAmNbU"
#define KEY  "ssh-ed25519 " HEAD TAIL

static struct arena a;
static struct keyfile f;
static struct err e;

static int parse(const char *text)
{
	return keyfile_parse(&a, str_of(text), &f, &e);
}

static void is_the_key(const char *text, const char *comment, bool has_options)
{
	REQUIRE_OK(parse(text), e);
	CHECK_INT(f.n, 1);
	CHECK_STR(pubkey_line(&a, &f.v[0].key), KEY);
	CHECK_STR(f.v[0].comment, comment);
	CHECK_INT(f.v[0].has_options, has_options);
}

TEST(every_form_gives_the_same_key)
{
	is_the_key("\n# mine\n\n  " KEY " a b\r\n\r\n", "a b", false);
	is_the_key("ssh-ed25519\t" HEAD TAIL "\tj\xfc", "j\u00fc", false);
	is_the_key("\"" KEY " a\"", "a", false);
	is_the_key("ssh-ed25519\n" HEAD "\n" TAIL " a", "a", false);
	is_the_key(KEY " a\n" KEY " b", "a", false);
	is_the_key("no-pty,command=\"echo \\\" ssh-rsa x\" " KEY " a", "a", true);
	is_the_key("---- BEGIN SSH2 PUBLIC KEY ----\nComment: \"a\\\nb\"\n" HEAD "\n" TAIL
	           "\n---- END SSH2 PUBLIC KEY ----",
	           "ab", false);
}

TEST(errors_name_the_line_and_the_cause)
{
	CHECK_ERR(parse(KEY "\n\nhello"), e, "line 3: not an SSH public key");
	CHECK_ERR(parse("ssh-ed25519 " HEAD "\n" KEY), e, "line 1: SSH public key is damaged");
	CHECK_ERR(parse("# nothing\n"), e, "has no key");
	CHECK_ERR(parse("PuTTY-User-Key-File-3: ssh-ed25519\n"), e, "puttygen -L");
	CHECK_ERR(parse("---- BEGIN SSH2 PUBLIC KEY ----\n" HEAD), e, "no END line");
	CHECK_ERR(parse("-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----"), e,
	          "a CERTIFICATE");
	CHECK_ERR(keyfile_parse(&a, str_make("", KEYFILE_MAX + 1), &f, &e), e, "64 KiB");
}

TEST(random_keys_come_back_in_order_up_to_the_limit)
{
	auto_buf file = BUF_INIT(KEYFILE_MAX);

	for (size_t n = 1; n <= KEYFILE_KEYS_MAX; n++) {
		uint64_t q[] = { test_rand(), test_rand(), test_rand(), test_rand() };
		struct pubkey k = { .kind = PUBKEY_ED25519, .q = str_make(q, sizeof q) };
		struct str line = pubkey_line(&a, &k);
		size_t wrap = 12 + test_rand() % (line.n - 11);

		buf_printf(&file, "%.*s\n%.*s\n", STR_ARG(str_head(line, wrap)),
		           STR_ARG(str_drop(line, wrap)));
		REQUIRE_OK(keyfile_parse(&a, buf_as_str(&file), &f, &e), e);
		REQUIRE(f.n == n && pubkey_eq(&f.v[n - 1].key, &k));
	}
	buf_puts(&file, KEY);
	CHECK_ERR(keyfile_parse(&a, buf_as_str(&file), &f, &e), e, "at most 100 keys");
}
