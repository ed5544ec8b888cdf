# shellcheck shell=bash
# nodes 0
# Work follows its account into a group, with its data, and never spills into another.
# shellcheck disable=SC1091
. test/cluster/lib/groups.sh
. test/cluster/lib/power.sh

group_of() { t "$1" list | awk -v name="$2" 'NR == 1 { for (i = 1; i <= NF; i++) if ($i == "GROUP") at = i } $1 == name && at { print $at }'; } # node|account NAME
node_of() { ann inspect -f '{{.Node.Name}}' "$1"; }
web_nodes() { ann service ps -f desired-state=running --format '{{.Node}}' web | sort -u | xargs; }

a_plan_changes_nothing() {
	is "$(group_of node n1)$(group_of account ann)" ""
	refused "give --yes" t account group ann anns </dev/null
	has "$out" "container db of ann, on node n4" "volume data of ann" "install anew" "triton node group NODE anns"
	refused "invalid group" t node group n2 'a b' --yes
	is "$(group_of account ann)" ""
}

a_group_without_nodes_waits() {
	has "$(regroup account ann anns)" "on its way" "has no active node"
	has "$(t status)" "its group has no node"
	refused "group" ann run -d bb:1 true
	is "$(node_of db) $(ann inspect -f '{{.State.Status}}' db) $(group_of account ann)" "n4 running default->anns"
}

# No client asks for the moves, which begin when the group gets a node.
the_data_center_finishes_the_change() {
	regroup node n2 anns
	until_is 60 anns group_of account ann
	is "$(node_of db) $(ann exec db cat /data/file /layer | xargs) $(web_nodes)" "n2 zqrows zqlayer n2"
	regroup node n3 anns
	until_is 20 "" traces_on 4 zqrows
}

tenants_on_a_manager_are_a_problem() {
	has "$(t status)" "account bob runs on a manager"
	regroup account operator managers
	regroup node n1 managers
	[[ $(t status) != *"runs on a manager"* ]]
	is "$(t status --json | jq -r '[.nodes[].group] | join(",")')" "managers,anns,anns,"
}

newcomers_get_their_group() {
	t account add cat --group anns
	has "$(t account invite --group anss 2>&1)" "group anss has no node"
	t account add root2 --operator
	is "$(group_of account cat) $(group_of account root2)" "anns managers"
	place_create 5
	serve_start 5 --join 10.77.0.1:2377 --token "$(token 1 --group spare)"
	is "$(t node list --json | jq -r '.[] | select(.node.name == "n5") | "\(.role) \(.node.group)"')" "worker spare"
}

the_barrier_waits_for_the_end_of_a_change() {
	regroup node n5 default
	bob volume create -o snapshot=off held
	bob run --rm -e constraint:node==n5 -v held:/d bb:1 sh -c ': >/d/file'
	bob volume rm held
	regroup node n5 spare
	is "$(group_of node n5)" "default->spare"
	t volume purge held --account bob
	t status --wait
	is "$(group_of node n5)" spare
}

a_change_goes_on_while_a_node_is_lost() {
	t volume move data n3 --account ann # its old copy on n2 is the only one
	power_off 3
	until_ok 20 eval 't node list | grep -q "^n3 .* lost"'
	has "$(regroup account ann default)" "node n3 is lost"
	until_is 30 n4 web_nodes
	t volume restore data --if-down --account ann
	regroup account ann anns
	until_is 30 n2 web_nodes
	power_on 3
	until_is 90 anns group_of account ann
	is "$(t volume get data file --account ann | tar xO)" zqrows
}

a_dead_workers_tasks_stay_in_the_group() {
	power_off 2
	until_is 60 n3 web_nodes
	t node drain n3
	refused "group" ann run -d bb:1 true
	is "$(ann ps -aq | while read -r id; do node_of "$id"; done | sort -u | xargs)" "n2 n3"
}

test_work_follows_its_account_and_stays_in_its_group() {
	workers_create
	for i in 1 2 3; do t node drain n$i; done
	ann run -d --init --name db -v data:/data bb:1 sleep 1000
	ann exec db sh -c 'echo zq\rows >/data/file; echo zq\layer >/layer'
	ann service create -q --no-resolve-image --init --name web --replicas 2 --update-monitor 100ms bb:1 sleep 1000
	for i in 1 2 3; do t node activate n$i; done
	a_plan_changes_nothing
	a_group_without_nodes_waits
	the_data_center_finishes_the_change
	tenants_on_a_manager_are_a_problem
	newcomers_get_their_group
	the_barrier_waits_for_the_end_of_a_change
	a_change_goes_on_while_a_node_is_lost
	a_dead_workers_tasks_stay_in_the_group
}
