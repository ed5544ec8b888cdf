#include "tool/account/invitation.h"

#include "unit/test.h"

static struct str url_for(struct arena *a, const char *own, struct strs managers)
{
	struct invitation in = invitation_make(a, str_of(own), managers, STR("F"));

	return invitation_url(a, &in);
}

TEST(an_invitation_names_the_managers_on_the_callers_side)
{
	struct str all[] = { STR("tcp://192.0.2.1:2376"), STR("tcp://[2001:db8::2]:2376"),
		             STR("tcp://10.0.0.1:2376"), STR("tcp://10.0.0.2:2376"), STR("x") };
	struct strs both = { all, 5 }, private_ones = { all + 2, 2 };
	auto_arena a = ARENA_INIT;

	CHECK_STR(url_for(&a, "https://192.0.2.1:9", both),
	          "https://192.0.2.1:9,[2001:db8::2]:9#F");
	CHECK_STR(url_for(&a, "https://10.0.0.2:9", both), "https://10.0.0.2:9,10.0.0.1:9#F");
	CHECK_STR(url_for(&a, "https://192.0.2.1:9", private_ones), "https://192.0.2.1:9#F");
	CHECK_STR(url_for(&a, "https://n1:9", private_ones),
	          "https://n1:9,10.0.0.1:9,10.0.0.2:9#F");
}
