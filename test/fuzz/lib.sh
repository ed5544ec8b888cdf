# What the scripts here share; they run in the project's root. A fuzzer's inputs:
#   test/fuzz/corpus/<name>/     written by hand, or broke something once
#   test/fuzz/corpus/<name>.txt  found by fuzzing: the few that reach all code that was reached, one a line (test/fuzz/keep)
#   build/fuzz/<name>/           all that was found on this machine
export UBSAN_OPTIONS=print_stacktrace=1

targets() {
	basename -s .c test/fuzz/*.c
}

# A dictionary: the short string literals of the sources that the fuzzer is linked from. By chance it finds no name of a JSON member.
words() { # NAME
	strings "build/asan/fuzz/$1" | grep -xE 'src/[a-z0-9_/]+\.c' | sort -u | xargs grep -hv '^#include' |
		grep -oE '"([^"\\]|\\.)*"' | grep -xE '"[^ %\\]{2,60}"' | sort -u
}

replay() { # NAME: runs each input once
	local at=build/fuzz/$1
	mkdir -p "$at"
	PATH=/usr/bin:$PATH test/fuzz/lines unpack "test/fuzz/corpus/$1.txt" "$at" # not a version manager's slow wrapper
	: >"$at/empty"
	find "$at" "test/fuzz/corpus/$1" -type f -print0 | sort -z |
		xargs -0 "build/asan-quick/fuzz/$1" -rss_limit_mb=2048 -max_len=65536 -timeout=300 -artifact_prefix="$at." >"$at.log" 2>&1
}

fuzz() { # NAME OPTION...: libFuzzer's status, and its words in build/fuzz/NAME.log
	local name=$1 at=build/fuzz/$1
	shift
	mkdir -p "$at"
	test/fuzz/lines unpack "test/fuzz/corpus/$name.txt" "$at"
	{ echo '"\x0d\x0a"'; words "$name"; } >"$at.dict"
	"build/asan/fuzz/$name" -rss_limit_mb=2048 -max_len=65536 -print_funcs=0 -dict="$at.dict" -artifact_prefix="$at." "$@" \
		"$at" "test/fuzz/corpus/$name" >"$at.log" 2>&1
}
