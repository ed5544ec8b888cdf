/* Instructions: FROM, ARG, RUN, and those that change the configuration only. */
#include "api/auth/confinement.h"
#include "api/project/projects.h"
#include "base/budget.h"
#include "codec/crypto/sha256.h"
#include "api/container/create_steps.h"
#include "api/container/image_labels.h"
#include "docker/builder/holds.h"
#include "docker/builder/run.h"

#include "image/manifest.h"
#include "store/backup/restored.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#define ARGS_MAX        1000
#define PATH_DEFAULT    "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

/* Arguments that a RUN sees without an ARG. */
static const char *const proxies[] = { "HTTP_PROXY", "http_proxy", "HTTPS_PROXY", "https_proxy", "FTP_PROXY", "ftp_proxy", "NO_PROXY", "no_proxy",
	"ALL_PROXY", "all_proxy" };

struct shellwords build_shellwords(struct build *b)
{
	return (struct shellwords){ .escape = b->file.escape, .env = &b->image.config.env, .args = &b->stage_args, .args_first = b->modern };
}

int build_flag_values(struct build *b, const struct instruction *i, const char *name, struct strs *out, struct err *e)
{
	struct shellwords w = build_shellwords(b);
	struct str value;

	for (size_t k = 0; k < i->flags.n; k++) {
		if (!str_is(i->flags.v[k].key, name))
			continue;
		if (shellwords_expand(&w, b->a, i->flags.v[k].val, &value, e))
			return err_wrap(e, "--%s", name);
		strs_add(b->a, out, value);
	}
	return 0;
}

int build_words(struct build *b, const struct instruction *i, struct strs *out, struct err *e)
{
	struct shellwords w = build_shellwords(b);
	struct str rest = i->rest, word;

	if (i->is_json)
		for (size_t k = 0; k < i->json.n; k++) {
			if (shellwords_expand(&w, b->a, i->json.v[k], &word, e))
				return err_wrap(e, "failed to process %.*s", STR_ARG(str_head(i->json.v[k], 100)));
			strs_add(b->a, out, word);
		}
	else
		while (shellwords_cut(b->file.escape, &rest, &word)) {
			struct str plain;

			if (shellwords_expand(&w, b->a, word, &plain, e))
				return err_wrap(e, "failed to process \"%.*s\"", STR_ARG(str_head(word, 100)));
			strs_add(b->a, out, plain);
		}
	return 0;
}

struct str build_nop(struct build *b, struct str line)
{
	struct strs words = shell_command(b->a, &b->image.config, arena_printf(b->a, "#(nop) %.*s", STR_ARG(line)));

	return strs_join(b->a, &words, ' ');
}

/* --- images ------------------------------------------------------------------------------------------- */

int build_next(struct build *b, struct str id, struct err *e)
{
	auto_view t = { 0 };
	struct image next = { 0 };

	if (hold_add(b, id, e) || api_view(b->r, &t, e))
		return -1;
	if (view_get(&t, b->a, key_make(b->a, "i", who(b->r)->login, id, STR_NONE), image_fields, &next, e) != 1)
		return err_set(e, EIO, "image %.*s is gone before the build was done", STR_ARG(str_head(id, 80)));
	b->image = next;
	return 0;
}

struct pull_call build_commit_call(struct build *b, struct str created_by, struct str step)
{
	struct pull_call call = { .account = who(b->r)->login, .created_by = created_by, .base = b->image, .quiet = true };

	call.base.step = step;
	call.base.comment = STR_NONE;
	call.message = b->modern ? STR(MODERN_COMMENT) : STR_NONE;
	if (b->change.author.n)
		call.base.author = b->change.author;
	return call;
}

int build_commit(struct build *b, const struct pull_call *call, struct err *e)
{
	return build_make(b, OP_COMMIT, pull_call_fields, call, call, e);
}

/* As Docker's classic builder does; BuildKit leaves that to the first start. The container has no volumes, which would hide the files. */
static int volumes_check(struct build *b, struct err *e)
{
	const struct pairs volumes = b->image.config.volumes;
	auto_mounts mounts = { .guard = -1 };
	auto_run run = { .b = b, .cmd = { &STR("true"), 1 }, .host = b->host, .mounts = &mounts, .out = -1 };
	int rc;

	b->image.config.volumes = (struct pairs){ 0 };
	rc = run_check_volumes(&run, &volumes, e);
	b->image.config.volumes = volumes;
	return rc ? -1 : run_remove(&run, e);
}

