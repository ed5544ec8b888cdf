# shellcheck shell=bash
# nodes 0
# `triton install --backup` says only what it has tried.
# shellcheck disable=SC1091,SC2154
. test/cluster/lib/life.sh

# limit test_the_key_the_credentials_and_the_owner_are_checked 500
test_the_key_the_credentials_and_the_owner_are_checked() {
	local out
	world_create 1 2
	unset AWS_DEFAULT_REGION
	export AWS_REGION=eu-central-1
	AWS_SESSION_TOKEN=t refused "a temporary key would expire" triton_install --yes --backup $BUCKET $N1
	refused "set AWS_REGION to the bucket's region" triton_install --yes --backup s3://elsewhere/triton $N1
	has "$(triton_install --yes --backup $BUCKET $N1)" "back up to $BUCKET at s3.amazonaws.com"
	grep -q '^PUT .*eu-central-1.amazonaws.com .*/triton/config' "$C/outside/log"
	has "$(triton_install --yes --backup $BUCKET $N1)" "There is nothing to do." "Keep a copy"
	refused "/etc/passwd is not the key of $BUCKET" triton_install --yes --backup $BUCKET --backup-key /etc/passwd $N1
	AWS_SECRET_ACCESS_KEY=new refused "back up to $BUCKET" triton_install --backup $BUCKET $N1
	AWS_ENDPOINT_URL=https://s3.example.org refused "back up to $BUCKET at https://s3.example.org" \
		triton_install --backup $BUCKET $N1

	cp "$LAPTOP/.triton/backup.key" "$C/backup.key"
	laptop_wipe
	refused "has the backups of another data center" triton_install --yes --backup $BUCKET --backup-key "$C/backup.key" $N2
}
