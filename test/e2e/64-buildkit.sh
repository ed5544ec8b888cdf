# shellcheck shell=bash disable=SC2016
# Today's Dockerfiles, and the clients that speak BuildKit's protocol.

CLIENTS=$ROOT/build/cache/clients/bin
BUILDER=(docker build --force-rm)

# An empty context as the working directory, and a client without settings. Afterwards the images
# named bk-* go, and the cache.
use_classic() {
	export DOCKER_BUILDKIT=0 DOCKER_CONFIG=$TMP/config BUILDKIT_PROGRESS=plain BUILDX_GIT_INFO=0
	mkdir -p "$TMP/ctx" "$DOCKER_CONFIG/cli-plugins"
	cd "$TMP/ctx" || exit
	trap forget_builds EXIT
}

forget_builds() {
	local tag
	for tag in $(api GET /images/json | grep -o '[^"]*bk-[a-z]*:latest' || true); do
		api DELETE "/images/$tag?force=1" >/dev/null
	done
	api POST /images/prune >/dev/null
	api POST /build/prune >/dev/null
	rm -rf "$TMP"
}

use_buildx() {
	[ -x "$CLIENTS/docker-buildx" ] || skip "buildx is not installed (it needs micromamba)"
	use_classic
	unset DOCKER_BUILDKIT
	BUILDER=(buildx build)
}

buildx() { "$CLIENTS/docker-buildx" "$@"; } # without the docker command, which starts it twice
build() { out=$("${BUILDER[@]}" -t bk-app "$@" 2>&1) || fail "build failed: $out"; }
build_fails() { cat >Dockerfile; refused "$1" "${BUILDER[@]}" "${@:2}" .; } # PART ARGS... <DOCKERFILE
# While it looks for a policy in a context that fails, buildx 0.34 may crash (docker/buildx#3875).
remote_build_fails() { refused "$1" buildx build --policy disabled=true "${@:2}"; } # PART ARGS...
in_image() { docker run --rm "${2:-bk-app}" sh -c "$1" | xargs; }
image_id() { api GET /images/bk-app/json | jq -r .Id; }
no_containers() { [ "$(api GET '/containers/json?all=1')" = '[]' ]; }

test_language() {
	use_classic
	mkdir -p pkg/a/deep pkg/b
	touch pkg/{a,a/deep,b}/{p.json,n.md} one.txt two.txt
	chmod 644 one.txt
	cat >Dockerfile <<-'END'
		# syntax=docker/dockerfile:1
		FROM --platform=$BUILDPLATFORM busybox AS base
		ARG TARGETOS TARGETARCH
		ENV A=env
		ARG A=arg B=arg
		ENV B=env
		FROM base AS unneeded
		RUN false
		FROM base AS app
		VOLUME /data
		RUN mkdir -p /data && echo $TARGETOS/$TARGETARCH $A $B >/data/seen
		WORKDIR /app
		COPY .npmrc* ./
		COPY *.txt /app
		COPY --chmod=u+x,o= ../one.txt tool
		COPY --parents pkg/*/p.json parents/
		COPY --parents --exclude=b pkg/./**/*.md pivot/
		COPY --exclude=*.md --exclude=deep --exclude=!deep/n.md pkg/a some/
		COPY --from=later /note .
		USER 1000
		WORKDIR /home/app
		FROM scratch AS later
		COPY <<EOF /note
		EOF
	END
	build --target app .
	is "$(in_image 'cat /data/seen; stat -c %u .; cd /app; stat -c %a tool; find * -type f | sort')" \
		"linux/$(api GET /version | jq -r .Arch) arg env 1000 740 note one.txt parents/pkg/a/p.json \
parents/pkg/b/p.json pivot/a/deep/n.md pivot/a/n.md some/deep/n.md some/p.json tool two.txt"
	build_fails "the frontend example/other:1 is not supported" <<<$'#syntax=example/other:1\nkey: value'
	build_fails "circular dependency" <<<$'FROM scratch AS a\nCOPY --parents --from=b . .\nFROM a AS b'
	build_fails "Dockerfile:2: *unexpected key 'tagret'" <<<$'FROM busybox\nRUN --mount=tagret=/x true'
}

test_classic_builds_keep_their_rules() {
	use_classic
	printf 'FROM busybox\nARG TARGETOS\nENV OS=$TARGETOS\nUSER 1000\nWORKDIR /new\n' >Dockerfile
	build .
	is "$(in_image 'echo $OS; stat -c %u .')" "linux 0"
	docker rmi bk-app >/dev/null
}

