# shellcheck shell=bash
# The gate: rights and the door's limits are judged by what a command changes. The actions of the
# routes themselves are in 25-users.sh.
. test/e2e/lib/user.sh

DEPLOY='"CAN list* and get* everything", "CAN createservice, updateservice and createimage everything",
	"CAN *machine and createvolume everything"'

on_node() { "$TRITON" "$@" --run-dir "$RUN"; }
ci() { docker --tlscert "$TMP/cert.pem" --tlskey "$TMP/ci" "$@"; }
ci_get() { curl -sS --cacert "$DATA/ca/cert.pem" --cert "$TMP/cert.pem" --key "$TMP/ci" "https://$DOCKER_ADDR$1" "${@:2}"; }
rules_set() { signed_request POST /policies/ci '{"rules":['"$1"']}' >/dev/null; }
task_of() { docker ps -q --filter "label=com.docker.swarm.service.name=$1"; } # SERVICE
tasks_run() { [ "$(task_of "$1" | wc -l)" = "$2" ]; }                         # SERVICE COUNT
routes() { curl_as me "https://$DOCKER_ADDR/triton/v1/door" | jq "${@:2}" ".routes | $1"; }
can_nest() { grep -q ' cgroup2 ' /proc/mounts; }

rights_begin() { # RULES
	user_create "$1" >/dev/null
	on_node account domain add me example.test >/dev/null
	trap rights_end EXIT
}

rights_end() {
	local kind
	for kind in service secret; do docker $kind ls -q | xargs -r docker $kind rm; done
	docker ps -aq | xargs -r docker rm -fv
	docker volume ls -q | xargs -r docker volume rm
	on_node account domain remove me example.test
	on_node account deny me nesting
	user_remove
	on_node key rm me "$(ssh-keygen -lf "$TMP/owner.pub" | cut -d' ' -f2)"
} >/dev/null

test_every_front_end_is_known() { python3 test/e2e/lib/rights.py known; }

firm_remove() {
	local firm=(docker --tlscert "$TMP/owner.pem" --tlskey "$TMP/owner")
	"${firm[@]}" service ls -q | xargs -r "${firm[@]}" service rm
	"${firm[@]}" ps -aq | xargs -r "${firm[@]}" rm -fv
	on_node account rm firm
} >/dev/null

firm_add() {
	local name
	for name in owner ci peer; do
		ssh-keygen -q -t ecdsa -m PEM -N '' -C $name -f "$TMP/$name"
		openssl req -x509 -key "$TMP/$name" -subj /CN=firm -days 2 -out "$TMP/$name.pem"
	done
	on_node account add firm --key "$TMP/owner.pub"
	trap firm_remove EXIT
	on_node account domain add firm firm.test
	busybox_tar | docker --tlscert "$TMP/owner.pem" --tlskey "$TMP/owner" import -c 'CMD ["true"]' - box
}

# RIGHTS_SEED draws other roles and requests.
# limit test_drawn_roles_allow_exactly_their_effects 240
test_drawn_roles_allow_exactly_their_effects() {
	local nests=
	firm_add
	! can_nest || nests=$(on_node account allow firm nesting)
	TMP=$TMP NESTS=$nests python3 test/e2e/lib/rights.py draw "${RIGHTS_SEED:-1}" "$(size_for_run 10 60)"
}

pairs_draw() { TMP=$TMP python3 -B test/e2e/lib/rights_pairs.py "${RIGHTS_SEED:-1}" "$(size_for_run 25 200)"; }

# limit test_drawn_pairs_leave_code_with_its_authors_rights 240
test_drawn_pairs_leave_code_with_its_authors_rights() {
	firm_add
	pairs_draw
}

# limit test_drawn_pairs_make_no_user_an_operator 240
test_drawn_pairs_make_no_user_an_operator() {
	firm_add
	on_node account operator firm on
	OPERATOR=1 pairs_draw
}

