# shellcheck shell=bash
# nodes 2
# Objects whose bytes are in an external bucket: SeaweedFS or a mock, in the namespace of node 1.
# shellcheck source=/dev/null
. "$ROOT/test/cluster/lib/s3.sh"

WEED=$ROOT/build/cache/seaweedfs/bin/weed
STORE=http://10.77.0.1:8333

store() { # PATH ARGUMENT...
	anonymous -f --aws-sigv4 aws:amz:us-east-1:s3 -u weedkey:weedsecret \
		-H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' "$STORE$1" "${@:2}"
}
pieces() { store /bytes | { grep -oP '(?<=<Key>)[^<]*\d{8}' || true; }; }
piece_count() { pieces | wc -l; }
use() { # URL [SECRET]
	AWS_ACCESS_KEY_ID=weedkey AWS_SECRET_ACCESS_KEY=${2:-weedsecret} AWS_REGION=us-east-1 \
		AWS_CA_BUNDLE=${CA:-$PWD/weed.pem} admin storage set s3 "$1" 2>&1
}

store_start() {
	mkdir weed
	openssl req -x509 -newkey rsa:2048 -nodes -keyout weed.key -out weed.pem -subj /CN=localhost \
		-addext subjectAltName=DNS:localhost,IP:10.77.0.1 2>/dev/null
	echo '{"identities":[{"name":"triton","actions":["Admin"],
		"credentials":[{"accessKey":"weedkey","secretKey":"weedsecret"}]}]}' >weed.json
	# It puts sockets with fixed names into /tmp, so this directory becomes its /tmp.
	nsenter --net="/run/netns/$NS-1" unshare -m --propagation slave \
		sh -c 'mount --bind . /tmp && exec env -i -C /tmp/weed /proc/self/fd/7 "$@"' - 7<"$WEED" \
		-logdir=. server -dir=. -ip=10.77.0.1 \
		-ip.bind=0.0.0.0 -master.peers=none -master.telemetry=false -volume.max=30 \
		-master.volumeSizeLimitMB=64 -volume.minFreeSpace=0 -s3 -s3.config=../weed.json \
		-s3.port.https=8334 -s3.cert.file=../weed.pem -s3.key.file=../weed.key \
		-filer.localSocket=filer.sock -s3.localSocket=s3.sock >weed.log 2>&1 &
	weed=$!
	trap 'kill -9 $weed 2>/dev/null || true' EXIT
	until_ok 60 store /bytes -X PUT
	until_ok 60 store /bytes/foreign -T weed.json
}

test_bytes_are_kept_in_a_bucket() {
	local piece reader
	[ -x "$WEED" ] || skip "SeaweedFS is missing; run packaging/deps"
	manta_begin
	store_start
	random_file local 5000
	random_file big 5300000
	random_file even 2097152
	has "$(use $STORE/bytes wrong)" SignatureDoesNotMatch
	has "$(use $STORE/mistyped)" NoSuchBucket
	has "$(use $STORE)" "the URL must be"
	has "$(CA=$C/ca.pem use https://localhost:8334/bytes)" "certificate"
	put local

	has "$(use $STORE/bytes/dc/)" "$STORE/bytes/dc (current)"
	is "$(admin state dump | grep -c weedsecret)" 0
	AT=2 put big
	is "$(piece_count) $(blob_count) $(health)" "3 2 0 0 0"
	intact big
	manta /ann/stor/big -r 2097140-2097159 | cmp - <(tail -c +2097141 big | head -c 20)
	is "$(outcome /ann/stor/big -T even -H 'Content-MD5: AAAAAAAAAAAAAAAAAAAAAA==')" \
		"ContentMD5Mismatch 400"
	until_is 30 3 piece_count
	piece=$(pieces | sed -n 2p)

	has "$(use https://localhost:8334/bytes)" "localhost:8334/bytes (current)"
	# Either node may be the one that scrubs, so both must reach it.
	has "$(use https://10.77.0.1:8334/bytes)" "$STORE/bytes/dc (former): 1 "
	manta /ann/stor/even -f -T - <even
	admin storage scrub
	intact even
	intact local
	AT=2 intact big

	store "/bytes/$piece" >good
	{ head -c 200000 good && printf 'flipped!' && tail -c +200009 good; } >bad
	store "/bytes/$piece" -T bad
	if manta /ann/stor/big -f >got; then fail "a damaged object was served"; fi
	cmp -n "$(wc -c <got)" got big
	until_is 10 "0 0 1" health
	store "/bytes/$piece" -T good
	intact big
	has "$(admin storage scrub)" "none is short of copies"
	store "/bytes/$piece" -T bad
	store "/bytes/$(pieces | grep -v ^dc/ | sed -n 1p)" -X DELETE
	has "$(admin storage scrub)" "2 lost"
	is "$(admin storage check | xargs)" "lost /ann/stor/big lost /ann/stor/even"
	manta /ann/stor/even -f -T even
	store "/bytes/$piece" -T local # too short
	admin storage scrub
	is "$(health)" "0 0 1"
	manta /ann/stor/big -f -X DELETE
	until_is 30 2 piece_count
	store /bytes/foreign | cmp - weed.json

	kill -9 $weed
	wait $weed || true
	trap - EXIT
	outcome /ann/stor/even >read.out & # side by side, since each waits for the store
	reader=$!
	outcome /ann/stor/local -T weed.key >write.out &
	has "$(admin storage scrub 2>&1)" "1 objects were not checked"
	wait $reader $!
	is "$(cat read.out), $(cat write.out)" "ServiceUnavailable 503, ServiceUnavailable 503"
	is "$(health)" "0 0 0"
	intact local
	use off
	put big
	intact big
}

test_a_faulty_store_is_waited_out_and_open_transfers_are_limited() {
	local python=${BOTO_PYTHON:-/usr/bin/python3}
	"$python" -c 'import botocore' 2>/dev/null || skip "boto3 is missing; run packaging/deps"
	s3_begin
	printf 'Date: %s\nAuthorization: %s\n' "$SIGNED_AT" "$SIGNATURE" >signature
	s3_client "$python" "$ROOT/test/cluster/lib/bucket.py" "$TRITON" --run-dir "$RUN/1"
}
