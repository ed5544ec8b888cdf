/* COPY, ADD, and the directory that WORKDIR makes. What is copied is the node's affair (runtime/build_put.c); here it is said. */
#include "docker/builder/build.h"

#include "base/chmod.h"
#include "base/fd.h"
#include "codec/crypto/sha256.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

static int chmod_of(struct str text, struct build_copy *q, struct err *e)
{
	uint32_t mode = 0;

	q->chmod = -1;
	if (!text.n)
		return 0;
	if (!chmod_apply(text, &mode))
		return err_set(e, EINVAL, "invalid chmod parameter: '%.*s'. it should be octal string and between 0 and 07777, or symbolic as in u+x",
			       STR_ARG(str_head(text, 40)));
	if (isdigit((unsigned char)text.p[0]))
		q->chmod = mode;
	else
		q->chmod_text = text;
	return 0;
}

static int flags_of(struct build *b, const struct instruction *i, struct build_copy *q, struct str *checksum, struct err *e)
{
	struct shellwords w = build_shellwords(b);
	struct strs excludes = { 0 };
	struct str mode;

	if (shellwords_expand(&w, b->a, instruction_flag(i, "chmod"), &mode, e) || chmod_of(mode, q, e) ||
	    shellwords_expand(&w, b->a, instruction_flag(i, "chown"), &q->chown, e) || shellwords_expand(&w, b->a, instruction_flag(i, "checksum"), checksum, e) ||
	    instruction_switch(i, "parents", &q->parents, e) || build_flag_values(b, i, "exclude", &excludes, e))
		return -1;
	q->excludes = strs_join(b->a, &excludes, '\n');
	return 0;
}

/* Relative to the working directory; what ends in "/" or "." is a directory. */
static struct str destination(struct build *b, struct str dest)
{
	bool directory = str_ends(dest, STR("/")) || str_is(dest, ".") || str_ends(dest, STR("/.")), above;
	struct str full = str_starts(dest, STR("/")) ? dest : arena_printf(b->a, "%.*s/%.*s", STR_ARG(b->image.config.working_dir), STR_ARG(dest));

	full = path_clean(b->a, full, &above);
	return !full.n ? STR("/") : directory ? arena_printf(b->a, "%.*s/", STR_ARG(full)) : full;
}

static bool is_document(const struct instruction *i, struct str word)
{
	return !i->is_json && i->ndocs && str_find_str(word, STR("<<")) >= 0;
}

/* Not what may as well be a path in the context. */
static bool is_repository(struct str word)
{
	return remote_is_git(word) && (str_starts(word, STR("git@")) || str_find_str(word, STR("://")) >= 0);
}

/* A source into the order; a here-document is a file of its name. */
static int add_source(struct build *b, const struct instruction *i, struct str word, size_t *doc, struct build_copy *q, struct err *e)
{
	struct shellwords w = build_shellwords(b);
	ptrdiff_t pivot = q->parents ? str_find_str(word, STR("/./")) : -1; /* parents are kept from there on */
	struct str path;
	bool above;

	if (is_document(i, word) && *doc < i->ndocs) {
		const struct heredoc *d = &i->docs[(*doc)++];
		struct str text = d->text;

		w.text = true;
		if (d->expand && shellwords_expand(&w, b->a, d->text, &text, e))
			return -1;
		pairs_set(b->a, &q->texts, d->name, text);
		return 0;
	}
	if (build_is_url(word) && str_is(i->word, "COPY"))
		return err_set(e, EINVAL, "source can't be a URL for COPY");
	if (is_repository(word))
		return err_set(e, ENOTSUP, "%.*s: only ADD of a git repository is supported, and it needs the line # syntax=docker/dockerfile:1",
			       STR_ARG(str_head(word, 200)));
	path_clean(b->a, word, &above);
	if (above && !b->modern)
		return err_set(e, EINVAL, "forbidden path outside the build context: %.*s ()", STR_ARG(str_head(word, 200)));
	path = build_source_path(b->a, pivot < 0 ? word : str_drop(word, (size_t)pivot));
	if (pivot >= 0)
		path = arena_printf(b->a, "%.*s/./%.*s", STR_ARG(build_source_path(b->a, str_head(word, (size_t)pivot))), STR_ARG(path));
	strs_add(b->a, &q->sources, path);
	return 0;
}

static bool is_download(const struct build *b, struct str word)
{
	return build_is_url(word) || (b->modern && is_repository(word));
}

