/* Reading a rule. It is evaluated as it is read, so there is no syntax tree. Private to policy/. */
#ifndef POLICY_READER_H
#define POLICY_READER_H

#include "policy/policy.h"

struct rule_reader {
	struct str text, rest;
	struct str token; /* the current one, without quotes; p is NULL at the end */
	size_t column;
	bool quoted;
	bool in_condition; /* operators end a word */
	bool lacking;      /* a test asked for something that the request does not have */
	bool failed;       /* sticky: there are no more tokens */
	const struct policy_request *q;
	struct err *e; /* may be NULL */
};

void rule_next(struct rule_reader *r);
bool rule_at(const struct rule_reader *r, const char *keyword);
bool rule_take(struct rule_reader *r, const char *keyword);
bool rule_at_word(const struct rule_reader *r);              /* neither a keyword nor punctuation */
bool rule_expected(struct rule_reader *r, const char *what); /* fails; returns false */
bool rule_at_regex(const struct rule_reader *r);
bool rule_regex_matches(struct rule_reader *r, struct str text); /* the token is /regex/[i] */

bool rule_condition(struct rule_reader *r, int depth);

#endif
