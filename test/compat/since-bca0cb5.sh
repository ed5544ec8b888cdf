# shellcheck shell=bash
# What the fixtures have from release 0.3.0 on: a worker, a stack with a secret and a config, a
# door's certificate, versioned objects, a rotated CA and a snapshot of the state. See lib.sh.
# shellcheck disable=SC1091
. "$ROOT/test/cluster/lib/door.sh"

BACKUP_KEY=$RUN/.home/backup-key

worker_serve() { serve_start 2 --uid-base 99016 "$@"; }

bucket() ( # PATH [CURL FLAG...]
	. "$RUN/.home/access-key"
	on 1 curl -sSf --noproxy '*' --cacert "$C/1/data/ca/cert.pem" --aws-sigv4 aws:amz:us-east-1:s3 \
		-u "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY" -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' \
		"https://10.77.0.1:8444/vault$1" "${@:2}"
)

site() { # NAME [CURL FLAG...]: the certificate may have expired, so site_contents compares it
	on 9 curl -sfk -m 5 --noproxy '*' --connect-to ::10.77.0.1: "https://$1.example.test/" "${@:2}"
}

door_open() { admin system add "$(door_image)" && admin door enable "$@"; }

stack_deploy() {
	echo "in the secret" >"$C/word"
	echo "in the config" >"$C/settings"
	client ann docker stack deploy --detach --resolve-image never -c - shop <<END
version: "3.8"
services:
  front:
    image: site
    init: true
    command: /site /run/secrets/word /settings
    secrets: [word]
    configs: [settings]
    deploy:
      labels: {triton.http.host: front.example.test, triton.http.port: 8080}
      placement: {constraints: [node.hostname != n1]}
      restart_policy: {delay: 100ms}
  store:
    image: site
    init: true
    command: /site /data/row
    volumes: ["rows:/data"]
    deploy:
      labels: {triton.http.host: store.example.test, triton.http.port: 8080}
      placement: {constraints: [node.hostname != n2]}
      restart_policy: {delay: 100ms}
volumes: {rows: {driver: tritonnfs}}
secrets: {word: {file: $C/word}}
configs: {settings: {file: $C/settings}}
END
}

populate_stack() {
	mkdir -p "$C/site/data"
	musl-gcc -static -Os -s -o "$C/site/site" test/compat/site.c
	tar -C "$C/site" -c . | client ann docker import - site
	echo "in the shared volume" >"$C/row"
	admin account domain add ann example.test
	stack_deploy
	until_ok 20 task_of store
	client ann docker cp "$C/row" "$(task_of store):/data/"
}

task_of() { client ann docker ps -q -f "label=com.docker.swarm.service.name=shop_$1" | grep .; }

# Until then, the door answers with one of its own.
site_has_its_certificate() { # NAME
	route_answer "$1" / -o /dev/null -w '%{certs}' | grep '^Issuer:.*Pebble'
}

# The door's image is too large to be stored. Its settings and certificates stay without it.
populate_door() {
	local name
	pebble_start 10.77.0.1
	door_open --acme "$ACME" --acme-ca "$C/pebble.crt"
	for name in front store nap www; do until_ok 60 site_has_its_certificate $name; done
	site_contents >"$FIXTURES/sites"
	since_dc2e7c4 nap_sleeps
	laptop_jobs_end
	admin door disable
	docker_at 1 rmi triton-door triton-door:bundled
	until_is 60 "" find "$C"/[12]/data -name haproxy
}

populate_versions() {
	as_ann accesskey add >"$RUN/.home/access-key"
	bucket '' -X PUT
	bucket '?versioning=' -X PUT -d '<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>'
	seq 2000 | bucket /report -X PUT --data-binary @-
	bucket /report -X PUT -d second
	bucket /report -X DELETE
}

