# shellcheck shell=bash
# nodes 0
# What runs after `triton restore`, and how the rest is shown.

no_content() { status_at 1 | jq -c '[.no_content[]]'; } # images, volumes, containers
serial() { on 1 dig -r +short -p 5353 @127.0.0.1 dc1.triton.local SOA | cut -d' ' -f3; }
waiting_for_content() { # the states of the container and of the task, and any other error
	{
		docker_at 1 inspect -f '{{.State.Status}} {{.State.Error}}' local
		docker_at 1 service ps --no-trunc -f desired-state=running --format '{{.CurrentState}} {{.Error}}' waits
	} | sed 's/ .*its content was not in the backup.*//' | paste -s -d ' '
}
failed_starts() { "$TRITON" log --run-dir "$RUN/1" | grep -c "container did not start.* bb:1"; }

test_pulled_images_return_and_the_rest_is_shown_without_content() {
	local image=127.0.0.1:5000/web missing=label=com.triton.content=missing flags=() pid
	command -v docker-registry >/dev/null || skip "there is no docker-registry"
	NODES=1 cluster_create
	printf 'version: 0.1\nstorage: { inmemory: {} }\nhttp: { addr: "127.0.0.1:5000" }\n' \
		>"$C/registry.yml"
	nsenter --net="/run/netns/$NS-1" docker-registry serve "$C/registry.yml" >/dev/null 2>&1 &
	registry=$!
	trap 'kill $registry' EXIT
	until_ok 20 on 1 curl -sf http://127.0.0.1:5000/v2/
	echo first >"$C/index.html"
	tar -c -C "$C/busybox" . -C "$C" index.html | docker_at 1 import - $image
	for verb in push rmi pull; do docker_at 1 $verb $image; done
	flags=(-d --restart always --stop-timeout 0)
	docker_at 1 run "${flags[@]}" -p 8080:80 $image httpd -f -h /
	docker_at 1 run "${flags[@]}" --name db -v data:/v bb:1 sleep 1000
	docker_at 1 create "${flags[@]:1}" --name local bb:1 sleep 1000
	docker_at 1 cp "$C/index.html" local:/secret
	docker_at 1 start local
	echo sealed | docker_at 1 secret create password -
	docker_at 1 service create -q --no-resolve-image --name waits --restart-delay 100ms --init bb:1 sleep 1000
	docker_at 1 save -o "$C/bb.tar" bb:1
	"$TRITON" backup --run-dir "$RUN/1" "$C/backup"
	docker_at 1 tag bb:1 $image # the registry's tag moves on
	docker_at 1 push $image
	pid=$(serve_pid 1)
	kill -USR1 "$pid"
	until_ok 20 test ! -e "/proc/$pid"
	node_forget 1

	mkdir "$C/1"
	"$TRITON" restore --data-dir "$C/1/data" "$C/backup"
	NAME=restored serve_start 1 --dns 127.0.0.1:5353
	! command -v dig >/dev/null || [ "$(serial)" -gt $((1 << 24)) ] || fail "the serial is $(serial)"
	refused "which is lost" docker_at 1 start db
	has "$(docker_at 1 inspect -f '{{.State.Status}}: {{.State.Error}}' db)" \
		"exited: its files were not in the backup"
	refused "its content was not in the backup" docker_at 1 run --pull never bb:1 true
	refused "its content was not in the backup" docker_at 1 save -o "$C/none.tar" bb:1
	is "$(docker_at 1 volume ls -q -f $missing)" data
	until_is 40 first on 1 curl -sf -m 1 http://10.77.0.1:8080/
	is "$(docker_at 1 images --format '{{.Repository}}' -f $missing)" bb
	until_is 40 "[1,1,1]" no_content
	has "$("$TRITON" status --run-dir "$RUN/1")" "No content   images: 1, volumes: 1"

	until_is 40 "restarting Pending" waiting_for_content
	sleep 3 # in which a retry would have failed
	is "$(failed_starts)" 1

	docker_at 1 load -i "$C/bb.tar"
	until_ok 30 docker_at 1 exec local true
	is "$(docker_at 1 exec local cat /secret)" first
	until_is 30 1/1 docker_at 1 service ls --format '{{.Replicas}}'
	docker_at 1 service create -d --no-resolve-image --name job --mode replicated-job --secret password \
		bb:1 cat /run/secrets/password
	until_is 30 sealed docker_at 1 service logs --raw job
	docker_at 1 service rm job
	docker_at 1 rm -f db
	docker_at 1 volume rm data
	is "$(no_content)" "[0,0,0]"
}
