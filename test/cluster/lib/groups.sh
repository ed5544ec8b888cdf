# shellcheck shell=bash
# One manager and three workers. Ann has the group of n2 and n3, and Bob is in that of n4.
# shellcheck disable=SC1091
. test/cluster/lib/s3.sh

ann() { as ann "$@"; }
bob() { as bob "$@"; }
t() { "$TRITON" "$@" --run-dir "$RUN/${AT:-1}"; }

workers_create() {
	local i token
	NODES=1 cluster_create
	token=$(token 1 --worker --uses 3)
	for i in 2 3 4; do
		place_create $i
		serve_start $i --join 10.77.0.1:2377 --token "$token"
	done
	accounts_begin
	account ann
	account bob
}

regroup() { # node|account NAME GROUP
	t "$1" group "$2" "$3" --yes
}

groups_create() {
	workers_create
	regroup account operator managers
	regroup node n1 managers
	regroup node n2 anns
	regroup node n3 anns
	regroup account ann anns
	t status --wait >/dev/null || true
}

# The files in a node's data and run directories that have the text, or have it in their names.
traces_on() { # NODE TEXT
	grep -rlaF -D skip -- "$2" "$C/$1" "$RUN/$1" 2>/dev/null || true
	find "$C/$1" "$RUN/$1" -name "*$2*" 2>/dev/null || true
}
