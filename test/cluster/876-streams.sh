# shellcheck shell=bash
# Streams, sizes and volumes of containers on another node than the client's.

test_streams_through_another_node_block_nothing_and_end() {
	python3 -Bu test/e2e/lib/pairs.py streams bb:1 constraint:node==n2 "$RUN/1/docker.sock"
}

test_disk_usage_is_counted_on_every_node() {
	local i
	for i in 1 2 3; do
		docker_at 1 run --name "sized$i" -e "constraint:node==n$i" -v "sized$i:/v" bb:1 \
			sh -c "dd if=/dev/zero of=/f bs=${i}00 count=1; dd if=/f of=/v/f bs=$i count=1"
	done
	curl -sf -m 60 --unix-socket "$RUN/1/docker.sock" http://d/system/df >"$C/df"
	is "$(jq -c '.Containers | sort_by(.Names) | map(.SizeRw)' "$C/df")" "[100,200,300]"
	is "$(jq -c '.Volumes | map(.UsageData.Size)' "$C/df")" "[1,2,3]"
}

test_a_service_mounts_all_volumes_of_its_compose_project() {
	local name mounts=() project=com.docker.compose.project=shop
	for name in db queue uploads; do
		docker_at 1 volume create --label "$project" "$name"
		docker_at 1 run --label "$project" -v "$name:/v" bb:1 sh -c "echo $name >/v/f"
		mounts+=(-v "$name:/all/$name")
	done
	is "$(docker_at 1 run "${mounts[@]}" bb:1 sh -c 'cat /all/*/f' | xargs)" "db queue uploads"
}
