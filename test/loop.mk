# Targets for the time between two edits. They are apart from the Makefile, on which every object
# depends.
.PHONY: quick coverage compile_commands.json build/tags

quick: ## build, then layers, the linter on changed files and the unit tests; needs no root
	@+$(MAKE) --no-print-directory $(JOBS) WERROR=1 all build/unit
	@test/run layers lint-changed unit

# The flags are those of the build with clang, which is what editors run.
compile_commands.json: | $(VENDOR) ## write the compilation database, for clangd
	@find triton.c src test -name '*.c' | sort | jq -Rn --arg directory '$(CURDIR)' \
		--arg command '$(ASAN_CC) $(filter-out -M%,$(FLAGS)) -Itest -Ibuild/tables -isystem $B/vendor/include -Wall -Wextra -c ' \
		'[inputs | { $$directory, file: ., command: ($$command + .) }]' >$@

build/tags: ## write the tags for an editor, with Universal Ctags
	@mkdir -p build
	@ctags -R --languages=C,C++ -f $@ --tag-relative=yes -D 'DEFINE_LIST(name,type)=struct name { type *v; size_t n; }' triton.c src

# The counters are mapped from a file, so that children count too, however they end.
COUNTERS := -fprofile-instr-generate -fcoverage-mapping -mllvm -runtime-counter-relocation -Qunused-arguments

coverage: ## list the files that unit tests and SEEDS=n of the simulation cover least: DIRS="src/store"
	@packaging/deps coverage
	@+$(MAKE) --no-print-directory $(JOBS) QUICK=1 A=build/coverage SANITIZE='$(COUNTERS)' \
		ASAN_LIBS='$(LIBS)' ASAN_VENDOR=$(VENDOR) build/coverage/unit build/coverage/sim
	@test/coverage $(DIRS)

# A file that no test calls must be linked too, or it would be missing from the list.
build/coverage/unit: private A_LINK = $(ASAN_CC) $(SANITIZE) -o $@ -Wl,--whole-archive $(2) \
	-Wl,--no-whole-archive,--start-group $(LIBS) -Wl,--end-group -lm

$A/sim: $(SIM:%.c=$A/simobj/%.o) $A/libtriton.a
	$(call say,link,$@)
	$Q$(call A_LINK,,$^)

$A/simobj/%.o: %.c Makefile | $(ASAN_VENDOR)
	@mkdir -p $(@D)
	$(call say,sim,$<)
	$Q$(ASAN_CC) $(ASAN) $(SIM_SMALL) -Itest -c -o $@ $<

-include $(SIM:%.c=$A/simobj/%.d)
