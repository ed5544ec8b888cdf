# shellcheck shell=bash
# Debian 13's dockerd, buildx, podman and Chromium in containers of an account with the grant
# nesting. test/long/nesting runs these on this machine's kernel and on Debian's.

# shellcheck source=/dev/null
. test/e2e/55-nesting.sh

ci_begin() { # OPTION...
	[ -s build/cache/ci.tar ] || skip "test/vm/ci-image has not made the image"
	nesting_begin
	docker image inspect ci >/dev/null 2>&1 || docker import build/cache/ci.tar ci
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
	is "$(inspect $builder '{{.HostConfig.Privileged}} {{.HostConfig.UsernsMode}}')" "true "
	docker rm -f box $builder
	docker volume rm ${builder}_state
	docker rmi localhost/builder
}
