/* The project's record (model/project.h), as d->history. That is the data center's answer, and:
 *
 *     previous    the specs to which --rollback returns; read only for that
 *     base, goal  of a deploy that has not ended: the specs with which it began, and those it wants
 *     current     the specs of the current release
 *     former      those of the last one, if its services have been removed
 *     inputs      of the last deploy (inputs.c)
 *
 * A data center that knows no projects has the first three in a config (history_config.c). */
#include "tool/deploy/deploy.h"

#include "model/messages.h"

#include <errno.h>

struct str project_target(struct deploy *d, const char *below)
{
	return admin_path(&d->admin, "/triton/v1/projects/", d->project.name, below);
}

static struct str release_target(struct deploy *d, int64_t number, const char *below)
{
	return project_target(d,
	                      arena_printf(d->a, "/releases/%lld%s", (long long)number, below).p);
}

/* Adds "specs" by name to the data center's answer, which may be NULL. */
static struct json *release_index(struct deploy *d, struct json *release)
{
	struct json *specs =
		release ? json_set(d->a, release, "specs", json_make(d->a, "{}")) : NULL;

	JSON_EACH (spec, json_at(release, "services"))
		spec_networks_name(d->a, d->stack.networks,
		                   json_set(d->a, specs, json_text(spec, "Name"), spec));
	if (specs)
		untouched_hide(d, d->a, specs);
	return release;
}

/* Has "inputs" and "specs". Release 0 has no services. */
static struct json *release_read(struct deploy *d, int64_t number, struct err *e)
{
	return release_index(d, number ? deploy_get(d, d->a, release_target(d, number, ""), e)
	                               : json_make(d->a, "{}"));
}

static int former_read(struct deploy *d, struct json *history, struct err *e)
{
	struct json *former = deploy_get(d, d->a, project_target(d, "/releases/former"), e);

	json_set(d->a, history, "former", json_at(release_index(d, former), "specs"));
	return former ? 0 : -1;
}

static bool is_under_way(const struct json *history)
{
	return json_has(history, "deploying/holder");
}

static bool has_releases(const struct json *history)
{
	return json_first(json_at(history, "record/releases"));
}

struct json *history_read(struct deploy *d, struct err *e)
{
	struct json *history = deploy_get(d, d->a, project_target(d, "/deploy"), e), *current;

	if (!history && !strstr(e->msg, MSG_NO_SUCH_PAGE))
		return NULL;
	d->has_tree = !history || json_has(history, "has_tree");
	d->has_record = json_has(history, "supported") && !d->uses_configs;
	if (!d->has_record)
		return config_history_read(d, e);
	if (!(current = release_read(d, json_int(history, "record/current"), e)) ||
	    (json_has(history, "record/has_former_release") && former_read(d, history, e)))
		return NULL;
	json_set(d->a, history, "inputs",
	         json_at(history, "deploying/inputs") ?: json_at(history, "record/last_inputs") ?: json_at(current, "inputs"));
	json_set(d->a, history, "current", json_at(current, "specs"));
	if (is_under_way(history)) {
		json_set(d->a, history, "base", json_at(current, "specs"));
		json_set(d->a, history, "goal", json_at(history, "deploying/goal"));
	}
	return history;
}

bool history_is_same(const struct deploy *d, const struct json *now)
{
	static const char *const compared[] = { "record/releases", "record/current",
		                                "record/has_volume", "deploying" };

	for (size_t i = 0; i < sizeof compared / sizeof *compared; i++)
		if (!json_alike(json_at(now, compared[i]), json_at(d->history, compared[i])))
			return false;
	return d->has_record || json_alike(now, d->history);
}

/* --- the rollback of a project of 0.6.0 --- */

static const struct json *config_release_before(const struct json *history)
{
	return json_at(history, json_has(history, "base") ? "base" : "previous");
}

/* Any deploy key can have written that history, so it only chooses among the specs that the
 * services have, or have had before. Returns the members of a deploy_begin that say so, or NULL. */
static struct json *choice_of(struct deploy *d, const struct json *wanted)
{
	struct json *choice = json_make(d->a, "{}");

	JSON_EACH (spec, wanted) {
		const struct json *service = json_member(d->stack.services, spec->name);
		struct json *before = json_copy(d->a, json_at(service, "PreviousSpec"));
		bool is_present = service && !specs_differ(d->a, json_at(service, "Spec"), spec);

		spec_networks_name(d->a, d->stack.networks, before);
		if (!is_present && (!before || specs_differ(d->a, before, spec)))
			return NULL;
		json_append(d->a, choice, is_present ? "as_now" : "as_before",
		            json_string(d->a, spec->name));
	}
	return choice;
}

/* In an account without users, nobody else has written it, so it is followed as it stands. */
static const struct json *older_release_before(struct deploy *d, struct err *e)
{
	struct json *history = config_history_read(d, e);
	const struct json *release = config_release_before(history);

	if (!history)
		return NULL;
	if (choice_of(d, release)) {
		d->release = 1;
	} else if (json_has(d->history, "has_users")) {
		return err_set_null(
			e, EPERM,
			"the data center cannot tell who wrote the version that a client "
			"of 0.6.0 has noted for %s; deploy that version from its folder",
			d->project.name);
	} else {
		d->uses_configs = true;
		d->has_record = false;
		d->history = history;
	}
	return release ?: json_make(d->a, "{}");
}

