/* Which release a rollback or a restore returns to. */
#include "tool/deploy/deploy.h"

#include "codec/base64.h"

#include <errno.h>

static bool has_releases(const struct history *history)
{
	return history->state.record.releases.n > 0;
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

	if (!has_releases(&d->dc.history) && json_first(d->dc.stack.services))
		specs_choose(d, config_release_before(d, &damaged), q);
}

/* In an account without users, nobody else has written it, so it is followed as it stands. */
static const struct json *older_release_before(struct deploy *d, struct err *e)
{
	const struct json *release = config_release_before(d, e);

	if (release && specs_choose(d, release, &(struct deploy_begin){ 0 }))
		d->release = 1;
	else if (release && d->dc.history.state.has_users)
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
	const struct project_record *p = &d->dc.history.state.record;
	struct strs kept = { 0 };

	for (size_t i = 0; i < p->releases.n; i++) {
		const struct release_entry *entry = &p->releases.v[i];

		if (!entry->kept)
			continue;
		if (entry->number == d->release)
			return 0;
		strs_add(d->a, &kept, arena_printf(d->a, "%lld", (long long)entry->number));
	}
	return err_set(e, ENOENT, "release %lld of %s is not kept; it has %s",
	               (long long)d->release, d->project.name,
	               kept.n ? words_join(d->a, kept) : "none");
}

/* A service that is left as it is needs no image. A restore starts all but the migrations. */
static void lost_images_refuse(struct deploy *d, const struct kept_release *release)
{
	for (size_t i = 0; i < release->lost.n; i++) {
		const char *name = arena_cstr(d->a, release->lost.v[i]);
		const struct json *spec = json_member(release->specs, name);
		const struct json *now = json_at(json_member(d->dc.stack.services, name), "Spec");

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
static int64_t number_before(const struct history *history)
{
	const struct project_record *p = &history->state.record;
	const struct operation *op = &history->last;

	if (p->operation && op->kind == OPERATION_ROLLBACK && op->target)
		return op->target;
	if (p->operation && (op->kind == OPERATION_DEPLOY || op->progress.has_begun))
		return p->current;
	return p->previous;
}

const struct json *history_release_before(struct deploy *d, struct err *e)
{
	struct kept_release release;

	if (d->release && release_check_kept(d, e))
		return NULL;
	if (!d->release && !has_releases(&d->dc.history))
		return older_release_before(d, e);
	if (!d->release)
		d->release = d->turn.release = number_before(&d->dc.history);
	if (release_read(&d->dc, d->release, &release, e))
		return NULL;
	lost_images_refuse(d, &release);
	d->folder_id = (uint32_t)json_int(release.inputs, "folder");
	ports_note_closed(d->dc.history.inputs, release.inputs, &d->findings);
	return release.specs;
}
