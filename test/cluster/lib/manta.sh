# shellcheck shell=bash
# For tests of the object store. It has the account ann, with an RSA key that openssl can sign with.

MANTA_BIN=$ROOT/build/cache/manta/node_modules/manta/bin

key_id() { ssh-keygen -l -E md5 -f "$1" | cut -d' ' -f2 | cut -d: -f2-; } # FILE

manta_sign() { # KEY_ID_PREFIX KEY ALGORITHM: for the requests of the next five minutes
	SIGNED_AT=$(LC_ALL=C date -u '+%a, %d %b %Y %T GMT')
	SIGNATURE="Signature keyId=\"$1/keys/$(key_id "$2.pub")\",algorithm=\"$3\",signature=\"$(
		printf 'date: %s' "$SIGNED_AT" | openssl dgst -sha256 -sign "$2" | base64 -w0)\""
}

manta_begin() {
	KEY=$C/home/.ssh/id_rsa
	[ -e "$KEY" ] || { mkdir -p "${KEY%/*}" && ssh-keygen -q -t rsa -b 2048 -m PEM -N '' -f "$KEY"; }
	cp "$C/1/data/ca/cert.pem" "$C/ca.pem"
	admin storage set grace 1s >/dev/null
	admin account rm ann >/dev/null 2>&1 || true
	admin account add ann --key "$KEY.pub" >/dev/null
	manta_sign /ann "$KEY" rsa-sha256
	cd "$(mktemp -d "$C/manta.XXXXXX")" || return
}

admin() { "$TRITON" "$@" --run-dir "$RUN/${AT:-1}"; } # AT is the node, here and below
anonymous() { on "${AT:-1}" curl -sS -m 120 --noproxy '*' --cacert "$C/ca.pem" "$@"; }
manta() { # PATH ARGUMENT...
	anonymous -H "Date: $SIGNED_AT" -H "Authorization: $SIGNATURE" \
		"https://127.0.0.1:${PORT:-8444}$1" "${@:2}"
}
outcome() { manta "$@" -w '%{http_code}' | sed -z 's/^{"code":"\([^"]*\)".*\n/\1 /'; } # [CODE] STATUS
put() { until_ok 30 manta "/ann/stor/$1" -f -T "$1" "${@:2}"; } # FILE ARGUMENT...
intact() { manta "/ann/stor/${2:-$1}" -f | cmp - "$1"; }        # FILE [NAME]
random_file() { head -c "$2" /dev/urandom >"$1"; }              # FILE SIZE

m() { # TOOL ARGUMENT...: of npm's manta
	on 1 env -u SSH_AUTH_SOCK HOME="$C/home" NODE_NO_WARNINGS=1 NODE_EXTRA_CA_CERTS="$C/ca.pem" \
		NODE_OPTIONS="--require $ROOT/test/cluster/lib/removed-util.js" \
		NO_PROXY='*' no_proxy='*' MANTA_URL="https://10.77.0.${AT:-1}:8444" MANTA_USER=ann \
		MANTA_KEY_ID="$(key_id "$KEY.pub")" timeout 120 node "$MANTA_BIN/$1" "${@:2}"
}

blob_files() { find "$C"/[0-9]/data/objects/ -type f -path "$C/${1:-?}/*"; } # [NODE]
blob_count() { blob_files "$@" | wc -l; }
health() { # DEGRADED UNAVAILABLE LOST
	status_at "${AT:-1}" | sed 's/.*"degraded":\([0-9]*\),"unavailable":\([0-9]*\),"lost":\([0-9]*\).*/\1 \2 \3/'
}
