/* Which release a rollback or a restore returns to. */
#include "tool/deploy/deploy.h"

#include "codec/base64.h"

#include <errno.h>

static bool has_releases(const struct json *history)
{
	return json_first(json_at(history, "record/releases"));
}

/* --- a project of 0.6.0, whose history is a config --- */

/* The specs to which that client would roll back, which may be none. */
static const struct json *config_release_before(struct deploy *d, struct err *e)
{
	const char *name = arena_printf(d->a, "%s" CONFIG_OF_HISTORY, d->project.name).p;
	const struct json *config, *history;
	struct str text;

	if (!(config = json_find(d->dc.stack.configs, "Spec/Name", name)))
		return json_make(d->a, "{}");
	if (!(config = remote_get(&d->dc, d->a,
	                          target_of(d->a, "/configs/", json_text(config, "ID"), ""), e)))
		return NULL;
	if (!base64_decode(d->a, str_of(json_text(config, "Spec/Data")), &text) ||
	    !(history = json_parse(d->a, text, e)))
		return err_set_null(e, EINVAL,
		                    "the stack's history is damaged; run `docker config rm %s`",
		                    name);
	return json_at(history, json_has(history, "base") ? "base" : "previous")
	               ?: json_make(d->a, "{}");
}

/* Any deploy key can have written that history, so it only chooses among the specs that the
 * services have, or have had before. Returns whether those are all that it wants. */
static bool specs_choose(struct deploy *d, const struct json *wanted, struct deploy_begin *out)
{
	struct strs as_now = { 0 }, as_before = { 0 };

	JSON_EACH (spec, wanted) {
		const struct json *service = json_member(d->dc.stack.services, spec->name);
		struct json *before = json_copy(d->a, json_at(service, "PreviousSpec"));
		bool is_present = service && !specs_differ(d->a, json_at(service, "Spec"), spec);

		spec_networks_name(d->a, d->dc.stack.networks, before);
		if (!is_present && (!before || specs_differ(d->a, before, spec)))
			return false;
		strs_add(d->a, is_present ? &as_now : &as_before, str_of(spec->name));
	}
	out->as_now = as_now;
	out->as_before = as_before;
	return true;
}

void history_take_over(struct deploy *d, struct deploy_begin *q)
{
	struct err damaged;

	if (!has_releases(d->dc.history) && json_first(d->dc.stack.services))
		specs_choose(d, config_release_before(d, &damaged), q);
}

/* In an account without users, nobody else has written it, so it is followed as it stands. */
static const struct json *older_release_before(struct deploy *d, struct err *e)
{
	const struct json *release = config_release_before(d, e);

	if (release && specs_choose(d, release, &(struct deploy_begin){ 0 }))
		d->release = 1;
	else if (release && json_has(d->dc.history, "has_users"))
		return err_set_null(
			e, EPERM,
			"the data center cannot tell who wrote the version that a client "
			"of 0.6.0 has noted for %s; deploy that version from its folder",
			d->project.name);
	return release;
}

/* --- going back --- */

static int release_check_kept(struct deploy *d, struct err *e)
{
	struct strs kept = { 0 };

	JSON_EACH (entry, json_at(d->dc.history, "record/releases")) {
		if (!json_has(entry, "kept"))
			continue;
		if (json_int(entry, "number") == d->release)
			return 0;
		strs_add(d->a, &kept, str_of(json_text(entry, "number")));
	}
	return err_set(e, ENOENT, "release %lld of %s is not kept; it has %s",
	               (long long)d->release, d->project.name,
	               kept.n ? words_join(d->a, kept) : "none");
}

/* A service that is left as it is needs no image. A restore starts all but the migrations. */
static void lost_images_refuse(struct deploy *d, const struct json *release)
{
	JSON_EACH (name, json_at(release, "lost")) {
		const struct json *spec = json_member(json_at(release, "specs"), name->text);
		const struct json *now =
			json_at(json_member(d->dc.stack.services, name->text), "Spec");

		if (!now || specs_differ(d->a, now, spec) || (d->restores && !spec_runs_once(spec)))
			refuse(&d->findings,
			       "%s: an image of release %lld was not in the backup, or went with a "
			       "removed node; choose another release of `triton project show %s` "
			       "with --to N, or deploy the folder first",
			       spec_key(spec), (long long)d->release, d->project.name);
	}
}

/* In the middle of a deploy, the one before is that with which it began. A rollback that is under
 * way keeps its target. */
static int64_t number_before(const struct json *history)
{
	bool runs = json_has(history, "record/operation");

	if (runs && json_is(history, "operation/kind", "rollback") &&
	    json_has(history, "operation/target"))
		return json_int(history, "operation/target");
	if (runs && (json_is(history, "operation/kind", "deploy") ||
	             json_has(history, "operation/has_begun")))
		return json_int(history, "record/current");
	return json_int(history, "record/previous");
}

const struct json *history_release_before(struct deploy *d, struct err *e)
{
	const struct json *release;

	if (d->release && release_check_kept(d, e))
		return NULL;
	if (!d->release && !has_releases(d->dc.history))
		return older_release_before(d, e);
	if (!d->release)
		d->release = d->turn.release = number_before(d->dc.history);
	release = release_read(&d->dc, d->release, e);
	lost_images_refuse(d, release);
	d->folder_id = (uint32_t)json_int(release, "inputs/folder");
	return json_at(release, "specs");
}