rotate_ca() {
	local who
	admin datacenter rotate
	for who in boss ann joe; do
		local home=$RUN/.home
		[ $who != joe ] || home+=/joe
		rm -r "$home/.triton/docker/${who/joe/ann}"
		on 1 env HOME="$home" "$TRITON" setup -y -a "${who/joe/ann}" -k "$C/$who" https://10.77.0.1
	done
}

fill_log_until_snapshot() {
	head -c 500000 /dev/zero >"$C/zeros"
	for _ in {1..100}; do
		! compgen -G "$C/1/data/state/log/snap*" || return 0
		docker_at 1 config create filler "$C/zeros"
		docker_at 1 config rm filler
	done
	fail "the state has no snapshot"
}

populate_services() {
	populate_versions
	fill_log_until_snapshot
	worker_serve --join 10.77.0.1:2377 --token "$(token 1 --worker)"
	populate_stack
	since_dc2e7c4 populate_unattended
	since_44c8dfe populate_kept
	since_b4716d2 populate_projects
	since_156f5c1 populate_copy
	since_156f5c1 populate_pages
	populate_door
	rotate_ca
	since_b4716d2 populate_roles
	openssl rand -hex 32 >"$BACKUP_KEY"
	admin backup --data "$C/1/backup-with-data" --key "$BACKUP_KEY"
}

records_services() {
	client ann docker stack ls --format '{{.Name}} {{.Services}}' | without_the_copy
	client ann docker service inspect shop_{front,store} | jq -c '.[] | [.ID, .Spec.Labels,
		(.Spec.TaskTemplate | .Placement.Constraints, (.ContainerSpec | .Args, .Secrets[0].SecretID))]'
	client ann docker secret ls --format '{{.ID}} {{.Name}}' | without_the_copy
	client ann docker config inspect -f '{{.ID}} {{json .Spec.Data}}' shop_settings
	client boss docker node inspect -f '{{.ID}} {{.Spec.Role}}' n2
	as_ann door status --json | jq -c '[.acme, .domains]'
	bucket '?versions=' | grep -oP '<(DeleteMarker|VersionId|Size)>[^<]*' | xargs
	openssl x509 -noout -fingerprint -sha256 -in "$C/1/data/ca/cert.pem" | cut -d= -f2
}

version_contents() {
	local id
	for id in $(bucket '?versions=' | grep -oP '<Version>.*?<VersionId>\K[^<]*'); do
		bucket "/report?versionId=$id" | sha256sum
	done
}

# What the stack serves through the door, and with which certificates.
site_contents() {
	local name
	for name in front store; do
		until_ok 40 site $name
		site $name
		site $name -o /dev/null -w '%{certs}' | openssl x509 -noout -serial
	done
	since_dc2e7c4 route_contents
}

labels() { # SOURCE TREE
	grep -rhE --include='*.[ch]' 'triton[.]|joyent[.]|LABEL_HTTP "|docker[.]s' "$1/src" |
		sed 's/^#define .*LABEL_HTTP "/"triton.http./' |
		grep -oP '"\K(com[.](triton|joyent|docker[.](swarm|stack))|triton[.](cmon|cns|http|network|placement|schedule|vm))[a-z_.-]*(?<![.])(?=")' |
		sed 's/^/label /'
}

# Pairs of a name and a document, for json_keys. The stack and the door run.
documents_services() {
	local one
	for one in 'door status' 'account domain list' 'node show n2'; do
		# shellcheck disable=SC2086
		echo "\"$one\"" && admin $one --json
	done
	echo '"backup list"' && admin backup list "$C/1/backup-with-data" --key "$BACKUP_KEY" --json
	echo '"service"' && client ann docker service inspect shop_{front,store}
	echo '"secret"' && client ann docker secret inspect shop_word
	echo '"config"' && client ann docker config inspect shop_settings
	echo '"node"' && client boss docker node inspect n1 n2
	one=$(client ann docker inspect -f '{{json .Config.Labels}}' "$(task_of front)")
	echo "\"task labels\" $one"
	echo '"task"' && client ann docker inspect --type task "$(jq -r '."com.docker.swarm.task.id"' <<<"$one")"
}
