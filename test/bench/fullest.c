/* How long can one command of a tenant hold the leader? An account takes all that it may have of the state, with one kind of record that is
 * much to read for its size; then the commands that read all of an account's are timed, in ms of one core, the median of three. While one runs the
 * leader sends no heartbeat. Usage: fullest DIRECTORY KIND; without arguments it names the kinds. */
#include "leader.h"

#include "model/account/author.h"
#include "sched/rules.h"

#include <errno.h>
#include <string.h>

#define TENANT "account0"
#define MOUNTS 128

static struct container small(void)
{
	return (struct container){ .image_id = STR(IMAGE), .path = STR("sh"), .host = { .memory = 128 << 20, .network_mode = STR("none") } };
}

static int create(struct batch *b, const struct container *c, struct str name, struct err *e)
{
	struct container_create q = { .c = *c, .name = name };

	q.c.author = STR(AUTHOR_ACCOUNT);
	return attempt(b, CMD_CONTAINER_CREATE, container_create_fields, &q, e);
}

/* Named as long as anonymous ones are, or those. */
static struct mount_points mounts(struct arena *a, int of)
{
	struct mount_points l = { arena_new_n(a, struct mount_point, MOUNTS), MOUNTS };

	for (int i = 0; i < MOUNTS; i++)
		l.v[i] = (struct mount_point){ .type = STR("volume"), .destination = arena_printf(a, "/%d", i),
			.name = of < 0 ? STR("") : arena_printf(a, "%058dx%02d%03d", 0, of, i), .anonymous = of < 0 };
	return l;
}

static int more_containers(struct batch *b, int i, struct err *e)
{
	struct container c = small();

	c.config.image = arena_printf(&b->a, "%0255d", 0);
	return create(b, &c, arena_printf(&b->a, "c%d", i), e);
}

static int more_mounts(struct batch *b, int i, struct err *e)
{
	struct container c = small();

	c.mounts = mounts(&b->a, i / 1000);           /* who shares volumes is on one node */
	return create(b, &c, arena_printf(&b->a, "c%d", i), e);
}

static int more_labels(struct batch *b, int i, struct err *e)
{
	struct container c = small();

	c.config.labels = (struct pairs){ arena_new_n(&b->a, struct pair, 4000), 4000 };
	for (size_t k = 0; k < c.config.labels.n; k++)
		c.config.labels.v[k] = (struct pair){ arena_printf(&b->a, "%zx", k), STR("") };
	return create(b, &c, arena_printf(&b->a, "c%d", i), e);
}

static int more_ports(struct batch *b, int i, struct err *e)
{
	struct container c = small();

	c.ports.n = 1000;
	c.ports.v = arena_new_n(&b->a, struct published_port, c.ports.n);
	for (size_t k = 0; k < c.ports.n; k++)
		c.ports.v[k] = (struct published_port){ .container_port = (int64_t)k + 1, .proto = STR("tcp") };
	return create(b, &c, arena_printf(&b->a, "c%d", i), e);
}

static int put_image(struct batch *b, int i, size_t steps, struct err *e)
{
	struct image_put q = { .image = { .id = arena_printf(&b->a, "sha256:%064d", i), .parent = arena_printf(&b->a, "sha256:%064d", i + 1),
		.history = { arena_new_n(&b->a, struct image_history, steps), steps } } };

	for (size_t k = 0; k < steps; k++)
		q.image.history.v[k].empty_layer = true;
	return attempt(b, CMD_IMAGE_PUT, image_put_fields, &q, e);
}

static int more_images(struct batch *b, int i, struct err *e) { return put_image(b, i, 1, e); }
static int more_histories(struct batch *b, int i, struct err *e) { return put_image(b, i, 4000, e); }

static int more_tags(struct batch *b, int i, struct err *e)
{
	return attempt(b, CMD_IMAGE_TAG, image_tag_fields, &(struct image_tag){ .ref = arena_printf(&b->a, "%0255d:%0128d", i, i), .image_id = STR(IMAGE) }, e);
}

static const struct kind { const char *name; int (*more)(struct batch *b, int i, struct err *e); } kinds[] = {
	{ "containers", more_containers }, { "mounts", more_mounts }, { "labels", more_labels }, { "ports", more_ports },
	{ "images", more_images }, { "histories", more_histories }, { "tags", more_tags },
};

