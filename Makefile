# Builds triton: one static, position-independent musl binary. `make help` lists what can be asked.
#
# Sources are found, not listed: every src/**/*.c goes into the program, every test/unit/<folder>/<name>_test.c
# into build/unit, every test/fuzz/<name>.c becomes build/asan/fuzz/<name>. Everything made lies in build/;
# build/cache holds the third-party source packages and survives `clean`.

MAKEFLAGS += --no-builtin-rules
.DELETE_ON_ERROR:
.DEFAULT_GOAL := all

HOST     := $(shell uname -m)
ARCH     := $(HOST)
VERSION  := $(shell cat VERSION 2>/dev/null || echo 0.9.0)
REVISION := $(shell test -e .git && git rev-parse --short=12 HEAD 2>/dev/null || grep -Eo '^[0-9a-f]{12}' packaging/revision)
# Kinds of records that this build knows (src/base/version.h): raised with each new kind.
RECORDS  ?= 15
PREFIX   ?= /usr/local
SIZE_MAX := 8600000

# B has what depends on the architecture. CROSS is the prefix of the tools.
ifeq ($(ARCH),$(HOST))
B     := build
CROSS :=
MUSL  := /usr/lib/$(ARCH)-linux-musl
SPECS := $(MUSL)/musl-gcc.specs
else ifneq ($(filter x86_64 aarch64,$(ARCH)),)
B     := build/$(ARCH)
CROSS := $(ARCH)-linux-gnu-
MUSL  := $B/sysroot/usr/lib/$(ARCH)-linux-musl
SPECS := $B/musl.specs
$(foreach goal,$(filter-out all compiler deb deps images install clean help $B/%,$(MAKECMDGOALS)),$(error run `make $(goal)` without ARCH))
else
$(error cannot build for ARCH=$(ARCH); it must be x86_64 or aarch64)
endif
# The compiler is the one on PATH if that is new enough, and else conda-forge's. A cross compiler may
# be one release behind, since those are packaged later.
GCC_MIN     := $(if $(CROSS),15,16)
GCC_FETCHED := build/cache/gcc-$(ARCH)/bin/$(ARCH)-conda-linux-gnu-gcc
GCC := $(shell [ "$$($(CROSS)gcc -dumpversion 2>/dev/null | cut -d . -f 1)" -ge $(GCC_MIN) ] 2>/dev/null && \
	echo $(CROSS)gcc || echo $(GCC_FETCHED))
CC  := $(GCC) -specs $(SPECS) -specs packaging/libgcc.specs
# The compiler takes its directory from here, and -ffile-prefix-map must match it.
export PWD := $(CURDIR)

# For whoever asks for everything at once and does not say how many at a time.
JOBS   = $(if $(findstring -j,$(MAKEFLAGS)),,-j$(shell nproc))

# `make V=1` shows whole commands.
Q     := $(if $(V),,@)
say    = @printf '  %-5s %s\n' $(1) $(2)

# --- what there is ----------------------------------------------------------------------------------

