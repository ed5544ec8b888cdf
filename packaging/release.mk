# What goes to other machines: the unit, the package, the images, the stick and a whole release.
# Included by the Makefile.

# `triton install` contains the unit and its script. A compiler cache does not see what .incbin reads.
INSTALL_TEXTS := packaging/triton.service src/tool/install/host.sh
$(foreach in,$B/obj $A/obj $(addprefix build/client/,linux arm64 x86_64),$(in)/src/tool/install/host.o): $(INSTALL_TEXTS)
%/src/tool/install/host.o: private FLAGS += -DEMBEDDED_SUM=$(firstword $(shell cat $(INSTALL_TEXTS) | cksum))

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

.PHONY: deb images
# `make deb DEB_IMAGES=` leaves them out, and then needs no mirror of Debian 13.
DEB_IMAGES ?= $(patsubst %,build/triton-%-$(ARCH).tar.gz,door backup)
deb: ## install what is missing, build, write build/triton_VERSION_ARCH.deb
	@packaging/deps build
	@+$(MAKE) --no-print-directory $(JOBS) ARCH=$(HOST) all
	@+$(if $(CROSS),$(MAKE) --no-print-directory $(JOBS) all)
	@$(if $(DEB_IMAGES),packaging/images $(ARCH) $B/triton build)
	@DEB_IMAGES="$(DEB_IMAGES)" packaging/deb $(VERSION) build $B/triton

images: ## install what is missing, build, write the images that `triton install` brings along
	@packaging/deps build
	@+$(MAKE) --no-print-directory $(JOBS) ARCH=$(HOST) all
	@+$(if $(CROSS),$(MAKE) --no-print-directory $(JOBS) all)
	@packaging/images $(ARCH) $B/triton build

.PHONY: vmm
vmm: ## install what is missing, build, write build/triton-vmm.tar.gz: qemu, for VMs
	@packaging/deps build vmm
	@+$(MAKE) --no-print-directory $(JOBS) all
	@packaging/vmm >build/triton-vmm.tar && gzip -f build/triton-vmm.tar
	@echo "Install it with: triton system add build/triton-vmm.tar.gz"

.PHONY: door
door: ## install what is missing, build, write build/triton-door.tar.gz: HAProxy, for HTTPS
	@packaging/deps build door
	@+$(MAKE) --no-print-directory $(JOBS) all
	@packaging/door >build/triton-door.tar && gzip -f build/triton-door.tar
	@echo "Install it with: triton system add build/triton-door.tar.gz"

.PHONY: backup
backup: ## install what is missing, write build/triton-backup.tar.gz: restic, for scheduled backups
	@packaging/deps backup
	@mkdir -p build
	@packaging/backup >build/triton-backup.tar && gzip -f build/triton-backup.tar
	@echo "Install it with: triton system add build/triton-backup.tar.gz"

.PHONY: usb iso usb-sources
USB_VMM ?= build/triton-vmm.tar.gz
USB_DOOR ?= build/triton-door.tar.gz
USB_BACKUP ?= build/triton-backup.tar.gz
usb: $(if $(USB_VMM),vmm) $(if $(USB_DOOR),door) $(if $(USB_BACKUP),backup) ## install what is missing, build, write build/triton-usb.img and build/triton-system.img
	@packaging/deps build usb
	@+$(MAKE) --no-print-directory $(JOBS) all
	@USB_VMM=$(USB_VMM) USB_DOOR=$(USB_DOOR) USB_BACKUP=$(USB_BACKUP) packaging/usb/image

iso: usb ## also write build/triton.iso, with the files in ISO_FILES (triton.conf, keys)
	@packaging/usb/iso build $(ISO_FILES)

# x86-64 only, like the stick.
.PHONY: dist
DIST_CLIENTS ?= $(if $(shell command -v zig || command -v micromamba),$(addprefix build/client/triton-darwin-,arm64 x86_64))
dist: ## install what is missing, build, write a release to build/dist
	@packaging/zones --current
	@+$(MAKE) --no-print-directory deb ARCH=aarch64
	@+$(MAKE) --no-print-directory deb
	@+$(MAKE) --no-print-directory -j1 iso
	@+$(if $(DIST_CLIENTS),$(MAKE) --no-print-directory $(JOBS) client,echo "The macOS clients are left out: they need zig or micromamba" >&2)
	@packaging/dist $(VERSION) $(DIST_CLIENTS)

usb-sources: usb ## download the sources of the image's Debian packages to build/usb-sources
	@packaging/usb/sources
