# shellcheck shell=bash
# nodes 1
# dockerd as the judge of `triton deploy`: see test/cluster/lib/compose-judge.py.
# shellcheck disable=SC1091
. test/cluster/lib/dockerd.sh
. test/cluster/lib/project.sh

image_make() { # DOCKER...
	install -D test/cluster/lib/compose-program "$C/image/program"
	programs_tar >"$C/judge.tar"
	"$@" import - judge <"$C/judge.tar"
	# shellcheck disable=SC2016
	"$@" import -c 'HEALTHCHECK --interval=3s --retries=10 CMD wget -qO- $(hostname -i):8000' - judge-checked <"$C/judge.tar"
}

judge() { # FIRST-SEED COUNT PER-PROJECT
	local seed
	[ -e "$A/ann" ] || { accounts_begin && account ann; }
	trap 'dockerd_stop 5; for id in $(as ann service ls -q); do as ann service rm "$id"; done >/dev/null' EXIT
	dockerd_start 5 judge
	image_make old
	image_make as ann
	for ((seed = $1; seed < $1 + $2; seed += $3)); do
		project_begin "p$seed"
		at_home python3 "$ROOT/test/cluster/lib/compose-judge.py" "$TRITON" "unix://$RUN/old5.sock" $seed $((seed + $3 - 1))
	done
}

test_a_few_drawn_projects_see_what_they_see_on_dockerd() { judge 1 3 3; }
test_many_drawn_projects_see_what_they_see_on_dockerd() { judge "${FIRST_SEED:-4}" "${SEEDS:-20}" "${PER_PROJECT:-10}"; }

test_the_manual_lists_the_intended_differences() {
	diff <(sed 's/^[^ ]*/-/' test/cluster/lib/compose-differences) \
		<(sed -n '/^##* What differs/,$p' docs/applications/deploy.md | grep '^- ')
}
