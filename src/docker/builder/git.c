/* Checks out a git repository. git runs in a container of the account like any step, so it has the
 * account's network and limits and nothing else, and sends the files as an archive. The program is
 * the node's; a node without one uses GIT_IMAGE. */
#include "docker/builder/run.h"

#include "docker/builder/scratch.h"

#include <errno.h>

#define GIT_IMAGE    "alpine/git"
#define HOSTS_SECRET "GIT_KNOWN_HOSTS"
#define OWN_HOSTS    "/run/known_hosts"

/* As these two publish them. */
static const char known_hosts[] =
	"github.com ssh-ed25519 "
	"AAAAC3NzaC1lZDI1NTE5AAAAIOMqqnkVzrm0SdG6UOoqKLsabgH5C9okWi0dh2l9GKJl\n"
	"gitlab.com ssh-ed25519 "
	"AAAAC3NzaC1lZDI1NTE5AAAAIAfuCHKVTjquxvt6CM6tdG4SLp1Btn/nOeHHE5UOzRdf\n";

/* For any POSIX shell. The address comes in variables, so none of it is read as code, and
 * credentials reach git by its environment, so none of them is written to the disk. A server that
 * cannot send one commit alone (dumb HTTP, an abbreviated id) is asked for the history. */
/* clang-format off */
static const char script[] =
	"set -e\n"
	"exec 3>&1 1>&2\n"
	"export HOME=/tmp GIT_TERMINAL_PROMPT=0 GIT_ALLOW_PROTOCOL=git:http:https:ssh\n"
	"export GIT_SSH_COMMAND='ssh -o BatchMode=yes -o StrictHostKeyChecking=yes"
	" -o UserKnownHostsFile=" OWN_HOSTS " -o GlobalKnownHostsFile=/etc/known_hosts'\n"
	"n=0\n"
	"config() {\n"
	"  export \"GIT_CONFIG_KEY_$n=$1\" \"GIT_CONFIG_VALUE_$n=$2\"\n"
	"  export GIT_CONFIG_COUNT=$((n += 1))\n"
	"}\n"
	"die() { echo \"$*\"; exit 1; }\n"
	"mkdir -p /tmp /context\n"
	"cd /context\n"
	"config init.defaultBranch main\n"
	"config http.lowSpeedLimit 1\n"
	"config http.lowSpeedTime 300\n"
	"token=${HOST_TOKEN:-$TOKEN}\n"
	"token=${token:+basic $(printf x-access-token:%s \"$token\" | base64 | tr -d '\\n')}\n"
	"header=${HOST_HEADER:-${HEADER:-$token}}\n"
	"if [ \"$LOGIN\" ]; then\n"
	"  config \"url.${ORIGIN%%//*}//$LOGIN@${ORIGIN#*//}.insteadOf\" \"$ORIGIN\"\n"
	"elif [ \"$ORIGIN\" ] && [ \"$header\" ]; then\n"
	"  config \"http.$ORIGIN.extraHeader\" \"Authorization: $header\"\n"
	"fi\n"
	"git init -q\n"
	"git remote add origin \"$URL\"\n"
	"commit=FETCH_HEAD\n"
	"if ! said=$(git fetch -q --depth 1 origin \"$REF\" 2>&1); then\n"
	"  case $said in\n"
	"  *'dumb http'* | *'remote ref'* | *unadvertised* | *'not our ref'*) ;;\n"
	"  *) die \"$said\" ;;\n"
	"  esac\n"
	"  case $REF in\n"
	"  *[!0-9a-f]*) git fetch -q origin \"$REF\" ;;\n"
	"  *) git fetch -q --tags origin; commit=$REF ;;\n"
	"  esac\n"
	"fi\n"
	"commit=$(git rev-parse -q --verify \"$commit^{commit}\") || die \"no commit $REF\"\n"
	"case $commit in\n"
	"\"$CHECKSUM\"*) echo \"$REF is commit $commit\" ;;\n"
	"*) die \"$REF is commit $commit, but the checksum says $CHECKSUM\" ;;\n"
	"esac\n"
	"if [ \"$KEEP\" ] && grep -q \"^[0-9a-f]*..tag '${REF#refs/tags/}'\" .git/FETCH_HEAD; then\n"
	"  git update-ref \"refs/tags/${REF#refs/tags/}\" FETCH_HEAD\n"
	"fi\n"
	"git checkout -q \"$commit\"\n"
	"if [ -z \"$ALONE\" ] && [ -e .gitmodules ]; then\n"
	"  git submodule -q update --init --recursive --depth 1 ||\n"
	"    git submodule -q update --init --recursive\n"
	"fi\n"
	"rm -rf .git/FETCH_HEAD .git/logs .git/index\n"
	"if [ \"$KEEP\" ]; then git read-tree HEAD; else find . -name .git -prune -exec rm -rf {} +; fi\n"
	"cd -P \"./$SUBDIR\" 2>/dev/null || die \"the repository has no directory $SUBDIR\"\n"
	"case $PWD/ in\n"
	"/context/*) exec tar -cf - . >&3 ;;\n"
	"*) die \"$SUBDIR leads out of the repository\" ;;\n"
	"esac\n";
/* clang-format on */

struct checkout {
	struct build *b;
	const struct remote *from;
};

/* The client's SSH agent or tokens, under the names that BuildKit gives them. */
static int plan_mounts(struct build *b, const struct remote *from, struct run_mounts *m,
                       struct err *e)
{
	static const char *const kinds[] = { "HEADER", "TOKEN" };
	struct instruction i = { 0 };
	bool is_plain = from->host.n > 0;