test_mounts() {
	local first
	use_classic
	echo one >lock
	mkdir src
	cat >Dockerfile <<-'END'
		FROM busybox AS tools
		RUN mkdir -m 777 /tools /app /real && echo tool >/tools/t && ln -s real /link
		FROM tools
		WORKDIR /app
		RUN --mount=source=src,target=src,rw --mount=from=tools,source=/tools/t,target=t,rw \
		    --mount=type=tmpfs,target=/link/a/b --mount=type=cache,from=tools,source=/tools,target=c \
		    touch src/new /link/a/b/new && echo more >>t && cat t c/t >kept
		RUN --mount=source=src,target=src test ! -e src/new && ! touch src/new
		USER 1000
		RUN --mount=type=bind,source=lock,target=lock --mount=type=cache,target=deep/cache,uid=1000 \
		    cat lock >>deep/cache/all && cp deep/cache/all .
	END
	build .
	first=$(image_id)
	touch unrelated
	build .
	is "$(image_id)" "$first" "the image after a change outside of the mounts"
	echo two >lock
	build .
	is "$(in_image 'ls -A; ls /real; cat all kept /tools/t')" "all kept one two tool more tool tool"
	is "$(api GET /system/df | jq -c '[.BuildCache[] | select(.Type == "exec.cachemount").Size] | sort')" "[5,8]"
}

# Each of two stages waits for the other; with a locked cache they must not meet.
test_stages_run_side_by_side() {
	use_classic
	cat >Dockerfile <<-'END'
		FROM busybox AS a
		RUN --mount=type=cache,target=/c touch /c/a; until [ -e /c/b ]; do sleep 0.1; done
		RUN --mount=type=cache,target=/c,sharing=locked mkdir /c/in && sleep 0.5 && rmdir /c/in
		FROM busybox
		RUN --mount=type=cache,target=/c touch /c/b; until [ -e /c/a ]; do sleep 0.1; done
		RUN --mount=type=cache,target=/c,sharing=locked mkdir /c/in && sleep 0.5 && rmdir /c/in
		COPY --from=a /etc/passwd /
	END
	build .
	build_fails "non-zero code: 3" <<<$'FROM busybox AS a\nRUN sleep 999\nFROM busybox\nRUN exit 3\nRUN --mount=from=a,target=/a true'
	wait_for 20 no_containers
}

test_add_checksum() {
	local sum
	use_classic
	echo packed >file
	tar -cf "$E2E/www/sum.tar" file
	sum=$(sha256sum <"$E2E/www/sum.tar" | cut -c 1-64)
	build_fails "digest mismatch: the file has sha256:$sum" \
		<<<"FROM scratch"$'\n'"ADD --checksum=sha256:$(printf %064d 0) http://192.0.2.2/sum.tar /"
	printf 'FROM busybox\nADD --unpack --checksum=sha256:%s http://192.0.2.2/sum.tar /x/\n' "$sum" >Dockerfile
	build .
	rm "$E2E/www/sum.tar"
	build .
	is "$(in_image 'cat /x/file')" packed
}

test_stock_client_with_a_plain_context() {
	local certs=$DOCKER_CERT_PATH first
	use_buildx
	ln -s "$CLIENTS/docker-buildx" "$DOCKER_CONFIG/cli-plugins/"
	docker context create plain --docker \
		"host=$DOCKER_HOST,ca=$certs/ca.pem,cert=$certs/cert.pem,key=$certs/key.pem" &>/dev/null
	unset DOCKER_HOST DOCKER_TLS_VERIFY DOCKER_CERT_PATH
	export DOCKER_CONTEXT=plain
	printf 'FROM busybox\nARG A\nRUN echo said $A; (ulimit -n; grep peer /etc/hosts) >/seen\n' >Dockerfile
	set -- -t bk-app --build-arg A=1 --label a=1 --label b=2 --add-host peer:192.0.2.9 --add-host peer2:host-gateway --ulimit nofile=99 .
	exits 0 "$CLIENTS/docker" build --iidfile "$TMP/id" "$@"
	has "$out" "using docker driver*2/2] RUN*said 1"
	has "$out" "naming to docker.io/library/bk-app"
	has_not "$out" WARN
	first=$(image_id)
	is "$(cat "$TMP/id") $(buildx build -q "$@")" "$first $first"
	is "$(in_image 'cat /seen') $(inspect bk-app '{{.Config.Labels.b}}')" \
		"99 192.0.2.9 peer $(docker network inspect -f '{{(index .IPAM.Config 0).Gateway}}' bridge) peer2 2"
	has_not "$(buildx build -q --no-cache "$@")" "$first"
	has "$(buildx ls)" "plain*docker*running*linux/"
	has "$(buildx inspect)" "Driver:*docker*Status:*running"
}