/* --- going back --- */

static int release_check_kept(struct deploy *d, struct err *e)
{
	struct strs kept = { 0 };

	JSON_EACH (entry, json_at(d->history, "record/releases")) {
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
			json_at(json_member(d->stack.services, name->text), "Spec");

		if (!now || specs_differ(d->a, now, spec) || (d->restores && !spec_runs_once(spec)))
			refuse(&d->findings,
			       "%s: an image of release %lld was not in the backup, or went with a "
			       "removed node; choose another release of `triton project show %s` "
			       "with --to N, or deploy the folder first",
			       spec_key(spec), (long long)d->release, d->project.name);
	}
}

/* In the middle of a deploy, the one before is that with which it began. */
const struct json *history_release_before(struct deploy *d, struct err *e)
{
	const struct json *release;

	if (!d->has_record && d->release)
		return err_set_null(e, ENOTSUP, "--to " MSG_UPGRADE_UNFINISHED);
	if (!d->has_record)
		return config_release_before(d->history) ?: json_make(d->a, "{}");
	if (d->release && release_check_kept(d, e))
		return NULL;
	if (!d->release && !has_releases(d->history))
		return older_release_before(d, e);
	if (!d->release)
		d->release = json_int(d->history, is_under_way(d->history) ? "record/current"
		                                                           : "record/previous");
	release = release_read(d, d->release, e);
	lost_images_refuse(d, release);
	d->folder_id = (uint32_t)json_int(release, "inputs/folder");
	return json_at(release, "specs");
}

int history_service_return(struct deploy *d, const struct step *step, bool restart, struct err *e)
{
	const struct json *body = json_make(
		d->a, "{'holder':'%s','service':'%s','restart':%s,'idle':%s}", d->lock.token,
		step->name.p, JSON_BOOL_ARG(restart), JSON_BOOL_ARG(spec_runs_once(step->spec)));

	return deploy_send(d, "POST", release_target(d, d->release, "/apply"), body, e) ? 0 : -1;
}

int history_service_stop(struct deploy *d, const char *service, struct err *e)
{
	const struct json *body = json_make(d->a, "{'holder':'%s','service':'%s','stopped':true}",
	                                    d->lock.token, service);
	struct str target = release_target(d, json_int(d->history, "record/current"), "/apply");

	return deploy_send(d, "POST", target, body, e) ? 0 : -1;
}

/* --- beginning and ending --- */

static int record_change(struct deploy *d, const char *action, struct json *body, struct err *e)
{
	struct json *now;

	json_set(d->a, body, "holder", json_string(d->a, d->lock.token));
	if (!deploy_send(d, "POST", project_target(d, action), body, e) ||
	    !(now = history_read(d, e)))
		return -1;
	d->history = now;
	return 0;
}

int history_begin(struct deploy *d, const struct json *goal, struct err *e)
{
	struct json *body = NULL;
	struct err damaged;

	d->resumes = json_at(d->history, "base");
	if (!d->has_record) {
		json_set(d->a, d->history, "goal", goal);
		if (!d->resumes)
			json_set(d->a, d->history, "base", release_of_stack(d->a, &d->stack));
		return config_history_write(d, e);
	}
	if (!has_releases(d->history) && json_first(d->stack.services))
		body = choice_of(d, config_release_before(config_history_read(d, &damaged)));
	body = body ?: json_make(d->a, "{}");
	json_set(d->a, body, "goal", goal);
	json_set(d->a, body, "inputs", d->inputs);
	json_set(d->a, body, "release", json_number(d->a, d->release));
	json_set(d->a, body, "snapshot", json_string(d->a, d->snapshot ?: ""));
	json_set(d->a, body, "stops", json_make(d->a, "%s", JSON_BOOL_ARG(d->restores)));
	json_set(d->a, body, "commit", json_string(d->a, d->rollback ? "" : git_commit(d)));
	return record_change(d, "/begin", body, e);
}

/* Keeps the previous rollback target if this deploy has changed no spec. */
int history_end(struct deploy *d, bool succeeded, struct err *e)
{
	const struct json *base = json_at(d->history, "base");
	bool changed = succeeded && release_plan(d->a, &d->stack, base, true).changes;

	if (d->has_record)
		return record_change(d, "/end",
		                     json_make(d->a, "{'succeeded':%s,'changed':%s}",
		                               JSON_BOOL_ARG(succeeded), JSON_BOOL_ARG(changed)),
		                     e);
	if (changed)
		json_set(d->a, d->history, "previous", base);
	json_set(d->a, d->history, "base", NULL);
	json_set(d->a, d->history, "goal", NULL);
	return config_history_write(d, e);
}

/* The services come with their previous specs, which `docker service rollback` needs. */
const char *history_in_use(struct deploy *d)
{
	struct json *all = json_make(d->a, "[]");
	struct err unknown;

	if (d->untouched.n && !d->has_record)
		return NULL;
	json_append(d->a, all, "", d->stack.services);
	json_append(d->a, all, "", d->history);
	JSON_EACH (entry, json_at(d->history, "record/releases")) {
		const struct json *release =
			json_has(entry, "kept")
				? release_read(d, json_int(entry, "number"), &unknown)
				: entry;

		if (!release)
			return NULL;
		json_append(d->a, all, "", release);
	}
	return json_print(d->a, all).p;
}
