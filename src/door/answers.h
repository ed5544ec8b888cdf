/* Finds the sites whose answers have been mostly 5xx for a minute. Pure. */
#ifndef DOOR_ANSWERS_H
#define DOOR_ANSWERS_H

#include <stdbool.h>
#include <stdint.h>

#define ANSWERS_SAMPLE_MS 10000
#define ANSWERS_TOLD_MAX  64 /* sites in one sample; the others wait for the next */

struct site_answers {
	bool sampled;
	int64_t all, errors;       /* HAProxy's counters at the last sample */
	int64_t first_ms, last_ms; /* of the samples in a row that had mostly errors; 0: none */
	int64_t told_ms;           /* that it fails; 0: it has not been told */
};

enum answers_news { ANSWERS_AS_BEFORE, ANSWERS_FAIL, ANSWERS_RECOVER };

/* ANSWERS_FAIL is repeated each minute in which it still holds. */
enum answers_news answers_sample(struct site_answers *s, int64_t all, int64_t errors,
                                 int64_t now_ms);

#endif
