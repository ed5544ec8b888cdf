/* The guest's script, on a directory in place of its root. */
#include "vm/vmm.h"

#include "os/subprocess.h"
#include "unit/test.h"

#include <stdlib.h>

#define OLD  "ssh-ed25519 AAAAold"
#define NEW  "ssh-ed25519 AAAAnew"
#define MINE "ssh-ed25519 AAAAmine by hand"
#define ROOT "root/.ssh/authorized_keys"
#define USER "home/debian/.ssh/authorized_keys"

static struct arena a;

static struct str shell(const char *commands)
{
	const char *argv[] = { "sh", "-c", arena_printf(&a, "cd %s; %s", test_dir(), commands).p,
		               NULL };
	struct str said;
	struct err e;

	CHECK_INT(subprocess_capture(&a, (struct subprocess){ .argv = argv }, "", &said, &e), 0);
	return said;
}

static void boot_with(const char *keys)
{
	struct str env = arena_printf(&a, VM_KEYS "=%s", keys);

	shell(vmm_keys_commands(&a, &(struct vm_config){ .env = { &env, 1 } }).p);
}

static void guest_create(void)
{
	setenv("TRITON_TREE", test_dir(), 1);
	shell("mkdir -p etc root/.ssh home/debian/.ssh bin; ln -s /bin/true bin/modprobe; "
	      "printf 'root:x:0:0::/root:\\ndebian:x:1000:1000::/home/debian:\\n' >etc/passwd");
	setenv("PATH", arena_printf(&a, "%s/bin:%s", test_dir(), getenv("PATH")).p, 1);
}

static void cloud_init_installs(const char *lines)
{
	shell(arena_printf(&a,
	                   "printf '%s' | tee " ROOT " >" USER
	                   "; mkdir -p var/lib/cloud/instance/sem; "
	                   "touch var/lib/cloud/instance/sem/config_ssh",
	                   lines)
	              .p);
}

#define KEYS_IN(file) shell("sed '/^#/d; /^$/d' " file)

TEST(root_and_the_default_user_follow_and_keep_their_own_lines)
{
	guest_create();
	boot_with(OLD);
	cloud_init_installs(OLD " \n" MINE "\n");
	boot_with("");
	CHECK_STR(KEYS_IN(ROOT), MINE "\n");
	CHECK_STR(KEYS_IN(USER), MINE "\n");
	boot_with(NEW);
	boot_with(NEW);
	CHECK_STR(KEYS_IN(ROOT), MINE "\n" NEW "\n");
	CHECK_STR(KEYS_IN(USER), MINE "\n" NEW "\n");
}

TEST(a_guest_of_an_earlier_release_loses_the_keys_of_its_first_boot)
{
	guest_create();
	cloud_init_installs(OLD "\n" MINE "\n");
	boot_with(NEW);
	CHECK_STR(KEYS_IN(ROOT), MINE "\n" NEW "\n");
	CHECK_STR(KEYS_IN(USER), MINE "\n" NEW "\n");
}

TEST(a_login_that_the_owner_has_closed_gets_no_key)
{
	guest_create();
	boot_with(OLD);
	shell("echo 'command=\"echo Please login as debian\" " OLD "' >" ROOT "; echo " MINE
	      " >" USER);
	boot_with(NEW);
	CHECK_STR(shell("cat " ROOT " " USER " | sed -n /AAAAnew/p"), "");
}
