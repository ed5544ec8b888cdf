/* Who has which volume and image. */
#include "api/auth/users.h"

#include "unit/test.h"

TEST(a_container_counts_once_for_each)
{
	struct mount_point mounts[] = {
		{ .type = STR("volume"), .name = STR("data") }, { .type = STR("volume"), .name = STR("data") },
		{ .type = STR("image"), .name = STR("tools"), .image_id = STR("b") }, { .type = STR("image"), .image_id = STR("a") },
	};
	struct container all[] = {
		{ .image_id = STR("a"), .mounts = { mounts, 4 } }, { .image_id = STR("a"), .mounts = { mounts, 1 } }, { .image_id = STR("b") },
	};
	auto_users u = { 0 };

	CHECK_INT(users_of_image(&u, STR("a")), 0);
	users_count(&u, &(struct containers){ all, 3 });
	CHECK_INT(users_of_volume(&u, STR("data")), 2);
	CHECK_INT(users_of_volume(&u, STR("tools")), 0);
	CHECK_INT(users_of_image(&u, STR("a")), 2);
	CHECK_INT(users_of_image(&u, STR("b")), 2);
	CHECK_INT(users_of_image(&u, STR("data")), 0);
}
