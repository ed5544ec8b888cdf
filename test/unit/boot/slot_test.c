#include "boot/slot.h"

#include "base/version.h"
#include "model/node/system.h"
#include "node/system.h"
#include "os/path.h"
#include "unit/test.h"

#include <fcntl.h>
#include <sys/mman.h>

static char image[1024 + SYSTEM_TRAILER] = { [19] = 2 };
static struct err e;

static int write_image(size_t bytes)
{
	auto_fd from = memfd_create("image", 0), to = memfd_create("slot", 0);

	REQUIRE(pwrite(from, image, bytes, 0) == (ssize_t)bytes);
	return slot_write(from, to, &e);
}

TEST(only_a_whole_image_is_accepted)
{
	CHECK_ERR(write_image(sizeof(image)), e, "not a system image");
	memcpy(image + 43, "TRITON-SYS ", 12);
	CHECK_ERR(write_image(sizeof(image)), e, "no checksum");
	sha256_digest_of(str_make(image, 1024), image + 1024);
	CHECK_OK(write_image(sizeof(image)), e);
	CHECK_ERR(write_image(sizeof(image) - 7), e, "cut short by 7");
	image[1023]++;
	CHECK_ERR(write_image(sizeof(image)), e, "does not match");
	image[19] = 0;
	image[35] = 1;
	CHECK_ERR(write_image(sizeof(image)), e, "does not fit");
}

TEST(a_system_on_trial_announces_the_old_record_format)
{
	auto_fd run = open(test_dir(), O_PATH);

	CHECK_INT(system_records(test_dir()), triton_records);
	REQUIRE(mkdirat(run, "init", 0700) == 0);
	REQUIRE_OK(path_write(run, SYSTEM_RECORDS, STR("7"), 0600, false, &e), e);
	CHECK_INT(system_records(test_dir()), 7);
}