test_context_is_sent_once() {
	local list='find . -type f | sort | xargs md5sum; find . | sort | xargs stat -c "%n %A"'
	use_buildx
	mkdir -p gone/deep turns 'with space'
	head -c 9000000 /dev/urandom >large
	echo old | tee gone/deep/f turns/f changed 'é.log' kept.log >file
	ln changed same
	ln -s file link
	printf '\xef\xbb\xbf# note\r\n/é.log\r\n' >.dockerignore
	printf 'FROM busybox\nCOPY . /app\n' >Dockerfile
	build .
	has "$out" "transferring context: 9.0"
	build .
	has "$out" "transferring context:"
	has "$out" CACHED
	has_not "$(grep transferring <<<"$out")" B
	rm -r gone turns file 'with space'
	mkdir file
	echo newer | tee turns file/f >changed
	chmod 4755 turns
	build .
	has_not "$(grep transferring <<<"$out")" MB
	rm é.log
	is "$(in_image "cd /app; $list")" "$(LC_ALL=C sh -c "$list" | xargs)"
	has "$(buildx du --verbose --filter type=source.local)" "local source for context"
	has "$(buildx prune -f)" "Total:*MB"
	is "$(api GET /system/df | jq -c .BuildCache) $(in_image 'cat /app/same')" "[] newer"
}

test_other_inputs() {
	use_buildx
	mkdir ../files ../extra dir
	echo a >dir/a
	echo b >dir/b
	echo x >../extra/x
	head -c 2000000 /dev/zero >unused
	printf 'FROM extra AS e\nFROM base\nARG D=dir\nCOPY $D /d\nCOPY --from=e x /d\n' >../files/real
	ln -s real ../files/app.df
	echo dir/b >../files/app.df.dockerignore
	build -f ../files/app.df --build-context extra=../extra --build-context base=docker-image://busybox .
	has_not "$(grep transferring <<<"$out")" MB
	is "$(in_image 'cat /d/*')" "a x"
	build - <<<$'FROM busybox\nRUN echo from $((1 + 1)) stdin'
	has "$out" "from 2 stdin"
	printf 'FROM busybox\nCOPY dir/b /\n' >Dockerfile
	build - < <(tar -cz .)
	is "$(in_image 'cat /b')" b
}

test_secrets_and_ssh() {
	local secret=s3cret$RANDOM$RANDOM
	use_buildx
	echo "$secret" >../token
	ssh-keygen -q -t ed25519 -N '' -f ../key
	musl-gcc -static -o ask "$ROOT/test/e2e/lib/ask-agent.c"
	cat >Dockerfile <<-'END'
		FROM busybox
		RUN --mount=type=secret,id=token,uid=7 --mount=type=secret,id=token,env=TOKEN --mount=type=secret,id=optional \
		    cd /run/secrets; (stat -c '%n %u %a' *; rev token; echo $TOKEN | rev) >/seen; cat token
		RUN --mount=type=ssh --mount=source=ask,target=/ask /ask | grep -ao ssh-ed25519 >>/seen
	END
	build --secret id=token,src=../token --ssh default=../key .
	is "$(in_image 'cat /seen; ls -d /run/secrets /run/buildkit /ask 2>/dev/null; echo $TOKEN')" \
		"token 7 400 $(rev ../token) $(rev ../token) ssh-ed25519"
	is "$(grep -rlsF -D skip --exclude-dir=blobs "$secret" "$DATA" || true)" "" "files with the secret"
	build_fails "secret x: not found" <<<$'FROM busybox\nRUN --mount=type=secret,id=x,required true'
}

test_outputs() {
	use_buildx
	cat >Dockerfile <<-'END'
		FROM busybox AS make
		WORKDIR /out
		RUN mkdir a && seq 200000 >z && ln z a/hard && ln -s z a.link && touch empty gone && chmod 750 z
		FROM scratch AS files
		COPY --from=make --exclude=gone /out /
		COPY Dockerfile /
		FROM nowhere
	END
	build --target files -o type=local,dest=../local -o type=tar,dest=../files.tar .
	is "$(cd ../local && LC_ALL=C ls -m && stat -c '%a %h' z && readlink a.link)" $'Dockerfile, a, a.link, empty, z\n750 2\nz'
	seq 200000 | cmp - ../local/a/hard
	mkdir ../tar
	tar -C ../tar -xf ../files.tar
	diff -r ../local ../tar
}

