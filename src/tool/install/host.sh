# shellcheck shell=sh
# What `triton install` does on a host, as root. The program contains this file, and sends it to
# `sh -s` followed by the call of one function. It needs only a base system with systemd. A function
# that changes something runs to its end even if the connection is lost.
set -euf
trap '' HUP PIPE
umask 022
export LC_ALL=C PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin

STAGE=/usr/local/lib/triton-install # what was sent, and the old program during an upgrade
DEFAULTS=/etc/default/triton
HEALTH_SECONDS=120

fail() { echo "$*" >&2 && exit 1; }
have() { command -v "$1" >/dev/null 2>&1; }
hash_of() { sha256sum "$1" 2>/dev/null | cut -d ' ' -f 1; } # FILE
unit() { systemctl show --property "$1" --value triton.service; } # PROPERTY

# --- the flags of serve ---

flags() { [ ! -e $DEFAULTS ] || sed -n 's/^TRITON_SERVE=//p' $DEFAULTS | tail -n 1 | tr -d "\"'"; }
flag() { flags | sed -En "s/^(.* )?--$1[ =]+([^ ]+).*/\\2/p"; } # NAME
flags_without_join() { flags | sed -E 's/--(join|token)[ =]+[^ ]+ *//g; s/ +$//'; }
without_hosts() { sed -E 's/--hosts[ =]+[^ ]+ *//g'; }

# The other lines stay. They may have a proxy's password, so only root can read the file.
flags_write() { # FLAG...
	mkdir -p "${DEFAULTS%/*}"
	(
		umask 077
		[ -e $DEFAULTS ] || : >$DEFAULTS
		{ sed '/^TRITON_SERVE=/d' $DEFAULTS && echo "TRITON_SERVE=\"$*\""; } >$DEFAULTS.new
	)
	mv $DEFAULTS.new $DEFAULTS
}

begin() {
	[ -d /run/systemd/system ] ||
		fail "it does not run systemd; start \`triton serve\` there by other means"
	exec 9>/run/triton-install.lock
	if have flock && ! flock --nonblock 9; then
		echo "waiting for a step of an earlier run" >&2
		flock 9
	fi
	PREFIX=/usr/local
	case $(dpkg-query -W -f '${Status}' triton 2>/dev/null) in
	'' | *not-installed | *config-files) ;;
	*) PREFIX=/usr ;;
	esac
	PROGRAM=$PREFIX/bin/triton
	UNIT=$PREFIX/lib/systemd/system/triton.service
	DATA=$(flag data-dir) && DATA=${DATA:-/var/lib/triton}
	RUN=$(flag run-dir) && RUN=${RUN:-/run/triton}
	printf '\n%s\n' '--- triton install ---' # what came before is from the shell's startup files
}

triton() { "$PROGRAM" "$@" --run-dir "$RUN"; }
with_input() { text=$1 && shift && printf '%s\n' "$text" | triton "$@"; } # TEXT ARGUMENT...
status() { triton status --json | grep .; } # also without a quorum
unreadable_objects() { triton storage check --json | grep .; }

operator_add() { with_input "$2" account add "$1" --key - --operator; } # LOGIN KEY
owner_add() { with_input "$2" account add "$1" --key - && triton account allow "$1" unfiltered; }
account_add() { owner_add "$@" && triton account allow "$1" overcommit; }

# survey() prints the notes among its facts. They go with the node's data.
note() { [ ! -e "$DATA/ca/cert.pem" ] || echo "$1" >>"$DATA/install-notes"; } # NAME=VALUE

# --- looking ---

free_kib() { # DIRECTORY, which need not exist
	while [ ! -e "$1" ]; do set -- "$(dirname "$1")"; done
	df -Pk "$1" | awk 'NR == 2 { print $4 }'
}

# Their own commands are slow to start, so they are not asked while they are switched off.
firewall_kind() {
	if grep -qs '^ENABLED=yes' /etc/ufw/ufw.conf && have ufw && ufw status | grep -q '^Status: active'; then
		echo ufw
	elif systemctl is-active --quiet firewalld.service; then
		echo firewalld
	fi
}

