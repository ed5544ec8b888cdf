# shellcheck shell=sh
# A stand-in for testcontainers/ryuk, since the tests reach no public registry. Like ryuk, it takes
# "label=..." lines on port 8080, and removes the matching containers once its client is gone.
api() { curl -sS --unix-socket /var/run/docker.sock "$@"; }

if [ "$1" = session ]; then
	while read -r filter; do
		echo "${filter#label=}" | tr -d '\r' >/label
		echo ACK
	done
	[ -s /label ] || exit 0
	api -G 'http://d/containers/json?all=1' --data-urlencode "filters={\"label\":[\"$(cat /label)\"]}" |
		grep -o '"Id":"[0-9a-f]*' | cut -d'"' -f4 | grep -v "^$(hostname)" | while read -r id; do
		api -X DELETE "http://d/containers/$id?force=1&v=1" >&2
	done
else
	nc -ll -p 8080 -e sh /reaper.sh session &
	until netstat -ltn | grep -q :8080; do sleep 0.05; done
	echo Started
	wait
fi
