#include "os/fuse_abort.h"

#include "os/mount.h"
#include "unit/test.h"

#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

struct connection {
	int device, mount;
};

static struct connection mounted_by(uid_t uid)
{
	char fd[12], user[12];
	const struct mount_option options[] = {
		{ "fd", fd },        { "rootmode", "40000" }, { "user_id", user },
		{ "group_id", "0" }, { "allow_other", NULL },
	};
	struct connection c = { .device = open("/dev/fuse", O_RDWR) };
	struct err e;

	if (c.device < 0)
		SKIP("there is no /dev/fuse");
	snprintf(fd, sizeof fd, "%d", c.device);
	snprintf(user, sizeof user, "%u", uid);
	c.mount = mount_new("fuse", options, sizeof options / sizeof *options, 0, &e);
	REQUIRE_OK(c.mount, e);
	return c;
}

static bool is_aborted(struct connection c)
{
	struct pollfd p = { .fd = c.device };

	return poll(&p, 1, 0) == 1 && (p.revents & POLLERR);
}

TEST(it_spares_other_users_and_the_mounts_of_the_node)
{
	uid_t uid = 50000 + (uid_t)getpid() % 10000; /* below all containers' */
	struct connection own, others, nodes;
	struct err e;

	SKIP_UNLESS_ROOT();
	own = mounted_by(uid);
	others = mounted_by(uid + 1);
	nodes = mounted_by(uid);
	fuse_mark_as_nodes(nodes.mount);

	/* It fails if it meets a high id, since this process is in no container. */
	fuse_abort(getpid(), uid, 1, &e);
	CHECK(is_aborted(own));
	CHECK(!is_aborted(others));
	CHECK(!is_aborted(nodes));
}