	for (size_t k = 0; k < from->host.n; k++)
		is_plain &= str_name_char(from->host.p[k], false) || from->host.p[k] == ':';
	pairs_add(b->a, &i.flags, STR("mount"),
	          from->origin.n ? STR("type=tmpfs,target=/tmp") : STR("type=ssh"));
	if (!from->origin.n)
		pairs_add(b->a, &i.flags, STR("mount"),
		          STR("type=secret,id=" HOSTS_SECRET ",target=" OWN_HOSTS));
	for (size_t k = 0; from->origin.n && k < 2; k++) {
		pairs_add(b->a, &i.flags, STR("mount"),
		          arena_printf(b->a, "type=secret,id=GIT_AUTH_%s,env=%s", kinds[k],
		                       kinds[k]));
		if (is_plain)
			pairs_add(b->a, &i.flags, STR("mount"),
			          arena_printf(b->a, "type=secret,id=GIT_AUTH_%s.%.*s,env=HOST_%s",
			                       kinds[k], STR_ARG(from->host), kinds[k]));
	}
	return run_mounts_plan(b, &i, m, e) || run_mounts_acquire(b, m, e) ? -1 : 0;
}

/* With the secrets, since the container's record is stored and shown. */
static void add_variables(struct build *b, const struct remote *from, struct strs *env)
{
	const struct pair all[] = {
		{ STR("URL"), from->url },
		{ STR("ORIGIN"), from->origin },
		{ STR("LOGIN"), from->credentials },
		{ STR("REF"), from->ref.n ? from->ref : STR("HEAD") },
		{ STR("SUBDIR"), from->subdir },
		{ STR("CHECKSUM"), from->checksum },
		{ STR("KEEP"), from->keep_git_dir ? STR("1") : STR("") },
		{ STR("ALONE"), from->skip_submodules ? STR("1") : STR("") },
	};

	for (size_t i = 0; i < sizeof(all) / sizeof(*all); i++)
		strs_add(b->a, env,
		         arena_printf(b->a, "%.*s=%.*s", STR_ARG(all[i].key), STR_ARG(all[i].val)));
	build_add_proxies(b, env);
}

/* git ends with advice, so its first "fatal:" says more than its last line. */
static struct str reason_of(const struct run *run)
{
	struct str rest = str_of(run->last_words), line, reason = STR("git failed");
	bool is_fatal = false;

	if (str_find_str(rest, STR("Host key verification failed")) >= 0)
		return STR("its SSH host key is unknown, or has changed; pass the right one with "
		           "--secret id=" HOSTS_SECRET ",src=$HOME/.ssh/known_hosts");
	while (str_next(&rest, '\n', &line))
		if (line.n && !is_fatal) {
			reason = line;
			is_fatal = str_starts(line, STR("fatal: "));
		}
	return reason;
}

static int run_git(struct build *b, const struct remote *from, bool of_node, int tar, struct err *e)
{
	struct str cmd[] = { STR("/bin/sh"), STR("-c"), STR("eval \"$SCRIPT\""), STR("git") };
	auto_mounts mounts = { .guard = -1 };
	auto_run run = { .b = b,
		         .cmd = { cmd, 4 },
		         .host.extra_hosts = b->host.extra_hosts,
		         .mounts = &mounts,
		         .out = tar };
	struct err ignored;
	int rc;

	if (plan_mounts(b, from, &mounts, e))
		return -1;
	if (of_node)
		run_mounts_add_node_git(&mounts);
	add_variables(b, from, &mounts.inputs.env);
	strs_add(b->a, &mounts.inputs.env, arena_printf(b->a, "SCRIPT=%s", script));
	rc = run_step(&run, e);
	if (run.c.id.n)
		run_remove(&run, &ignored);
	if (rc || !run.code)
		return rc;
	return run.c.oom_killed ? run_failed(&run, e)
	                        : err_set(e, EINVAL, "%.*s", STR_ARG(reason_of(&run)));
}

static int check_out(void *ctx, int tar, struct err *e)
{
	/* ssh wants to know its user. */
	struct pair files[] = { { STR("passwd"), STR("root:x:0:0::/tmp:/bin/sh\n") },
		                { STR("known_hosts"), str_of(known_hosts) } };
	const struct checkout *c = ctx;
	struct build *b = c->b;

	if (build_stage_begin(b, &(struct build_exit){ 0 }, e) ||
	    build_copy_texts(b, &(struct pairs){ files, 2 }, STR("/etc/"), e))
		return -1;
	if (run_git(b, c->from, true, tar, e) == 0)
		return 0;
	if (e->code != ENOPKG)
		return -1;
	if (build_image(b, STR(GIT_IMAGE), false, &b->image, e))
		return err_wrap(e, "this node has no git: ask the operator to install it, or load "
		                   "an image with git and tag it " GIT_IMAGE
		                   ". That image could not be pulled");
	return run_git(b, c->from, false, tar, e);
}

int build_git_fetch(struct build *b, const struct remote *from, struct str root, struct err *e)
{
	/* A stage of its own, in the middle of whatever the build is doing. */
	struct build own = { .r = b->r,
		             .a = b->a,
		             .args = b->args,
		             .host = b->host,
		             .quiet = b->quiet,
		             .status = b->status,
		             .session = b->session,
		             .modern = true,
		             .scratch = b->scratch,
		             .holder = b->holder,
		             .guard = -1,
		             .file.escape = '\\',
		             .graph = b->graph,
		             .vertex = b->vertex };
	int rc = scratch_fill(b->r, root, check_out, &(struct checkout){ &own, from }, e);

	build_clean_up(&own, false, false);
	return rc ? err_wrap(e, "git repository %.*s", STR_ARG(from->shown)) : 0;
}
