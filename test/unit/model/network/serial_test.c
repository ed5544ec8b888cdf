#include "model/network/serial.h"
#include "unit/test.h"

static bool is_newer(uint32_t a, uint32_t b) /* RFC 1982 */
{
	return (int32_t)(a - b) > 0;
}

TEST(a_restore_raises_the_serial_whatever_the_age_of_the_backup)
{
	for (int64_t age_s = 1; age_s < 10LL * 365 * 86400; age_s *= 3) {
		struct cluster then = { .serial_base = 0xfff00000 };
		struct cluster restored = then, again = then;

		restored.serial_base += serial_restore_step(age_s);
		CHECK(is_newer(serial_of(&restored, 500), serial_of(&then, 500 + 5 * age_s)));
		again.serial_base += serial_restore_step(age_s + 60);
		if (age_s < 365 * 86400)
			CHECK(is_newer(serial_of(&again, 500), serial_of(&restored, 1500)));
	}
}
