# shellcheck shell=bash
# Small things of Docker's API on which scripts and monitors rely.

test_history_names_the_steps_that_were_built_here() {
	printf 'FROM busybox\nRUN echo kept >/note\nRUN rm /note\n' >"$TMP/Dockerfile"
	DOCKER_BUILDKIT=0 docker build -q -t steps "$TMP"
	is "$(docker run --rm "$(docker history -q steps | sed -n 2p)" cat /note)" kept
	has "$(api GET /images/steps/history | jq -c '.[2].Tags')" busybox:latest
	docker rmi steps
}

test_a_volume_on_a_file_fails_the_classic_build() {
	export DOCKER_BUILDKIT=0
	printf 'FROM busybox\nVOLUME /etc /new relative\n' >"$TMP/Dockerfile"
	docker build -q -t volumes "$TMP"
	echo 'VOLUME /bin/busybox' >>"$TMP/Dockerfile"
	refused "over existing file*/bin/busybox" docker build --force-rm "$TMP"
	docker rmi volumes
	is "$(docker ps -aq)" ""
}

test_ps_filters_by_the_source_of_a_bind() {
	docker create --name bound -v /srv/site:/site busybox true
	is "$(docker ps -a --filter volume=/srv/site --format '{{.Names}}')" bound
	is "$(docker ps -aq --filter volume=/srv)" ""
}

test_an_inherited_anonymous_volume_goes_with_its_last_user() {
	local volume
	docker create --name data -v /scratch -v named:/named busybox true
	volume=$(inspect data '{{range .Mounts}}{{println .Name}}{{end}}' | grep -v named)
	docker create --name job --volumes-from data busybox true
	docker rm -v data
	has "$(docker volume ls -q)" "$volume"
	docker rm -v job
	has_not "$(docker volume ls -q)" "$volume"
	docker volume rm named
}

test_stats_have_the_time_on_each_cpu_with_cgroup_v1() {
	docker run -d --name counted busybox sleep 100
	is "$(api GET '/containers/counted/stats?stream=0&one-shot=1' |
		jq 'if (.cpu_stats.cpu_usage.percpu_usage // [0] | add) > 0 then 1 else 2 end')" \
		"$(docker info -f '{{.CgroupVersion}}')"
}

test_refusals_name_what_works() {
	refused "inside /proc" docker create --mount type=volume,dst=/proc/sys busybox true
	refused "inside /proc" docker create --tmpfs /tmp/../proc busybox true
	docker create -v /processes busybox true
	refused "create that one first" docker create --pid container:later busybox true
	refused "name the file's directory" docker run --rm -v /etc/passwd busybox true
}

test_a_service_shows_its_networks_where_they_were_given_and_finds_long_lines() {
	local net
	found() { api GET "/services/long/logs?stdout=1&match=$1" | tr -cd 'a-z0' | tr -s 0; }
	net=$(docker network create -d overlay outer)
	trap 'docker service rm long; rm -rf "$TMP"' EXIT
	api POST /services/create -H 'Content-Type: application/json' -d '{"Name": "long",
		"Networks": [{"Target": "outer"}], "TaskTemplate": {"ContainerSpec": {"Image": "busybox",
		"Init": true, "Command": ["sh", "-c", "printf \"a%032764dneedle\\nend\\n\" 0; sleep 100"]}}}'
	is "$(api GET /services/long | jq -r '.Spec.Networks[0].Target')" "$net"
	wait_for 30 eval '[ "$(found end)" = end ]'
	is "$(found NEEDLE)" a0needle
}
