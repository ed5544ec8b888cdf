# shellcheck shell=bash disable=SC2016
# nodes 1
# A teacher invites a class, whose students serve themselves in the terminal and in the portal.
. test/portal/lib.sh
. test/cluster/lib/project.sh

COMPOSE=$ROOT/build/cache/compose2/bin/docker-compose

teacher() { "$TRITON" "$@" --run-dir "$RUN/1"; }

types() { # STUDENT LINES: in the folder of the project
	local home=$C/home/$1
	laptop env -C "$home/notes" -u DOCKER_CONFIG HOME="$home" PATH="$home/.local/bin:$PATH" bash -ec "$2"
}

student_create() { # STUDENT
	local home=$C/home/$1
	mkdir -p "$home"/{.ssh,.docker/cli-plugins,notes/site}
	ssh-keygen -q -t ed25519 -N '' -f "$home/.ssh/id_ed25519"
	ln -s "$COMPOSE" "$home/.docker/cli-plugins/"
	echo first >"$home/notes/site/page"
	cat >"$home/notes/compose.yaml" <<-'END'
		services:
		  app:
		    image: box
		    mem_limit: 128m
		    stop_signal: SIGKILL
		    deploy: {update_config: {monitor: 1s}}
		    volumes: [data:/data, ./site:/site]
		    command: sh -c '${FIRST:-} echo it serves $$(cat /site/page); exec sleep 9999'
		volumes:
		  data:
	END
}

test_students_join_deploy_and_restore_by_themselves() {
	local lines student
	has_browser || skip "chromium or playwright-core is missing; run packaging/deps"
	[ -x "$COMPOSE" ] || skip "no current Compose (packaging/deps test needs micromamba)"
	laptop_create
	programs_tar >"$C/box.tar"
	teacher datacenter set tenants on
	teacher billing currency EUR
	teacher package price t4-standard-128M 0.01 --from today
	lines=$(teacher account invite --uses 30 --containers 5 --memory 1g --disk 2g --addresses 1 \
		--storage 500m --objects 1000 | sed -n 's/^  //p')

	for student in ada ben cy tutor robot; do student_create $student; done
	for student in ada ben; do
		types $student "${lines/LOGIN/$student}
			docker import $C/box.tar box
			triton deploy --yes >../deploy.out"
		has "$(cat "$C/home/$student/deploy.out")" "Plan for notes in account $student"
		has "$(types $student 'triton account show')" "1, 1 of them running; limit 5" "128M; limit 1.0G"
	done

	browse class.js
	refused revoked types cy "${lines/LOGIN/cy}"
}