/* b->image.config as it is now, made by `line`. */
static int config_commit(struct build *b, struct str line, struct err *e)
{
	struct container_config config = b->image.config;
	struct str step, created_by = build_nop(b, arena_printf(b->a, " %.*s", STR_ARG(line)));
	struct pull_call call;
	int cached = build_cached(b, created_by, STR_NONE, &step, e);

	if (cached)
		return cached < 0 ? -1 : 0;
	if (!b->modern && b->image.layers.n && str_starts(line, STR("VOLUME ")) && volumes_check(b, e))
		return -1;
	call = build_commit_call(b, created_by, step);
	call.base.config = config;
	return build_commit(b, &call, e);
}

static bool all_digits(struct str s)
{
	for (size_t k = 0; k < s.n; k++)
		if (!isdigit((unsigned char)s.p[k]))
			return false;
	return s.n > 0;
}

/* A target of bake gets another's result by its id, though that was never exported and is only in the cache. */
static int base_find(struct build *b, struct view_txn *t, struct str ref, struct image *img, struct err *e)
{
	if (digest_is(ref) && view_get(t, b->a, key_make(b->a, "i", who(b->r)->login, ref, STR_NONE), image_fields, img, e) == 1)
		return project_image_authorize(b->r, t, img, e);
	return image_find(b->r, t, ref, img, e);
}

int build_image(struct build *b, struct str ref, bool pull, struct image *out, struct err *e)
{
	auto_view t = { 0 };
	struct image img = { 0 };
	int64_t number;

	for (size_t k = 0; k + 1 < b->stages.n; k++)
		if (b->stages.v[k].name.n && str_eq_nocase(b->stages.v[k].name, ref)) {
			*out = b->stages.v[k].image;
			return 0;
		}
	if (all_digits(ref) && str_to_i64(ref, &number) && number < (int64_t)b->stages.n - 1) {
		*out = b->stages.v[number].image;
		return 0;
	}
	if (api_view(b->r, &t, e))
		return -1;
	if (pull || base_find(b, &t, ref, &img, e) || image_take_alternate(b->r, &t, b->stage_platform, &img, e) ||
	    restored_image_check(&t, img.account, img.id, ref, e) || image_check_platform(b->a, b->stage_platform, ref, &img, e)) {
		view_end(&t);
		if ((!pull && e->code != ENOENT) || build_pull(b, &ref, e) || api_view(b->r, &t, e) || image_find(b->r, &t, ref, &img, e) ||
		    image_take_alternate(b->r, &t, b->stage_platform, &img, e))
			return -1;
	}
	if (image_name_authorize(b->r, &t, ref, STR_NONE, e))
		return -1;
	view_end(&t);
	img.config.labels = image_labels_admit(b->a, &img, &(struct pairs){ 0 }, &(struct pairs){ 0 }, NULL); /* the result counts as built */
	*out = img;
	return hold_add(b, img.id, e) ?: build_image_here(b->r, img.id, e);
}

/* --- FROM --------------------------------------------------------------------------------------------- */

static void path_default(struct build *b)
{
	struct shellwords w = { .env = &b->image.config.env };

	if (!shellwords_get(&w, b->a, STR("PATH")))
		b->image.config.env = env_merge(b->a, &b->image.config.env, &(struct strs){ &STR("PATH=" PATH_DEFAULT), 1 });
}

/* It gives no more names than a LABEL of the pulled image itself. The mark keeps it from a cached step that has them. */
static int pulled_label(struct build *b, const struct instruction *i, struct err *e)
{
	const struct pairs before = b->image.config.labels;
	struct str line;
	struct pairs admitted;

	if (config_apply(b->a, &b->change, i, &line, e))
		return -1;
	admitted = image_labels_admit(b->a, &(struct image){ .config = b->image.config }, &(struct pairs){ 0 }, &before, NULL);
	if (admitted.n < b->image.config.labels.n)
		line = arena_printf(b->a, "%.*s # without its host names", STR_ARG(line));
	b->image.config.labels = admitted;
	return config_commit(b, line, e);
}

static int triggers(struct build *b, const struct strs *lines, struct build_exit *x, struct err *e)
{
	const bool is_pulled = !b->image.made_on.n;

	if (lines->n && build_say(b, e, "# Executing %zu build trigger%s\n", lines->n, lines->n == 1 ? "" : "s"))
		return -1;
	for (size_t k = 0; k < lines->n; k++) {
		struct instruction i;

		if (instruction_parse(b->a, lines->v[k], '\\', 0, &i, e) ||
		    (is_pulled && str_is(i.word, "LABEL") ? pulled_label(b, &i, e) : build_step(b, &i, x, e)))
			return -1;
	}
	return 0;
}