socket_may_remove() { # SERVICE: prints the statuses that its tasks get for a volume that is absent
	local id
	for id in $(task_of "$1"); do
		curl -s -o /dev/null -w '%{http_code}\n' -X DELETE \
			--unix-socket "/proc/$(inspect "$id" '{{.State.Pid}}')/root/api.sock" http://x/volumes/absent
	done | sort -u | xargs
}
socket_answers() { [ "$(socket_may_remove "$1")" = "$2" ]; }

# limit test_a_socket_keeps_its_author_until_its_code_changes 120
test_a_socket_keeps_its_author_until_its_code_changes() {
	local first
	rights_begin "$DEPLOY"
	ci service create -d --no-resolve-image --init --stop-grace-period 1s --name web --update-parallelism 0 \
		--mount type=bind,src=/var/run/docker.sock,dst=/api.sock busybox sleep 999
	wait_for 20 tasks_run web 1
	first=$(task_of web)
	docker service scale -d web=2
	wait_for 20 tasks_run web 2
	has "$(task_of web)" "$first"
	is "$(socket_may_remove web)" 403

	docker service update -d --no-resolve-image --replicas 1 --env-add A=1 web
	wait_for 30 eval 'tasks_run web 1 && [ "$(docker exec "$(task_of web)" sh -c "echo \$A")" = 1 ]'
	is "$(socket_may_remove web)" 403

	has "$(docker service update -d --no-resolve-image --args 'sleep 998' web 2>&1)" "now has yours"
	wait_for 30 socket_answers web 404
	ci service update -d --no-resolve-image --env-add A=2 web
	wait_for 30 socket_answers web 403
}

# limit test_a_rollback_cannot_turn_snapshots_off 90
test_a_rollback_cannot_turn_snapshots_off() {
	local update=(service update -d --no-resolve-image) plain=type=volume,src=data,dst=/d
	schedule() { docker volume inspect -f '{{index .Options "snapshot"}}' data; }
	rights_begin "$DEPLOY"
	docker volume create -o snapshot=1h data
	ci service create -d --no-resolve-image --init --stop-grace-period 1s --name web --mount $plain \
		--update-failure-action rollback --update-monitor 5s --restart-condition none busybox sleep 999
	ci "${update[@]}" --mount-add $plain,volume-opt=snapshot=1h web
	ci service rollback -d web
	is "$(schedule)" 1h "after a rollback by the user"

	ci "${update[@]}" --mount-add $plain,volume-opt=snapshot=1h --args false web
	wait_for 60 eval 'docker service inspect web | grep -q "\"rollback_"'
	is "$(schedule)" 1h "after a rollback by the data center"

	ci "${update[@]}" --mount-add $plain,volume-opt=snapshot=1h web
	docker service rollback -d web
	is "$(schedule)" 1h "after a rollback by the account"
	refused "has snapshot=1h*would set snapshot=2h*driver_opts*may not deletevolume" \
		ci "${update[@]}" --mount-add $plain,volume-opt=snapshot=2h web
}

test_scaling_up_needs_the_volumes_as_they_are_now() {
	rights_begin '"CAN list*, getservice, createservice, updateservice, createmachine and createvolume everything"'
	ci service create -d --no-resolve-image --replicas 0 --name web --mount 'src=data-{{.Task.Slot}},dst=/d' busybox true
	docker volume create data-1
	is "$(ci_get /triton/v1/snapshots)" "[]"
	refused "may not getvolume on /me/volumes/data-1" ci service scale -d web=1
	refused "may not getvolume" ci service update -d --no-resolve-image --force web
	ci service update -d --no-resolve-image --label-add note=1 web
	rules_set '"CAN getvolume everything"'
	has "$(ci_get /triton/v1/snapshots)" "may not listvolumes"
}