/* *url: the source, when it is one. */
static int sources_of(struct build *b, const struct instruction *i, struct build_copy *q, struct str *url, struct err *e)
{
	struct strs words = { 0 };
	size_t doc = 0;

	if (build_words(b, i, &words, e))
		return -1;
	for (size_t k = 0; k + 1 < words.n; k++)
		if (is_download(b, words.v[k]) && str_is(i->word, "ADD"))
			*url = words.v[k];
		else if (add_source(b, i, words.v[k], &doc, q, e))
			return -1;
	if (url->n && words.n > 2)
		return err_set(e, ENOTSUP, "ADD of a URL takes no other sources: write an ADD for each");
	q->dest = destination(b, words.v[words.n - 1]);
	if (!b->modern && words.n > 2 && !str_ends(q->dest, STR("/")))
		return err_set(e, EINVAL, "When using %.*s with more than one source file, the destination must be a directory and end with a /",
			       STR_ARG(i->word));
	return 0;
}

/* Of what is copied: the digest of the files, or for an image of its layers. */
static int digest_of(struct build *b, const struct build_copy *q, const struct image *from, struct str *digest, struct err *e)
{
	char text[DIGEST_TEXT + 1];
	struct text_reply out = { 0 };
	struct strs all = { 0 };

	if (!q->from_image) {
		if (build_ask(b->r, OP_BUILD_HASH, build_copy_fields, q, text_reply_fields, &out, NULL, 0, NULL, NULL, -1, e))
			return -1;
		*digest = out.text;
		return 0;
	}
	for (size_t k = 0; k < from->layers.n; k++)
		strs_add(b->a, &all, from->layers.v[k]);
	for (size_t k = 0; k < q->sources.n; k++)
		strs_add(b->a, &all, arena_printf(b->a, "from %.*s", STR_ARG(q->sources.v[k])));
	for (size_t k = 0; k < q->texts.n; k++)
		strs_add(b->a, &all, arena_printf(b->a, "%.*s=%.*s", STR_ARG(q->texts.v[k].key), STR_ARG(q->texts.v[k].val)));
	sha256_digest_of(strs_join(b->a, &all, '\n'), text);
	*digest = arena_str(b->a, str_of(text));
	return 0;
}

/* The node copies, then makes the layer: the first answers the call, the second ends the progress. */
static int copy_commit(struct build *b, const struct build_copy *q, struct err *e)
{
	return build_make(b, OP_BUILD_COPY, build_copy_fields, q, &q->commit, e);
}

/* As history shows it. It is the cache key too, so it has all that the digest does not cover. */
static struct str describe(struct build *b, struct str word, const struct build_copy *q, struct str digest)
{
	auto_buf line = BUF_INIT(16 * DOCKERFILE_MAX);

	buf_printf(&line, "%.*s ", STR_ARG(word));
	if (q->chown.n)
		buf_printf(&line, "--chown=%.*s ", STR_ARG(q->chown));
	if (q->chmod >= 0)
		buf_printf(&line, "--chmod=%llo ", (long long)q->chmod);
	if (q->chmod_text.n)
		buf_printf(&line, "--chmod=%.*s ", STR_ARG(q->chmod_text));
	if (q->excludes.n)
		buf_printf(&line, "--exclude=%.*s ", STR_ARG(q->excludes));
	if (q->parents)
		buf_puts(&line, "--parents ");
	if (q->unpack && b->modern)
		buf_puts(&line, "--unpack ");
	buf_printf(&line, "file:%.*s in %.*s ", STR_ARG(digest_is(digest) ? digest_hex(digest) : digest), STR_ARG(q->dest));
	return build_nop(b, buf_as_str(&line));
}

/* As build_cached(); after 0, `q` is ready for copy_commit(). */
static int copy_cached(struct build *b, struct str word, struct build_copy *q, struct str digest, struct err *e)
{
	struct str step, created_by = describe(b, word, q, digest);
	int cached = build_cached(b, created_by, STR_NONE, &step, e);

	q->commit = build_commit_call(b, created_by, step);
	return cached;
}

static int copy_unless_cached(struct build *b, struct str word, struct build_copy *q, struct str digest, struct err *e)
{
	int cached = copy_cached(b, word, q, digest, e);

	return cached < 0 ? -1 : cached ? 0 : copy_commit(b, q, e);
}

/* With a checksum the cache is asked before the server. */
static int add_url(struct build *b, struct build_copy *q, struct str url, struct str checksum, struct err *e)
{
	char key[DIGEST_TEXT + 1];
	auto_fd fetched = -1;
	struct str digest;
	int cached;

	sha256_digest_of(arena_printf(b->a, "%.*s %.*s", STR_ARG(checksum), STR_ARG(url)), key);
	cached = checksum.n ? copy_cached(b, STR("ADD"), q, str_of(key), e) : 0;
	if (cached)
		return cached < 0 ? -1 : 0;
	fetched = build_fetch(b, build_node(b->r), url, str_ends(q->dest, STR("/")), q, e);
	if (fetched < 0)
		return -1;
	if (checksum.n)
		return build_verify(b, q, checksum, e) ? -1 : copy_commit(b, q, e);
	return digest_of(b, q, NULL, &digest, e) ? -1 : copy_unless_cached(b, STR("ADD"), q, digest, e);
}