int build_from_words(struct build *b, const struct instruction *i, struct str *ref, struct err *e)
{
	struct shellwords w = { .escape = b->file.escape, .args = &b->meta };
	struct str rest = i->rest, words[4], platform = instruction_flag(i, "platform");
	size_t n = 0;

	while (n < 4 && shellwords_cut(b->file.escape, &rest, &words[n]))
		n++;
	if ((n != 1 && n != 3) || (n == 3 && !str_eq_nocase(words[1], STR("AS"))))
		return err_set(e, EINVAL, "FROM requires either one or three arguments");
	if (n == 3 && !isalpha((unsigned char)words[2].p[0]))
		return err_set(e, EINVAL, "invalid name for build stage: \"%.*s\", name can't start with a number or contain symbols",
			       STR_ARG(str_head(words[2], 60)));
	for (size_t k = 0; n == 3 && k < words[2].n; k++)
		if (!isalnum((unsigned char)words[2].p[k]) && !strchr("-_.", words[2].p[k]))
			return err_set(e, EINVAL, "invalid name for build stage: \"%.*s\", name can't start with a number or contain symbols",
				       STR_ARG(str_head(words[2], 60)));
	b->stage_platform = b->platform;
	if (shellwords_expand(&w, b->a, words[0], ref, e) || (platform.n && shellwords_expand(&w, b->a, platform, &b->stage_platform, e)))
		return -1;
	return ref->n ? 0 : err_set(e, EINVAL, "base name (%.*s) should not be blank", STR_ARG(str_head(words[0], 100)));
}

int build_from(struct build *b, const struct instruction *i, struct build_exit *x, struct err *e)
{
	struct str ref;

	if (build_from_words(b, i, &ref, e))
		return -1;
	b->image = (struct image){ 0 };
	if (!str_is(ref, "scratch") && build_image(b, ref, b->pull, &b->image, e))
		return -1;
	b->base_steps = b->image.history.n;
	for (size_t k = 0; k + 1 < b->stages.n; k++)
		if (str_eq(b->stages.v[k].image.id, b->image.id))
			b->base_steps = b->stages.v[k].base_steps;
	b->stage_args = (struct pairs){ 0 };
	return build_stage_begin(b, x, e);
}

int build_stage_begin(struct build *b, struct build_exit *x, struct err *e)
{
	struct strs on_build = b->image.config.on_build;
	struct platform platform;

	if (!b->image.id.n) {
		if (platform_parse(b->a, b->stage_platform, &platform, e))
			return -1;
		b->image.os = platform.os;
		b->image.architecture = platform.architecture;
		b->image.variant = platform.variant;
	}
	b->image.config.on_build = (struct strs){ 0 };
	b->change = (struct config_change){ .config = &b->image.config, .args = &b->stage_args, .args_first = b->modern, .escape = b->file.escape };
	b->busted = false;
	path_default(b);
	return triggers(b, &on_build, x, e);
}

/* --- ARG ---------------------------------------------------------------------------------------------- */

/* What the client gives; --build-arg NAME of what its environment does not have is null, and gives nothing. */
static const struct str *arg_given(const struct build *b, struct str name)
{
	const struct str *val = pairs_get(&b->args, name);

	return val && val->p ? val : NULL;
}

/* NAME[=default]...: the client's value, the default, or that of the ARG before the first FROM. */
static int declare(struct build *b, const struct instruction *i, struct pairs *into, struct str *line, struct err *e)
{
	struct shellwords w = { .escape = b->file.escape, .env = into == &b->meta ? NULL : &b->image.config.env, .args = into, .args_first = b->modern };
	struct str rest = i->rest, word;
	struct strs shown = { 0 };

	strs_add(b->a, &shown, STR("ARG"));
	while (shellwords_cut(b->file.escape, &rest, &word)) {
		struct str name, val;
		const struct str *given, *meta;
		bool has = str_cut(word, '=', &name, &val);

		if (shellwords_expand(&w, b->a, name, &name, e) || (has && shellwords_expand(&w, b->a, val, &val, e)))
			return err_wrap(e, "ARG");
		if (!name.n)
			return err_set(e, EINVAL, "ARG names can not be blank");
		strs_add(b->a, &shown, has ? arena_printf(b->a, "%.*s=%.*s", STR_ARG(name), STR_ARG(val)) : name);
		if (b->declared.n == ARGS_MAX)
			return err_set(e, EINVAL, "a Dockerfile has %d ARGs at most", ARGS_MAX);
		strs_add(b->a, &b->declared, name);
		given = arg_given(b, name);
		meta = pairs_get(&b->meta, name);
		if (given || has)
			pairs_set(b->a, into, name, given ? *given : val);
		else if (meta)
			pairs_set(b->a, into, name, *meta);
	}
	*line = strs_join(b->a, &shown, ' ');
	return 0;
}

