/* Licence texts; see licenses.h. The build collects build/notices.txt from the unpacked sources (vendor/notices). */
#include "tool/licenses.h"

static const char licenses[] = {
#embed "notices.txt" suffix(, 0)
};

struct str licenses_text(void)
{
	return str_of(licenses);
}
