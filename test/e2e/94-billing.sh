# shellcheck shell=bash disable=SC2154
# Prices and bills, as an operator and a tenant see them from their laptops.
. test/e2e/lib/deploy.sh

as_operator() { "$TRITON" "$@" --as boss; }
as_tenant() { "$TRITON" "$@" --as me; }

test_a_tenant_reads_its_own_bill() {
	local day sum='[.lines[] | select(.package == "billed" and .kind == "running").minutes] | add'
	day=$(date -u +%F)
	as_operator package add billed 100m
	is "$(as_operator billing currency EUR)" "Prices are in EUR."
	docker run --rm -l com.joyent.package=billed busybox true
	as other docker run --rm -l com.joyent.package=billed busybox true
	has "$(as_tenant bill --from "$day")" "billed*running* 1  no price*0.00"
	has "$(as_operator package price billed 9)" "--from today"
	as_operator package price billed 1.5 --stopped 0.002 --from "$day"
	as_operator package remove billed
	has "$(as_tenant billing prices | tail -1)" "billed*$day*1.5*0.002"
	has "$(as_tenant bill --from "$day")" "(open): 0.03 EUR"
	has "$(as_tenant bill --from "$day" --csv)" "me,billed,running,*,1,1.5,0.03,EUR,"
	is "$(as_tenant bill --from "$day" --json | jq "$sum")" 1
	is "$(as_operator bill --from "$day" --json | jq -c "[($sum), .total]")" '[2,"0.06"]'
	is "$(as_operator bill --from "$day" --account other --json | jq "$sum")" 1
	is "$(as_tenant bill --month 2020-02 --json | jq -c '[.to, .closed, .lines]')" \
		'["2020-03-01",true,[]]'
	refused "only its own" as_tenant bill --account other
	refused "not an operator" as_tenant package price billed 0
	refused "not an operator" as_tenant billing currency USD
}

test_bad_input_changes_no_price() {
	local before package=t4-standard-1G
	before=$(as_operator billing prices --json)
	refused "not a price" as_operator package price $package 0.0000001
	refused "not a price" as_operator package price $package 1 --stopped 0,5
	refused "not a day" as_operator package price $package 1 --from 2099-02-30
	refused "closed month" as_operator package price $package 1 --from 2020-01-01
	refused "no package" as_operator package price '=1+1' 1
	refused "list takes no --from" as_operator package list --from today
	refused "not a currency" as_operator billing currency '=A1'
	refused "no account" as_operator bill --account nobody
	refused "cannot be empty" as_operator bill --account ''
	refused "either a month" as_operator bill --month 2026-11 --to today
	exits 2 as_operator bill --csv --json
	api_refused 400 "not a month" GET '/triton/v1/bill?month=2026-13'
	api_refused 400 "1 to 366 days" GET '/triton/v1/bill?from=2000-01-01'
	is "$(as_operator billing prices --json)" "$before"
	if as_operator bill --csv >/dev/full; then fail "a bill that was not written is a success"; fi
}

# limit test_a_plan_has_the_cost_and_refuses_what_the_limits_will_not_hold 90
test_a_plan_has_the_cost_and_refuses_what_the_limits_will_not_hold() {
	folder_begin priced
	compose_file <<-'END'
		services:
		  db:
		    <<: *idle
		    mem_limit: 128m
		    depends_on: {migrate: {condition: service_completed_successfully}}
		  web:
		    <<: *idle
		    mem_limit: 256m
		    deploy: {replicas: "${WEBS:-2}", update_config: {monitor: 200ms}}
		  migrate: {image: busybox, mem_limit: 128m, command: "echo ${SCHEMA:-1}"}
	END
	is "$(deploy --dry-run --json | jq .cost)" null
	as_operator billing currency EUR
	as_operator package price t4-standard-128M 0.01 --from today
	as_operator package price t4-standard-256M 0.02 --from today
	has "$(deploy --dry-run)" "Cost: 36.50 EUR a month, and the minutes of its jobs"

	as_operator account limit me --memory 600m
	refused "with priced, account me would have 640 MiB of memory, and its limit is 600 MiB" deploy
	is "$(docker service ls -q)" ""
	as_operator account limit me --memory 700m --containers 3
	is "$(deploy --json | jq -r '.outcome + " " + .cost.most')" "deployed 36.50"
	WEBS=3 refused "would have 4 containers, and its limit is 3" deploy
	SCHEMA=2 refused "with the job priced_migrate beside what runs" deploy
	as_operator account limit me --memory 100m
	has "$(WEBS=1 deploy)" "Cost: 21.90 EUR"
	as_operator account limit me --memory none --containers none
}
