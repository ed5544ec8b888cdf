#include "boot/login_rule.h"

#include "unit/test.h"

#define FIRST   "ssh-ed25519 AAAAfirst"
#define LATER   "ssh-ed25519 AAAAlater"
#define OPTIONS "\",no-port-forwarding,no-X11-forwarding,no-pty "
#define LOGIN   "command=\"/usr/bin/triton init-login"

static struct arena a;

static struct str keys(const char *ssh, const char *operators)
{
	const struct conf c = { .ssh = ssh, .keys = { &STR(FIRST " me@laptop"), 1 } };

	return login_keys(&a, &c, operators, "accounts");
}

TEST(the_configured_keys_hold_until_the_operators_are_known)
{
	CHECK_STR(keys("yes", NULL), LOGIN OPTIONS FIRST " me@laptop\naccounts");
	CHECK_STR(keys("yes", FIRST " SHA256:1\n"), LOGIN OPTIONS FIRST "\naccounts");
	CHECK_STR(keys("yes", ""), "accounts");
}

TEST(a_replaced_key_gives_way_to_its_successor)
{
	CHECK_STR(keys("yes", LATER " SHA256:2\n"), LOGIN " SHA256:2" OPTIONS LATER "\naccounts");
	CHECK_STR(keys("shell", LATER " SHA256:2\n"), LATER "\naccounts");
}
