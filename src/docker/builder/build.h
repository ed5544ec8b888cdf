/* The builder: what its files share. A classic build runs its steps in order; a modern one, by BuildKit's rules, is a graph (graph.h).
 * build.c: the request and the order of the steps; docker/builder/steps.c: all
 * instructions but COPY and ADD; docker/builder/copy.c: these; docker/builder/cache.c: what was made before; docker/builder/out.c: what the client sees, and operations of the node whose
 * progress it sees. A build is its api thread: when the client goes, the thread notices and what it made for the moment goes. */
#ifndef DOCKER_BUILD_H
#define DOCKER_BUILD_H

#include "model/image/build.h"
#include "docker/builder/node.h"
#include "docker/buildkit/session.h"
#include "docker/buildkit/status.h"
#include "docker/docker.h"
#include "image/change.h"
#include "image/dockerfile.h"
#include "image/remote.h"
#include "image/shellwords.h"

#define IGNORE_MAX        (64 << 10)
#define STAGES_MAX        1000
#define ARG_MEMORY        "TRITON_BUILD_MEMORY"       /* a build argument in place of -m, which some clients drop */

struct build_stage {
	struct str   name;                            /* lower case, or "" */
	struct image image;
	size_t       base_steps;
};
struct build_stages { struct build_stage *v; size_t n; };

/* The last two serve the inline cache (inline.c), and build no stage that a step reads from. */
enum build_mode {
	BUILD_RUN,
	BUILD_FROM_CACHE,                             /* a step that is not cached fails */
	BUILD_REHEARSE,                               /* a step only adds to the recipe */
};

struct build {
	struct req *r;
	struct arena *a;                              /* the request's */

	/* what was asked for */
	struct strs  tags, cache_from;
	struct pairs args, labels;                    /* --build-arg, --label */
	struct str   target, dockerfile, platform;
	struct host_config host;                      /* of the containers that RUN makes */
	bool         no_cache, pull, quiet, keep_containers, remove_on_failure;

	/* from BuildKit clients only */
	struct build_status  *status;                       /* takes the progress in place of the reply */
	struct session *session;
	struct str   session_id, context_url, hostname;
	struct str   dockerfile_dir, ignore;          /* the client's name for it; the text of the Dockerfile's own .dockerignore */
	struct pairs named_contexts, dir_sessions;    /* name: source; directory: the session that serves it */
	struct strs  uncached_stages;
	bool         offers_policy;                   /* the client would check sources against one, if it has one */
	bool         inline_cache;                    /* --cache-to type=inline */

	/* the input */
	bool         modern;
	bool         has_context;                     /* in `scratch`; else it comes by the session */
	struct strs  warnings;
	struct str   scratch;                         /* id of the scratch root with the context */
	int          guard;                           /* it is there while this is open */
	struct str   holder;                          /* a root of this node that lasts until the export, if `scratch` is none (holds.h) */
	struct dockerfile file;

	/* where we are */
	struct graph *graph;                          /* these two: in the copy that a stage of a modern build has */
	struct stage *stage;
	struct vertex vertex;
	size_t       step, steps;
	enum build_mode mode;
	struct str   recipe;                          /* in a rehearsal: digest of the stage so far */
	size_t       base_steps;                      /* lines of history that the image had before this build */
	struct { struct image *v; size_t n; } sources; /* the images of cache_from that are there */
	struct build_stages stages;                   /* done ones, and the last is being built */
	struct str   stage_platform;                  /* of FROM, else what was asked for */
	struct image image;                           /* so far; id "": scratch. config is what the next step begins with */
	struct config_change change;                  /* of image.config */
	struct pairs meta, stage_args;                /* ARG before the first FROM; of this stage */
	struct strs  declared;                        /* names of all ARGs so far */
	bool         busted;                          /* a step of this stage was not in the cache: the next ones are not looked up */
	struct strs  containers;                      /* of RUN, that are still there */
	struct buf   held;                            /* with quiet: what would have been shown */
};

/* --- docker/builder/build.c --- */
int build_add_tag(struct build *b, struct str name, struct err *e);
bool build_network_confine(struct build *b, struct host_config *h); /* true: it has changed `h` */
int build_check_host(struct build *b, struct err *e);
int build_check_memory(size_t bytes, struct err *e);
int build_check_plain(struct build *b, const struct instruction *i, struct err *e);
struct str build_stage_name(struct build *b, const struct instruction *i);
int build_say_id(struct build *b, struct err *e);
int build_finish(struct build *b, struct err *e);     /* b->image gets its event and tags */
void build_clean_up(struct build *b, bool failed, bool client_gone);

/* --- docker/builder/dialect.c --- */
int build_parse(struct build *b, struct str text, struct err *e); /* STR_NONE: the file is missing */
int build_read_dockerfile(struct build *b, struct err *e);        /* the same from the scratch root */
int build_check_frontend(struct str image, struct err *e);

/* --- docker/builder/sources.c: for stages of a modern build. These block --- */
struct build_source {
	struct str   root, version;                   /* a scratch root, and what changes with its files */
	struct image image;                           /* without a root */
	struct str   recipe;                          /* of a stage that was rehearsed; only BUILD_RUN has its image */
};
/* What --from names, with at least these paths; "" is the context. */
int build_source(struct build *b, struct str name, const struct strs *paths, struct build_source *out, struct err *e);
/* Fetched once for all stages. */
int build_source_remote(struct build *b, const struct remote *from, struct build_source *out, struct err *e);
/* Makes `q` read from the source, and tells the digest of what it selects there. */
int build_source_digest(struct build *b, const struct build_source *from, struct build_copy *q, struct str *digest, struct err *e);
struct str build_source_path(struct arena *a, struct str path); /* clean and relative; "." is the root */
struct session *build_session_for(struct build *b, struct str dir, struct err *e); /* session_put() it */