test_a_task_mounts_no_later_volume_that_its_author_may_not() {
	local create=(service create -d --no-resolve-image --init --stop-grace-period 1s --restart-delay 0s) first
	rights_begin '"CAN list*, getservice, createservice, createmachine and createvolume everything"'
	ci "${create[@]}" --name own --mount src=own,dst=/d busybox sleep 999
	ci "${create[@]}" --name waits --mount src=later,dst=/d --constraint node.labels.go==1 busybox sleep 999
	docker volume create later
	wait_for 30 tasks_run own 1
	first=$(task_of own)
	docker kill "$first"
	wait_for 30 eval 'task_of own | grep -qv "$first"'
	wait_for 30 eval 'docker service ps --no-trunc waits | grep -q "may not getvolume on /me/volumes/later"'
}

test_a_container_that_joins_a_route_cannot_widen_its_allow_list() {
	local site=(-l triton.http.host=example.test -l triton.http.path=/admin) _
	rights_begin "$DEPLOY"
	docker run -d --init "${site[@]}" -l triton.http.allow=192.0.2.0/25,10.0.0.0/8 busybox sleep 99
	for _ in 1 2 3; do ci run -d --init "${site[@]}" -l triton.http.allow=0.0.0.0/0 busybox sleep 99; done
	is "$(routes '.[0].options.allow | split(",") | sort | join(" ")' -r)" "10.0.0.0/8 192.0.2.0/25"

	rules_set "$DEPLOY"', "CAN usehostname /my/hostnames/*.staging.example.test"'
	ci create -l triton.http.host=www.staging.example.test busybox true
	refused "may not usehostname on /me/hostnames/example.test" ci create "${site[@]}" busybox true
	refused "may not usehostname" ci create -l triton.http.host=a.staging.example.test \
		-l triton.http.redirect=example.test busybox true
	ci create -l 'triton.http.host=*.staging.example.test' busybox true
	refused "may not usehostname" ci create -l 'triton.http.host=*.example.test' busybox true
	refused "may not usehostname" ci create -l triton.http.host=a.staging.example.test \
		-l triton.http.other.host=example.test busybox true

	docker service create -d --no-resolve-image --name live --replicas 0 -l triton.http.host=www.example.test busybox
	refused "may not usehostname" ci service scale -d live=1
	refused "may not usehostname" ci service update -d --no-resolve-image --publish-add 9998:80 live
	docker create --name plain "${site[@]}" busybox true
	refused "may not usehostname" ci rm plain
	rules_set "$DEPLOY"
	ci rm plain
	ci service update -d --no-resolve-image --label-add note=changed live
	docker service rm live
}

test_only_who_may_update_a_service_takes_its_names_on_a_network() {
	local how taken="service web answers to" create=(service create -d --no-resolve-image --replicas 0)
	rights_begin '"CAN list*, get*, *machine, addnic and createservice everything", "CAN updateservice /my/services/own"'
	docker network create shop && docker network create other
	trap 'rights_end; wait_for 20 docker network rm -f shop other' EXIT
	docker "${create[@]}" --name web --network name=shop,alias=front busybox
	for how in --name=web --name=WEB.shop --hostname=front --network-alias=front --network-alias=tasks.web; do
		refused "$taken*may not updateservice" ci create --network shop $how busybox
	done
	ci create --network other --name web busybox
	refused "$taken" ci network connect shop web
	ci create --network shop --name free busybox
	refused "$taken" ci rename free front
	refused "$taken" ci "${create[@]}" --name front --network shop busybox
	refused "$taken" ci "${create[@]}" --name own --network shop --hostname '{{print "web"}}' busybox
	ci "${create[@]}" --name own --network name=shop,alias=back --hostname '{{.Node.Hostname}}' busybox
	ci create --network shop --network-alias back busybox

	docker service update -d --network-rm shop --network-add name=shop,alias=back web
	ci service update -d --no-resolve-image --env-add A=1 own # it had the alias first
}