survey() {
	pid=$(unit MainPID)
	case $(unit ExecStart) in
	'' | *"argv[]=$PROGRAM serve \$TRITON_SERVE ;"*) ;;
	*) fail "its triton.service does not run \`$PROGRAM serve \$TRITON_SERVE\`;" \
		"remove that unit and put its flags in $DEFAULTS, or upgrade by hand" ;;
	esac
	serve=$(cat "$RUN/serve.pid" 2>/dev/null) || serve=$pid
	[ "$serve" = "$pid" ] || ! grep -qs triton "/proc/$serve/comm" ||
		fail "triton runs there outside systemd, as process $serve; stop it (make down)"
	echo "time=$(date +%s)"
	echo "machine=$(cat /proc/sys/kernel/random/boot_id) $(readlink /proc/1/ns/pid)"
	echo "arch=$(uname -m)"
	echo "hostname=$(uname -n)"
	echo "free_kib=$(free_kib "$DATA")"
	echo "data=$DATA"
	echo "prefix=$PREFIX"
	echo "firewall=$(firewall_kind)"
	echo "peer=$(flag peer)"
	echo "hosts=$(flag hosts)"
	echo "datacenter=$(flag datacenter)"
	echo "installed=$("$PROGRAM" version 2>/dev/null)"
	echo "running=$("/proc/$pid/exe" version 2>/dev/null)"
	echo "installed_hash=$(hash_of "$PROGRAM")"
	echo "running_hash=$(hash_of "/proc/$pid/exe")"
	echo "enabled=$(unit UnitFileState)"
	echo "node=$(cat "$DATA/node" 2>/dev/null)"
	[ ! -e "$DATA/worker" ] || echo worker=yes
	[ ! -e "$DATA/ca/cert.pem" ] || echo "ca=$(tr '\n' '|' <"$DATA/ca/cert.pem")"
	for image in door backup; do
		[ ! -e "$PREFIX/lib/triton/triton-$image-$(uname -m).tar.gz" ] || echo "$image=yes"
	done
	disk_survey
	[ ! -e "$DATA/install-notes" ] || cat "$DATA/install-notes"
}

lan_survey() {
	ip -4 -oneline address show scope global | awk '{ print "address=" $4 }'
	ip -4 route show default | sed -n 's/.*via \([0-9.]*\).*/gateway=\1/p'
	ip -4 route show default | sed -n 's/.* dev \([^ ]*\).*/uplink=\1/p'
}

container_with_port() { # PORT
	timeout 10 docker --host unix:///var/run/docker.sock ps --format '{{.Names}} {{.Ports}}' 2>/dev/null |
		sed -n "s/ .*:$1->.*//p" | head -n 1 | grep .
}

port_holders() { # TCP_PORT...: prints PORT=HOLDER for those that are taken
	for port; do
		socket=$(ss -Hltnp "sport = :$port" 2>/dev/null | head -n 1)
		[ "$socket" ] || continue
		pid=${socket#*pid=}
		! grep -qs /triton "/proc/${pid%%,*}/cgroup" || continue # a door that is just closing
		holder=$(echo "$socket" | cut -s -d '"' -f 2)
		case $holder in
		docker*) holder="Docker's container $(container_with_port "$port")" || holder=Docker ;;
		esac
		echo "$port=${holder:-another program}"
	done
}

# The node binds only the address at which it is reached, so a resolver on loopback may stay.
dns_port_holder() { # PUBLIC_ADDRESS: prints the program that is in the way
	own=$(ip -o route get "$1" 2>/dev/null | sed -n 's/.* src \([^ ]*\).*/\1/p')
	ss -Hlntup 'sport = :53' 2>/dev/null | while read -r _ _ _ _ address _ users; do
		case ${address%%[%:]*} in '*' | 0.0.0.0 | "$own") ;; *) continue ;; esac
		pid=${users#*pid=}
		! grep -qs /triton "/proc/${pid%%,*}/cgroup" || continue
		echo "$users" | cut -s -d '"' -f 2 | grep . || echo another program
	done | head -n 1
}

# --- the files that were sent ---

stage_open() { rm -rf $STAGE && mkdir -p $STAGE; }
stage_remove() { rm -rf $STAGE; }

# With the package of this release in place, nothing is sent.
stage_program() { # HASH, or empty
	if [ -e $STAGE/triton.deb ]; then
		dpkg-deb --fsys-tarfile $STAGE/triton.deb | tar -xO ./usr/bin/triton >$STAGE/triton
	elif [ ! -e $STAGE/triton ]; then
		cp "$PROGRAM" $STAGE/triton
	fi
	chmod 755 $STAGE/triton
	[ -z "$1" ] || [ "$1" = "$(hash_of $STAGE/triton)" ] ||
		fail "the file for it holds another build, $($STAGE/triton version); use the files of one release"
	$STAGE/triton version
}

