#!/bin/sh
# Installs a release of triton for one user, on Linux or macOS. It needs no root.
# packaging/installer fills in the two values below.
set -eu

DEFAULT_URL='@URL@'
SUMS='@SUMS@'

USAGE="usage: sh install.sh [--prefix DIRECTORY] [URL]

Downloads triton from URL, the folder of this script's release, to DIRECTORY/bin, and the
files that it brings to your servers to DIRECTORY/lib/triton. The default is ~/.local."

die() { echo "install.sh: $*" >&2 && exit 1; }
has() { command -v "$1" >/dev/null; }
sum_of() { echo "$SUMS" | awk -v file="$1" '$2 == file { print $1 }'; }

read_arguments() {
	url='' prefix=$HOME/.local
	while [ $# -gt 0 ]; do
		case $1 in
		-h | --help) echo "$USAGE" && exit 0 ;;
		--prefix=?*) prefix=${1#*=} ;;
		--prefix)
			[ "${2:-}" ] || die "--prefix needs a directory"
			prefix=$2
			shift
			;;
		http://* | https://*)
			[ -z "$url" ] || die "give only one URL"
			url=$1
			;;
		*) die "$1 is neither an option nor an http or https URL; see --help" ;;
		esac
		shift
	done
	url=${url:-$DEFAULT_URL}
	[ "$url" ] || die "give the URL of the folder that has this release: sh install.sh URL"
	url=${url%/}
}

download() { # FILE
	echo "Downloading $1"
	if has curl; then
		curl -fsSL --retry 3 -o "$work/$1" "$url/$1"
	else
		wget -q -O "$work/$1" "$url/$1"
	fi || die "cannot download $url/$1; nothing was installed"
	sum=$(if has sha256sum; then sha256sum; else shasum -a 256; fi <"$work/$1")
	[ "${sum%% *}" = "$(sum_of "$1")" ] ||
		die "$url/$1 has a wrong checksum: it is damaged or of another release; nothing was installed"
}

say_what_is_next() {
	version=$("$prefix/bin/triton" version)
	echo "Installed $version as $prefix/bin/triton."
	if [ "$(command -v triton)" != "$prefix/bin/triton" ]; then
		echo "Put it first on your PATH: export PATH=\"$prefix/bin:\$PATH\""
	fi
	echo "Then set up your servers: triton install --domain example.com root@SERVER..."
}

# Nothing runs before the last line, so a script that arrives cut short does nothing.
main() {
	read_arguments "$@"
	has curl || has wget || die "install curl or wget first"
	program=triton-$(uname -s | tr '[:upper:]' '[:lower:]')-$(uname -m)
	[ "$(sum_of "$program")" ] || die "this release has no program for $(uname -sm)"
	# The servers may have either architecture, whichever this machine has.
	for_servers=$(echo "$SUMS" | awk -v own="$program" '$2 != own && $2 !~ /darwin/ { print $2 }')

	mkdir -p "$prefix/bin" "$prefix/lib/triton" && [ -w "$prefix/bin" ] && [ -w "$prefix/lib/triton" ] ||
		die "cannot write to $prefix; name another directory with --prefix"
	prefix=$(CDPATH='' cd "$prefix" && pwd)
	work=$(mktemp -d "$prefix/lib/triton/partial.XXXXXX")
	trap 'rm -rf "$work"' EXIT
	trap 'exit 1' HUP INT TERM

	for file in $program $for_servers; do download "$file"; done
	for file in $for_servers; do mv -f "$work/$file" "$prefix/lib/triton"; done
	chmod 755 "$work/$program"
	mv -f "$work/$program" "$prefix/bin/triton"
	say_what_is_next
}

main "$@"
