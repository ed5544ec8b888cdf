#include "tool/image/system_images.h"

#include "base/clock.h"
#include "base/fd.h"
#include "base/log.h"
#include "base/version.h"
#include "codec/json_format.h"
#include "model/door/door.h"
#include "model/messages.h"
#include "model/node/architecture.h"
#include "tool/install/release.h"
#include "tool/request.h"
#include "tool/verbs.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#define LOOK_MS      10000
#define FOLLOW_TRIES 3

struct listed_image {
	struct str id;
	struct strs tags;
	struct pairs labels;
};
DEFINE_LIST(listed_images, struct listed_image);
static const struct field listed_image_fields[] = {
	FIELD(0, listed_image, id, "Id", 0),
	FIELD(0, listed_image, tags, "RepoTags", 0),
	FIELD(0, listed_image, labels, "Labels", 0),
	FIELD_END,
};

static const struct field used_image_fields[] = {
	/* of a container */
	FIELD(0, listed_image, id, "ImageID", 0),
	FIELD_END,
};

struct inspected_image {
	struct str arch;
};
static const struct field inspected_image_fields[] = {
	FIELD(0, inspected_image, arch, "Architecture", 0),
	FIELD_END,
};

struct update {
	struct strs steps; /* that were taken, or with --dry-run are due */
};
static const struct field update_fields[] = { FIELD(0, update, steps, "steps", 0), FIELD_END };

int system_image_send(struct admin *c, const char *image, const char *target, const struct field *f,
                      const void *in, struct err *e)
{
	const char *file = release_image(&c->arena, NULL, image, release_arch());

	if (admin_send(c, "PUT", str_of(target), f, in, e) == 0)
		return 0;
	/* A laptop's image might be for another architecture than the nodes have. */
	if (!file || c->as || !strstr(e->msg, MSG_NO_SYSTEM_IMAGE))
		return -1;
	return system_image_load(c, file, e) ?: admin_send(c, "PUT", str_of(target), f, in, e);
}

static const struct listed_image *tagged(const struct listed_images *all, struct str tag)
{
	for (size_t i = 0; i < all->n; i++)
		if (strs_has(&all->v[i].tags, tag))
			return &all->v[i];
	return NULL;
}

enum standing {
	IMAGE_CURRENT,
	IMAGE_DUE, /* it is missing, or of another release */
	IMAGE_OWN, /* it is the operator's, or for other nodes than this one */
};

/* It stays while a manager can run it. A node that is known only from a backup has no server. */
static int standing_of_foreign(struct admin *c, struct str arch, struct err *e)
{
	struct node_details all = { 0 };

	if (admin_get_list(c, STR("/triton/v1/nodes"), node_detail_fields, &all, e))
		return -1;
	for (const struct node_detail *d = all.v; d < all.v + all.n; d++)
		if (d->node.server && !d->node.worker && architecture_runs(d->node.arch, arch))
			return IMAGE_OWN;
	return IMAGE_DUE;
}

/* An image without the label and without a bundled one beside it is from before either existed. */
static int standing_of(struct admin *c, const char *image, struct err *e)
{
	struct str tag = arena_printf(&c->arena, "triton-%s:latest", image), release;
	const struct listed_image *latest, *bundled;
	struct inspected_image platform = { 0 };
	struct listed_images all = { 0 };

	if (admin_get_list(c, STR("/images/json"), listed_image_fields, &all, e))
		return -1;
	if (!(latest = tagged(&all, tag)))
		return IMAGE_DUE;
	bundled = tagged(&all, arena_printf(&c->arena, "triton-%s:bundled", image));
	release = pairs_value(&latest->labels, LABEL_RELEASE);
	if (latest != bundled && (bundled || release.n))
		return IMAGE_OWN;
	if (admin_ask(c, "GET", admin_path(c, "/images/", tag.p, "/json"), inspected_image_fields,
	              &platform, e))
		return -1;
	if (!str_eq(platform.arch, release_debian_arch(release_arch())))
		return standing_of_foreign(c, platform.arch, e);
	return str_eq(release, release_name(&c->arena)) && !c->force ? IMAGE_CURRENT : IMAGE_DUE;
}

/* Returns whether a door runs on another image than the newest, or -1. */
static int door_is_behind(struct admin *c, struct err *e)
{
	struct listed_images all = { 0 }, doors = { 0 };
	const struct listed_image *latest;

	if (admin_get_list(c, STR("/images/json"), listed_image_fields, &all, e) ||
	    admin_get_list(c,
	                   admin_query(c, STR("/containers/json"), "filters",
	                               json_format(&c->arena, "{'label':['" LABEL_DOOR "']}").p),
	                   used_image_fields, &doors, e))
		return -1;
	latest = tagged(&all, STR(DOOR_IMAGE));
	for (size_t i = 0; latest && i < doors.n; i++)
		if (!str_eq(doors.v[i].id, latest->id))
			return 1;
	return 0;
}