# shellcheck disable=SC2046
check() { $STAGE/triton check --json $(flags_without_join) "$@" || [ $? = 1 ]; } # FLAG...
probe() { $STAGE/triton install-probe "$@"; }

# The lock on the file is held for as long as the listener runs.
listener_start() { # PORT LOGIN_PID
	{ flock 9 && probe listen "$@" >&9; } 9>$STAGE/listener
}
listener_stop() {
	flock --nonblock $STAGE/listener true || kill "$(cat $STAGE/listener)"
	flock $STAGE/listener true
}

put() { # MODE FROM TO
	mkdir -p "${3%/*}"
	cp "$2" "$3.new" && chmod "$1" "$3.new" && sync "$3.new" && mv "$3.new" "$3"
}

put_images() {
	for image in door backup; do
		file=triton-$image-$(uname -m).tar.gz
		[ ! -e "$STAGE/$file" ] || put 644 "$STAGE/$file" "$PREFIX/lib/triton/$file"
	done
}

door_renew() { triton system add $STAGE/door.tar.gz >/dev/null && triton door enable >/dev/null; }

# Those of the old release must go even if no others came: the node would take them for its own.
replace_images() {
	[ $PREFIX = /usr ] || rm -rf "$PREFIX/lib/triton"
	put_images
}

# The package restarts a node that runs.
put_program() {
	if [ -e $STAGE/triton.deb ]; then
		dpkg --force-confold --install $STAGE/triton.deb >/dev/null
	elif [ $PREFIX = /usr/local ]; then
		put 755 $STAGE/triton "$PROGRAM" && put 644 $STAGE/triton.service "$UNIT" &&
			put 644 $STAGE/needrestart.conf /etc/needrestart/conf.d/triton.conf &&
			systemctl daemon-reload
	fi
}

# For a node that is stopped. The images come first, since a repeat looks only at the program.
replace_program() { replace_images && put_program; }

# --- the service ---

last_words() {
	journalctl --quiet --output cat --unit triton --since "@$began" 2>/dev/null |
		grep -v '^{' | grep -E '^triton( serve)?:' | tail -n 1 | cut -c 1-260 | grep . ||
		echo "see \`journalctl -u triton\` there"
}

# Healthy: one and the same serve has had a quorum and responding roles for three seconds. A serve
# that has ended three times is not waited for any longer.
await_health() {
	deadline=$(($(date +%s) + HEALTH_SECONDS)) restarts=$(unit NRestarts) good=0 pid=0
	while [ "$(date +%s)" -lt $deadline ] && [ "$(unit NRestarts)" -lt $((restarts + 3)) ]; do
		before=$pid pid=$(unit MainPID)
		[ "$pid" = "$before" ] && triton status >/dev/null 2>&1 && good=$((good + 1)) || good=0
		[ $good -lt "${1:-3}" ] || return 0
		sleep 1
	done
	return 1
}

# The unit is enabled last, since a start without --join would make a data center of its own.
# shellcheck disable=SC2046,SC2086
first_start() { # FLAG...
	began=$(date +%s) given=$(flags_without_join)
	systemctl stop triton.service 2>/dev/null || :
	put_program
	put_images
	case " $* " in
	*' --hosts '*) flags_write $(echo "$given" | without_hosts) "$@" ;;
	*) flags_write $given "$@" ;;
	esac
	if ! systemctl start triton.service 2>/dev/null && [ ! -e "$DATA/ca/cert.pem" ]; then
		systemctl disable --quiet --now triton.service
		flags_write $given
		fail "the node does not start: $(last_words)"
	fi
	systemctl enable --quiet triton.service
	flags_write $(flags_without_join)
	triton status >/dev/null 2>&1 || await_health 1 ||
		fail "the node is not healthy: $(last_words)"
}

# Several nodes may be needed for a quorum, so this does not wait.
start() {
	[ -e "$PROGRAM" ] && [ -e "$UNIT" ] || put_program
	systemctl enable --quiet triton.service
	systemctl start --no-block triton.service
}

await_start() {
	began=$(($(date +%s) - 60))
	await_health || fail "the node is not healthy: $(last_words)"
}

await_answer() {
	began=$(date +%s)
	until triton node list >/dev/null 2>&1; do
		[ "$(date +%s)" -lt $((began + HEALTH_SECONDS)) ] || fail "the node does not answer: $(last_words)"
		sleep 1
	done
}