int build_meta_arg(struct build *b, const struct instruction *i, struct err *e)
{
	struct str line;

	return declare(b, i, &b->meta, &line, e);
}

static int step_arg(struct build *b, const struct instruction *i, struct err *e)
{
	struct str line;

	return declare(b, i, &b->stage_args, &line, e) || (!b->modern && config_commit(b, line, e)) ? -1 : 0;
}

/* --- RUN ---------------------------------------------------------------------------------------------- */

/* A here-document that is the whole command is the script; others are the shell's to read. A script with #! goes to who is named there. */
static struct str with_documents(struct build *b, const struct instruction *i)
{
	struct str out = i->rest, rest = i->rest, word, first, more;

	shellwords_cut(b->file.escape, &rest, &word);
	if (i->ndocs == 1 && str_starts(word, STR("<<")) && !str_trim(rest).n) {
		const struct heredoc *d = &i->docs[0];

		if (!str_starts(d->text, STR("#!")))
			return d->text;
		str_cut(str_drop(d->text, 2), '\n', &first, &more);
		return arena_printf(b->a, "%.*s /dev/stdin <<'%.*s'\n%.*s%.*s\n", STR_ARG(first), STR_ARG(d->name), STR_ARG(d->text), STR_ARG(d->name));
	}
	for (size_t k = 0; k < i->ndocs; k++)
		out = arena_printf(b->a, "%.*s\n%.*s%.*s%s", STR_ARG(out), STR_ARG(i->docs[k].text), STR_ARG(i->docs[k].name), k + 1 < i->ndocs ? "" : "\n");
	return out;
}

static int by_text(const void *x, const void *y)
{
	return str_cmp(*(const struct str *)x, *(const struct str *)y);
}

void build_add_proxies(struct build *b, struct strs *env)
{
	struct shellwords w = { .env = &b->image.config.env };

	for (size_t k = 0; k < sizeof(proxies) / sizeof(*proxies); k++) {
		const struct str *val = arg_given(b, str_of(proxies[k]));

		if (val && !pairs_get(&b->stage_args, str_of(proxies[k])) && !shellwords_get(&w, b->a, str_of(proxies[k])))
			strs_add(b->a, env, arena_printf(b->a, "%s=%.*s", proxies[k], STR_ARG(*val)));
	}
}

/* Build arguments that are no variables of the image, "NAME=value"; `shown` without the proxies nobody declared: they change no result. */
static struct strs run_args(struct build *b, struct strs *shown)
{
	struct shellwords w = { .env = &b->image.config.env };
	struct strs all = { 0 };

	for (size_t k = 0; k < b->stage_args.n; k++) {
		const struct pair *p = &b->stage_args.v[k];

		if (b->modern || !shellwords_get(&w, b->a, p->key))
			strs_add(b->a, &all, arena_printf(b->a, "%.*s=%.*s", STR_ARG(p->key), STR_ARG(p->val)));
	}
	qsort(all.v, all.n, sizeof(*all.v), by_text);
	*shown = (struct strs){ 0 };
	for (size_t k = 0; k < all.n; k++)
		strs_add(b->a, shown, all.v[k]);
	build_add_proxies(b, &all);
	return all;
}

static int run_network(const struct instruction *i, struct host_config *h, struct err *e)
{
	struct str network = instruction_flag(i, "network"), security = instruction_flag(i, "security");

	if (security.n && !str_is(security, "sandbox"))
		return err_set(e, ENOTSUP, "RUN --security=%.*s is not supported: steps always run in the sandbox", STR_ARG(str_head(security, 60)));
	if (network.n && !str_is(network, "default") && !str_is(network, "none") && !str_is(network, "host"))
		return err_set(e, EINVAL, "invalid network mode: \"%.*s\" of RUN --network", STR_ARG(str_head(network, 60)));
	if (network.n && !str_is(network, "default"))
		h->network_mode = network;
	return 0;
}

