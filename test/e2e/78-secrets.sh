# shellcheck shell=bash
# docker secret and docker config. Other nodes and restores are in test/cluster/300-services.sh and
# test/cluster/648-restore.sh.
. test/e2e/lib/user.sh

PASSWORD=correct-horse-battery-staple

secrets_begin() { trap secrets_end EXIT; }
secrets_end() {
	local kind
	for kind in service secret config; do docker $kind ls -q | xargs -r docker $kind rm; done
}

task_of() { docker ps -q --filter "label=com.docker.swarm.service.name=$1"; } # SERVICE
service_run() { docker service create -d --no-resolve-image --stop-grace-period 1s --init "$@"; }
update_is() { [ "$(docker service inspect -f '{{with .UpdateStatus}}{{.State}}{{end}}' "$1")" = "$2" ]; }
task_reads() { [ "$(docker exec "$(task_of "$1")" cat "${@:3}" | xargs)" = "$2" ]; } # SERVICE TEXT FILE...
revisions() { "$TRITON" state dump --json secret-data/ --run-dir "$RUN" | wc -l; }

reference_refused() { # Secret|Config ID NAME
	local reference="{\"$1ID\":\"$2\",\"$1Name\":\"$3\",\"File\":{\"Name\":\"x\"}}"
	api_refused 400 "${1,} not found" POST /services/create --json \
		"{\"TaskTemplate\":{\"ContainerSpec\":{\"Image\":\"busybox\",\"$1s\":[$reference]}}}"
}

test_a_secret_is_a_file_in_memory_and_nowhere_else() {
	local task kind id
	secrets_begin
	echo "$PASSWORD" | docker secret create -l tier=db password -
	head -c 512000 /dev/urandom | tee "$TMP/large" | docker secret create large -
	echo "port 80" | docker config create password -
	service_run --name app --read-only --secret large --config src=password,target=/etc/app.conf \
		--secret src=password,target=db/pw,uid=7,gid=100000,mode=0400 busybox sleep 1000
	barrier
	task_reads app "$PASSWORD port 80" /run/secrets/db/pw /etc/app.conf
	task=$(task_of app)
	docker exec "$task" cat /run/secrets/large | cmp - "$TMP/large"
	is "$(docker exec "$task" stat -c '%u:%g %a' /run/secrets/db/pw /etc/app.conf | xargs)" "7:100000 400 0:0 444"
	has "$(docker exec "$task" cat /proc/mounts)" " /run/secrets/db/pw tmpfs ro,"
	is "$(docker secret ls --filter label=tier=db --format '{{.Name}}')" password
	has "$(docker config inspect --pretty password)" "port 80"

	docker commit "$task" committed
	{
		docker secret inspect password
		docker service inspect app
		docker inspect "$task"
		docker export "$task"
		docker cp "$task:/run" -
		docker cp "$task:/run/secrets/db/pw" -
		docker run --rm committed sh -c 'cat /run/secrets/db/pw'
		"$TRITON" state dump --json --run-dir "$RUN"
		"$TRITON" log --run-dir "$RUN"
	} >"$TMP/shown"
	docker rmi committed
	is "$(grep -rlaF -D skip -e "$PASSWORD" -e "$(echo "$PASSWORD" | base64)" "$TMP/shown" \
		"$DATA/state" "$DATA/containers" "$DATA/fs/containers" || true)" "" "where it can be read"
	task_reads app "$PASSWORD" /run/secrets/db/pw

	is "$(as other docker secret ls -q)" ""
	for kind in Secret Config; do
		id=$(docker "${kind,}" inspect -f '{{.ID}}' password)
		reference_refused $kind "" "${id:0:8}"
		reference_refused $kind "${id:0:8}" ""
		reference_refused $kind "$id" large
		reference_refused $kind "" ""
	done
	refused "service app: secret 'password' is in use" docker secret rm password
	refused "already exists" docker secret create large "$TMP/large"
	echo >>"$TMP/large"
	refused "1 to 512000" docker secret create larger "$TMP/large"
	refused "invalid secret name" docker secret create a/b README.md
	refused "only template driver" docker config create --template-driver jinja template README.md
	refused "a mount's too" service_run --secret large --mount type=tmpfs,dst=/run/secrets/large busybox true
	refused "at most 2 MiB" service_run --secret=src=large,target={1,2,3,4,5} busybox true
	docker service rm app
	docker secret rm password large
	docker config rm password
	account_create leaver ecdsa
	setup_account leaver
	as leaver docker secret create left README.md
	"$TRITON" account remove leaver --run-dir "$RUN"
	is "$(revisions)" 0
}