# shellcheck disable=SC2046
peer_move() { # ADDRESS
	flags_write $(flags) --peer "$1"
	systemctl restart triton.service
	await_start
}

# shellcheck disable=SC2046
hosts_set() { # NAMES
	flags_write $(flags | without_hosts) --hosts "$1"
	systemctl restart triton.service
	await_start
}

recover() {
	systemctl stop triton.service
	if ! "$PROGRAM" recover --yes --data-dir "$DATA" >/dev/null; then
		systemctl start --no-block triton.service
		exit 1
	fi
	systemctl start triton.service
	await_start
}

# The signal also stops the containers and removes the networks. The data stays.
retire() {
	pid=$(unit MainPID)
	systemctl disable --quiet triton.service
	note retired=yes
	if [ "$pid" != 0 ] && kill -USR1 "$pid"; then
		while kill -0 "$pid" 2>/dev/null; do sleep 0.1; done
	fi
	systemctl stop triton.service
}

restart() { systemctl daemon-reload && systemctl restart --no-block triton.service; }

await_program() { # FILE
	deadline=$(($(date +%s) + HEALTH_SECONDS))
	while [ "$(unit Job)" ] && [ "$(date +%s)" -lt $deadline ]; do sleep 0.2; done
	await_health && [ "$(hash_of "/proc/$(unit MainPID)/exe")" = "$(hash_of "$1")" ]
}

switch_to() { # DIRECTORY
	put 755 "$1/triton" "$PROGRAM" && put 644 "$1/triton.service" "$UNIT" && restart &&
		await_program "$1/triton"
}

upgrade() {
	began=$(date +%s) old=$STAGE/old pid=$(unit MainPID)
	mkdir -p $old
	put 755 "/proc/$pid/exe" $old/triton
	cp "$UNIT" $old
	if ! put_program 2>$STAGE/errors && cmp -s "$PROGRAM" $old/triton; then
		fail "the old program keeps running: $(tail -n 2 $STAGE/errors)"
	fi
	[ "$(unit MainPID)" != "$pid" ] || restart
	if await_program $STAGE/triton; then
		replace_images
		return
	fi
	why=$(last_words)
	[ -e $STAGE/triton.service ] || cp "$UNIT" $STAGE
	switch_to $old && fail "the new program did not become healthy, so the old one runs again: $why"
	switch_to $STAGE && replace_images && return # the last node may have raised the record format
	fail "neither the new program nor the old one becomes healthy: $why"
}

# --- backups and alerts ---

# The key is in memory, and only during the call.
with_key() { # KEY_IN_BASE64 CA_IN_BASE64 [AWS_NAME=VALUE]... FUNCTION ARGUMENT...
	secrets=$(mktemp -d /run/triton-install.XXXXXX)
	trap 'rm -rf "$secrets"' EXIT
	KEY=$secrets/key
	echo "$1" | base64 -d >"$KEY"
	[ -z "$2" ] || { echo "$2" | base64 -d >"$secrets/ca" && export SSL_CERT_FILE="$secrets/ca"; }
	shift 2
	while [ "${1#AWS_}" != "$1" ]; do export "${1?}" && shift; done
	for proxy in $(grep -Eis '^(https?|no)_proxy=[^ ]*$' $DEFAULTS | tr -d "\"'"); do export "${proxy?}"; done
	PATH=$STAGE/bin:$PATH
	"$@"
}

backup_image() {
	file=triton-backup-$(uname -m).tar.gz
	if [ -e $STAGE/triton.deb ]; then
		dpkg-deb --fsys-tarfile $STAGE/triton.deb | tar -xO "./usr/lib/triton/$file"
	else
		cat "$STAGE/$file" || cat "$PREFIX/lib/triton/$file"
	fi
}

# No container can run before the state is restored, so the image's restic runs on the host, with
# the image's own loader and libraries.
stage_restic() {
	root=$STAGE/restic
	[ ! -e $STAGE/bin/restic ] || return 0
	mkdir -p $root $STAGE/bin
	if ! { backup_image | tar -xzO layer.tar | tar -xC $root; } 2>/dev/null; then
		have restic && return
		fail "it needs restic; give --from the folder with triton-backup-$(uname -m).tar.gz, or install restic there"
	fi
	loader=$(find $root -name 'ld-linux*' | head -n 1) libc=$(find $root -name libc.so.6 | head -n 1)
	printf '#!/bin/sh\nexec %s --library-path %s %s "$@"\n' "$loader" "${libc%/*}" $root/usr/bin/restic \
		>$STAGE/bin/restic
	chmod 755 $STAGE/bin/restic
}

