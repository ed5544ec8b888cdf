# shellcheck shell=bash
# What test/run prints: failures as they happen, progress, and the totals.

UNPRIVILEGED="needs root and namespaces"

# Prints each failure with its details and the command that repeats it. A runner names that command
# in a detail "repeat: COMMAND"; otherwise it is the whole tier's. Writes the three numbers to the
# file COUNTS, and the failures, the skips and the last lines to files beside it.
summarize() { # TIER COUNTS
	local awk=(awk)
	# Otherwise mawk waits for a full buffer.
	! awk -W version 2>&1 </dev/null | grep -q mawk || awk+=(-W interactive)
	"${awk[@]}" -v tier="$1" -v counts="$2" -v env="${TEST_LONG:+TEST_LONG=1 }" '
		function last_details(    i, text) {
			for (i = n > 200 ? n - 200 : 0; i < n; i++) text = text "    " detail[i] "\n"
			return text
		}
		function hint(    i, text) {
			for (i = n - 1; i >= 0 && length(text) < 150; i--)
				if (detail[i] !~ /^  log: /) text = detail[i] " " text
			return substr(text, 1, 300)
		}
		{ sub(/\r$/, "") }
		/^# repeat: / { if (repeat == "") repeat = substr($0, 11); next }
		/^ok / { passed += !seen[$0]++; n = 0; next }
		/^skip / {
			skipped++
			n = 0
			name = $2
			sub(/^skip [^ ]* */, "")
			print tier "/" name "\t" ($0 == "" ? "no reason given" : $0) >(counts ".skipped")
			next
		}
		/^not ok / {
			failed++
			name = tier "/" substr($0, 8)
			repeat = "    Repeat it with: " env (repeat == "" ? "test/run " tier : repeat)
			print last_details() "FAIL " name "\n" repeat
			print "FAIL " name ": " hint() "\n" repeat >(counts ".failed")
			fflush()
			n = 0
			repeat = ""
			next
		}
		{ sub(/^# /, ""); detail[n++] = $0 }
		END {
			printf "%d %d %d\n", passed, failed, skipped >counts
			printf "%s", last_details() >(counts ".rest")
		}'
}

# Prints a line every half minute, for as long as the process lives.
show_progress() { # PID
	local next=30 file tier logs running
	while sleep 1 && kill -0 "$1" 2>/dev/null; do
		[ $SECONDS -ge $next ] || continue
		next=$((next + 30)) logs=() running=
		for file in build/test/{,long/}*.counts.begun; do
			[ -e "$file" ] || continue
			tier=${file%.counts.begun}
			logs+=("$tier.log")
			[ -e "$tier.counts" ] || running+=" ${tier#build/test/}"
		done
		awk -v seconds=$SECONDS -v running="$running" '
			/^ok / { done += !seen[FILENAME, $0]++ }
			/^not ok / { done++; failed++ }
			END {
				printf "[%2d:%02d] %d tests done%s; running:%s\n", seconds / 60, seconds % 60,
					done, failed ? ", " failed " of them failed" : "", running
			}' "${logs[@]}" /dev/null
	done
}

# Says each reason once.
show_skips() { # <"NAME\tREASON"
	awk -F '\t' -v unprivileged="$UNPRIVILEGED" '
		$2 == unprivileged { containers++; next }
		!count[$2]++ { reasons[n++] = $2; first[$2] = $1 }
		END {
			for (i = 0; i < n; i++) {
				more = count[reasons[i]] - 1
				print "Skipped " first[reasons[i]] (more ? " and " more " more" : "") ": " reasons[i]
			}
			if (containers)
				print containers " tests with containers were skipped: they need root and namespaces."
		}'
}

# The failures come again, since a long output is read from its end. Fails if any test has.
show_totals() { # TIER...
	local passed=0 failed=0 skipped=0 tier p f s
	for tier; do cat "build/test/$tier.counts.skipped" 2>/dev/null; done | show_skips
	for tier; do
		if ! read -r p f s <"build/test/$tier.counts"; then
			printf 'FAIL %s: it did not end\n    Repeat it with: test/run %s\n' "$tier" "$tier"
			p=0 f=1 s=0
		fi
		cat "build/test/$tier.counts.failed" 2>/dev/null
		passed=$((passed + p)) failed=$((failed + f)) skipped=$((skipped + s))
	done
	echo "$passed passed, $failed failed, $skipped skipped"
	[ "$failed" = 0 ]
}
