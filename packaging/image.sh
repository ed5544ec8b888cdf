# shellcheck shell=bash
# What the scripts for system images share. It sets $work, which goes at exit, and $root in it.
# The files are this machine's, or those below $IMAGE_TREE, which packaging/images sets together
# with the tree's Debian architecture, the prefix of its tools and the release.
umask 022
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
root=$work/root
stubs=$root/usr/lib
mkdir -p "$stubs" "$root/usr/share/doc"

from=${IMAGE_TREE:-}
cross=${IMAGE_CROSS:-}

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
		ldd "$@" | grep -oP '/\S+(?= \(0x)' | sort -u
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

# The tag and the label are how a data center tells whose image it has (src/tool/system_images.h).
write_image() { # NAME: $root to the standard output, as `docker save` would
	local digest tags="\"$1:latest\"${IMAGE_RELEASE:+,\"$1:bundled\"}"
	tar -C "$root" --sort=name --mtime=@0 --owner=0 --group=0 --numeric-owner -cf "$work/layer.tar" .
	digest=$(sha256sum <"$work/layer.tar")
	cat >"$work/config.json" <<-EOF
		{"architecture":"${IMAGE_ARCH:-$(dpkg --print-architecture)}","os":"linux","created":"$(date -u +%FT%TZ)",
		 "config":{"Labels":{"org.opencontainers.image.version":"${IMAGE_RELEASE:-local}"}},
		 "rootfs":{"type":"layers","diff_ids":["sha256:${digest%% *}"]}}
	EOF
	printf '[{"Config":"config.json","RepoTags":[%s],"Layers":["layer.tar"]}]\n' "$tags" \
		>"$work/manifest.json"
	tar -C "$work" -c manifest.json config.json layer.tar
}