test_push_and_private_base() {
	need_registry
	use_buildx
	printf '{"auths":{"%s":{"auth":"%s"}}}' "$REGISTRY" "$(printf pusher:secret | base64)" >"$DOCKER_CONFIG/config.json"
	cat >Dockerfile <<-'END'
		FROM busybox AS tools
		ARG WORD=pushed
		RUN echo $WORD >/word
		FROM tools AS make
		RUN echo made $((6 * 7)); cp /word /f
		FROM busybox
		COPY --from=make /f /
		RUN --mount=from=tools,target=/t echo; cmp /t/word /f
	END
	exits 0 buildx build --push --cache-to type=inline -t "$REGISTRY/bk-base" .
	docker rmi "$REGISTRY/bk-base" >/dev/null
	api POST /build/prune >/dev/null
	build --cache-from "$REGISTRY/bk-base" .
	has "$out" "COPY --from*CACHED*RUN --mount*CACHED"
	has_not "$out" "made 42"
	build --cache-from "$REGISTRY/bk-base" --build-arg WORD=changed .
	is "$(in_image 'cat /f')" changed
	build --pull - <<<"FROM $REGISTRY/bk-base"
	is "$(in_image 'cat /f')" pushed
}

test_bake() {
	use_buildx
	printf 'FROM busybox AS one\nCOPY f /one\nFROM linked AS two\nCOPY f /two\n' >Dockerfile
	echo baked >f
	cat >docker-bake.json <<-'END'
		{"target": {"one": {"target": "one", "tags": ["bk-one"]},
		            "two": {"contexts": {"linked": "target:one"}, "tags": ["bk-app"]}}}
	END
	exits 0 buildx bake one two
	is "$(in_image 'cat /one /two') $(in_image 'cat /one' bk-one)" "baked baked baked"
}

test_compose() {
	local compose=$ROOT/build/cache/compose2/bin/docker-compose logged
	[ -x "$compose" ] || skip "compose 2 is not installed (it needs micromamba)"
	use_buildx
	printf 'FROM busybox\nRUN --mount=type=secret,id=word rev /run/secrets/word >/f\nCMD cat /f\n' >Dockerfile
	cat >compose.yaml <<-'END'
		name: bk
		services: {app: {build: {context: ., secrets: [word]}, network_mode: none}}
		secrets: {word: {environment: WORD}}
	END
	# With bake it would call the machine's buildx, and that of `make up` is too old for it.
	COMPOSE_BAKE=false WORD=desopmoc exits 0 "$compose" up --build
	# Compose does not wait for the output of a container that exits at once, so the log is asked.
	logged=$(docker logs bk-app-1)
	docker rm bk-app-1 >/dev/null
	is "$logged" composed
	has "$out" "exporting to image*Attaching to app-1*app-1 exited with code 0"
	has_not "$out" "has no effect"
}

test_failures() {
	local client
	use_buildx
	build_fails 'why*Dockerfile:2: process "/bin/sh -c *" did not complete successfully: exit code: 7' \
		<<<$'FROM busybox\nRUN echo why; exit 7'
	build_fails "stat missing: file does not exist" <<<$'FROM busybox\nCOPY missing /'
	BUILDX_DEFAULT_POLICY=1 build_fails "unset BUILDX_DEFAULT_POLICY" <<<'FROM busybox'
	api_refused 400 "Upgrade: h2c" POST /grpc
	printf 'FROM busybox\nRUN echo $((6 * 7)) begun; sleep 999\n' >Dockerfile
	"$CLIENTS/docker-buildx" build . &>../log &
	client=$!
	wait_for 30 grep -q "42 begun" ../log
	kill -KILL "$client"
	wait_for 20 no_containers
}

as_query() { jq -rn --arg text "$1" '$text | @uri'; }

