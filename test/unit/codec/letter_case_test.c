#include "codec/letter_case.h"
#include "unit/test.h"

#define FINDS(text, part) text_contains_nocase(STR(text), STR(part))

TEST(a_search_ignores_case_in_any_alphabet)
{
	CHECK(FINDS("an ERROR here", "error") && FINDS("", "") && !FINDS("err", "error"));
	CHECK(!FINDS("[", "{") && !FINDS("Überweisung", "uberweisung"));
	CHECK(FINDS("\xc3"
	            "ERROR\xff",
	            "error\xff") &&
	      !FINDS("\xfe", "\xff"));
#ifdef __GLIBC__
	SKIP("glibc's tables need a locale");
#endif
	CHECK(FINDS("ÜBERWEISUNG abgelehnt", "überweisung"));
	CHECK(FINDS("ошибка", "ОШИБКА") && FINDS("ΛΆΘΟΣ", "λάθος"));
}
