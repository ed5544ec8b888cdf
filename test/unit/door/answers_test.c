#include "door/answers.h"

#include "unit/test.h"

TEST(a_site_fails_exactly_after_a_minute_of_mostly_5xx)
{
	int64_t all = 1000, errors = 1000, now_ms = 1;
	struct site_answers s = { 0 };
	int bad_in_a_row = 0, failures = 0;
	bool failing = false;

	CHECK_INT(answers_sample(&s, all, errors, now_ms), ANSWERS_AS_BEFORE);
	for (int round = 0; round < 2000; round++) {
		bool bad = test_rand() % 8;
		enum answers_news news;

		all += 10;
		errors += bad ? 6 + test_rand() % 5 : test_rand() % 6;
		now_ms += ANSWERS_SAMPLE_MS;
		bad_in_a_row = bad ? bad_in_a_row + 1 : 0;
		news = answers_sample(&s, all, errors, now_ms);
		failing = news == ANSWERS_AS_BEFORE ? failing : news == ANSWERS_FAIL;
		failures += failing;
		CHECK_INT(failing, bad_in_a_row > 60000 / ANSWERS_SAMPLE_MS);
		CHECK_INT(answers_sample(&s, all, errors, now_ms), ANSWERS_AS_BEFORE);
	}
	CHECK(failures);
}

TEST(a_site_fails_not_for_two_errors_an_hour_apart)
{
	struct site_answers s = { 0 };

	for (int64_t i = 1; i < 5; i++)
		CHECK_INT(answers_sample(&s, i, i, i * 3600000), ANSWERS_AS_BEFORE);
}