test_a_services_host_name_and_the_default_network_count_too() {
	local create=(service create -d --no-resolve-image --replicas 0)
	rights_begin '"CAN list*, get*, *machine and createservice everything"'
	docker "${create[@]}" --name web --hostname 'db{{.Task.Slot}}' busybox
	docker "${create[@]}" --name cache1 --network bridge --hostname store busybox
	refused "o such object: nonesuch" ci inspect nonesuch
	refused "service web answers to web" ci create --name web busybox
	refused "service web answers to db" ci create --name db2 busybox
	refused "service cache1 answers to store" ci create --hostname store.bridge busybox
	refused "service web answers to web" ci "${create[@]}" --name we --hostname '{{.Service.Name}}b' busybox
	refused "service cache1 answers" ci "${create[@]}" --name own --hostname 'cache{{.Task.Slot}}' busybox
	ci create --name cache2 --hostname db busybox
}

test_undeleting_the_bind_tree_needs_bindfiles() {
	undelete() { ci_get '/triton/v1/removed-volumes/triton-binds/undelete?to=copy' -X POST -w '%{http_code}'; }
	rights_begin "$DEPLOY"
	docker run --rm -v /project:/p busybox sh -c 'echo secret >/p/.env'
	wait_for 10 docker volume rm triton-binds
	wait_for 10 eval 'undelete | grep "may not bindfiles"'
	rules_set "$DEPLOY"', "CAN bindfiles everything"'
	has "$(undelete)" 202
	wait_for 20 docker run --rm -v copy:/c busybox cat /c/project/.env
}

names() { seq -s, -f "$1%g.example.test" "$2"; } # PREFIX COUNT

# limit test_routes_count_when_a_container_starts 90
test_routes_count_when_a_container_starts() {
	local n
	rights_begin "$DEPLOY"
	for n in 1 2 3 4 5 6 7 8; do
		docker service create -d --no-resolve-image --replicas 0 --name s$n \
			-l "triton.http.host=$(names w$n- 16)" -l "triton.http.redirect=$(names x$n- $((n < 8 ? 16 : 6)))" busybox
	done
	for n in a b; do docker create --name $n$n -l "triton.http.host=$(names $n 10)" busybox true; done
	docker start aa
	refused "at most 256 routes" docker start bb
	refused "at most 256 routes" docker create -l triton.http.host=c.example.test busybox true
	refused "at most 256 routes" docker service update -d --label-add "triton.http.redirect=$(names x8- 7)" s8
	is "$(routes length)" 256
	docker create -l triton.http.host=a1.example.test busybox true # it joins a route
	docker rm -f aa
	docker start bb
}

# limit test_nesting_needs_an_action_and_ends_with_it 90
test_nesting_needs_an_action_and_ends_with_it() {
	local nest=(run -d --privileged --restart always --stop-timeout -1 --name)
	stopped() { [ "$(inspect "$1" '{{.State.Status}}')" = exited ]; }
	can_nest || skip "there is no cgroup v2"
	rights_begin "$DEPLOY"
	ci run --rm --privileged busybox true # without the grant it gives nothing
	on_node account allow me nesting
	refused "may not usenesting" ci create --cap-add SYS_ADMIN busybox
	exits 1 ci run --rm --privileged busybox mount -t tmpfs none /tmp
	has "$out" "gives this container nothing*usenesting"
	rules_set "$DEPLOY"', "CAN usenesting everything"'
	ci "${nest[@]}" users busybox sleep 999
	docker "${nest[@]}" owners busybox sleep 999

	rules_set "$DEPLOY"
	wait_for 20 stopped users
	refused "may not usenesting" docker start users

	# The right can also go with a role tag, and a rule for other resources does not keep it.
	rules_set "$DEPLOY"', "CAN usenesting WHEN sourceip = 127.0.0.0/8", "CAN * /my/images*"'
	signed_request PUT /machines '{"role-tag":["ci"]}'
	docker start users
	signed_request PUT /machines '{"role-tag":[]}'
	wait_for 20 stopped users
	is "$(inspect owners '{{.State.Status}}')" running
	has "$(on_node account deny me nesting)" "killed*: owners"
	wait_for 20 stopped owners
}
