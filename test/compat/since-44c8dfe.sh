# shellcheck shell=bash
# What the fixtures have from release 0.5.0 on: removed volumes, tiers of snapshots, and a container
# and a service whose author is a user. See lib.sh.

as_sam() { client ann env DOCKER_CERT_PATH="$C/sam-home/.triton/docker/ann" docker "$@"; }

populate_authors() {
	local socket=type=bind,src=/var/run/docker.sock,dst=/docker.sock
	sign_in
	ssh-keygen -q -t ed25519 -N '' -C sam -f "$C/sam"
	cloud_post /my/users '{"login": "sam", "email": "sam@example.com"}'
	cloud_post /my/users/sam/keys "{\"key\": \"$(cat "$C/sam.pub")\"}"
	cloud_post /my/policies '{"name": "make",
		"rules": ["CAN list*, get*, createmachine and createservice everything"]}'
	cloud_post /my/roles '{"name": "makers", "members": ["sam"], "default_members": ["sam"],
		"policies": ["make"]}'
	mkdir "$C/sam-home"
	on 1 env HOME="$C/sam-home" "$TRITON" setup -y -a ann -k "$C/sam" https://10.77.0.1
	as_sam create --pull never --name agent --init -e constraint:node==n1 --mount $socket site /site /none
	as_sam service create -d --no-resolve-image --name shop_agent --init --replicas 0 \
		--constraint node.hostname==n1 --mount $socket site /site /none
}

socket_is_sams() { # CONTAINER
	local socket
	socket=/proc/$(admin state dump --json "c/ann/$(client ann docker inspect -f '{{.Id}}' "$1")" |
		jq -r '.. | .pid? // empty')/root/docker.sock
	has "$(curl -sS -m 30 --unix-socket "$socket" http://d/volumes)" '"notes"'
	has "$(curl -sS -m 30 --unix-socket "$socket" -X DELETE http://d/volumes/notes)" "user sam may not"
}

removed_state() { as_ann volume list --removed --json | jq -r ".[] | select(.name == \"$1\").state"; }

volume_fill_and_remove() { # NAME
	echo "in the removed volume" >"$C/draft"
	client ann docker volume create --label kept=too "$1"
	put_file ann base "$1" "$C/draft"
	client ann docker volume rm "$1"
	until_is 30 kept removed_state "$1"
}

populate_kept() {
	admin datacenter set keep-removed 366d
	volume_fill_and_remove drafts
	client boss docker volume create -o snapshot=366d -o keep-hourly=2 -o keep-daily=3 tiers
	populate_authors
}

records_kept() {
	admin datacenter show | awk '$1 == "keep-removed" { print $2 }'
	client boss docker volume inspect -f '{{json .Options}}' tiers
	client ann docker service inspect -f '{{.ID}}' shop_agent
}

# Pairs of a name and a document, for json_keys. The stored removed volume may have expired.
documents_kept() {
	volume_fill_and_remove scraps >/dev/null
	echo '"volume list --removed"' && as_ann volume list --removed --json
}
