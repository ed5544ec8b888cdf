# The Debian package, installed by dpkg into a root directory outside the checkout.
# nodes 0

SYSTEM=$RUN/.system

dpkg_there() {
	dpkg --root "$SYSTEM" --log /dev/null --force-script-chrootless --path-include '*' "$@"
}

package_install() {
	[ ! -e "$SYSTEM/usr/bin/triton" ] || return 0
	mkdir -p "$SYSTEM"/var/lib/dpkg/{info,updates}
	touch "$SYSTEM/var/lib/dpkg/status"
	dpkg_there --install "$(DPKG_DEB_COMPRESSOR_LEVEL=0 packaging/deb 0.0.1 "$C")"
}

test_manual_pages_and_notices() {
	local page
	package_install
	for page in "$SYSTEM"/usr/share/man/man1/*; do is "$(zcat "$page" | groff -man -z 2>&1)" ''; done
	page=$(zcat "$SYSTEM/usr/share/man/man1/triton-setup.1.gz" | groff -man -Tascii -P-cbou)
	has "$page" "triton setup -k KEY"
	has "${page#*OPTIONS}" "-a, --account LOGIN"
	cmp packaging/needrestart.conf "$SYSTEM/etc/needrestart/conf.d/triton.conf"
	grep -q BearSSL "$SYSTEM/usr/share/doc/triton/copyright"
	grep -q '^ExecStart=/usr/bin/triton serve' "$SYSTEM/usr/lib/systemd/system/triton.service"
}

completes_bash() { # WORD...
	local COMP_WORDS=("$@") COMP_CWORD=$(($# - 1))
	. "$SYSTEM/usr/share/bash-completion/completions/triton"
	_triton
	echo "${COMPREPLY[*]}"
}

completes_zsh() { # WORD...: compadd works only in the line editor, so a filter stands in for it
	zsh -fc 'compadd() { print -r -- ${(M)@:#$PREFIX*} }; words=($@) CURRENT=$# PREFIX=$@[-1]; . $0' \
		"$SYSTEM/usr/share/zsh/vendor-completions/_triton" "$@"
}

completes_fish() { # WORD...
	HOME=$C fish -c "source $SYSTEM/usr/share/fish/vendor_completions.d/triton.fish; complete -C '$*'" |
		cut -f 1
}

test_shell_completions() {
	local shell
	package_install
	for shell in bash zsh fish; do
		is "$(completes_$shell triton accou)" account $shell
		is "$(completes_$shell triton node dra)" drain $shell
		is "$(completes_$shell triton serve --name x --data-d)" --data-dir $shell
	done
}

test_it_runs_a_container_and_its_removal_keeps_the_data() {
	local data=$SYSTEM/var/lib/triton
	package_install
	NODES=1
	link_start 1 && place_create 1
	TRITON=$SYSTEM/usr/bin/triton serve_start 1 --data-dir "$data"
	busybox_image
	docker_at 1 run --rm -v kept:/v bb:1 sh -c 'echo hello >/v/file'
	node_stop 1
	has "$(dpkg_there --purge triton)" "is kept"
	[ ! -e "$SYSTEM/usr/bin/triton" ]
	serve_start 1 --data-dir "$data"
	is "$(docker_at 1 run --rm -v kept:/v bb:1 cat /v/file)" hello
}