# app.git has the tag v1, the branches main and side, and on main the submodule web/lib.
serve_repositories() {
	local www=$E2E/www
	command -v git >/dev/null || skip "git is not installed"
	export GIT_CONFIG_GLOBAL=$TMP/gitconfig
	printf '[user]\nname=a\nemail=a@example.org\n[init]\ndefaultBranch=main\n[protocol]\nallow=always\n' >"$GIT_CONFIG_GLOBAL"
	rm -rf "$www"/{lib,app}.git
	(
		git init "$www/lib.git" && cd "$www/lib.git" && echo lib >l && git add . && git commit -m lib
		git init "$www/app.git" && cd "$www/app.git" && mkdir web && echo one >web/f
		printf 'FROM busybox\nCOPY . /app\n' >web/Dockerfile
		git add . && git commit -m one && git tag -a -m v1 v1
		git checkout -b side && echo side >web/f && touch web/Dockerfile.rego && git add . && git commit -m side
		git checkout main && echo main >web/f && git submodule add ../lib.git web/lib && git commit -am main
	) &>"$TMP/git.log"
	mkdir -p "$www/cgi-bin"
	cat >"$www/cgi-bin/git" <<-END
		#!/bin/sh
		GIT_PROJECT_ROOT=$www GIT_HTTP_EXPORT_ALL=1 exec git http-backend
	END
	chmod +x "$www/cgi-bin/git"
	APP=http://192.0.2.2/cgi-bin/git/app.git
}

test_git_contexts() {
	local first
	use_buildx
	serve_repositories
	first=$(git -C "$E2E/www/app.git" rev-parse 'v1^{commit}')
	build "$APP#main:web"
	is "$(in_image 'cd /app; cat f lib/l; find . -name .git')" "main lib"
	cat >Dockerfile <<-END
		FROM busybox
		COPY --from=old f /all/
		ADD --keep-git-dir --checksum=${first:0:12} $APP#v1 /all/
	END
	build --build-context "old=$APP#${first:0:9}:web" .
	is "$(in_image 'cd /all; cat f web/f .git/HEAD; ls .git/refs/tags')" "one one $first v1"
	refused "source policies are not supported" buildx build "$APP#side:web"
	has "$(api POST "/build?t=bk-app&remote=$(as_query "$APP#side:web")")" "Successfully tagged"
	is "$(in_image 'cat /app/f')" side
	api_refused 400 "git repository $APP: *ref nosuch" POST "/build?remote=$(as_query "$APP#nosuch")"
	wait_for 20 no_containers
}

test_git_with_compose_bake_and_credentials() {
	local www=$E2E/www
	[ "${TEST_LONG:-}" ] || skip "only in the long run"
	use_buildx
	serve_repositories
	echo "{name: bk, services: {app: {image: bk-app, build: '$APP#v1:web'}}}" >compose.yaml
	COMPOSE_BAKE=false exits 0 "$ROOT/build/cache/compose2/bin/docker-compose" build
	is "$(in_image 'cat /app/f')" one
	rm compose.yaml
	echo '{"target": {"default": {"context": "web", "tags": ["bk-app"]}}}' >"$www/app.git/docker-bake.json"
	git -C "$www/app.git" add . && git -C "$www/app.git" commit -qm bake
	exits 0 buildx bake "$APP"
	is "$(in_image 'cat /app/f')" main
	cp "$www/cgi-bin/git" "$www/cgi-bin/private"
	echo /private:x-access-token:word >"$www/cgi-bin/httpd.conf"
	remote_build_fails "could not read Username" "${APP/git/private}#v1:web"
	build "http://x-access-token:word@192.0.2.2/cgi-bin/private/app.git#main:web"
	has_not "$out" :word
	WORD=word build --secret id=GIT_AUTH_TOKEN.192.0.2.2,env=WORD "${APP/git/private}#v1:web"
	is "$(in_image 'cat /app/f')" one
	git -C "$www/app.git" update-server-info
	build "http://192.0.2.2/app.git/.git?branch=side&subdir=web" --policy disabled=true
	is "$(in_image 'cat /app/f')" side
	remote_build_fails "has no directory nosuch" "$APP#v1:nosuch"
	build_fails "but the checksum says 0000" <<<"FROM scratch"$'\n'"ADD --checksum=0000 $APP /"
}

