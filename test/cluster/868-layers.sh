# shellcheck shell=bash
# nodes 2
# Only the layers that a node lacks travel to it.

received_kib() { on 1 ip -j -s link show e0 | jq '.[0].stats64.rx.bytes / 1024 | floor'; }

release() { # FROM TAG COMMAND: an image with one more layer, made on node 2
	docker_at 2 run --name "make-$2" -e constraint:node==n2 "$1" sh -c "$3"
	docker_at 2 commit -c 'LABEL com.docker.swarm.constraints=[]' "make-$2" "app:$2"
}
version_on_n1() { docker_at 1 run --rm -e constraint:node==n1 "app:$1" cat /version; }

test_a_release_that_differs_by_a_line_sends_only_that_layer() {
	local before sent
	release bb:1 1 'dd if=/dev/urandom of=/base bs=1M count=8; echo 1 >/version'
	is "$(version_on_n1 1)" 1
	before=$(received_kib)
	release app:1 2 'echo 2 >/version'
	is "$(version_on_n1 2)" 2
	sent=$(($(received_kib) - before))
	[ $sent -lt 1024 ] || fail "$sent KiB were sent"
	docker_at 1 save app:2 | cmp - <(docker_at 2 save app:2)
}

test_a_deploy_returns_when_its_image_is_on_two_nodes() {
	local mark=only-in-this-release
	release bb:1 fresh "echo 1 >/$mark"
	docker_at 2 service create -d --no-resolve-image --name fresh --replicas 0 app:fresh true
	[ "$(find "$C/1/data" -name $mark)" ] || fail "node 1 lacks the image"
	docker_at 2 service rm fresh
}