backup_describe() { $STAGE/triton backup-describe "$1" "$KEY"; } # SOURCE

restore_state() { # SOURCE BACKUP FLAG...
	$STAGE/triton restore "$1" --key "$KEY" --backup "$2" --data-dir "$DATA" >/dev/null
	note "restored=$1"
	shift 2
	first_start "$@"
}

restore_data() { triton restore --data "$1" --key "$KEY" >/dev/null; } # SOURCE
backup_schedule() { triton backup schedule "$@" --key "$KEY" --json; } # DEST FLAG...

alert_add() { # URL NAME ACCOUNT
	with_input "$1" alert add - --name "$2" --account "$3" >/dev/null
	triton alert test "$2" --account "$3" >/dev/null && return
	triton alert remove "$2" --account "$3"
	exit 1
}

# --- ufw and firewalld ---

ufw_missing() { # all|nodes PUBLIC_PORTS PEER_PORT PEER...
	added=$(ufw show added) to=$1 public=$2 port=$3
	shift 3
	{
		if [ "$to" = all ]; then
			echo "ufw route allow in on tr+"
			echo "ufw route allow out on tr+"
		fi
		for one in $public; do echo "ufw allow $one"; done
		[ $# = 0 ] || echo "ufw allow in on triton-wg"
		for peer; do
			for tcp in "$port" 7800:7999; do
				echo "ufw allow from $peer to any port $tcp proto tcp"
			done
			for udp in "$port:$((port + 1))" 4789; do
				echo "ufw allow from $peer to any port $udp proto udp"
			done
		done
	} | grep -Fxv -e "$added" || :
}

# A reload would drop the operator's runtime rules, so each rule is added to both sets. firewall-cmd
# is slow to start, so one call takes all rules of a kind.
firewalld_want() { # KIND ZONE <VALUES
	wanted=$(cat)
	[ "$wanted" ] || return 0
	for set in --permanent ''; do
		present=$(firewall-cmd $set "--zone=$2" "--list-$1s" 2>/dev/null)
		[ "$1" = rich-rule ] || present=$(echo "$present" | tr ' ' '\n')
		options=$(echo "$wanted" | grep -Fxv -e "$present" | sed "s/.*/'--add-$1=&'/" | tr '\n' ' ')
		[ -z "$options" ] || echo "firewall-cmd $set --zone=$2 $options"
	done
}

link_of_route() { ip -o route "$@" 2>/dev/null | sed -n '1s/.* dev \([^ ]*\).*/\1/p'; } # ARGUMENT...

# A packet is judged by the zone of the link that it arrives on.
zone_of_route() { # ARGUMENT OF ip-route...
	echo "$active_zones" | awk -v link="$(link_of_route "$@")" -v found="$default_zone" '
		/^[^ ]/ { zone = $1 }
		$1 == "interfaces:" { for (i = 2; i <= NF; i++) if ($i == link) found = zone }
		END { print found }'
}

firewalld_missing() { # all|nodes PUBLIC_PORTS PEER_PORT PEER...
	to=$1 public=$2 port=$3
	shift 3
	active_zones=$(firewall-cmd --get-active-zones) default_zone=$(firewall-cmd --get-default-zone)
	[ "$to" != all ] || echo tr+ | firewalld_want interface trusted
	for zone in $({ zone_of_route show default && zone_of_route get "$laptop"; } | sort -u); do
		for one in $public; do echo "$one"; done | firewalld_want port "$zone"
	done
	for zone in $(for peer; do zone_of_route get "$peer"; done | sort -u); do
		for peer; do
			printf 'rule family="ipv4" source address="%s" port port="%s" protocol="%s" accept\n' \
				"$peer" "$port" tcp "$peer" 7800-7999 tcp \
				"$peer" "$port-$((port + 1))" udp "$peer" 4789 udp
		done | firewalld_want rich-rule "$zone"
	done
}

# Prints commands. A public port is NUMBER/PROTOCOL, and `all` admits the containers' traffic.
firewall_missing() { # LAPTOP all|nodes PUBLIC_PORTS PEER_PORT PEER...
	laptop=$1
	shift
	"$(firewall_kind)_missing" "$@"
}
firewall_open() { firewall_missing "$@" | sh -e >/dev/null; }
