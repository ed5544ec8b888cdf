# shellcheck shell=bash
# A run that can be resumed keeps, in the directory TEST_PASSED, the output of each tier and job that
# has passed. When it is resumed, that output stands in for them, so the totals are of the whole run.

passed_file() { echo "$TEST_PASSED/$(sha256sum <<<"$1" | cut -c 1-32)"; } # NAME

passed_show() { [ "${TEST_PASSED:-}" ] && cat "$(passed_file "$1")" 2>/dev/null; } # NAME

passed_keep() { # NAME OUTPUT
	local file
	[ "${TEST_PASSED:-}" ] && ! grep -aq '^not ok ' "$2" || return 0
	file=$(passed_file "$1")
	mkdir -p "$TEST_PASSED" && cp "$2" "$file.new" && mv "$file.new" "$file"
}
