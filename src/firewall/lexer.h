/* Tokens of the rule language, and the quoting of tags in both directions. */
#ifndef FIREWALL_LEXER_H
#define FIREWALL_LEXER_H

#include "base/arena.h"
#include "base/buf.h"

struct fw_token {
	enum fw_token_kind {
		TOKEN_END,
		TOKEN_KEYWORD, /* or punctuation */
		TOKEN_WORD,
		TOKEN_QUOTED,
		TOKEN_ADDRESS,
		TOKEN_PREFIX, /* "/24" */
		TOKEN_INVALID,
	} kind;
	struct str text;
};

struct fw_token fw_token_next(struct str *rest);

/* The value of a TOKEN_QUOTED. False: it has an invalid escape, or is not UTF-8. */
bool fw_unquote(struct arena *a, struct str quoted, struct str *out);
void fw_quote(struct buf *b, struct str utf8);

#endif
