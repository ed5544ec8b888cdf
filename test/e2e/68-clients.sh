# shellcheck shell=bash
# Details of Docker's behaviour that other clients and real Dockerfiles rely on.

build_context() { DOCKER_BUILDKIT=0 docker build -q -t "$1" "$TMP" >/dev/null; } # TAG
build_lines() { # TAG LINE...
	printf '%s\n' "FROM busybox" "${@:2}" >"$TMP/Dockerfile"
	build_context "$1"
}

test_null_is_taken_for_any_value() {
	is "$(api_status POST '/containers/create?name=nulls' -d '{"Image":"busybox",
		"Cmd":["echo",null],"HostConfig":{"PortBindings":{"80/tcp":[null]}}}')" 201
	is "$(inspect nulls '{{json .Config.Cmd}}')" '["echo",""]'
	is "$(api_status POST /containers/nulls/update -d null)" 200
	is "$(api_status GET /containers/json -G --data-urlencode 'filters={"label":null}')" 200
	is "$(api_status POST '/commit?container=nulls&repo=nulls:1' -d $'null\n')" 201
	PATH=/usr/bin:$PATH docker commit nulls nulls:2 # Debian's client
	is "$(inspect nulls:2 '{{json .Config.Cmd}}')" '["echo",""]'
	api_refused 400 "no image specified" POST /containers/create -d null
	docker rmi nulls:1 nulls:2
}

test_upgrade_needs_no_connection_header() {
	docker run --name upgraded busybox true
	api POST '/containers/upgraded/attach?logs=1&stdout=1' -H 'Upgrade: tcp' -D "$TMP/head" ||
		true # curl waits for another response after a 101
	has "$(head -1 "$TMP/head")" "101 UPGRADED"
}

test_an_unknown_full_id_is_not_found() {
	local id
	id=$(printf 'ab%.0s' {1..32})
	api_refused 404 "No such image" GET "/images/$id/json"
	api_refused 404 "No such image" DELETE "/images/$id"
	refused "o such object" docker inspect "$id"
}

test_image_events_have_labels_and_ids() {
	local id label=run=$RANDOM$RANDOM
	build_lines labelled "LABEL $label"
	id=$(inspect labelled '{{.Id}}')
	docker save -o "$TMP/saved" labelled
	docker rmi labelled
	docker load -i "$TMP/saved"
	docker events --until "$(date +%s.%N)" -f "label=$label" \
		--format '{{.Action}} {{.Actor.ID}}' >"$TMP/events"
	is "$(cat "$TMP/events")" "$(printf "%s $id\n" create tag save untag delete load)"
	docker rmi labelled
}

test_a_variable_without_a_value_is_unset() {
	build_lines variables "ENV FROM_IMAGE=1 KEPT=2"
	env -u HOSTNAME docker run -d --name unset -e HOSTNAME -e FROM_IMAGE variables sleep 100
	has "$(inspect unset '{{json .Config.Env}}')" '"FROM_IMAGE"'
	names() { tr '\0' '\n' | cut -d= -f1 | sort | xargs; }
	is "$(docker exec unset cat /proc/1/environ | names)" "HOME KEPT PATH"
	is "$(docker exec -e KEPT unset env | names)" "HOME PATH"
	docker rm -f unset
	docker rmi variables
}

test_an_empty_command_differs_from_none() {
	local both='{{json .Config.Entrypoint}} {{json .Config.Cmd}}'
	build_lines cleared:1 'ENTRYPOINT ["echo"]' 'CMD []' 'RUN []'
	is "$(inspect cleared:1 "$both")" '["echo"] []'
	docker save -o "$TMP/saved" cleared:1
	docker rmi cleared:1
	docker load -i "$TMP/saved"
	is "$(docker run --name cleared cleared:1)" ""
	is "$(inspect cleared "$both")" '["echo"] []'
	docker commit -c 'CMD ["a"]' -c 'ENTRYPOINT ["b"]' cleared cleared:2
	is "$(inspect cleared:2 "$both")" '["b"] ["a"]'
	build_lines cleared:3 'ENTRYPOINT []'
	is "$(inspect cleared:3 "$both")" '[] null'
	docker rm cleared
	docker rmi cleared:3 cleared:2 cleared:1
}

