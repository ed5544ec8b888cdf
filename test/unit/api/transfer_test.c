/* Accounts' shares of the open transfers of a node. */
#include "api/object/transfer.h"
#include "unit/test.h"

#define MIB (1 << 20)

static struct object_transfer all[2000];
static size_t used;

/* Begins such transfers until one is refused. */
static size_t fill(struct object_transfer like, size_t memory)
{
	size_t before = used;
	struct err e;

	for (;; used++) {
		all[used] = like;
		if (transfer_begin(&all[used], &e) ||
		    (memory && transfer_take_memory(&all[used], memory, &e)))
			break;
	}
	transfer_end(&all[used]);
	return used - before;
}

static void end_all(void)
{
	while (used)
		transfer_end(&all[--used]);
}

static struct object_transfer own(const char *account)
{
	return (struct object_transfer){ .account = str_of(account) };
}

static struct object_transfer link_of(const char *account, const char *address)
{
	return (struct object_transfer){ .account = str_of(account),
		                         .keyless = true,
		                         .address = str_of(address) };
}

TEST(readers_of_links_count_by_owner_and_address)
{
	for (int round = 0; round < 2; round++) {
		CHECK(fill(link_of("ann", "a"), 0) == 256);
		CHECK(fill(link_of("ann", "b"), 0) == 256);
		CHECK(fill(link_of("ann", "c"), 0) == 0);
		CHECK(fill(link_of("bob", "a"), 0) == 256);
		CHECK(fill(own("ann"), 0) == 256);
		end_all();
	}
}

TEST(an_account_leaves_as_much_memory_as_it_takes)
{
	transfer_memory_init(UINT64_C(8) << 30);
	CHECK(fill(own("ann"), MIB) == 128);
	CHECK(fill(link_of("ann", "a"), MIB) == 64);
	CHECK(fill(own("bob"), MIB) == 32);
	end_all();
	CHECK(fill(own("bob"), MIB) == 128);
	end_all();
}

TEST(open_uploads_reserve_their_bytes)
{
	struct object_transfer a = own("ann"), b = own("ann"), c = own("ann"), other = own("bob");
	struct err e;

	REQUIRE_OK(transfer_reserve(&a, STR("/a"), 4, 0, 10, &e), e);
	REQUIRE_OK(transfer_reserve(&a, STR("/a"), 6, 0, 10, &e), e);
	CHECK_ERR(transfer_reserve(&b, STR("/b"), 5, 0, 10, &e), e, "open uploads");
	REQUIRE_OK(transfer_reserve(&other, STR("/o"), 10, 0, 10, &e), e);
	transfer_end(&a);
	REQUIRE_OK(transfer_reserve(&b, STR("/b"), 10, 0, 10, &e), e);
	transfer_end(&b);

	/* At the limit, objects can be replaced, but each makes room once. */
	a = b = own("ann");
	REQUIRE_OK(transfer_reserve(&a, STR("/a"), 5, 5, 0, &e), e);
	REQUIRE_OK(transfer_reserve(&b, STR("/b"), 5, 5, 0, &e), e);
	CHECK_ERR(transfer_reserve(&c, STR("/a"), 5, 5, 0, &e), e, "limit");
	transfer_end(&a);
	REQUIRE_OK(transfer_reserve(&c, STR("/a"), 5, 5, 0, &e), e);
	transfer_end(&b);
	transfer_end(&c);
	transfer_end(&other);
}
