#include "model/node/node_ssh.h"
#include "unit/test.h"

static void node_add(struct arena *a, struct nodes *all, bool worker, const char *target)
{
	struct node n = { .worker = worker };

	if (target)
		pairs_add(a, &n.labels, STR(LABEL_SSH), str_of(target));
	ARENA_APPEND(a, all, n);
}

TEST(the_removal_names_the_managers_and_the_workers_that_may_take_their_place)
{
	auto_arena a = ARENA_INIT;
	struct nodes all = { 0 };

	node_add(&a, &all, true, "root@w1");
	node_add(&a, &all, true, "root@w2");
	node_add(&a, &all, false, NULL);
	CHECK_INT(install_remove_command(&a, STR("n3"), &all).n, 0);
	node_add(&a, &all, false, "root@m1");
	node_add(&a, &all, false, "ann@m2");
	CHECK_STR(install_remove_command(&a, STR("n3"), &all),
	          "triton install --remove n3 root@m1 ann@m2 root@w1");
	pairs_add(&a, &all.v[4].labels, STR(LABEL_SSH_KEY), STR("~/.ssh/prod"));
	CHECK_STR(install_remove_command(&a, STR("n3,n4"), &all),
	          "triton install -k ~/.ssh/prod --remove n3,n4 root@m1 ann@m2 root@w1");
}

TEST(no_label_puts_more_than_a_word_into_the_command)
{
	static const char *const words[] = { "",     "--force", "a b", "a;b", "$(a)",    "`a`",
		                             "a\nb", "a*",      "a'",  "a>b", "\xc3\xa4" };
	auto_arena a = ARENA_INIT;

	for (size_t i = 0; i < sizeof words / sizeof *words; i++) {
		struct nodes all = { 0 };

		node_add(&a, &all, false, words[i]);
		CHECK_INT(install_remove_command(&a, STR("n3"), &all).n, 0);
	}
	CHECK(!ssh_word_is_plain((struct str){ "a\0b", 3 }));
	CHECK(ssh_word_is_plain(STR("ssh://root@host.example:2222")));
}