test_a_build_copies_through_dangling_links() {
	echo x >"$TMP/file"
	tar -C "$TMP" -cf "$TMP/file.tar" file
	build_lines dangling \
		'RUN ln -s /new/a /a && ln -s ../../../new/b /tmp/b && ln -s a/../c /c && ln -s new/d /d' \
		'COPY file /a/' 'ADD file.tar /tmp/b/deep' 'COPY file /c' 'WORKDIR /d' 'COPY file .'
	is "$(docker run --rm dangling find /new -type f | sort | xargs)" \
		"/new/a/file /new/b/deep/file /new/c /new/d/file"
	docker rmi dangling
	build_lines looped 'RUN ln -s loop /loop'
	refused "too many levels" build_lines never 'FROM looped' 'COPY file /loop/'
	docker rmi looped
}

test_build_files_as_windows_saves_them() {
	local encoding
	printf '\xef\xbb\xbfDockerfile\r\n' >"$TMP/.dockerignore"
	for encoding in UTF-8 UTF-16LE UTF-16BE; do
		printf '\xef\xbb\xbfFROM busybox\r\nENV A=\xc3\xa9\r\nCOPY . /context\r\n' |
			iconv -f UTF-8 -t "$encoding" >"$TMP/Dockerfile"
		build_context windows
		is "$(docker run --rm windows sh -c 'ls -A /context; env | grep ^A=')" \
			$'.dockerignore\nA=\xc3\xa9' "$encoding"
	done
	docker rmi windows
}

test_top_takes_the_usual_ps_arguments() {
	docker run -d --name listed busybox sh -c 'tail -f /dev/null & sleep 100 & wait'
	commands() {
		api GET /containers/listed/top -G --data-urlencode "ps_args=$1" |
			jq -r '[.Processes[][-1]] | join(",")'
	}
	all_run() { [ "$(commands '-o args --sort=-args' | cut -d, -f1,2)" = "tail -f /dev/null,sleep 100" ]; }
	wait_for 10 all_run
	is "$(docker top listed waux --sort=comm | sed -n 1p | xargs)" \
		"USER PID %CPU %MEM VSZ RSS TTY STAT START TIME COMMAND"
	is "$(commands 'axf k-args' | cut -d, -f2,3)" ' \_ tail -f /dev/null, \_ sleep 100'
	is "$(commands "-p $(inspect listed '{{.State.Pid}}')")" sh
}

test_sizes_of_many_are_each_their_own() {
	local n
	docker create --name sized0 -v sized0:/v busybox true
	is "$(api GET /system/df | jq '.Volumes[] | select(.Name == "sized0").UsageData.Size')" 0
	docker rm sized0
	docker volume rm sized0
	for n in 1 2 3; do
		docker run --name "sized$n" -v "sized$n:/v" busybox \
			sh -c "head -c ${n}00 /dev/zero >/file; head -c ${n}0 /dev/zero >/v/file"
	done
	docker create --name sized4 -v sized4:/v busybox true
	api GET /system/df >"$TMP/df"
	is "$(jq -c '.Containers | sort_by(.Names) | map(.SizeRw)' "$TMP/df")" "[100,200,300,0]"
	is "$(jq -c '.Volumes | map(select(.Name | test("^sized")).UsageData.Size)' "$TMP/df")" \
		"[10,20,30,0]"
	is "$(api GET '/containers/json?size=1&limit=3' | jq -c 'map(.SizeRw)')" "[0,300,200]"
	docker rm sized{1..4}
	docker volume rm sized{1..4}
}