/* Returns whether the data center has, or with --dry-run would have, this release's image; or -1.
 */
static int image_update(struct admin *c, const char *image, struct update *out, struct err *e)
{
	const char *file = release_image(&c->arena, NULL, image, release_arch());
	int standing = file ? standing_of(c, image, e) : IMAGE_OWN;

	if (standing != IMAGE_DUE)
		return standing < 0 ? -1 : standing == IMAGE_CURRENT;
	strs_add(&c->arena, &out->steps, arena_printf(&c->arena, "load %s", file));
	return !c->dry_run && system_image_load(c, file, e) ? -1 : 1;
}

static int door_follow(struct admin *c, struct update *out, struct err *e)
{
	int due = image_update(c, "door", out, e);

	if (due > 0)
		due = door_is_behind(c, e);
	if (due <= 0)
		return due;
	strs_add(&c->arena, &out->steps, STR("move the door to the new image"));
	return c->dry_run ? 0 : door_update(c, e);
}

/* The request changes nothing if there is no schedule, or it has the newest image. */
static int backups_follow(struct admin *c, struct update *out, struct err *e)
{
	int has = image_update(c, "backup", out, e);

	if (has <= 0 || c->dry_run)
		return has < 0 ? -1 : 0;
	return admin_do(c, "POST", STR("/triton/v1/backup/schedule"), e);
}

/* Returns the name of a node with another version, or an empty one. A door must not be newer than
 * the node that configures it. */
static int straggler_find(struct admin *c, struct str *name, struct err *e)
{
	struct node_details all = { 0 };

	*name = STR_NONE;
	if (admin_get_list(c, STR("/triton/v1/nodes"), node_detail_fields, &all, e))
		return -1;
	for (size_t i = 0; i < all.n; i++)
		if (!str_is(all.v[i].node.version, triton_version))
			*name = all.v[i].node.name;
	return 0;
}

static int update_all(struct admin *c, struct update *out, struct err *e)
{
	auto_fd lock = open(c->run_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	flock(lock, LOCK_EX); /* serve's process and a command may come at the same time */
	for (int tries = 1; door_follow(c, out, e) || backups_follow(c, out, e); tries++)
		if (c->refusal != 409 || tries == FOLLOW_TRIES) /* another manager was first */
			return -1;
	return 0;
}

int system_update(struct admin *c, char **word, struct err *e)
{
	struct update done = { 0 };
	struct str straggler;

	(void)word;
	if (admin_choose(c, e))
		return -1;
	if (c->as)
		return err_set(e, ENOTSUP,
		               "the images are on the nodes; run this as root on a manager");
	if (straggler_find(c, &straggler, e) || (!straggler.n && update_all(c, &done, e)))
		return -1;
	if (straggler.n)
		fprintf(stderr, "The images follow once node %.*s has version %s too.\n",
		        STR_ARG(table_clean(&c->arena, straggler)), triton_version);
	if (c->json)
		admin_print_json(update_fields, &done);
	for (size_t i = 0; !c->json && i < done.steps.n; i++)
		printf("%s: %s\n", c->dry_run ? "Due" : "Done", done.steps.v[i].p);
	return 0;
}

/* Returns 1 while it is too early, and otherwise 0 or -1. */
static int follow(const char *run_dir, struct err *e)
{
	struct admin c = { .run_dir = run_dir };
	struct update done = { 0 };
	struct str straggler;
	int rc = straggler_find(&c, &straggler, e) || straggler.n ? 1 : update_all(&c, &done, e);

	for (size_t i = 0; rc == 0 && i < done.steps.n; i++)
		log_info("system image updated", L("step", done.steps.v[i]));
	admin_finish(&c, "system", 0, e);
	return rc;
}

/* All managers do this. Their pauses differ, so that the first one usually does the work alone. */
int system_follow_main(int argc, char **argv)
{
	struct err e = { 0 };
	int rc = 1;

	if (argc != 2)
		return 2;
	log_open("images", dup(2), LOG_INFO);
	if (!freopen("/dev/null", "w", stderr)) /* The progress is no line for the log. */
		return 1;
	for (int failures = 0; rc && failures < FOLLOW_TRIES; failures += rc < 0) {
		clock_sleep_ms(LOOK_MS + (int)(clock_mono_ns() % LOOK_MS));
		rc = follow(argv[1], &e);
	}
	if (rc)
		log_failed("the images of this release are not in use; run `triton system update`",
		           &e);
	return rc != 0;
}
