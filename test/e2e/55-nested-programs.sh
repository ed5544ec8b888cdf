# shellcheck shell=bash
# Debian 13's dockerd, buildx, podman and Chromium in containers of an account with the grant
# nesting. test/long/nesting runs these on this machine's kernel and on Debian's.

# shellcheck source=/dev/null
. test/e2e/55-nesting.sh

ci_image() {
	[ -s build/cache/ci.tar ] || skip "test/vm/ci-image has not made the image"
	docker image inspect ci >/dev/null 2>&1 || docker import build/cache/ci.tar ci
}

ci_begin() { # OPTION...
	nesting_begin
	ci_image
	box -m 2g "$@" ci
	within 'mkdir /app; cd /app; cp /bin/busybox .
		printf "%s\n" "FROM scratch" "COPY busybox /bin/sh" "COPY busybox /bin/httpd" \
			"RUN echo built >/index.html" "CMD [\"httpd\", \"-f\"]" >Dockerfile'
}
has_controllers() { [ -e /sys/fs/cgroup/cgroup.controllers ]; }
serves() { [ "$(curl -s -m 5 "http://$(docker port box 8080 | sed 's/0.0.0.0/127.0.0.1/; q')")" = built ]; }

builds_and_runs() { # COMMAND [OPTION OF run...]
	local engine=$1
	shift
	! has_controllers || set -- "$@" -m 32m --memory-swap 32m
	within "$engine build -t app /app"
	within "$engine run -d --name web -p 8080:80 $* app"
	wait_for 20 serves
	if has_controllers; then
		is "$(within "$engine exec web sh -c 'read -r x </sys/fs/cgroup/memory.max; echo \$x'")" 33554432
		exits 137 within "$engine run --rm --network none $* app sh -c 'x=x; while :; do x=\$x\$x; done'"
		serves
	fi
	within "$engine run --rm --privileged --network none $* app sh -c 'test -c /dev/fuse'"
	docker rm -fv box
}

# limit test_dockerd_builds_and_runs 600
test_dockerd_builds_and_runs() {
	ci_begin --privileged -p 8080 -v /var/lib/docker
	docker exec -d box sh -c 'dockerd >/log 2>&1'
	until_ok 60 within 'docker version >/dev/null 2>&1' || fail "$(within 'tail -n 20 /log')"
	is "$(within 'docker info -f "{{.Driver}} {{.CgroupVersion}}"')" "overlay2 2"
	has "$(within 'docker buildx build --progress plain /app 2>&1')" "RUN echo built*DONE"
	builds_and_runs docker
}

# limit test_podman_builds_and_runs 600
test_podman_builds_and_runs() {
	ci_begin --privileged -p 8080 -v /var/lib/containers
	is "$(within 'podman info -f "{{.Store.GraphDriverName}}"')" overlay
	builds_and_runs podman
}

# limit test_chromium_renders_with_its_sandbox 600
test_chromium_renders_with_its_sandbox() {
	local page='data:text/html,<body><script>document.write(6 * 7)</script>'
	set -- chromium --headless --disable-gpu --user-data-dir=/tmp/profile --dump-dom "$page"
	ci_begin --cap-add SYS_ADMIN --shm-size 512m
	refused "No usable sandbox" docker run --rm -u 1000 -e HOME=/tmp -m 2g ci "$@"
	exits 0 docker exec -u 1000 -e HOME=/tmp box "$@"
	has "$out" "</script>42"
	docker rm -f box
}

# Debian has no buildkitd, so the builder is an image that only mounts.
# limit test_buildx_gets_its_builder_container 600
test_buildx_gets_its_builder_container() {
	local builder=buildx_buildkit_ci0
	ci_begin -v /var/run/docker.sock:/var/run/docker.sock
	docker import -c 'ENTRYPOINT ["/bin/sh", "-c", "mount -t tmpfs none /tmp && echo ready && sleep 300"]' \
		"$E2E/busybox.tar" localhost/builder
	within 'docker buildx create --name ci --driver docker-container --driver-opt image=localhost/builder'
	docker exec -d box docker buildx inspect --bootstrap ci
	ready $builder
	is "$(inspect $builder '{{.HostConfig.Privileged}} {{.HostConfig.UsernsMode}}')" "true host"
	docker rm -f box $builder
	docker volume rm ${builder}_state
	docker rmi localhost/builder
}

# --- a job of GitHub Actions, run by act as docs/applications/build.md shows it ---------------------------------

ACT=build/cache/act/bin/act

act_begin() {
	[ -x $ACT ] || skip "act is not installed (packaging/deps test needs micromamba)"
	command -v redis-server >/dev/null || skip "there is no redis-server"
	ci_image
}

with_libraries() { { printf '%s\n' "$@" && "$ROOT/packaging/libraries" "$@"; } | sort -u; }

# The runner's Docker host gets the images `redis` and `tools`, since no registry has them here.
act_runs_the_job() { # OPTION OF run...
	local files client=(/usr/bin/docker /usr/libexec/docker/cli-plugins/docker-buildx)
	docker run -d --name runner "$@" -w /job ci sleep 600
	docker cp $ACT runner:/usr/local/bin/act
	docker cp test/e2e/sdk/job/. runner:/job
	until_ok 60 docker exec runner docker version || fail "$(docker logs --tail 20 docker 2>&1)"

	cp "$E2E/busybox.tar" "$TMP/redis.tar"
	with_libraries /usr/bin/redis-{server,cli} | cut -c 2- | tar -C / -rhf "$TMP/redis.tar" -T -
	docker exec -i runner docker import -c 'CMD ["redis-server", "--protected-mode", "no"]' - redis \
		<"$TMP/redis.tar"
	docker exec -i runner sh -c 'cat >/tools.tar' <"$E2E/busybox.tar"
	files=$(printf '%s\n' "${client[@]}" && docker exec -i runner sh -s "${client[@]}" <packaging/libraries)
	docker exec -i runner sh -c 'tar -C / -rhf /tools.tar -T - && docker import /tools.tar tools' <<<"$files"

	exits 0 docker exec runner act -P linux=tools --network bridge --pull=false
	has "$out" "db says 42*Job succeeded"
	is "$(docker exec runner docker ps -aq --filter name=act-)" "" "containers that act has left"
}

# limit test_act_runs_a_job_with_the_api_socket 600
test_act_runs_a_job_with_the_api_socket() {
	act_begin
	act_runs_the_job -v /var/run/docker.sock:/var/run/docker.sock
	docker rm -f runner
	docker rmi app redis tools
	docker volume rm act-toolcache
}

# limit test_act_runs_a_job_with_docker_inside 600
test_act_runs_a_job_with_docker_inside() {
	act_begin
	nesting_begin
	docker network create ci
	docker run -d --name docker --network ci --privileged -m 2g --tmpfs /run -v /var/lib/docker ci \
		dockerd -H unix:///var/run/docker.sock -H tcp://0.0.0.0:2375 --tls=false --mtu 1390
	act_runs_the_job --network ci -e DOCKER_HOST=tcp://docker:2375
	is "$(docker images -q app)" "" "the job's image outside"
	docker restart -t 0 docker
	wait_for 60 docker exec runner docker image inspect app
	docker rm -fv runner docker
	docker network rm ci
}
