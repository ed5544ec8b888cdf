# shellcheck shell=bash
# Reads the system's Debian suite through private apt directories: nothing is installed here.
# shellcheck source=vendor/mirrors.sh
. vendor/mirrors.sh

SUITE=${USB_SUITE:-trixie}
CACHE=${TRITON_CACHE:-$PWD/build/cache}/usb-$SUITE
APT_ARCH=amd64
case ${USB_KERNEL:-stable} in # where the kernel and its firmware come from
stable) NEWEST=() ;;
backports) NEWEST=(-t "$SUITE-backports") ;;
*) echo "USB_KERNEL must be stable or backports" >&2 && exit 2 ;;
esac

apt_update() { # deb|deb-src
	local keyring=/usr/share/keyrings/debian-archive-keyring.gpg dir=$CACHE/apt mirror security
	mirror=$(debian_mirror) security=$(debian_security_mirror)
	mkdir -p "$dir"/{lists,archives}/partial
	printf "$1 [arch=$APT_ARCH signed-by=$keyring] %s %s main non-free-firmware\n" \
		"$mirror" "$SUITE" "$security" "$SUITE-security" ${NEWEST:+"$mirror" "$SUITE-backports"} >"$dir/sources.list"
	APT=(-qq -o Dir::Etc::sourcelist="$dir/sources.list" -o Dir::Etc::sourceparts=/dev/null
		-o Dir::State::lists="$dir/lists" -o Dir::State::status=/dev/null -o Dir::Cache="$dir"
		-o Dir::Cache::pkgcache=pkgcache.bin -o APT::Sandbox::User=root -o Debug::NoLocking=1
		-o APT::Architecture="$APT_ARCH" -o APT::Architectures="$APT_ARCH"
		-o Acquire::Retries=3 -o Acquire::Languages=none)
	apt-get "${APT[@]}" update --error-on=any && return
	echo "Debian $SUITE is not available from $mirror; set DEBIAN_MIRROR to a Debian mirror" >&2
	exit 77
}