deploy() { # PASSWORD CONFIG: the application starts only if both are good
	echo "$1" >"$TMP/password"
	echo "$2" >"$TMP/config"
	cat >"$TMP/stack.yaml" <<END
version: "3.8"
services:
  web:
    image: busybox
    init: true
    command: sh -c '! grep -q bad /run/secrets/password /settings && exec sleep 1000'
    secrets: [password]
    configs: [settings]
    healthcheck: {test: "true", interval: 100ms}
    deploy:
      update_config: {monitor: 300ms, failure_action: rollback}
      rollback_config: {monitor: 100ms}
  other: {image: busybox, init: true, command: sleep 1000}
secrets: {password: {file: ./password}}
configs: {settings: {file: ./config}}
END
	docker stack deploy --resolve-image never --detach -c "$TMP/stack.yaml" shop
}
web_reads() { wait_for 30 task_reads shop_web "$1" /run/secrets/password /settings; }

test_a_changed_secret_rolls_its_services_and_a_bad_one_rolls_back() {
	local tasks other
	secrets_begin
	deploy one 1
	web_reads "one 1"
	tasks=$(docker stack ps -q shop) other=$(docker service ps -q shop_other)
	deploy one 1
	is "$(docker stack ps -q shop) $(revisions)" "$tasks 2" "the same bytes change nothing"

	deploy two 2
	wait_for 30 update_is shop_web completed
	web_reads "two 2"
	deploy bad 3
	wait_for 30 update_is shop_web rollback_completed
	docker service scale -d shop_web=0
	docker service scale -d shop_web=1
	web_reads "two 2"
	docker service update -d --force --env-add A=1 shop_web
	wait_for 30 update_is shop_web completed
	web_reads "two 2"
	is "$(docker service ps -q shop_other)" "$other"

	docker service rm shop_web
	is "$(revisions)" 2 "former revisions go with their last service"
	docker stack rm shop
	is "$(docker secret ls -q)$(docker config ls -q) $(revisions)" " 0"
}

test_a_user_needs_a_right_to_use_a_secret() {
	local user=(docker --tlscert "$TMP/cert.pem" --tlskey "$TMP/ci")
	local create=(service create -d --no-resolve-image --replicas 0)
	secrets_begin
	user_create '"CAN *machine* *","CAN *service *","CAN list* *","CAN get* *"'
	echo x | docker secret create theirs -
	echo x | docker secret create ours -
	"${user[@]}" secret inspect theirs
	refused "may not usesecret" "${user[@]}" "${create[@]}" --secret ours busybox true
	refused "may not deletesecret" "${user[@]}" secret rm theirs
	signed_request POST /policies/ci '{"rules":["CAN *machine* *","CAN *service *","CAN list* *","CAN usesecret /me/secrets/ours"]}'
	"${user[@]}" "${create[@]}" --secret ours busybox true
	refused "may not usesecret" "${user[@]}" "${create[@]}" --secret theirs busybox true
	echo '{{.Task.Slot}}' | docker config create --template-driver golang page -
	docker "${create[@]}" --config page --secret ours busybox true
	signed_request POST /policies/ci '{"rules":["CAN *machine* *","CAN *service* *","CAN list* *","CAN usesecret /me/secrets/ours"]}'
	rewrite_page() {
		echo '{"version": "3.8", "configs": {"page": {"name": "page", "file": "README.md", "template_driver": "golang"}}}' |
			"${user[@]}" stack deploy -d -c - pages
	}
	rewrite_page
	docker "${create[@]}" --config page --secret theirs busybox true
	refused "may not usesecret" rewrite_page
	"$TRITON" account domain add me example.test --run-dir "$RUN"
	create+=(-l triton.http.host=example.test)
	"${user[@]}" "${create[@]}" -l triton.http.certificate=ours busybox true
	refused "may not usesecret" "${user[@]}" "${create[@]}" -l triton.http.certificate=theirs busybox true
	"$TRITON" account domain remove me example.test --run-dir "$RUN"
	user_remove
}
