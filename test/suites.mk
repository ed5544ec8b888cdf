# The sets of tests: `test` is the core, `test-rest` all others, and `test-all` both.
.PHONY: test test-rest test-all test-long core-programs rest-programs test-programs

# What the tiers e2e and cluster need. test/run builds the other tiers' programs while those two run,
# and installs the packages beyond the core's.
core-programs:
	@+test/prepare core $(MAKE) --no-print-directory $(JOBS) all harness

rest-programs:
	@+test/prepare core $(MAKE) --no-print-directory $(JOBS) all harness build/next/triton build/apitable

# For single tests, which test/run does not start.
test-programs: rest-programs
	@test/prepare test true

test: core-programs ## install what is missing, build, run the core tests; ends in "N passed, N failed, N skipped"
	@test/run --core

test-rest: rest-programs ## the same with the tests that `make test` leaves out
	@test/run --rest

test-all: rest-programs ## both of those: about an hour
	@test/run

test-long: rest-programs ## test-all with exhaustive walks, more seeds, fuzzing, a long soak and test/long/*: hours; RESUME=1 goes on
	@TEST_LONG=1 test/run

-include $(wildcard build/obj/test/*.d build/obj/test/bench/*.d build/obj/test/debian13/*.d)
