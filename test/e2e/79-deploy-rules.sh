# shellcheck shell=bash disable=SC2154,SC2016,SC2164
# A deployed service behaves as Compose's container does (docs/deployed-services.md).
. test/e2e/lib/deploy.sh

test_a_name_on_a_shared_network_means_the_own_projects_service() {
	local ask='for i in $(seq 12); do wget -qO- db; done | sort -u'
	folder_begin live
	trap 'docker stack rm staging live >/dev/null 2>&1' EXIT
	docker network create common
	compose_file <<-'END'
		services:
		  db:
		    <<: *idle
		    command: sh -c 'echo $COMPOSE_PROJECT_NAME >/index.html; exec httpd -f -h /'
		    expose: [80]
		  web: *idle
		networks: {default: {name: common, external: true}}
	END
	deploy
	deploy -p staging
	is "$(in_service live_web "$ask") $(in_service staging_web "$ask")" "live staging"
	is "$(in_service live_web 'wget -qO- staging_db')" staging
}

test_the_plan_says_that_a_port_is_open_on_both_families() {
	folder_begin families
	compose_file <<<'services: {web: {<<: *idle, ports: ["0.0.0.0:18090:80", "18091:81"]}}'
	exits 0 deploy --dry-run
	has "$out" "port 18090 is open on both IPv4 and IPv6"
	has_not "$out" "18091 is open"
}