static int step_run(struct build *b, const struct instruction *i, struct build_exit *x, struct err *e)
{
	struct strs shown, args = run_args(b, &shown);
	struct strs cmd = i->is_json ? i->json : shell_command(b->a, &b->image.config, with_documents(b, i));
	struct str line = strs_join(b->a, &cmd, ' '), step;
	auto_mounts mounts = { .guard = -1 };
	auto_run run = { .b = b, .cmd = cmd, .env = args, .host = b->host, .mounts = &mounts, .out = -1 };
	struct pull_call call;
	int cached;

	if (!cmd.n)
		return config_commit(b, STR("RUN []"), e);
	if (!cmd.v[0].n)
		return err_set(e, EINVAL, "RUN needs a command");
	if (shown.n)
		line = arena_printf(b->a, "|%zu %.*s %.*s", shown.n, STR_ARG(strs_join(b->a, &shown, ' ')), STR_ARG(line));
	if (run_mounts_plan(b, i, &mounts, e))
		return -1;
	if (mounts.n)
		line = arena_printf(b->a, "%.*s # mounts:%.*s", STR_ARG(line), STR_ARG(mounts.key));
	/* ["touch", "/a b"] is another command than ["touch", "/a", "b"]. */
	cached = build_cached(b, line, arena_printf(b->a, "RUN %.*s %.*s", STR_ARG(instruction_flag(i, "network")), STR_ARG(strs_join(b->a, &cmd, '\1'))),
			      &step, e);
	if (cached)
		return cached < 0 ? -1 : 0;
	if (run_network(i, &run.host, e) || run_mounts_acquire(b, &mounts, e) || run_step(&run, e))
		return -1;
	x->code = run.code;
	if (run.code)
		return run_failed(&run, e);
	call = build_commit_call(b, line, step);
	call.container = run.c.id;
	return build_commit(b, &call, e) || (!b->keep_containers && run_remove(&run, e)) ? -1 : 0;
}

/* --- all of them -------------------------------------------------------------------------------------- */

struct str build_labels_line(struct build *b)
{
	struct strs words = { 0 };

	strs_add(b->a, &words, STR("LABEL"));
	for (size_t k = 0; k < b->labels.n; k++)
		strs_add(b->a, &words, arena_printf(b->a, "%.*s=%.*s", STR_ARG(b->labels.v[k].key), STR_ARG(b->labels.v[k].val)));
	return strs_join(b->a, &words, ' ');
}

int build_labels(struct build *b, struct str line, struct err *e)
{
	b->image.config.labels = pairs_merge(b->a, &b->image.config.labels, &b->labels);
	return config_commit(b, line, e);
}

/* For BuildKit the later of ARG and ENV wins. ENV leaves the entries that it does not set where they are. */
static void drop_shadowed_args(struct build *b, const struct strs *before)
{
	const struct strs *env = &b->image.config.env;
	struct pairs *args = &b->stage_args;
	struct str name, value;

	for (size_t k = 0; k < env->n; k++) {
		if (k < before->n && before->v[k].p == env->v[k].p)
			continue;
		str_cut(env->v[k], '=', &name, &value);
		for (size_t at = 0; at < args->n; at++)
			if (str_eq(args->v[at].key, name))
				args->v[at] = args->v[--args->n];
	}
}

static int step_config(struct build *b, const struct instruction *i, struct err *e)
{
	const struct strs env = b->image.config.env;
	struct str line;

	if (config_apply(b->a, &b->change, i, &line, e))
		return -1;
	if (b->modern)
		drop_shadowed_args(b, &env);
	return str_is(i->word, "WORKDIR") ? build_workdir(b, line, e) : config_commit(b, line, e);
}

int build_step(struct build *b, const struct instruction *i, struct build_exit *x, struct err *e)
{
	if (budget_check(e))
		return -1;
	if (!b->modern && instruction_modern_flag(i))       /* in a trigger */
		return err_set(e, EINVAL, "the --%s option requires BuildKit: begin the Dockerfile with the line # syntax=docker/dockerfile:1", instruction_modern_flag(i));
	if (str_is(i->word, "ARG"))
		return step_arg(b, i, e);
	if (str_is(i->word, "RUN"))
		return step_run(b, i, x, e);
	if (str_is(i->word, "COPY") || str_is(i->word, "ADD"))
		return build_copy_step(b, i, e);
	if (config_changes(i))
		return step_config(b, i, e);
	return err_set(e, EINVAL, "unknown instruction: %.*s", STR_ARG(i->word));
}