test_git_by_ssh_and_on_a_node_without_git() {
	[ "${TEST_LONG:-}" ] || skip "only in the long run"
	[ -x /usr/sbin/dropbear ] || skip "dropbear is not installed"
	use_buildx
	serve_repositories
	mkdir -m 700 "$TMP/.ssh"
	ssh-keygen -q -t ed25519 -N '' -f ../key
	cp ../key.pub "$TMP/.ssh/authorized_keys"
	dropbearkey -t ed25519 -f "$TMP/host" &>/dev/null
	echo "root:*:0:0::$TMP:/bin/sh" >"$TMP/passwd"
	nsenter --net="/run/netns/$OUT" unshare -m sh -ec 'mount --bind "$1/passwd" /etc/passwd
		exec /usr/sbin/dropbear -FEs -r "$1/host" -P "$1/pid" -p 192.0.2.2:22' - "$TMP" &>../sshd.log &
	servers=($!)
	nsenter --net="/run/netns/$OUT" "$(git --exec-path)/git-daemon" --listen=192.0.2.2 --export-all --base-path="$E2E/www" &
	servers+=($!)
	trap 'kill "${servers[@]}"; forget_builds' EXIT
	wait_for 10 test -s "$TMP/pid"
	remote_build_fails "host key is unknown" --ssh default=../key "root@192.0.2.2:$E2E/www/app.git#main:web"
	echo "192.0.2.2 $(dropbearkey -y -f "$TMP/host" | grep ^ssh-)" >../known
	local known=(--secret "id=GIT_KNOWN_HOSTS,src=../known")
	remote_build_fails "Permission denied" "${known[@]}" --ssh "default=$E2E/keys/me" "root@192.0.2.2:$E2E/www/app.git#main:web"
	build "${known[@]}" --ssh default=../key "root@192.0.2.2:$E2E/www/app.git#main:web"
	is "$(in_image 'cat /app/f /app/lib/l')" "main lib"

	serve_stop TERM
	(
		inside() { unshare -m sh -c 'mount --bind /dev/null /usr/bin/git && exec "$@"' - "$@"; }
		serve_start
	)
	remote_build_fails "this node has no git*alpine/git" git://192.0.2.2/app.git#v1:web
	cp "$E2E/busybox.tar" ../git.tar
	# shellcheck disable=SC2046
	tar -rhf ../git.tar /usr/bin/git $(ldd /usr/bin/git | grep -o '/[^ ]*') 2>/dev/null
	docker import ../git.tar alpine/git >/dev/null
	build git://192.0.2.2/app.git#v1:web
	is "$(in_image 'cat /app/f')" one
	docker rmi alpine/git >/dev/null
	serve_stop TERM
	serve_start
}

test_url_contexts() {
	use_buildx
	printf 'FROM busybox\nCOPY f /\nCOPY --from=page index.html /\n' >"$E2E/www/Dockerfile"
	echo packed >f
	tar -czf "$E2E/www/context.tgz" f -C "$E2E/www" Dockerfile
	build --build-context page=http://192.0.2.2/index.html http://192.0.2.2/context.tgz
	is "$(in_image 'cat /f /index.html')" "packed hello from outside"
	printf 'FROM busybox\nLABEL from=url\n' >"$E2E/www/Dockerfile"
	build -f http://192.0.2.2/Dockerfile .
	is "$(inspect bk-app '{{.Config.Labels.from}}')" url
	has "$(api POST "/build?t=bk-app&remote=http://192.0.2.2/Dockerfile")" "LABEL from=url*Successfully tagged"
	api_refused 400 "status 404" POST "/build?remote=http://192.0.2.2/missing.tar"
}

test_other_platform_and_time() {
	use_buildx
	cat >Dockerfile <<-'END'
		FROM --platform=$BUILDPLATFORM busybox AS make
		ARG TARGETARCH
		RUN echo $TARGETARCH >/arch
		FROM scratch
		LABEL first=step
		COPY --from=make /arch /
	END
	build .
	build --platform linux/s390x --build-arg SOURCE_DATE_EPOCH=1700000000 -o type=docker -o ../out .
	is "$(cat ../out/arch) $(inspect bk-app '{{.Architecture}} {{.Created}}')" "s390x s390x 2023-11-14T22:13:20Z"
	is "$(api GET /images/bk-app/history | jq -c '[.[].Created] | unique')" "[1700000000]"
	build_fails "invalid SOURCE_DATE_EPOCH today" --build-arg SOURCE_DATE_EPOCH=today <<<'FROM busybox'
}