static int add_repository(struct build *b, const struct instruction *i, struct build_copy *q, struct str url, struct str checksum, struct err *e)
{
	struct build_source from = { 0 };
	struct remote remote;
	struct str digest;

	if (remote_parse(b->a, url, &remote, e) || instruction_switch(i, "keep-git-dir", &remote.keep_git_dir, e) ||
	    (checksum.n && remote_set_checksum(&remote, checksum, e)))
		return -1;
	strs_add(b->a, &q->sources, STR("."));
	if (build_source_remote(b, &remote, &from, e) || build_source_digest(b, &from, q, &digest, e))
		return -1;
	return copy_unless_cached(b, i->word, q, digest, e);
}

static int classic_source(struct build *b, struct str stage, struct build_copy *q, struct image *from, struct err *e)
{
	int64_t number;

	if (!stage.n)
		return 0;
	if (str_eq_nocase(stage, b->stages.v[b->stages.n - 1].name))
		return err_set(e, EINVAL, "invalid from flag value %.*s: refers to current build block", STR_ARG(str_head(stage, 100)));
	if (str_to_i64(stage, &number) && (number < 0 || number >= (int64_t)b->stages.n - 1))
		return err_set(e, EINVAL, "invalid from flag value %.*s: index out of bounds", STR_ARG(str_head(stage, 100)));
	if (build_image(b, stage, false, from, e))
		return err_wrap(e, "invalid from flag value %.*s", STR_ARG(str_head(stage, 100)));
	q->from_image = true;
	q->from = from->id;
	q->keep_owner = !q->chown.n;
	return 0;
}

static int copy_step(struct build *b, const struct instruction *i, struct err *e)
{
	struct build_copy q = { .account = who(b->r)->login, .id = b->scratch };
	struct str digest, checksum, url = STR_NONE, stage = instruction_flag(i, "from");
	struct build_source from = { 0 };

	if (flags_of(b, i, &q, &checksum, e) || sources_of(b, i, &q, &url, e))
		return -1;
	if (b->modern && is_repository(url))
		return add_repository(b, i, &q, url, checksum, e);
	q.unpack = str_is(i->word, "ADD") && !url.n;
	if (instruction_switch(i, "unpack", &q.unpack, e))
		return -1;
	if (checksum.n && (!url.n || !digest_is(checksum)))
		return err_set(e, EINVAL, "--checksum takes sha256: and 64 hex digits, and a source that is an HTTP or HTTPS URL");
	if (url.n)
		return add_url(b, &q, url, checksum, e);
	if (b->modern && str_find(stage, '$') >= 0)
		return err_set(e, EINVAL, "variable expansion is not supported for --from: define a stage with FROM and a global ARG");
	if (b->modern && (shellwords_expand(&(struct shellwords){ .escape = b->file.escape }, b->a, stage, &stage, e) ||
			  build_source(b, stage, &q.sources, &from, e) || build_source_digest(b, &from, &q, &digest, e)))
		return -1;
	if (!b->modern && (classic_source(b, stage, &q, &from.image, e) || digest_of(b, &q, &from.image, &digest, e)))
		return -1;
	return copy_unless_cached(b, i->word, &q, digest, e);
}

int build_copy_all(struct build *b, const struct build_source *from, struct err *e)
{
	struct build_copy q = { .account = who(b->r)->login, .sources = { &STR("."), 1 }, .dest = STR("/"), .chmod = -1 };
	struct str digest;

	return build_source_digest(b, from, &q, &digest, e) ? -1 : copy_unless_cached(b, STR("COPY"), &q, digest, e);
}

int build_copy_texts(struct build *b, const struct pairs *texts, struct str dest, struct err *e)
{
	struct build_copy q = { .account = who(b->r)->login, .id = b->scratch, .texts = *texts, .dest = dest, .chmod = -1 };
	struct str digest;

	return digest_of(b, &q, NULL, &digest, e) ? -1 : copy_unless_cached(b, STR("COPY"), &q, digest, e);
}

int build_copy_step(struct build *b, const struct instruction *i, struct err *e)
{
	return copy_step(b, i, e) ? err_wrap(e, "%.*s failed", STR_ARG(i->word)) : 0;
}

int build_workdir(struct build *b, struct str line, struct err *e)
{
	struct container_config config = b->image.config;
	struct build_copy q = { .account = who(b->r)->login, .id = b->scratch, .chmod = -1, .chown = b->modern ? config.user : STR_NONE };
	struct str step, created_by = build_nop(b, line);
	int cached = build_cached(b, created_by, STR_NONE, &step, e);

	if (cached)
		return cached < 0 ? -1 : 0;
	q.dest = destination(b, arena_printf(b->a, "%.*s/", STR_ARG(config.working_dir)));
	q.commit = build_commit_call(b, created_by, step);
	q.commit.base.config = config;
	return copy_commit(b, &q, e);
}
