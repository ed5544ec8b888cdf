# What goes to other machines: the unit, the package, the images, the stick and a whole release.
# Included by the Makefile.

# Jobs are planned with the time zones of the machine that builds.
$B/obj/src/tool/version.o: /usr/share/zoneinfo/tzdata.zi
$B/obj/src/tool/version.o: private FLAGS += -DTRITON_TZDATA='"$(shell sed -n '1s/.* //p' /usr/share/zoneinfo/tzdata.zi)"'

install: $B/triton ## copy the program, its systemd unit and the files of `make images` to DESTDIR/PREFIX
	rm -f $(addprefix $(DESTDIR)$(PREFIX)/lib/triton/,$(notdir $(DEB_IMAGES)))
	@for image in $(DEB_IMAGES); do \
		if [ $$image -nt $B/triton ]; then \
			install -D -m 0644 -t $(DESTDIR)$(PREFIX)/lib/triton $$image || exit; \
		else \
			echo "make install: $$image is left out, since it is missing or older than $B/triton;" \
				"run \`make images install\`" >&2; \
		fi; \
	done
	install -D -m 0755 $B/triton $(DESTDIR)$(PREFIX)/bin/triton
	install -d $(DESTDIR)$(PREFIX)/lib/systemd/system
	sed 's,@PREFIX@,$(PREFIX),' packaging/triton.service >$(DESTDIR)$(PREFIX)/lib/systemd/system/triton.service

.PHONY: programs deb images image-layers door backup
# A cross-build takes its texts and its version from this machine's program.
programs:
	@packaging/deps build
	@+$(MAKE) --no-print-directory $(JOBS) ARCH=$(HOST) all
	@+$(if $(CROSS),$(MAKE) --no-print-directory $(JOBS) all)

# `make deb DEB_IMAGES=` leaves them out, and then needs no mirror of Debian 13.
DEB_IMAGES ?= $(patsubst %,build/triton-%-$(ARCH).tar.gz,door backup)
deb: programs $(if $(DEB_IMAGES),images) ## install what is missing, build, write build/triton_VERSION_ARCH.deb
	@DEB_IMAGES="$(DEB_IMAGES)" packaging/deb $(VERSION) build $B/triton

# For how many days Debian's packages are reused. Whoever asks for one image wants a security fix.
IMAGE_DAYS ?= $(if $(filter door backup,$(MAKECMDGOALS)),0,7)
images: programs ## install what is missing, build, write the images of the door and for backups
	@packaging/image-layers $(ARCH) $(IMAGE_DAYS) >/dev/null
	@packaging/images $(ARCH) $B/triton build

image-layers: ## fetch Debian's part of those images once, so that tests need no network for them
	@packaging/image-layers >/dev/null

door: ## the same images with today's Debian packages; build/triton-door.tar.gz has HAProxy
backup: ## the same; build/triton-backup.tar.gz has restic
door backup: images
	@ln -sf triton-$@-$(ARCH).tar.gz build/triton-$@.tar.gz
	@echo "Install it with: triton system add build/triton-$@.tar.gz"

.PHONY: laptop
MAC_CLIENT = $(MAC:%=build/client/triton-darwin-%)
laptop: ## install what is missing, build, write build/laptop: all that `triton install` needs; MAC=arm64 adds that client
	$(if $(filter-out arm64 x86_64,$(MAC)),$(error MAC must be arm64 or x86_64: what `uname -m` prints on the Mac))
	@packaging/deps build cross
	@+$(if $(MAC),$(MAKE) --no-print-directory $(JOBS) $(MAC_CLIENT))
	@+$(MAKE) --no-print-directory images ARCH=x86_64
	@+$(MAKE) --no-print-directory images ARCH=aarch64
	@packaging/laptop $(MAC_CLIENT)

.PHONY: vmm
vmm: programs ## install what is missing, build, write build/triton-vmm.tar.gz: qemu, for VMs
	@packaging/deps vmm
	@packaging/vmm >build/triton-vmm.tar && gzip -f build/triton-vmm.tar
	@echo "Install it with: triton system add build/triton-vmm.tar.gz"

.PHONY: usb iso usb-sources
USB_VMM ?= build/triton-vmm.tar.gz
USB_DOOR ?= build/triton-door.tar.gz
USB_BACKUP ?= build/triton-backup.tar.gz
usb: programs $(if $(USB_VMM),vmm) $(if $(USB_DOOR),door) $(if $(USB_BACKUP),backup) ## install what is missing, build, write build/triton-usb.img and build/triton-system.img
	@packaging/deps usb
	@USB_VMM=$(USB_VMM) USB_DOOR=$(USB_DOOR) USB_BACKUP=$(USB_BACKUP) packaging/usb/image

iso: usb ## also write build/triton.iso, with the files in ISO_FILES (triton.conf, keys)
	@packaging/usb/iso build $(ISO_FILES)

# x86-64 only, like the stick. The package and the stick are made in one run, so they get the same images.
.PHONY: dist
DIST_CLIENTS ?= $(if $(shell command -v zig || command -v micromamba),$(addprefix build/client/triton-darwin-,arm64 x86_64))
dist: ## install what is missing, build, write a release to build/dist
	@packaging/dist-check "$$DIST_URL"
	@packaging/zones --current
	@+$(MAKE) --no-print-directory deb ARCH=aarch64 IMAGE_DAYS=0
	@+$(MAKE) --no-print-directory programs
	@+$(MAKE) --no-print-directory -j1 deb iso IMAGE_DAYS=0
	@+$(if $(DIST_CLIENTS),$(MAKE) --no-print-directory $(JOBS) client,echo "The macOS clients are left out: they need zig or micromamba" >&2)
	@packaging/dist $(VERSION) $(DIST_CLIENTS)

usb-sources: usb ## download the sources of the image's Debian packages to build/usb-sources
	@packaging/usb/sources

.PHONY: dist-cache
dist-cache: $(VENDOR) build/npm/.made ## build/cache.tar: the source packages, to build without a network
	@vendor/pinned-files | tar -cf build/cache.tar -C "$${TRITON_CACHE:-build/cache}" --transform 's,^,cache/,' -T -
