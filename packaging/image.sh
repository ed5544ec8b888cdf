# shellcheck shell=bash
# What the scripts for system images share. It sets $work, which goes at exit, and $root in it.
umask 022
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
root=$work/root
stubs=$root/usr/lib
layer=$work/layer.tar

from=''       # the tree that files are taken from, if not this machine's
cross=''      # the prefix of the tools for that tree
release=local # the release that the image comes with
image_arch=${IMAGE_ARCH:-$(uname -m)}

empty_root() { rm -rf "$root" && mkdir -p "$stubs" "$root/usr/share/doc"; }
empty_root

debian_arch() { # ARCH
	case $1 in
	x86_64) echo amd64 ;;
	aarch64) echo arm64 ;;
	*) echo "$0: the architecture must be x86_64 or aarch64, not $1" >&2 && return 2 ;;
	esac
}

# ldd runs the loader, which another release or architecture rules out. A stub needs nothing.
needed_by() { # FILE
	local name library
	for name in $(readelf -d "$1" | sed -n 's/.*(NEEDED).*\[\(.*\)\]/\1/p'); do
		library=$(echo "$from"/usr/lib/*-linux-gnu/"$name")
		[ ! -e "$stubs/$name" ] && [[ $seen != *" $name "* ]] || continue
		seen+="$name "
		echo "${library#"$from"}"
		needed_by "$library"
	done
}

libraries_of() { # PROGRAM...
	local program seen=' '
	if [ -z "$from" ]; then
		packaging/libraries "$@"
		return
	fi
	for program; do
		readelf -l "$from$program" | sed -n 's/.*interpreter: \(.*\)\]/\1/p'
		needed_by "$from$program"
	done | sort -u
}

# dpkg knows a library either below /usr/lib or below /lib.
packages_of() { # FILE...: prints "PACKAGE VERSION"
	if [ "$from" ]; then
		realpath --relative-to "$from" "${@/#/$from}" |
			awk 'NR == FNR { wanted["./" $0]; next } $3 in wanted { print $1 "\t" $2 }' - "$from/files"
	else
		realpath "$@" | sed 'p; s|^/usr||' | { xargs dpkg -S 2>/dev/null || :; } |
			grep -v ^diversion | cut -d: -f1 | xargs dpkg-query -W
	fi | sort -u
}

# Writes a library in which each function that the importers take from LIBRARY traps.
stub() { # LIBRARY IMPORTER...
	set -- "${@/#/$from}"
	"${cross}nm" -Dju "${@:2}" | sort -u | grep -Fx -f <("${cross}nm" -Dj --defined-only "$1" | tr -s @) |
		awk -F @ -v map="$work/map" '
			{ print "void " $1 "(void) { __builtin_trap(); }" }
			$2 { names[$2] = names[$2] $1 ";" }
			END { print "STUB {};" >map; for (v in names) print v "{" names[v] "};" >map }
		' >"$work/stub.c"
	"${cross}gcc" -shared -nostdlib -s -Wl,--version-script="$work/map" -o "$stubs/${1##*/}" "$work/stub.c"
}

# Copies files of Debian's packages, with the programs' libraries and the licences of all.
add_files() { # PROGRAMS FILE...: the first PROGRAMS files are programs
	local files packages package
	mapfile -t files < <(LD_LIBRARY_PATH=$stubs libraries_of "${@:2:$1}" | grep -vF "$stubs")
	mapfile -t files < <(printf '%s\n' "${files[@]}" "${@:2}" | sort -u)
	(cd "$from/" && cp -L --parents "${files[@]#/}" "$root")
	packages_of "${files[@]}" >"$root/usr/share/doc/PACKAGES.txt"
	mapfile -t packages < <(cut -f 1 "$root/usr/share/doc/PACKAGES.txt" | cut -d: -f1)
	for package in "${packages[@]}"; do
		cp -L "$from/usr/share/doc/$package/copyright" "$root/usr/share/doc/$package.txt"
	done
	cp -rL "$from/usr/share/common-licenses" "$root/usr/share"
}

pack() { tar -C "$root" --sort=name --mtime=@0 --owner=0 --group=0 --numeric-owner "$@"; }

# With IMAGE_RELEASE=local, the image counts as the operator's own, which no upgrade replaces.
begin_with_layer() { # door|backup PROGRAM
	local layers program=$2
	layers=$(packaging/image-layers "$image_arch")
	cp "$layers/$1.tar" "$layer"
	# A program for another architecture cannot say its version, but build/triton has the same.
	[ "$image_arch" = "$(uname -m)" ] || program=build/triton
	release=${IMAGE_RELEASE:-$("$program" version)}
}

# The tag and the label are how a data center tells whose image it has (src/tool/image/system_images.h).
write_image() { # NAME: $layer to the standard output, as `docker save` would
	local digest tags="\"$1:latest\""
	[ "$release" = local ] || tags+=",\"$1:bundled\""
	digest=$(sha256sum <"$layer")
	cat >"$work/config.json" <<-EOF
		{"architecture":"$(debian_arch "$image_arch")","os":"linux","created":"$(date -u +%FT%TZ)",
		 "config":{"Labels":{"org.opencontainers.image.version":"$release"}},
		 "rootfs":{"type":"layers","diff_ids":["sha256:${digest%% *}"]}}
	EOF
	printf '[{"Config":"config.json","RepoTags":[%s],"Layers":["layer.tar"]}]\n' "$tags" \
		>"$work/manifest.json"
	tar -C "$work" -c manifest.json config.json layer.tar
}