SRC   := triton.c src/guest/text.c $(sort $(shell find src -name '*.c' ! -name reaper_main.c ! -path 'src/guest/*'))
UNIT  := $(sort $(shell find test/unit -name '*.c'))
POWER := $(sort $(wildcard test/power/*.c))
FUZZ  := $(sort $(basename $(notdir $(wildcard test/fuzz/*.c))))
OBJ   := $(SRC:%.c=$B/obj/%.o)
A     := build/asan$(if $(QUICK),-quick)
UNITS := $(UNIT:%.c=$B/obj/%.o)
SIM   := $(sort $(wildcard src/cluster/*.c src/replica/*.c src/store/db.c test/sim/*.c)) test/unit/cluster/simdisk.c
# One stamp for all libraries, named by the content of what makes them: copying build/ between trees stays valid.
VENDOR := $B/vendor/.made-$(shell cd vendor && cat packages.txt SHA256SUMS build.mk raft-edits *.c *.h \
	include/*.h | sha256sum | cut -c 1-16)
LIBS  := $(patsubst %,$B/vendor/lib%.a,xxhash nghttp2 nanopb raft nl lmdb bearssl signify zstd lzma bz2 z)

# --- flags ------------------------------------------------------------------------------------------

# Each compiler brings new warnings, so they are errors only with WERROR=1: for developers and CI.
WARN   := -Wall -Wextra $(if $(filter 1,$(WERROR)),-Werror)
# Records are hashed and sent as bytes, so `{ 0 }` must clear padding and all members of a union.
HARDEN := -fPIE -fstack-protector-strong -fstack-clash-protection -ftrivial-auto-var-init=zero -fzero-init-padding-bits=all \
	-fno-strict-aliasing -fno-strict-overflow -fno-delete-null-pointer-checks \
	$(if $(filter x86_64,$(ARCH)),-fcf-protection=full)
# The kernel's headers come last (-idirafter), so that musl's own always win.
FLAGS   = -std=gnu23 -D_GNU_SOURCE -include base/banned.h -Isrc --embed-dir=$B --embed-dir=build --embed-dir=. -MMD -MP -g -ffile-prefix-map="$(CURDIR)"=.
# Nothing in the program unwinds its stack. Debuggers find the same tables in triton.debug, as .debug_frame.
CFLAGS  = -O2 -ffunction-sections -fdata-sections -fno-asynchronous-unwind-tables $(HARDEN) $(FLAGS) -isystem $B/vendor/include -idirafter $B/uapi

# The link line is our own because `musl-gcc -static-pie` silently makes a dynamic program.
GCC_LIB = "$(shell $(GCC) -print-file-name=$(1))"
# The stack size is that of threads which ask for none (musl's default is 128 KiB).
LINK    = $(CC) -static -nostartfiles -Wl,-pie,--no-dynamic-linker,-z,text,-z,relro,-z,now,-z,noexecstack \
	-Wl,-z,separate-code,-z,stack-size=524288,--gc-sections,--build-id=sha1 -o $@ \
	$(MUSL)/rcrt1.o $(MUSL)/crti.o $(call GCC_LIB,crtbeginS.o) $(1) \
	-Wl,--start-group $(LIBS) -Wl,--end-group $(call GCC_LIB,crtendS.o) $(MUSL)/crtn.o

# --- the program ------------------------------------------------------------------------------------

.PHONY: help all deps api-table test-vm check layers asan fuzz fuzz-smoke bench leaks install up down clean
.PHONY: FORCE harness soak fuzz-long
.SUFFIXES:

help: ## this list
	@awk -F ':.*## ' '/^[a-z_.-]+:.*## /{printf "  make %-12s %s\n", $$1, $$2}' Makefile packaging/release.mk test/suites.mk test/loop.mk packaging/client.mk

all: $B/triton ## build/triton (the default); with ARCH=aarch64, build/aarch64/triton

deps: ## install the packages that building and testing need
	packaging/deps build $(if $(CROSS),cross,test)

$B/triton: $B/triton.debug
	@$(CROSS)strip -o $@ $<

# The objects, not the archive: constructors (relro.c, libnl's like) count only when linked by name.
$B/triton.debug: $(OBJ) $B/obj/.list | $(VENDOR)
	$(call say,link,$@)
	$Q$(call LINK,$(OBJ))
	@test/elf $@

# Process 1 of `docker run --init`: a small program of its own, embedded in triton.
$B/docker-init: src/runtime/reaper_main.c | $(VENDOR)
	@mkdir -p $(@D)
	$(call say,link,$@)
	$Q$(CC) -std=gnu23 -Os $(WARN) -static -s -Wl,--gc-sections -o $@ $<

$B/obj/src/runtime/reaper.o $A/obj/src/runtime/reaper.o: $B/docker-init

# The same for system containers, with the mdata commands.
$B/triton-init: $(sort $(wildcard src/guest/*)) | $(VENDOR)
	@mkdir -p $(@D)
	$(call say,link,$@)
	$Q$(CC) -std=gnu23 -Os $(WARN) -D_GNU_SOURCE -Isrc -static -s -Wl,--gc-sections -o $@ $(filter %.c,$^)

$B/obj/src/runtime/guest.o $A/obj/src/runtime/guest.o: $B/triton-init

# Another build of the same sources, for the tests of upgrades.
build/next/triton: $(OBJ) build/obj/.version | $(VENDOR)
	@mkdir -p $(@D)
	$(call say,link,$@)
	$Q$(CC) $(CFLAGS) $(WARN) -DTRITON_VERSION='"$(VERSION).next"' -DTRITON_REVISION='"next"' -DTRITON_RECORDS=$(RECORDS) -c -o $(@D)/version.o src/base/version.c
	$Q$(call LINK,$(filter-out %/base/version.o,$(OBJ)) $(@D)/version.o)
	@strip $@

$B/libtriton.a: $(filter-out $B/obj/triton.o,$(OBJ)) $B/obj/.list
	@rm -f $@
	@$(CROSS)ar rcs $@ $(filter %.o,$^)

# Changes when a source file comes or goes, so that what was linked with a deleted one is linked again.
$B/obj/.list: FORCE
	@mkdir -p $(@D)
	@echo '$(SRC) $(UNIT)' | cmp -s - $@ || echo '$(SRC) $(UNIT)' >$@

$B/obj/%.o: %.c Makefile | $(VENDOR)
	@mkdir -p $(@D)
	$(call say,cc,$<)
	$Q$(CC) $(CFLAGS) $(WARN) $(if $(filter test/%,$<),-Itest) -c -o $@ $<

# These wait for the network or the disk; their hot loops are in src/codec and the libraries.
$(foreach folder,tool admin deploy boot check serve cloud web,$B/obj/src/$(folder)/%.o): private CFLAGS += -Os

# Optimizing the unit tests takes longer than it saves. These two warnings need the optimizer.
$(UNITS): private CFLAGS += -O0 -Wno-maybe-uninitialized -Wno-format-truncation

-include $(OBJ:.o=.d) $(UNITS:.o=.d) $(patsubst test/%.c,$B/obj/test/%.d,$(wildcard test/cluster/lib/*.c test/tracking/*.c)) $(POWER:%.c=$B/obj/%.d)

# --- third-party libraries --------------------------------------------------------------------------

$B/musl.specs:
	@packaging/deps build cross
	@packaging/foreign $(if $(filter x86_64,$(ARCH)),amd64,arm64) $B/sysroot musl-dev
	@sed 's,/usr/,$B/sysroot&,g' $(MUSL)/musl-gcc.specs >$@

.PHONY: compiler
compiler: $(GCC_FETCHED) ## fetch GCC into build/cache, for a machine that has only an older one

$(GCC_FETCHED):
	@command -v micromamba >/dev/null || \
		{ echo "triton needs $(CROSS)gcc $(GCC_MIN) or newer on PATH, or micromamba to fetch it" >&2; exit 1; }
	@rm -rf build/cache/gcc-$(ARCH)
	micromamba create -q -y -p $(abspath build/cache/gcc-$(ARCH)) --override-channels -c conda-forge \
		'gcc_impl_linux-$(ARCH:x86_%=%)>=$(GCC_MIN)'

$(VENDOR): | $(if $(CROSS),$(SPECS)) $(filter $(GCC_FETCHED),$(GCC))
	@[ -e $(SPECS) ] || { echo "triton needs musl; on Debian 12 or 13, run packaging/deps build" >&2; exit 1; }
	@vendor/fetch
	+@$(MAKE) --no-print-directory -f vendor/build.mk DIR=$B/vendor UAPI=$B/uapi CROSS=$(CROSS) CC="$(CC)" \
		CFLAGS="$(HARDEN) -ffunction-sections -fdata-sections"
	@rm -f $B/vendor/.made-*
	@touch $@

# What `triton version` says. By content: another commit compiles one file again.
$B/obj/.version: FORCE
	@mkdir -p $(@D)
	@echo '$(VERSION) $(REVISION) $(RECORDS)' | cmp -s - $@ || echo '$(VERSION) $(REVISION) $(RECORDS)' >$@

$B/obj/src/base/version.o $A/obj/src/base/version.o: $B/obj/.version
$B/obj/src/base/version.o $A/obj/src/base/version.o: \
	FLAGS += -DTRITON_VERSION='"$(VERSION)"' -DTRITON_REVISION='"$(REVISION)"' -DTRITON_RECORDS=$(RECORDS)

# The same program as a build that knows records up to % only: for upgrades from one to the other (test/cluster).
build/triton-records-%: build/triton.debug
	$Q$(CC) $(CFLAGS) -DTRITON_VERSION='"$(VERSION)"' -DTRITON_REVISION='"records $*"' -DTRITON_RECORDS=$* -c -o $@.o src/base/version.c
	$Q$(call LINK,$(filter-out build/obj/src/base/version.o,$(OBJ)) $@.o)
	@rm $@.o

build/npm/.made: vendor/npm.txt vendor/fetch-npm
	@vendor/fetch-npm
	@touch $@

build/portal.pack: packaging/portal build/npm/.made $(shell find src/web/portal)
	@packaging/portal >$@

$B/obj/src/web/assets.o $A/obj/src/web/assets.o: build/portal.pack

build/tables/zones.inc: packaging/zones /usr/share/zoneinfo/tzdata.zi
	@mkdir -p $(@D)
	@packaging/zones >$@

$B/obj/src/sched/time_zone.o $A/obj/src/sched/time_zone.o: build/tables/zones.inc
%/src/sched/time_zone.o: private FLAGS += -Ibuild/tables

build/tables/syscalls.inc: packaging/syscalls src/os/syscalls.txt vendor/SHA256SUMS | $(VENDOR)
	@mkdir -p $(@D)
	@packaging/syscalls >$@

$(foreach in,$B $A,$(in)/obj/src/os/seccomp.o $(in)/obj/test/unit/os/seccomp_test.o): build/tables/syscalls.inc
%/os/seccomp.o %/os/seccomp_test.o: private FLAGS += -Ibuild/tables

build/notices.txt: vendor/notices vendor/NOTICES.md vendor/raft-edits build/npm/.made | $(VENDOR)
	@vendor/notices >$@

$B/obj/src/tool/licenses.o $A/obj/src/tool/licenses.o: build/notices.txt

pins: ## say which third-party sources have a newer version in Debian
	@vendor/fetch --outdated

# --- tests ------------------------------------------------------------------------------------------

$B/unit: $(UNITS) $B/libtriton.a | $(VENDOR)
	$(call say,link,$@)
	$Q$(call LINK,$(UNITS) $B/obj/src/base/relro.o $B/libtriton.a)

# A data center in one process (test/sim/world.h). Its replicas are the program's, with small pieces of everything.
SIM_SMALL := -DLOG_SEGMENT_BYTES=16384 -DINFLIGHT_MAX=6 -DPACE_BURST=1 -DUNPACED_NODES=3 -DFEED_STEP_BYTES=1024 -DREPEAT_BYTES_PER_MS=5 -DCHUNK_BYTES=2048 -DSNAPSHOT_PIECE=4096 -DRESERVE_STEP=65536 -DRESERVE_LEAST=65536

# API handlers run there without other roles or a client (test/sim/year_api.c).
SIM_WRAP := -Wl,--wrap=ipc_call,--wrap=api_wait,--wrap=reply,--wrap=reply_text,--wrap=http_body

build/sim: $(SIM:%.c=build/simobj/%.o) build/libtriton.a | $(VENDOR)
	$(call say,link,$@)
	$Q$(call LINK,$(SIM_WRAP) $(filter %.o,$^) build/obj/src/base/relro.o build/libtriton.a)

build/simobj/%.o: %.c Makefile | $(VENDOR)
	@mkdir -p $(@D)
	$(call say,sim,$<)
	$Q$(CC) $(CFLAGS) $(WARN) $(SIM_SMALL) -Itest -c -o $@ $<

-include $(SIM:%.c=build/simobj/%.d)

# The same for 1,000 nodes (test/sim/large/large.h), with the program's own sizes.
SIM_LARGE := $(patsubst %.c,build/obj/%.o,$(wildcard test/sim/large/*.c))
build/sim-large: $(SIM_LARGE) build/libtriton.a | $(VENDOR)
	$(call say,link,$@)
	$Q$(call LINK,$(SIM_LARGE) build/obj/src/base/relro.o build/libtriton.a)

-include $(SIM_LARGE:.o=.d)

# What the Docker API takes, as JSON: for the test that walks it.
build/apitable: build/obj/test/apitable.o build/obj/test/unit/docker/apitable.o build/libtriton.a | $(VENDOR)
	$(call say,link,$@)
	$Q$(call LINK,$(filter %.o,$^) build/obj/src/base/relro.o build/libtriton.a)

api-table: build/unit ## write the table of endpoints and options in docs/api.md anew
	@API_TABLE=write build/unit docker/apitable/the_table >/dev/null

# The calls to the disk go through test/power/record.c.
RECORDED := open openat close write pwrite writev fsync fdatasync ftruncate fallocate renameat unlinkat mkdir replica_open db_boot_id
build/power: $(POWER:%.c=build/obj/%.o) build/libtriton.a | $(VENDOR)
	$(call say,link,$@)
	$Q$(call LINK,$(POWER:%.c=build/obj/%.o) build/obj/src/base/relro.o build/libtriton.a $(RECORDED:%=-Wl,--wrap=%))

build/bench/%: build/obj/test/bench/%.o build/libtriton.a | $(VENDOR)
	@mkdir -p $(@D)
	$(call say,link,$@)
	$Q$(call LINK,$< build/obj/src/base/relro.o build/libtriton.a)

# The harness of test/cluster: the wire, the clients, the checker of what they saw.
HARNESS := build/harness/link build/harness/clients build/harness/check build/harness/writer build/harness/barrier

.SECONDARY: $(HARNESS:build/harness/%=build/obj/test/cluster/lib/%.o)

harness: $(HARNESS) build/harness/judge build/harness/filters build/triton-records-14 build/triton-clock

# The program with a wall clock that a test sets.
build/triton-clock: build/obj/test/cluster/lib/clock.o build/triton.debug
	$Q$(call LINK,$(OBJ) $< $(foreach f,wall_ns mono_ns mono_ms boot_ms,-Xlinker --wrap=clock_$f))

build/harness/judge: $(patsubst %.c,build/obj/%.o,$(wildcard test/tracking/*.c)) build/libtriton.a | $(VENDOR)
	@mkdir -p $(@D)
	$Q$(call LINK,$(filter %.o,$^) build/obj/src/base/relro.o build/libtriton.a $$(nm $(filter %.o,$^) | sed -n 's/.* T __wrap_/-Xlinker --wrap=/p'))

build/harness/filters: build/obj/test/debian13/filters.o build/libtriton.a | $(VENDOR)
	@mkdir -p $(@D)
	$Q$(call LINK,$(filter %.o,$^) build/obj/src/base/relro.o build/libtriton.a $$(nm $(filter %.o,$^) | sed -n 's/.* T __wrap_/-Xlinker --wrap=/p'))

build/harness/clients: build/obj/test/cluster/lib/clients_ask.o build/obj/test/cluster/lib/clients_live.o

build/harness/%: build/obj/test/cluster/lib/%.o build/libtriton.a | $(VENDOR)
	@mkdir -p $(@D)
	$(call say,link,$@)
	$Q$(call LINK,$(filter %.o,$^) build/obj/src/base/relro.o build/libtriton.a)

# The same sources with clang, the host's libc and sanitizers, in build/asan: for `make asan` and the fuzzers.
ASAN_CC := clang-22
# NULL + 0 is what str_drop(STR_NONE, 0) does, and qsort(NULL, 0) what sorts an empty list; C2y says that both are fine (N3322).
SANITIZE := -fsanitize=address,undefined,fuzzer-no-link -fno-sanitize=pointer-overflow,nonnull-attribute -fno-sanitize-recover=undefined
ASAN     = -O1 $(FLAGS) -fno-omit-frame-pointer -isystem $A/vendor/include $(SANITIZE) -Wall -Wextra -Wno-sometimes-uninitialized
ASAN_LIBS := $(LIBS:build/%=$A/%)
ASAN_VENDOR := $(VENDOR:build/%=$A/%)
A_OBJ   := $(SRC:%.c=$A/obj/%.o)
A_UNITS := $(UNIT:%.c=$A/obj/%.o)
A_LINK   = $(ASAN_CC) $(SANITIZE) $(1) -o $@ $(2) -Wl,--start-group $(ASAN_LIBS) -Wl,--end-group -lpthread

# QUICK=1, for `test/run asan fuzz`: build/asan-quick takes a third of the time to build. It is not optimized and not instrumented for
# fuzzing. A null pointer is left to AddressSanitizer. On x86-64, where the types of musl and glibc agree, it is linked with the program's own, uninstrumented libraries.
ifdef QUICK
ASAN += -O0 -g1 -fno-sanitize=fuzzer-no-link,null -isystem build/vendor/include
# gold links faster, but warns of each symbol of the sanitizer's.
A_LINK += $(if $(shell command -v ld.gold),-fuse-ld=gold) 2>$@.log || { grep -v 'Cannot export local' $@.log; exit 1; }
ifeq ($(ARCH),x86_64)
ASAN_LIBS := $(LIBS)
ASAN_VENDOR := $(VENDOR)
endif
endif

# To tell the fuzzer of each comparison in a multiplication or a decompression would take most of its time.
$(VENDOR:build/%=$A/%): | $(VENDOR)
	+@$(MAKE) --no-print-directory -f vendor/build.mk DIR=$A/vendor CC=$(ASAN_CC) \
		CFLAGS="-O1 -fno-omit-frame-pointer -fsanitize=address,fuzzer-no-link -fno-sanitize-coverage=trace-cmp"
	@rm -f $A/vendor/.made-*
	@touch $@

$A/obj/%.o: %.c Makefile | $(ASAN_VENDOR)
	@mkdir -p $(@D)
	$(call say,asan,$<)
	$Q$(ASAN_CC) $(ASAN) $(if $(filter test/%,$<),-Itest) -c -o $@ $<

$A/libtriton.a: $(filter-out $A/obj/triton.o,$(A_OBJ)) build/obj/.list
	@rm -f $@
	@ar rcs $@ $(filter %.o,$^)

$A/unit: $(A_UNITS) $A/libtriton.a
	$(call say,link,$@)
	$Q$(call A_LINK,,$^)

# A fuzzer's __wrap_NAME takes the place of NAME.
$A/fuzz/%: $A/obj/test/fuzz/%.o $A/libtriton.a
	@mkdir -p $(@D)
	$(call say,link,$@)
	$Q$(call A_LINK,-fsanitize=fuzzer $$(nm $(filter %.o,$^) | sed -n 's/.* T __wrap_/-Xlinker --wrap=/p'),$(filter %.o,$^) $A/libtriton.a)

$(addprefix $A/fuzz/,api command): $A/obj/test/fuzz/parts/datacenter.o
$(addprefix $A/fuzz/,api api_body command dockerfile manifest pull seccomp unpack): $A/obj/test/fuzz/parts/text.o
$(addprefix $A/fuzz/,api command pull relay): $A/obj/test/fuzz/parts/script.o

-include $(A_OBJ:.o=.d) $(A_UNITS:.o=.d) $(FUZZ:%=$A/obj/test/fuzz/%.d) $(wildcard $A/obj/test/fuzz/parts/*.d)
.PRECIOUS: $A/obj/%.o

asan: ## the unit tests under address and undefined-behaviour sanitizers
	@TEST_LONG=1 test/run asan

# Without clang there are no fuzzers; test/fuzz/run then says that it skips them.
fuzz: $(if $(shell command -v $(ASAN_CC)),$(FUZZ:%=$A/fuzz/%)) ## build the fuzzers: build/asan/fuzz/NAME

fuzz-smoke: ## run each fuzzer over its corpus, and for a second at least
	@FUZZ_SECONDS=1 test/run fuzz

# What each has had is counted in test/fuzz/hours.
fuzz-long: fuzz ## fuzz until it is ended, at idle priority, what was fuzzed least first
	@test/fuzz/long

# All the end to end tests on Debian's own kernel under software emulation: hours; it goes on where it was ended. N=20: so many now.
test-vm: build/triton build/unit build/apitable build/next/triton ## run every end to end test in an emulated machine (cgroup v2, project quotas): N=n
	@packaging/deps test
	@test/vm/run --all $(N)

check: all asan ## sanitizers, cppcheck, layers, format, hardening and size of the program
	@test/layers
	@test/format
	@test/elf build/triton $(SIZE_MAX)
	@mkdir -p build/cppcheck
	@cppcheck -q -j2 --cppcheck-build-dir=build/cppcheck --error-exitcode=1 --inline-suppr --std=c11 \
		--enable=warning --suppressions-list=test/cppcheck --library=posix,gnu -Isrc \
		-D__$(ARCH)__ -Ddie_of_memory=abort src

soak: all harness ## clients and faults on several nodes: SEED=n MINUTES=n NODES=n
	@packaging/deps test
	@test/cluster/soak

.PHONY: year
year: all harness ## services with data through deploys, reboots and faults: SEED=n MINUTES=n
	@packaging/deps test
	@test/year/run

layers: ## check that includes point down the layers of src/LAYERS only
	@test/layers

# --- the rest ---------------------------------------------------------------------------------------

bench: build/triton build/next/triton build/bench/api build/bench/chatty build/bench/placement build/bench/fullest build/bench/writes build/bench/fill build/bench/procview build/bench/storm build/sim-large $(HARNESS) ## measure against dockerd; PARTS="life thousand" for some of it only
	@packaging/deps bench
	@test/bench/run $(PARTS)

leaks: build/triton build/bench/api ## does anything stay after 10,000 containers and 100,000 requests?
	@packaging/deps test
	@test/bench/leaks

.PHONY: pins cli-docs
cli-docs: build/triton ## write docs/cli.md from the help texts
	@packaging/reference markdown >docs/cli.md

.PHONY: screenshots
screenshots: all harness ## write docs/portal.png, and every page of the portal to build/screenshots
	@packaging/deps test screenshots
	@test/portal/screenshots
	@test/cluster/run --shard test/portal/shop.sh 1/1

up: ## install what is missing, build, start a data center of one node here
	@packaging/up

down: ## stop it again
	@packaging/down

clean: ## remove what was built; downloaded packages (build/cache) stay
	@mkdir -p build
	find build -mindepth 1 -maxdepth 1 ! -name cache -exec rm -rf {} +

include packaging/client.mk packaging/release.mk test/suites.mk test/loop.mk
