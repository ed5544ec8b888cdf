# shellcheck shell=bash
# nodes 1
# Two tenants use the same bucket name, and one has a wildcard above the other's host name. Whatever
# either has or has not created, no byte and no request of one reaches the other.
# shellcheck disable=SC1091
. test/cluster/lib/shares.sh
. test/cluster/lib/s3.sh

LAB=lab.example.test

s3() { (eval "$(cat "$C/$1.keys")" && s3_curl "${@:2}"); } # LOGIN PATH ARGUMENT...
keys_of() { s3 "$1" /backups | grep -oP '(?<=<Key>)[^<]*' | xargs; }

buckets_stay_apart() {
	local login of_ann=(-H 'x-amz-expected-bucket-owner: ann') host=(-H 'Host: backups.manta.dc1.triton.local')
	cp "$C/1/data/ca/cert.pem" "$C/ca.pem"
	for login in ann bob; do operator accesskey add --account $login >"$C/$login.keys"; done
	is "$(s3 ann /backups -X PUT -H 'x-amz-acl: public-read-write')" 200
	is "$(s3 ann /backups/bait -X PUT -d bait -H 'x-amz-acl: public-read')" 200
	is "$(s3 bob /own -X PUT)" 200

	# Not even a policy that names Bob draws his requests in.
	is "$(s3 ann '/backups?policy=' -X PUT -d '{"Version": "2012-10-17", "Statement": [{"Effect": "Allow",
		"Principal": {"AWS": "arn:aws:iam::bob:root"}, "Action": "s3:*", "Resource": "arn:aws:s3:::backups*"}]}')" 204
	is "$(s3 bob /backups/dump -X PUT -d secret)" "NoSuchBucket 404"
	is "$(s3 bob /dump -X PUT -d secret "${host[@]}")" "NoSuchBucket 404"
	is "$(s3 bob '/backups/dump?uploads=' -X POST)" "NoSuchBucket 404"
	is "$(s3 bob /backups/bait) $(s3 bob /backups)" "NoSuchBucket 404 NoSuchBucket 404"
	is "$(s3 bob /backups/bait -X DELETE)" "NoSuchBucket 404"
	is "$(s3 bob /own/copy -X PUT -H 'x-amz-copy-source: backups/bait')" "NoSuchBucket 404"
	is "$(s3 bob /backups -F key=dump -F file=secret)" "InvalidArgument 400"
	is "$(keys_of ann)" bait

	is "$(s3 bob /backups -X PUT) $(s3 bob /backups/dump -X PUT -d secret)" "200 200"
	is "$(keys_of ann), $(keys_of bob)" "bait, dump"
	is "$(s3 ann /backups/dump -H 'x-amz-expected-bucket-owner: bob')" "AccessDenied 403"

	# He gets to her bucket when he asks for hers.
	is "$(s3 bob /backups/gift -X PUT -d gift "${of_ann[@]}") $(s3 bob /backups/bait "${of_ann[@]}")" "200 bait200"
	is "$(s3 bob /own/copy -X PUT -H 'x-amz-copy-source: backups/bait' -H 'x-amz-source-expected-bucket-owner: ann' -o /dev/null)" 200
	is "$(keys_of ann), $(keys_of bob)" "bait gift, dump"

	is "$(s3 bob /backups/dump -X DELETE) $(s3 bob /backups -X DELETE)" "204 204"
	is "$(s3 bob /backups/dump -X PUT -d secret) $(keys_of ann)" "NoSuchBucket 404 bait gift"
}

nobody_serves_lab() {
	until_is 10 404 code $LAB
	is "$(code $LAB / -H 'Host: LAB.example.test.:443') $(code $LAB /admin) $(code $LAB //a --path-as-is)" "404 404 404"
	is "$(code www.example.test / -H "Host: $LAB") $(code a.$LAB / -k)" "421 404"
	is "$(on 9 curl -s -o /dev/null -w '%{http_code}' -H "Host: $LAB" http://10.77.0.1/)" 404
	# With the answer to a challenge, she would get a certificate for his name.
	has "$(get 1 $LAB /.well-known/acme-challenge/token)" token.
	is "$(get 1 www.example.test)" any
}

names_stay_apart() {
	site ann any 'host=*.example.test' 'admin.host=*.example.test' admin.path=/admin
	until_is 10 any get 1 $LAB
	operator account domain add bob $LAB
	nobody_serves_lab

	site bob lab host=$LAB
	until_is 10 lab get 1 $LAB
	as bob rm -f lab
	nobody_serves_lab

	# The same holds for a wildcard that comes after the name was given.
	as ann rm -f any
	site ann any 'host=*.example.test'
	until_is 10 any get 1 www.example.test
	nobody_serves_lab

	operator account domain remove bob $LAB
	until_is 10 any get 1 $LAB
}

test_nothing_of_one_tenant_reaches_the_other() {
	shares_begin
	buckets_stay_apart
	names_stay_apart
}
