# The client: the commands that work over the network, for macOS (docs/setup/clients.md). Included by the
# Makefile. build/client/triton-linux is the same client for the tests.

CLIENT_MACOS := 13.0
ZIG_VERSION  := 0.15.2

# The linker drops the functions that no command reaches, with their references to other files.
CLIENT_SRC := triton.c $(filter-out \
	$(patsubst %,src/%.c,base/relro tool/import/helper tool/install/probe tool/node/recover tool/served tool/ssh tool/ssh_setup tool/object/storage_adopt), \
	$(sort $(wildcard $(patsubst %,src/%.c,portable/* base/* deploy/* tool/* tool/backup/cli tool/backup/schedule tool/backup/status \
	$(patsubst %,tool/%/*,account billing container deploy door image import install network node object project service volume) \
	$(addprefix codec/,base64 csv field hex json* logline rec source tar* text uuid) \
	$(addprefix codec/crypto/,bearkey ca_bundle der httpsig keyfile pem privkey* \
		pubkey rsa_pss seal sha256 sshwire x509*) \
	$(addprefix http/,client conn dial parse resolve_host tls* url) \
	$(addprefix model/,admin alert audit_syslog barrier op problem remedy) \
	$(addprefix model/*/,accesskey account address_use architecture authority backup* billing bucket check container \
		disk_use disks door door_dns encryption failover firewall grant group image invitation task_log listing logdest loss managers migration drbd_volume \
		node_address node_kind node_removal node_ssh object operation outgoing package pool private_ports project removed_volume room route_labels service service_progress session shutdown storage_report suspension system usage user volume_* waiting) \
	audit/line billing/calendar billing/money cluster/crc32c cluster/disk cluster/snapfile image/change \
	ipc/rundir object/s3_url os/fd os/path os/subprocess os/trust_store store/backup/backup \
	volume/sync/client volume/sync/connection volume/sync/protocol volume/sync/walk))))
CLIENT_FLAGS = -DCLIENT_BUILD=1 $(if $(filter src/portable/%,$<),,-include portable/compat.h)

# --- for Linux --------------------------------------------------------------------------------------

# Only the files that use CLIENT_BUILD or a function that compat.h replaces are compiled again.
CLIENT_REPLACED := sed -n 's/^.define \([a-z_]*(\).*/\\<\1/p' src/portable/compat.h
CLIENT_DIFFERENT := $(shell $(CLIENT_REPLACED) | grep -l -e CLIENT_BUILD -f - $(CLIENT_SRC))
CLIENT_LINUX := $(CLIENT_DIFFERENT:%.c=build/client/linux/%.o) \
	$(patsubst %.c,build/obj/%.o,$(filter-out $(CLIENT_DIFFERENT),$(CLIENT_SRC)))

harness: build/client/triton-linux

build/client/triton-linux: private LIBS := $(filter %bearssl.a %signify.a,$(LIBS))
build/client/triton-linux: $(CLIENT_LINUX)
	$(call say,link,$@)
	$Q$(call LINK,$^)

build/client/linux/%.o: %.c packaging/client.mk | $(VENDOR)
	@mkdir -p $(@D)
	$(call say,cc,$@)
	$Q$(CC) $(CFLAGS) -Og $(WARN) $(CLIENT_FLAGS) -c -o $@ $<

-include $(CLIENT_DIFFERENT:%.c=build/client/linux/%.d)

# --- for macOS --------------------------------------------------------------------------------------

# The pinned zig comes first, so that a release does not depend on what is installed.
ZIG_PINNED := build/cache/zig-$(ZIG_VERSION)/bin/zig
ZIG ?= $(or $(wildcard $(ZIG_PINNED)),$(shell command -v micromamba >/dev/null || command -v zig),$(ZIG_PINNED))
ZIG_PATH := $(or $(shell command -v $(ZIG)),$(ZIG))

