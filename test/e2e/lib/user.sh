# shellcheck shell=bash
# A user "ci" of the account "me". Its client needs $TMP/cert.pem and the key $TMP/ci.

signed_request() { # METHOD PATH JSON: to CloudAPI, with the key $TMP/owner, or that of the user $SIGNER
	local date signature id key=$TMP/${SIGNER:-owner}
	date=$(LC_ALL=C date -u '+%a, %d %b %Y %T GMT')
	signature=$(printf 'date: %s' "$date" | openssl dgst -sha256 -sign "$key" | base64 -w0)
	id=/me${SIGNER:+/users/$SIGNER}/keys/$(ssh-keygen -lE md5 -f "$key.pub" | sed 's/.*MD5:\([^ ]*\).*/\1/')
	curl_as me --fail-with-body -X "$1" "https://$CLOUD_ADDR/my$2" --json "$3" -H "Date: $date" \
		-H "Authorization: Signature keyId=\"$id\",algorithm=\"ecdsa-sha256\",signature=\"$signature\""
}

user_create() { # RULES: JSON strings
	ssh-keygen -q -t ecdsa -m PEM -N '' -C owner -f "$TMP/owner"
	ssh-keygen -q -t ecdsa -m PEM -N '' -C ci -f "$TMP/ci"
	openssl req -x509 -key "$TMP/ci" -subj /CN=me -days 2 -out "$TMP/cert.pem"
	"$TRITON" key add me "$TMP/owner.pub" --run-dir "$RUN"
	signed_request POST /users '{"login":"ci","email":"ci@example.com"}'
	signed_request POST /users/ci/keys "{\"key\":\"$(cat "$TMP/ci.pub")\"}"
	signed_request POST /policies '{"name":"ci","rules":['"$1"']}'
	signed_request POST /roles '{"name":"ci","members":["ci"],"default_members":["ci"],"policies":["ci"]}'
}

user_remove() {
	signed_request DELETE /users/ci '{}'
	signed_request DELETE /roles/ci '{}'
	signed_request DELETE /policies/ci '{}'
}
