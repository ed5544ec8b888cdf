# shellcheck shell=bash disable=SC2016
# nodes 0
# Builds and compute jobs run in the account's group. All that Ann builds from has the word MARK.
# shellcheck disable=SC1091
. test/cluster/lib/groups.sh
. test/cluster/lib/project.sh

MARK=zqbuilt
BUILDX=$ROOT/build/cache/clients/bin/docker-buildx

classic() { DOCKER_BUILDKIT=0 as "$1" build "${@:2}" 2>&1; } # LOGIN ARGUMENT...
buildx() {                                                   # LOGIN ARGUMENT...
	on 1 env DOCKER_HOST=tcp://127.0.0.1:2376 DOCKER_TLS_VERIFY=1 DOCKER_CERT_PATH="$A/$1" \
		DOCKER_CONFIG="$C/config-$1" BUILDKIT_PROGRESS=plain BUILDX_GIT_INFO=0 "$BUILDX" build "${@:2}" 2>&1
}

last_start() { stat -c %y "$RUN/$1/shim"; } # NODE: a container's start and end both change that

# Both accounts copy the file `same`, and so make a layer that the other has.
builds_with_the_classic_builder() { # LOGIN WORD
	echo "$2" >word
	cat >Dockerfile <<-'END'
		FROM bb:1 AS first
		COPY same word /
		RUN cat /word /word >/twice
		FROM bb:1
		COPY same /
		RUN true
		ENV A=b
		COPY --from=first /twice /
	END
	has "$(classic "$1" -t classic .)" "Successfully tagged"
	is "$(classic "$1" -t classic . | grep -c 'Using cache')" 6
	is "$(as "$1" run --rm classic sh -c 'echo $A $(cat /twice /same)')" "b $2 $2 same"
}

builds_with_buildkit() { # LOGIN WORD
	local options=(-t modern --secret "id=word,src=word" --ssh "default=$A/$1/key.pem")
	cat >Dockerfile <<-'END'
		FROM bb:1 AS first
		COPY word /
		RUN --mount=type=secret,id=word --mount=type=ssh --mount=source=ask,target=/ask \
		    (cat /run/secrets/word; for i in 1 2; do /ask | busybox grep -ao -m1 ecdsa-sha2; done) >/seen
		ARG ROUND
		RUN --mount=type=cache,target=/cache echo $ROUND >>/cache/rounds; cat /cache/rounds >>/seen
		FROM bb:1
		COPY --from=first /word /seen /
	END
	has "$(buildx "$1" "${options[@]}" --build-arg ROUND=1 .)" "naming to"
	has "$(buildx "$1" "${options[@]}" --build-arg ROUND=2 -o type=image -o "$C/out-$1" .)" CACHED "naming to"
	is "$(as "$1" run --rm modern cat /word /seen | xargs)" "$2 $2 ecdsa-sha2 ecdsa-sha2 1 2"
	is "$(cat "$C/out-$1/word")" "$2"
}

deploys_a_folder() {
	project_begin site
	ln -s "$BUILDX" "$C/home/.docker/cli-plugins/"
	printf 'FROM bb:1\nCOPY word /\nRUN cat /word /word >/twice\n' >"$FOLDER/Dockerfile"
	echo '{services: {web: {image: site, build: ., command: sleep 600, init: true}}}' >"$FOLDER/compose.yaml"
	echo "$MARK-composed" >"$FOLDER/word"
	at_home "$ROOT/build/cache/compose2/bin/docker-compose" build
	is "$(ann run --rm site cat /twice | xargs)" "$MARK-composed $MARK-composed"
	echo "$MARK-deployed" >"$FOLDER/word"
	project_deploy
	is "$(ann exec "$(ann ps -q)" cat /twice | xargs)" "$MARK-deployed $MARK-deployed"
}

# The worker ends the step when the manager that drives it is gone.
a_step_ends_with_its_driver() {
	printf 'FROM bb:1\nRUN sleep 600\n' | classic bob - >/dev/null &
	until_is 20 1 eval 'bob ps -q | wc -l'
	kill -9 "$(role_pid 1 api)"
	wait $! || true
	until_ok 20 bob version
	until_is 20 "" bob ps -aq
}

# A drain takes the cache of one worker to the other.
builds_without_a_cache_that_is_lost() {
	local name home other
	cached() { printf 'FROM bb:1\nRUN --mount=type=cache,target=/lost echo %s >>/lost/all; cp /lost/all /\n' "$1" | classic ann -q -t cached -; }
	ann builder prune -af
	cached first
	read -r name home < <(t volume list --all --json | jq -r '.[] | select(.account == "ann" and .state == "build-cache") | "\(.name) \(.node[1:])"')
	other=$((5 - home))
	t volume move "$name" n$other --account ann
	link_down $other
	until_ok 30 eval 't volume list --all | grep unreachable'
	cached second
	is "$(ann run --rm cached cat /all)" second
}

runs_a_job() {
	local job
	cp "$A/ann/line" "$A/ann/key.pem.pub"
	cp "$A/ca.pem" "$C/ca.pem"
	manta_sign /ann "$A/ann/key.pem" ecdsa-sha256
	printf 'FROM bb:1\nRUN busybox --install -s /bin\n' | classic ann -q -t manta-job -
	echo "$MARK-input" >input
	put input
	job=$(manta /ann/jobs -f --json '{"phases":[{"type":"map","exec":"cat"},{"type":"reduce","exec":"cat"}]}' -w '%header{location}')
	printf '/ann/stor/input\n%.0s' 1 2 3 4 | manta "$job/live/in?end=true" -f --data-binary @-
	until_is 30 "done" eval 'manta "$job/live/status" | jq -r .state'
	is "$(manta "$(manta "$job/live/out" -f)" -f | uniq -c | xargs)" "4 $MARK-input"
	# A container's name tells whose queue it works off.
	is "$(ann events --since 1 --until 0s -f event=start --format '{{.Actor.Attributes.name}}' | grep ^mjob- |
		grep -e "$(head -c 8 "$C/1/data/node")" -e "$(head -c 8 "$C/4/data/node")" || true)" ""
}

test_builds_and_jobs_run_in_the_group() {
	local before began
	groups_create
	before=$(last_start 1) began=$(last_start 4)
	musl-gcc -static -o "$C/ask" "$ROOT/test/e2e/lib/ask-agent.c"
	cd "$(mktemp -d "$C/context.XXXXXX")" || return
	echo same >same
	builds_with_the_classic_builder ann "$MARK"
	builds_with_the_classic_builder bob bobs
	if [ -x "$BUILDX" ]; then
		mv "$C/ask" .
		echo "$MARK" >word && builds_with_buildkit ann "$MARK"
		echo bobs >word && builds_with_buildkit bob bobs
		deploys_a_folder
	fi
	runs_a_job
	is "$(last_start 1)" "$before"
	[[ $(last_start 4) > $began ]]
	[ "$(traces_on 2 $MARK)$(traces_on 3 $MARK)" ]
	is "$(traces_on 4 $MARK)" ""
	until_is 20 0 eval 'status_at 1 | jq ".images_short_of_copies // 0"' # Bob's second is on n1
	a_step_ends_with_its_driver
	builds_without_a_cache_that_is_lost

	t node drain n4
	refused "group default has no active" classic bob .
}