static void tenant_begin(struct batch *b)
{
	batch_begin(b);
	b->env.account = STR(TENANT);
}

static int fill(const struct kind *k)
{
	struct err e;
	int n = 0, rc = 0;

	while (!rc) {
		struct batch b;

		tenant_begin(&b);
		while (b.t.set.n < 1 << 20 && !(rc = k->more(&b, n, &e)))
			n++;
		batch_end(&b);
	}
	if (e.code != EPERM)
		fail(&e);
	return n;
}

/* Each of them is refused, or undone. */
static int image_rm(struct batch *b, struct err *e)
{
	return !attempt(b, CMD_IMAGE_REMOVE, image_remove_fields, &(struct image_remove){ .image_id = STR(IMAGE) }, e) || e->code != EBUSY;
}

static int volume_rm(struct batch *b, struct err *e)
{
	return attempt(b, CMD_VOLUME_REMOVE, by_name_fields, &(struct by_name){ STR("unused") }, e);
}

static int affinities(struct batch *b, const char *rule, struct err *e)
{
	struct container c = small();

	for (int i = 0; i < RULES_MAX; i++)
		strs_add(&b->a, &c.config.env, arena_printf(&b->a, "affinity:%s", rule));
	return rules_take(&b->a, &c.config, e) || (create(b, &c, STR("near"), e) && e->code != EPERM && !strstr(e->msg, "too long"));
}

static int near_label(struct batch *b, struct err *e) { return affinities(b, "zzz==~some", e); }
static int near_all(struct batch *b, struct err *e) { return affinities(b, "image==~" IMAGE, e); }
static int near_none(struct batch *b, struct err *e) { return affinities(b, "image==~none", e); }
static int near_pattern(struct batch *b, struct err *e) { return affinities(b, "image==~/(.*.*.*.*)x/", e); }

static int rm_with_volumes(struct batch *b, struct err *e)
{
	struct container c = { 0 };
	struct str id;

	if (txn_get_raw(&b->t, STR("n/" TENANT "/first"), &id, e) != 1 || container_load(&b->env, arena_str(&b->a, id), &c, e))
		return -1;
	c.remove_volumes = true;
	return container_forget(&b->env, &c, e);
}

static const struct { const char *name; int (*run)(struct batch *b, struct err *e); } commands[] = {
	{ "rmi", image_rm }, { "volume-rm", volume_rm }, { "rm-v", rm_with_volumes },
	{ "near-label", near_label }, { "near-all", near_all }, { "near-none", near_none }, { "near-pattern", near_pattern },
};

static double timed(int (*command)(struct batch *b, struct err *e))
{
	double ms[3], least = 1e9, most = 0;

	for (int i = 0; i < 3; i++) {
		struct err e = { 0 };
		struct batch b;
		int64_t start;

		tenant_begin(&b);
		start = cpu_ns();
		if (command(&b, &e))
			fail(&e);
		txn_abort(&b.t);
		arena_release(&b.a);
		ms[i] = (double)(cpu_ns() - start) / 1e6;
		least = ms[i] < least ? ms[i] : least;
		most = ms[i] > most ? ms[i] : most;
	}
	return ms[0] + ms[1] + ms[2] - least - most;
}

static void measure(const char *dir, const struct kind *k)
{
	struct container first = small();
	struct batch b;
	struct err e;
	int n;

	if (db_open(&db, dir, "bench", &e))
		fail(&e);
	prepare(100, 1);
	tenant_begin(&b);
	first.mounts = mounts(&b.a, -1);
	if (create(&b, &first, STR("first"), &e))
		fail(&e);
	run(&b, CMD_VOLUME_CREATE, volume_fields, &(struct volume){ .name = STR("unused") });
	batch_end(&b);
	n = fill(k);
	printf("%-10s %6d records:", k->name, n);
	for (size_t i = 0; i < sizeof commands / sizeof *commands; i++)
		printf(" %s %.0f", commands[i].name, timed(commands[i].run));
	printf("\n");
	db_close(&db);
}

int main(int argc, char **argv)
{
	for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++)
		if (argc < 3) {
			puts(kinds[i].name);
		} else if (strcmp(argv[2], kinds[i].name) == 0) {
			measure(argv[1], &kinds[i]);
			return 0;
		}
	return argc < 3 ? 0 : 2;
}