/* --- docker/builder/out.c --- */
/* A line (or part of one) for the client. Errors: EPIPE. */
int build_say(struct build *b, struct err *e, const char *fmt, ...) __attribute__((format(printf, 3, 4)));
int build_stream(struct build *b, struct str text, struct err *e);
int build_aux(struct build *b, struct err *e);         /* the id of the image so far */
int build_failed(struct build *b, const struct err *why, int64_t exit_code, struct err *e); /* the error message, the answer's last */
/* Pull into the account, progress to the client. An image of another platform does not get the name: *ref becomes its id. */
int build_pull(struct build *b, struct str *ref, struct err *e);
/* Wait for bytes on `fd`. -1: EPIPE when the client has gone. */
int build_wait(struct build *b, int fd, struct err *e);

/* --- docker/builder/steps.c --- */
struct build_exit { int64_t code; };                  /* of a RUN that failed */
int build_step(struct build *b, const struct instruction *i, struct build_exit *x, struct err *e);
int build_meta_arg(struct build *b, const struct instruction *i, struct err *e);
int build_from(struct build *b, const struct instruction *i, struct build_exit *x, struct err *e);
int build_from_words(struct build *b, const struct instruction *i, struct str *ref, struct err *e); /* sets b->stage_platform */
int build_stage_begin(struct build *b, struct build_exit *x, struct err *e); /* on b->image: runs its triggers */
int build_flag_values(struct build *b, const struct instruction *i, const char *name, struct strs *out, struct err *e); /* expanded */
void build_add_proxies(struct build *b, struct strs *env); /* the build arguments that a step sees without an ARG */
/* --label: a LABEL at the end. */
struct str build_labels_line(struct build *b);
int build_labels(struct build *b, struct str line, struct err *e);
/* A stage by name or number, or an image, pulled if it is not there. */
int build_image(struct build *b, struct str ref, bool pull, struct image *out, struct err *e);

struct pull_call build_commit_call(struct build *b, struct str created_by, struct str step);
int build_commit(struct build *b, const struct pull_call *call, struct err *e);
int build_next(struct build *b, struct str id, struct err *e); /* this is the image now */
struct str build_nop(struct build *b, struct str line);
int build_words(struct build *b, const struct instruction *i, struct strs *out, struct err *e); /* JSON, or words with variables replaced */
struct shellwords build_shellwords(struct build *b);

/* --- docker/builder/graph.c: all steps of a modern build; b->image is the result --- */
int build_graph_run(struct build *b, struct build_exit *x, struct err *e);

/* --- docker/builder/seal.c --- */
int build_check_epoch(struct build *b, struct err *e);
bool build_is_foreign(struct build *b, struct str platform); /* not this node's */
/* The last change of b->image: SOURCE_DATE_EPOCH, the platform that was asked for, and `note` ("": none) as a line of history. */
int build_seal(struct build *b, struct str note, struct err *e);

/* --- docker/builder/remote.c: contexts that the node fetches. These block --- */
/* Into the scratch root `root`. A download becomes the file `name`; without a name an archive is unpacked, and any other file is the Dockerfile. */
int build_remote_fetch(struct build *b, const struct remote *from, struct str name, struct str root, struct err *e);
/* The same into a new scratch root, as a line of the progress. Returns as scratch_new() does. */
int build_remote_load(struct build *b, const struct remote *from, struct str name, struct str *root, struct err *e);
int build_remote_context(struct build *b, struct err *e); /* b->context_url into b->scratch */

/* --- docker/builder/git.c --- */
int build_git_fetch(struct build *b, const struct remote *from, struct str root, struct err *e);

/* --- docker/builder/cache.c --- */
int build_cache_sources(struct build *b, struct err *e); /* sets b->sources */
/* The next image, b->image.config being what it is to have. `created_by`: the instruction as history shows it; `what`: of what else a
 * RUN depends, where images of this account are looked for. From the cache: 1, said to the client. Else *step is what to record and 0. */
int build_cached(struct build *b, struct str created_by, struct str what, struct str *step, struct err *e);

/* --- docker/builder/fetch.c --- */
bool build_is_url(struct str word);
/* The file of a URL into a scratch root of its own on `node`, which becomes q->id and the file its source; there while the descriptor that is
 * returned is open. Blocks. -1: EINVAL, ENOENT, EACCES, what the network says. */
int build_fetch(struct build *b, struct str node, struct str url, bool into_directory, struct build_copy *q, struct err *e);
int build_url_name(struct build *b, struct str url, struct str *name, struct err *e); /* the last part of its path */
int build_verify(struct build *b, const struct build_copy *fetched, struct str checksum, struct err *e);

/* --- docker/builder/copy.c --- */
int build_copy_all(struct build *b, const struct build_source *from, struct err *e); /* into the root directory */
int build_copy_texts(struct build *b, const struct pairs *texts, struct str dest, struct err *e); /* name: content */
int build_copy_step(struct build *b, const struct instruction *i, struct err *e);
int build_workdir(struct build *b, struct str line, struct err *e);

#endif