test_base_of_another_platform_leaves_the_tag() {
	local base=$REGISTRY/bk-both own other=arm64
	need_registry
	use_buildx
	own=$(api GET /version | jq -r .Arch)
	[ "$own" = amd64 ] || other=amd64
	printf '{"auths":{"%s":{"auth":"%s"}}}' "$REGISTRY" "$(printf pusher:secret | base64)" >"$DOCKER_CONFIG/config.json"
	python3 "$ROOT/test/e2e/lib/images.py" push "https://$REGISTRY" "$E2E/registry/ca.crt" pusher:secret \
		"$E2E/busybox.tar" list bk-both:latest >/dev/null
	printf 'FROM --platform=$BUILDPLATFORM %s AS make\nRUN touch /f\nFROM %s\nCOPY --from=make /f /\n' "$base" "$base" >Dockerfile
	build --platform "linux/$other" .
	is "$(inspect bk-app '{{.Architecture}}') $(inspect "$base" '{{.Architecture}}')" "$other $own"
	printf 'FROM scratch\nCOPY --chmod=755 Dockerfile /\nRUN ["/Dockerfile"]\n' >Dockerfile
	refused "does not run programs for linux/$other" buildx build --platform "linux/$other" .
}

test_memory_of_steps() {
	local limit=(account limit me --run-dir "$RUN" --memory)
	use_classic
	[ "$(api GET /info | jq .MemTotal)" -gt $((4 << 30)) ] || skip "needs 4 GiB of memory"
	cat >Dockerfile <<-'END'
		# syntax=docker/dockerfile:1
		FROM busybox AS a
		RUN awk '/^MemTotal/ { print $2 / 1024 }' /proc/meminfo >/a
		FROM busybox
		RUN awk '/^MemTotal/ { print $2 / 1024 }' /proc/meminfo >/b
		COPY --from=a /a /
	END
	build .
	[ "$(in_image 'cut -d . -f 1 /a')" -gt 2048 ] || fail "an idle node gave $(in_image 'cat /a') MiB"
	docker create -m 512m busybox true >/dev/null
	"$TRITON" "${limit[@]}" 2g >/dev/null
	build --no-cache .
	"$TRITON" "${limit[@]}" none >/dev/null
	is "$(in_image 'cat /a /b')" "1536 1536"
	build_fails "code: 137: out of memory: the step had 128 MiB (package t4-standard-128M); raise -m" \
		--build-arg TRITON_BUILD_MEMORY=128m <<<$'FROM busybox\nRUN dd if=/dev/zero of=/dev/null bs=800M count=1'
}

test_client_with_buildkit_built_in() {
	[[ $(/usr/bin/docker --version) = *" 20.10."* ]] || skip "needs the Docker 20.10 client"
	use_classic
	BUILDER=(/usr/bin/docker build)
	echo old >f
	printf 'FROM busybox\nRUN --mount=target=/c --mount=type=secret,id=s cat /c/f /run/secrets/* >/f; :\n' >Dockerfile
	unset DOCKER_BUILDKIT
	build .
	is "$(in_image 'cat /f')" old
	export DOCKER_BUILDKIT=1
	build --no-cache --secret id=s,src=f --iidfile ../id .
	is "$(in_image 'cat /f') $(cat ../id)" "old old $(image_id)"
	printf 'FROM scratch\nCOPY f /\n' >Dockerfile
	build -o ../local - < <(tar -c .)
	is "$(cat ../local/f)" old
}

# As dockerode sends it over TLS, where it cannot serve the session.
test_a_build_with_its_context_in_the_body_needs_no_session() {
	use_classic
	printf 'FROM busybox\nRUN touch /built\n' >Dockerfile
	tar -c Dockerfile | api POST '/build?version=2&t=bk-alone&session=never' --data-binary @-
	docker run --rm bk-alone ls /built
}

test_a_reused_login_sees_no_former_context() {
	leaver() { DOCKER_CERT_PATH=$TMP/leaver "$@"; }
	account() { "$TRITON" account "$@" --run-dir "$RUN"; }
	use_buildx
	mkdir "$TMP/leaver" && cp "$DOCKER_CERT_PATH/ca.pem" "$TMP/leaver"
	ssh-keygen -q -t ecdsa -m PEM -N '' -f "$TMP/leaver/key.pem"
	openssl req -x509 -key "$TMP/leaver/key.pem" -subj /CN=leaver -days 2 -out "$TMP/leaver/cert.pem"
	account add leaver --key "$TMP/leaver/key.pem.pub"
	printf 'FROM scratch\nCOPY . /\n' >Dockerfile
	leaver build .
	has "$(leaver buildx du --verbose)" "local source for context"
	account rm leaver
	account add leaver --key "$TMP/leaver/key.pem.pub"
	out=$(leaver buildx du --verbose)
	account rm leaver
	has_not "$out" "local source"
}

