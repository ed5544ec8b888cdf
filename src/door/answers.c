#include "door/answers.h"

#include "model/door/door.h"

#define MINUTE_MS 60000

enum answers_news answers_sample(struct site_answers *s, int64_t all, int64_t errors,
                                 int64_t now_ms)
{
	struct site_answers was = *s;

	s->sampled = true;
	s->all = all;
	s->errors = errors;
	if (!was.sampled || all <= was.all) /* the counters include the slot's former sites */
		return ANSWERS_AS_BEFORE;
	if (2 * (errors - was.errors) <= all - was.all) {
		s->first_ms = s->told_ms = 0;
		return was.told_ms ? ANSWERS_RECOVER : ANSWERS_AS_BEFORE;
	}
	if (!s->first_ms || now_ms - s->last_ms > DOOR_FAILING_S * INT64_C(1000))
		s->first_ms = now_ms;
	s->last_ms = now_ms;
	if (now_ms - s->first_ms < MINUTE_MS || (s->told_ms && now_ms - s->told_ms < MINUTE_MS))
		return ANSWERS_AS_BEFORE;
	s->told_ms = now_ms;
	return ANSWERS_FAIL;
}
