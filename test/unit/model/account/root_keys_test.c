#include "model/account/root_keys.h"

#include "model/container/vm.h"
#include "unit/test.h"

#define OLD   "ssh-ed25519 AAAAold"
#define KEPT  "ssh-ed25519 AAAAkept"
#define NEW   "ssh-ed25519 AAAAnew"
#define USER  "ssh-ed25519 AAAAuser"
#define GUEST "ssh-ed25519 AAAAguest a friend"

static struct arena a;
static struct container c;
static struct instance i;

static struct str first_keys[] = { STR(OLD), STR(KEPT) }, user_keys[] = { STR(USER) };
static struct str later_keys[] = { STR(KEPT), STR(NEW) };
static const struct known_keys before = { { first_keys, 2 }, { user_keys, 1 } };
static const struct known_keys after = { .account = { later_keys, 2 } };

static struct str stored(const char *list)
{
	i = (struct instance){ 0 };
	pairs_set(&a, &i.metadata, STR(VM_KEYS), scalar_quote(&a, str_of(list)));
	return str_of(list);
}

static struct str after_writing(const char *list)
{
	struct str text = stored(list);

	i.key_ties = root_keys_tie(&a, text, &before);
	CHECK_STR(root_keys_now(&a, &c, &i, &before), list);
	return root_keys_now(&a, &c, &i, &after);
}

TEST(a_copy_of_the_keys_follows_the_account_and_its_user)
{
	struct str list = stored(OLD "\n" KEPT "\n" USER);

	i.key_ties = root_keys_tie_all(&a, list);
	CHECK_STR(root_keys_now(&a, &c, &i, &before), list);
	CHECK_STR(root_keys_now(&a, &c, &i, &after), KEPT "\n" NEW);
}

TEST(a_list_of_the_owner_loses_only_removed_keys)
{
	CHECK_STR(after_writing(GUEST "\n"), GUEST "\n");
	CHECK_STR(after_writing("ssh-rsa AAAAbare"), "ssh-rsa AAAAbare");
	CHECK_STR(after_writing(""), "");
	CHECK_STR(after_writing("no-pty " OLD " laptop\r\n" GUEST "\n" USER), GUEST);
	CHECK_STR(after_writing(OLD "\n" KEPT " desk\n" GUEST), KEPT " desk\n" GUEST "\n" NEW);
}

TEST(an_instance_of_an_earlier_release_follows_if_its_list_is_a_copy)
{
	stored(OLD);
	CHECK_STR(root_keys_now(&a, &c, &i, &after), KEPT "\n" NEW);
	stored(GUEST);
	CHECK_STR(root_keys_now(&a, &c, &i, &after), GUEST);
}

TEST(only_a_vm_has_keys_without_metadata)
{
	struct str env = STR(VM_KEYS "=" OLD "\n" GUEST);

	CHECK_STR(root_keys_now(&a, &c, &i, &after), "");
	c.vm.machine = STR("q35");
	CHECK_STR(root_keys_now(&a, &c, &i, &after), KEPT "\n" NEW);
	c.config.env = (struct strs){ &env, 1 };
	i.key_ties = root_keys_tie(&a, root_keys_stated(&a, &c, &i), &before);
	CHECK_STR(root_keys_now(&a, &c, &i, &after), GUEST);
}