prune_all_but_the_cache() {
	api POST '/containers/prune'
	api POST '/images/prune'
	api POST '/volumes/prune?filters=%7B%22all%22:%5B%22true%22%5D%7D'
}
cache_records() { api GET '/system/df?type=build-cache' | jq "[.BuildCache[] | select($1)] | length"; }

test_only_builder_prune_takes_the_cache() {
	local first old before
	use_buildx
	prune_all_but_the_cache
	before=$(docker images -aq; docker volume ls -q)
	docker commit "$(docker create busybox true)" bk-base
	cat >Dockerfile <<-'END'
		FROM bk-base AS build
		RUN cat /proc/sys/kernel/random/uuid >/dependencies
		COPY source /
		RUN --mount=type=cache,target=/c echo x >>/c/runs; cp /c/runs /
		FROM bk-base
		COPY --from=build /dependencies /runs /
	END
	echo 1 >source && build .
	first=$(in_image 'cat /dependencies') old=$(image_id)
	is "$(docker images -qf dangling=true; docker volume ls -qf name=build-cache)" ""
	echo 2 >source && build .
	is "$(docker images -q --no-trunc -f dangling=true)" "$old"
	api POST /build/prune?filters='%7B%22type%22:%5B%22source.local%22%5D%7D'
	has "$(prune_all_but_the_cache)" "$old"
	refused "No such image" docker image inspect "$old"
	docker rmi bk-app
	echo 3 >source && build .
	is "$(in_image 'cat /dependencies /runs')" "$first x x x"

	docker rmi bk-app "$(docker images -q bk-base)"
	is "$(docker images -aq; docker volume ls -q)" "$before"
	is "$(cache_records '.Type == "exec.cachemount"') $(cache_records '.Description == "base image"')" "1 1"
	buildx prune -f
	is "$(cache_records true)" 0

	old=$(buildx build -q - <<<$'FROM busybox\nRUN echo untagged >/file')
	buildx prune -f
	is "$(in_image 'cat /file' "$old")" untagged
	is "$(buildx build -q - <<<$'FROM busybox\nRUN echo untagged >/file')" "$old"
	buildx prune -af
	has_not "$(buildx build -q - <<<$'FROM busybox\nRUN echo untagged >/file')" "$old"
	is "$(in_image 'cat /file' "$old")" untagged
	docker rmi "$old"
}

test_no_prune_takes_anything_from_a_running_build() {
	local building step
	use_buildx
	docker commit "$(docker create busybox true)" bk-base
	buildx build -o type=cacheonly - <<<$'FROM busybox\nRUN echo >/unrelated'
	cat >Dockerfile <<-'END'
		FROM busybox AS cached
		RUN echo 1 >/cached
		FROM busybox AS assets
		RUN --mount=type=cache,target=/c echo 2 >/c/kept; echo 3 >/assets
		COPY --from=bk-base /bin/busybox /tool
		FROM busybox
		COPY --from=cached /cached /early
		COPY --from=assets /assets /early
		RUN echo waiting-$((6 * 7)); until [ -e /go ]; do sleep 0.1; done
		RUN --mount=type=cache,target=/c cp /c/kept /
		COPY --from=cached /cached /
		COPY --from=assets /assets /
	END
	buildx build --target cached -o type=cacheonly .
	buildx build -t bk-app . >"$TMP/out" 2>&1 &
	building=$!
	wait_for 20 grep -q waiting-42 "$TMP/out"
	step=$(docker ps -q)
	prune_all_but_the_cache
	buildx prune -af
	is "$(cache_records '.Description | test("unrelated")') $(cache_records '.InUse and .Type == "exec.cachemount"')" "0 1"
	docker exec "$step" touch /go
	wait $building || fail "$(cat "$TMP/out")"
	is "$(in_image 'cat /cached /kept /assets')" "1 2 3"
}

test_the_host_network_of_an_ordinary_account_is_the_default_one() {
	local look='ping -c 1 -W 2 192.0.2.2 && ip -o -4 address show eth0 >/seen'
	use_buildx
	echo -e "FROM busybox\nRUN $look" >Dockerfile
	build --network host .
	has "$out$(in_image 'cat /seen')" "--network=host gives this step the default network*172.17.0."
	has "$(DOCKER_BUILDKIT=0 docker build --network host -t bk-classic .)" "--network=host gives this step"
	echo -e "FROM busybox\nRUN --network=host $look" >Dockerfile
	build --allow network.host .
	has "$out$(in_image 'cat /seen')" "--network=host gives this step the default network*172.17.0."
}
