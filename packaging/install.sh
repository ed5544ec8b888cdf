#!/bin/sh
# Installs a release of triton for one user, on Linux or macOS. It needs no root.
# packaging/installer fills in the two values below.
set -eu

DEFAULT_URL='@URL@'
SUMS='@SUMS@'

USAGE="usage: sh install.sh [--prefix DIRECTORY] [URL | FOLDER]

Copies triton to DIRECTORY/bin, and the files that it brings to your servers to
DIRECTORY/lib/triton. The default is ~/.local. They come from the URL or the FOLDER of this
script's release, by default from the folder that the script is in."

die() { echo "install.sh: $*" >&2 && exit 1; }
has() { command -v "$1" >/dev/null; }
is_url() { case $1 in http://* | https://*) ;; *) return 1 ;; esac; }
sum_of() { echo "$SUMS" | awk -v file="$1" '$2 == file { print $1 }'; }

has_release() { # FOLDER
	for file in $(echo "$SUMS" | awk '{ print $2 }'); do [ -f "$1/$file" ] || return 1; done
}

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
		*)
			is_url "$1" || [ -d "$1" ] ||
				die "$1 is neither an option, nor a folder, nor an http or https URL; see --help"
			[ -z "$url" ] || die "give only one URL or folder"
			url=$1
			;;
		esac
		shift
	done
	if [ -z "$url" ] && [ -f "$0" ] && has_release "$(dirname "$0")"; then url=$(dirname "$0"); fi
	url=${url:-$DEFAULT_URL}
	[ "$url" ] || die "give the URL or the folder that has this release: sh install.sh URL"
	url=${url%/}
}

download() { # FILE
	echo "Downloading $1"
	if has curl; then
		curl -fsSL --retry 3 -o "$work/$1" "$url/$1"
	else
		wget -q -O "$work/$1" "$url/$1"
	fi
}

fetch() { # FILE
	if is_url "$url"; then
		download "$1" || die "cannot download $url/$1; nothing was installed"
	else
		cat <"$url/$1" >"$work/$1" || die "cannot copy $url/$1; nothing was installed"
	fi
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
	! is_url "$url" || has curl || has wget || die "install curl or wget first"
	program=triton-$(uname -s | tr '[:upper:]' '[:lower:]')-$(uname -m)
	[ "$(sum_of "$program")" ] || [ "$(uname -s)" != Darwin ] ||
		die "this release has no program for $(uname -sm); build it with MAC=$(uname -m)"
	[ "$(sum_of "$program")" ] || die "this release has no program for $(uname -sm)"
	# The servers may have either architecture, whichever this machine has.
	for_servers=$(echo "$SUMS" | awk -v own="$program" '$2 != own && $2 !~ /darwin/ { print $2 }')

	mkdir -p "$prefix/bin" "$prefix/lib/triton" && [ -w "$prefix/bin" ] && [ -w "$prefix/lib/triton" ] ||
		die "cannot write to $prefix; name another directory with --prefix"
	prefix=$(CDPATH='' cd "$prefix" && pwd)
	work=$(mktemp -d "$prefix/lib/triton/partial.XXXXXX")
	trap 'rm -rf "$work"' EXIT
	trap 'exit 1' HUP INT TERM

	for file in $program $for_servers; do fetch "$file"; done
	for file in $for_servers; do mv -f "$work/$file" "$prefix/lib/triton"; done
	chmod 755 "$work/$program"
	mv -f "$work/$program" "$prefix/bin/triton"
	say_what_is_next
}

main "$@"
