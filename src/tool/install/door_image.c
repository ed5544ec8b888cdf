/* Renews the door's image while the program stays the same: one that was built later has Debian's
 * later security fixes. */
#include "tool/install/install.h"

#include "base/clock.h"
#include "base/version.h"
#include "tool/docker_command.h"
#include "tool/install/release.h"

struct image_settings {
	struct pairs labels;
};
static const struct field image_settings_fields[] = {
	FIELD(0, image_settings, labels, "Labels", 0),
	FIELD_END,
};

struct image_file {
	struct field_time created;
	struct image_settings settings;
};
static const struct field image_file_fields[] = {
	FIELD(0, image_file, created, "created", 0),
	FIELD_OBJ(0, image_file, settings, "config", 0, image_settings_fields),
	FIELD_END,
};

/* 0 unless it is an image of this release. The client has no zlib, so tar reads it. */
static int64_t built_ns(struct install *i, const char *path)
{
	const struct subprocess tar = { ARGV("tar", "-xzOf", path, "config.json"),
		                        .errors = DEV_NULL };
	struct image_file image = { 0 };
	struct str text;
	struct err e;

	if (docker_command_read(i->a, tar, STR(""), &text, &e) ||
	    json_decode(i->a, text, image_file_fields, &image, &e)) {
		install_warn(i, NULL, "tar cannot read %s, so the door keeps its image", path);
		return 0;
	}
	return str_eq(pairs_value(&image.settings.labels, LABEL_RELEASE), i->release)
	               ? image.created.ns
	               : 0;
}

static const char *file_for(struct install *i, const struct host *h)
{
	return release_image(i->a, i->flags.from, "door", host_fact(h, "arch"));
}

static int renew(struct install *i, const struct step *step, struct err *e)
{
	return host_stage_file(i, step->host, "door.tar.gz", file_for(i, step->host), e)
	               ?: host_call(i, step->host, ARGV("door_renew"), NULL, e);
}

/* A door must not be newer than the node that configures it. */
static bool nodes_have_this_version(const struct install *i)
{
	EACH_NODE (d, i)
		if (!str_is(d->node.version, triton_version))
			return false;
	return true;
}

static struct host *renewer(struct install *i)
{
	EACH_HOST (h, i)
		if (h->runs_this && !h->worker && !host_is_leaving(i, h) && door_runs_on(i, h) &&
		    file_for(i, h))
			return h;
	return NULL;
}

void plan_door_renewal(struct install *i)
{
	const struct door_image *used = &i->dc.door.image;
	struct host *h = renewer(i);
	char date[RFC3339_MAX];

	if (h && i->dc.door.enabled && used->built.ns && !used->own && nodes_have_this_version(i) &&
	    built_ns(i, file_for(i, h)) > used->built.ns)
		plan_add(i, (struct step){ .run = renew, .host = h },
		         "replace the door's image of %.10s with a newer one, without a pause",
		         clock_rfc3339(used->built.ns, date).p);
}
