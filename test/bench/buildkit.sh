# shellcheck shell=bash
# Builds by buildx, beside dockerd's BuildKit. Read by test/bench/run.

buildkit_contexts() {
	local i
	mkdir -p "$E2E/steps" "$E2E/files"/{1..100}
	echo 'FROM busybox' >"$E2E/steps/Dockerfile"
	for i in 1 2 3 4; do
		head -c 50000 /dev/urandom >"$E2E/steps/$i"
		printf '%s\n' "ENV ROUND=$i" "COPY $i /in/" "RUN cp /in/$i /out$i" "RUN md5sum /out* >/sums" \
			"RUN rm /in/$i" >>"$E2E/steps/Dockerfile"
	done
	for i in {1..100}; do head -c 200000 /dev/urandom | split -b 2000 - "$E2E/files/$i/"; done
	printf 'FROM busybox\nCOPY . /app\n' >"$E2E/files/Dockerfile"
}

buildkit_received() { # HOST: the kB of a build's context that the engine reports
	"$1" buildx build --progress rawjson "$E2E/files" 2>&1 | jq -Rrn \
		'[inputs | fromjson? | .statuses[]? | select(.id == "transferring context:").current] | max / 1000'
}

buildx_install() {
	local buildx=$ROOT/build/cache/clients/bin/docker-buildx dir
	[ -x "$buildx" ] || { echo "bench: buildx is missing (packaging/deps test)"; return 1; }
	for dir in "$E2E/docker" "$HOME/.docker"; do
		mkdir -p "$dir/cli-plugins"
		ln -sf "$buildx" "$dir/cli-plugins/"
	done
	export BUILDX_GIT_INFO=0
}
buildx_remove() { rm "$E2E/docker/cli-plugins/docker-buildx" "$HOME/.docker/cli-plugins/docker-buildx"; }

part_buildkit() {
	local host dir rounds=${ROUNDS:-7}
	buildx_install || return 1
	buildkit_contexts
	for host in ours peer; do
		for dir in steps files; do $host buildx build -q "$E2E/$dir" >/dev/null || return 1; done
	done
	cli buildx "ours peer" "$rounds" buildx build -q --no-cache "$E2E/steps"
	cli buildx-again "ours peer" "$rounds" buildx build -q "$E2E/steps"
	cli buildx-start "ours peer" "$rounds" buildx version
	cli buildx-files "ours peer" "$rounds" buildx build -q "$E2E/files"
	put buildx-sent triton "$(buildkit_received ours)"
	put buildx-sent dockerd "$(buildkit_received peer)"
	for host in ours peer; do $host buildx prune -f >/dev/null; done
	buildx_remove
}