# zig defines NDEBUG when it optimizes. Every Intel Mac with this macOS has SSE 4.2 and its CRC32.
DARWIN_CC = ZIG_GLOBAL_CACHE_DIR=build/client/zig ZIG_LOCAL_CACHE_DIR=build/client/zig $(ZIG_PATH) cc \
	-target $(subst arm64,aarch64,$1)-macos.$(CLIENT_MACOS) -O2 -g0 -UNDEBUG -std=gnu23 -Isrc --embed-dir=build --embed-dir=. \
	$(filter -fno-% -fstack-protector% -ftrivial-%,$(HARDEN)) $(if $(filter x86_64,$1),-mcpu=x86_64_v2+crc32)
DARWIN_BEARSSL = $(patsubst %.c,build/client/$1/bearssl/%.o,$(sort $(shell cd build/vendor/bearssl/src && echo */*.c)))
DARWIN_SIGNIFY := bcrypt_pbkdf blowfish crypto_api mod_ed25519 mod_ge25519 fe25519 sc25519 sha2

.PHONY: client
client: ## write build/client/triton-darwin-ARCH: the client for macOS
	@packaging/deps build
	@+$(MAKE) --no-print-directory $(JOBS) build/client/triton-darwin-arm64 build/client/triton-darwin-x86_64

$(ZIG_PINNED):
	@command -v micromamba >/dev/null || { echo "make client needs micromamba, or zig $(ZIG_VERSION) on PATH" >&2; exit 1; }
	@rm -rf $(@:/bin/zig=)
	micromamba create -q -y -p $(abspath $(@:/bin/zig=)) --override-channels -c conda-forge zig=$(ZIG_VERSION)

# The linker gives arm64 the ad-hoc signature without which it does not start: do not strip it later.
define darwin_rules
build/client/triton-darwin-$1: $(CLIENT_SRC:%.c=build/client/$1/%.o) \
		$(DARWIN_SIGNIFY:%=build/client/$1/signify/%.o) build/client/$1/bearssl/.made
	$$(call say,link,$$@)
	$Q$(DARWIN_CC) -s -Wl,-dead_strip,-headerpad,0x1000 -o $$@ $$(filter %.o,$$^) $$(call DARWIN_BEARSSL,$1)

build/client/$1/%.o: %.c packaging/client.mk | $(VENDOR) $(ZIG_PATH)
	@mkdir -p $$(@D)
	$$(call say,zig,$$@)
	$Q$(DARWIN_CC) $(WARN) $$(CLIENT_FLAGS) -isystem build/vendor/include -MMD -MP -MF $$(@:.o=.d) -c -o $$@ $$<

build/client/$1/src/tool/licenses.o: build/notices.txt
build/client/$1/src/base/version.o: build/obj/.version
build/client/$1/src/base/version.o: CLIENT_FLAGS += \
	-DTRITON_VERSION='"$(VERSION)"' -DTRITON_REVISION='"$(REVISION)"' -DTRITON_RECORDS=$(RECORDS)

# SHA2_SMALL leaves out aliases, which Mach-O lacks.
build/client/$1/signify/%.o: $(VENDOR) packaging/client.mk src/portable/compat.h | $(ZIG_PATH)
	@mkdir -p $$(@D)
	$Q$(DARWIN_CC) -std=gnu11 -w -DSHA2_SMALL -include portable/compat.h -include build/vendor/signify-openbsd/compat.h \
		-idirafter build/vendor/obj/signify-openbsd/compat -c -o $$@ build/vendor/signify-openbsd/$$*.c

build/client/$1/bearssl/%.o: $(VENDOR) packaging/client.mk
	@mkdir -p $$(@D)
	$Q$(DARWIN_CC) -std=gnu11 -w -Ibuild/vendor/bearssl/src -Ibuild/vendor/bearssl/inc -c -o $$@ build/vendor/bearssl/src/$$*.c

# By a second make, since the sources may not be unpacked yet when the first reads this.
build/client/$1/bearssl/.made: $(VENDOR) packaging/client.mk | $(ZIG_PATH)
	$$(call say,zig,$$(@D))
	@+$$(MAKE) -s $$(call DARWIN_BEARSSL,$1)
	@touch $$@

-include $(CLIENT_SRC:%.c=build/client/$1/%.d)
endef
$(foreach arch,arm64 x86_64,$(eval $(call darwin_rules,$(arch))))
