/* /triton/v1/backup/schedule: see model/backup/backup_schedule.h. */
#include "admin/backup/backup_data.h"

#include "api/handler.h"
#include "api/service/services.h"
#include "api/volume/restores.h"
#include "base/clock.h"
#include "base/rand.h"
#include "codec/crypto/pubkey.h"
#include "codec/json_format.h"
#include "model/backup/backup.h"
#include "model/backup/backup_schedule.h"
#include "model/messages.h"
#include "model/node/system.h"
#include "model/volume/binds.h"
#include "sched/cron.h"

#include <errno.h>
#include <stdlib.h>

#define LABEL_DEST "com.triton.backup.dest"
#define LABEL_KEEP "com.triton.backup.keep"
#define EVERY      "@every "
#define ON_NODES   "node.id=="
#define DEST_MAX   1024
#define RETRY_NS   (15 * NS_PER_MINUTE)
#define CHECK_S    60
#define NODES_MAX  3 /* that take turns at a directory; each costs a check */

struct setup {
	struct backup_schedule in;
	bool is_directory;
	struct str schedule, secret;
	struct backup_finding found;
	struct strs ids, names; /* of the nodes that have it */
};

/* --- the job --- */

/* restic judges a lock of its own host name by the process id, so each run has another name.
 * `nodes` is a constraint's value. */
static int job_describe(struct req *r, const struct setup *s, const char *action, struct str nodes,
                        struct service_request *q, struct err *e)
{
	struct arena *a = &r->arena;
	const char *dest = arena_cstr(a, s->in.dest);
	struct str spec, bind = STR("");
	long long keep = s->in.keep;

	if (s->is_directory)
		bind = json_format(a, ",{'Type':'bind','Source':'%s','Target':'%s'}", dest, dest);
	spec = json_format(
		a,
		"{'Name':'" BACKUP_JOB "','Mode':{'ReplicatedJob':{}},'Labels':{"
		"'" LABEL_SCHEDULE "':'%s','" LABEL_DEST "':'%s','" LABEL_KEEP "':'%lld',"
		"'" LABEL_BACKUP_NODES "':'%s'},'TaskTemplate':{'Networks':[{'Target':'host'}],"
		"'Placement':{'Constraints':['node.role==manager','" ON_NODES "%s']},"
		"'RestartPolicy':{'Condition':'on-failure','Delay':%lld},"
		"'ContainerSpec':{'Image':'" BACKUP_IMAGE "','Hostname':'{{.Task.ID}}',"
		"'Command':['/triton','backup-agent','%s','%s','%lld'],'Init':true,"
		"'Privileges':{'NoNewPrivileges':true},'Secrets':[{'SecretName':'%s',"
		"'File':{'Name':'" BACKUP_AGENT_ACCESS "','Mode':256}}],'Mounts':["
		"{'Type':'tmpfs','Target':'/run'},"
		"{'Type':'bind','Source':'" BIND_PROGRAM "','Target':'/triton'},"
		"{'Type':'bind','Source':'" BIND_OPERATOR_SOCKET "',"
		"'Target':'" BACKUP_AGENT_API "/docker.sock'}%s]}}}",
		s->schedule.p, dest, keep,
		s->is_directory ? arena_cstr(a, strs_join(a, &s->names, ',')) : "", nodes.p,
		(long long)RETRY_NS, action, dest, keep, s->secret.p, bind.p);
	if (service_decode(a, spec, q, e))
		return -1;
	if (s->is_directory) /* NFS cannot map ids. */
		q->create.host.userns_mode = STR("host");
	return 0;
}

/* out->id stays empty if there is none. */
static int job_find(struct req *r, struct service *out, struct err *e)
{
	auto_view t = { 0 };

	if (api_view(r, &t, e))
		return -1;
	if (service_find(r, &t, STR(BACKUP_JOB), out, e))
		return e->code == ENOENT ? 0 : -1;
	if (!pairs_get(&out->spec.labels, STR(LABEL_DEST)))
		return err_set(e, EEXIST,
		               "account operator has a service " BACKUP_JOB
		               " of its own; remove it first");
	return 0;
}

/* The key is left out, since it may be weak. Whether it is right shows when it is tried. */
static struct backup_place place_of(struct arena *a, const struct setup *s)
{
	const struct pairs *env = &s->in.access.env;
	struct strs lines = { 0 };

	strs_add(a, &lines, s->in.access.ca);
	for (const struct pair *v = env->v; v < env->v + env->n; v++)
		strs_add(a, &lines, arena_printf(a, "%.*s=%.*s", STR_ARG(v->key), STR_ARG(v->val)));
	qsort(lines.v, lines.n, sizeof *lines.v, str_order);
	return (struct backup_place){
		.repository = s->found.repository,
		.endpoint = backup_endpoint(s->in.dest, env),
		.credentials = hash_sha256_hex(a, strs_join(a, &lines, '\n')),
		.versioned = s->found.versioned,
	};
}

/* A container of the next job reaches a former bucket, but would not have a directory mounted. */
static int former_read(struct req *r, const struct service *job, struct former_backups *out,
                       struct err *e)
{
	struct task_template stored = { 0 };

	*out = (struct former_backups){ .dest = pairs_value(&job->spec.labels, LABEL_DEST) };
	if (str_starts(out->dest, STR("s3:")) &&
	    api_get(r, task_template_key(&r->arena, job, job->spec.template), task_template_fields,
	            &stored, e) < 0)
		return -1;
	if (stored.container.secrets.n == 1)
		out->secret = stored.container.secrets.v[0].id;
	return 0;
}

/* Ends the pause of a restored data center. */
static int note_decision(struct req *r, struct backup_place place, struct former_backups former,
                         struct err *e)
{
	const struct backup_step scheduled = { STR("scheduled"), STR(BACKUP_JOB), .place = place,
		                               .former = former };

	return api_command(r, CMD_BACKUP_STEP, backup_step_fields, &scheduled, NULL, NULL, e);
}

static int job_put(struct req *r, const struct setup *s, const struct service *old, struct err *e)
{
	struct str nodes =
		arena_printf(&r->arena, "/^(%.*s)$/", STR_ARG(strs_join(&r->arena, &s->ids, '|')));
	struct service_request q;
	struct former_backups former;
	struct by_id job;

	if (former_read(r, old, &former, e) ||
	    job_describe(r, s, "save", s->is_directory ? nodes : STR("*"), &q, e) ||
	    api_service_put(r, old->id.n ? old : NULL, old->version, &q, &(struct pull_call){ 0 },
	                    &job.id, e) ||
	    note_decision(r, place_of(&r->arena, s), former, e))
		return -1;
	return api_command(r, CMD_SERVICE_TRIGGER, by_id_fields, &job, NULL, NULL, e);
}

static int job_remove(struct req *r, const struct service *job, struct err *e)
{
	struct former_backups former;

	if (former_read(r, job, &former, e) || api_service_remove(r, job, e))
		return -1;
	return note_decision(r, (struct backup_place){ 0 }, former, e);
}

/* The state refuses to remove the one that the job uses. */
static void secrets_sweep(struct req *r)
{
	struct backup_status status = { 0 };
	struct secrets all = { 0 };
	auto_view t = { 0 };
	struct err e;

	if (api_view(r, &t, &e) || secrets_list(&t, &r->arena, who(r)->login, false, &all, &e) ||
	    view_get(&t, &r->arena, STR(KEY_BACKUP), backup_status_fields, &status, &e) < 0)
		return;
	view_end(&t);
	for (size_t i = 0; i < all.n; i++)
		if (pairs_get(&all.v[i].labels, STR(LABEL_DEST)) &&
		    !str_eq(all.v[i].id, status.scheduled.former.secret))
			api_command(r, CMD_SECRET_REMOVE, by_id_fields,
			            &(struct by_id){ all.v[i].id }, NULL, NULL, &e);
}

/* --- checking the destination --- */

/* Runs the job's container once on that node, and notes the node if it has the repository. It is
 * no error if the directory or the repository is missing there. */
static int check_on(struct req *r, struct setup *s, const struct node *n, const char *action,
                    struct err *e)
{
	struct service_put put = { 0 };
	struct container c = { 0 };
	struct service_request q;
	struct str said = STR_NONE;
	struct backup_finding found = { 0 };
	int rc;

	if (job_describe(r, s, action, arena_str(&r->arena, n->id), &q, e))
		return -1;
	q.create.config.hostname = STR_NONE;
	q.create.config.tty = true; /* Its output then has no frames. */
	q.create.host.auto_remove = true;
	if (api_service_plan(r, NULL, &q, &(struct pull_call){ 0 }, &put, e))
		return -1;
	put.template.container.secrets.v[0].revision = 1;
	if (api_command(r, CMD_CONTAINER_CREATE, container_create_fields,
	                &(struct container_create){ .c = put.template.container }, container_fields,
	                &c, e))
		return err_wrap(e, "node %.*s", STR_ARG(n->name));
	rc = backup_agent_run(r, &c, CHECK_S, &said, e);
	remove_and_wait(r, &c, true, true, &(struct err){ 0 });
	if (rc ? strstr(e->msg, MSG_NO_BIND_SOURCE) != NULL : str_is(said, BACKUP_CHECK_ABSENT))
		return 0;
	if (!rc && !str_starts(said, STR(BACKUP_CHECK_FOUND)))
		rc = err_set(e, EINVAL, "%.*s", STR_ARG(said));
	if (rc)
		return err_wrap(e, "node %.*s", STR_ARG(n->name));
	said = str_drop(said, strlen(BACKUP_CHECK_FOUND));
	if (json_decode(&r->arena, said, backup_finding_fields, &found, e))
		return err_wrap(e, "node %.*s", STR_ARG(n->name));
	if (s->ids.n && !str_eq(s->found.repository, found.repository))
		return 0;
	s->found = found;
	strs_add(&r->arena, &s->ids, n->id);
	strs_add(&r->arena, &s->names, n->name);
	return 0;
}

/* Returns the managers that can take backups, this one first. Those that boot from the stick have
 * their directories in memory. */
static int candidates_read(struct req *r, const struct setup *s, struct nodes *out, struct err *e)
{
	struct nodes all = { 0 };
	auto_view t = { 0 };

	if (api_view(r, &t, e) || view_nodes(&t, &r->arena, &all, e))
		return -1;
	if (!view_count(&t, STR(KEY_IMAGE_TAG "/" OPERATOR_ACCOUNT "/" BACKUP_IMAGE)))
		return err_set(e, ENOTSUP,
		               "the image with restic " MSG_NO_SYSTEM_IMAGE
		               "; run this on a manager that "
		               "has the package, or give `triton system add` the file "
		               "triton-backup-ARCH.tar.gz of a release, or that of `make backup`");
	for (int own = 1; own >= 0; own--)
		for (const struct node *n = all.v; n < all.v + all.n; n++)
			if (str_eq(n->id, api_of(r)->node_id) == own && !n->worker &&
			    !node_is_lost(n) && !node_is_leaving(n) &&
			    !(s->is_directory && str_starts(n->os, STR(SYSTEM_OS))))
				ARENA_APPEND(&r->arena, out, *n);
	if (!out->n)
		return err_set(e, EINVAL,
		               s->is_directory ? "no active manager has lasting directories; nodes "
		                                 "of the USB image need s3://BUCKET/PREFIX"
		                               : "all managers are drained or lost; activate one");
	out->n = s->is_directory ? out->n : 1;
	return 0;
}

/* A repository is created only if no node has one, and then only once. So an empty mount point on
 * another node never gets backups. */
static int dest_find(struct req *r, struct setup *s, bool may_create, struct err *e)
{
	struct nodes nodes = { 0 };

	if (candidates_read(r, s, &nodes, e))
		return -1;
	for (int creating = 0; creating <= may_create && !s->ids.n; creating++)
		for (size_t i = 0; i < nodes.n && s->ids.n < NODES_MAX; i++)
			if (check_on(r, s, &nodes.v[i], creating && !s->ids.n ? "create" : "find",
			             e))
				return -1;
	return s->ids.n || !may_create
	               ? 0
	               : err_set(e, EINVAL, "no manager has the directory %.*s; create it there",
	                         STR_ARG(s->in.dest));
}

/* A restore from there could not tell which data center is meant. */
static int dest_check_exclusive(struct req *r, const struct setup *s, struct err *e)
{
	struct cluster dc = { 0 };

	if (api_get(r, STR(KEY_CLUSTER), cluster_fields, &dc, e) < 0)
		return -1;
	if (!s->in.exclusive || !s->found.clusters.n || strs_has(&s->found.clusters, dc.id))
		return 0;
	return err_set(
		e, EEXIST,
		"%.*s has the backups of another data center; give this one a destination of its "
		"own, or bring the other back on empty servers with `triton install --restore`",
		STR_ARG(s->in.dest));
}

/* --- requests --- */

/* Also stores the key and the credentials as a secret, which is swept unless the job gets it. */
static int setup_read(struct req *r, struct setup *s, struct err *e)
{
	struct arena *a = &r->arena;
	struct secret_put secret = { .name = arena_printf(a, BACKUP_JOB "-%s", rand_hex(a, 8).p) };
	struct buf access = BUF_INIT(2 * SECRET_BYTES_MAX);
	struct cron cron;
	struct str id;
	int rc;

	*s = (struct setup){ .secret = secret.name };
	if (req_json(r, backup_schedule_fields, &s->in, e))
		return -1;
	s->is_directory = str_starts(s->in.dest, STR("/"));
	s->schedule = arena_printf(a, EVERY "%.*s", STR_ARG(str_head(s->in.every, CRON_TEXT_MAX)));
	if (s->in.dest.n > DEST_MAX || !(s->is_directory || str_starts(s->in.dest, STR("s3:"))))
		return err_set(e, EINVAL,
		               "the destination is s3://BUCKET/PREFIX or an absolute path");
	if (cron_parse(s->schedule, STR_NONE, &cron, e))
		return -1;
	if (s->in.keep < 0 || !s->in.access.key.n)
		return err_set(e, EINVAL, "give a key, and no negative number to keep");
	pairs_add(a, &secret.labels, STR(LABEL_DEST), s->in.dest);
	json_encode(&access, backup_access_fields, &s->in.access);
	rc = api_secret_put(r, &secret, buf_as_str(&access), &id, e);
	buf_wipe(&access);
	return rc;
}

static int set(struct req *r, const struct service *old, struct err *e)
{
	struct setup s;

	if (setup_read(r, &s, e) || dest_find(r, &s, true, e) || dest_check_exclusive(r, &s, e))
		return -1;
	return job_put(r, &s, old, e);
}

static int check(struct req *r, bool *matches, struct err *e)
{
	struct backup_status status = { 0 };
	const struct backup_place *has = &status.scheduled.place;
	struct setup s;

	if (setup_read(r, &s, e) || dest_find(r, &s, false, e) || dest_check_exclusive(r, &s, e) ||
	    api_get(r, STR(KEY_BACKUP), backup_status_fields, &status, e) < 0)
		return -1;
	if (!s.ids.n)
		return err_set(e, ENOENT, "there are no backups in %.*s", STR_ARG(s.in.dest));
	*matches = str_eq(has->repository, s.found.repository) &&
	           str_eq(has->credentials, place_of(&r->arena, &s).credentials);
	return 0;
}

/* What the job's labels do not say of its setup. */
struct job_secret {
	struct str name;
};
struct job_container {
	LIST_OF(struct job_secret) secrets;
};
struct job_placement {
	struct strs constraints;
};
struct job_template {
	struct job_container container;
	struct job_placement placement;
};
static const struct field job_secret_fields[] = {
	FIELD(0, job_secret, name, "SecretName", 0),
	FIELD_END,
};
static const struct field job_container_fields[] = {
	FIELD_LIST(0, job_container, secrets, "Secrets", 0, job_secret_fields, struct job_secret),
	FIELD_END,
};
static const struct field job_placement_fields[] = {
	FIELD(0, job_placement, constraints, "Constraints", 0),
	FIELD_END,
};
static const struct field job_template_fields[] = {
	FIELD_OBJ(0, job_template, container, "ContainerSpec", 0, job_container_fields),
	FIELD_OBJ(0, job_template, placement, "Placement", 0, job_placement_fields),
	FIELD_END,
};

/* Gives the job the newest image. All else stays, and no backup is begun. */
static int refresh(struct req *r, const struct service *job, struct err *e)
{
	struct setup s = { .in.dest = pairs_value(&job->spec.labels, LABEL_DEST),
		           .schedule = arena_str(&r->arena, job->spec.schedule) };
	struct task_template stored = { 0 };
	struct job_template was = { 0 };
	struct image_tag newest = { 0 };
	struct service_request q;
	struct str nodes = STR_NONE, id;
	auto_view t = { 0 };

	if (api_view(r, &t, e) ||
	    view_get(&t, &r->arena, task_template_key(&r->arena, job, job->spec.template),
	             task_template_fields, &stored, e) < 0 ||
	    json_decode(&r->arena, stored.json.json, job_template_fields, &was, e) ||
	    view_get(&t, &r->arena, STR(KEY_IMAGE_TAG "/" OPERATOR_ACCOUNT "/" BACKUP_IMAGE),
	             image_tag_fields, &newest, e) < 0)
		return -1;
	view_end(&t);
	if (str_eq(newest.image_id, stored.container.image_id))
		return 0;
	for (size_t i = 0; i < was.placement.constraints.n; i++)
		if (str_starts(was.placement.constraints.v[i], STR(ON_NODES)))
			nodes = str_drop(was.placement.constraints.v[i], strlen(ON_NODES));
	if (!nodes.n || was.container.secrets.n != 1)
		return err_set(e, EINVAL,
		               "the service " BACKUP_JOB
		               " was changed by hand; repeat `triton backup schedule DEST`");
	s.secret = arena_str(&r->arena, was.container.secrets.v[0].name);
	s.is_directory = str_starts(s.in.dest, STR("/"));
	str_to_i64(pairs_value(&job->spec.labels, LABEL_KEEP), &s.in.keep);
	strs_add(&r->arena, &s.names, pairs_value(&job->spec.labels, LABEL_BACKUP_NODES));
	return job_describe(r, &s, "save", arena_str(&r->arena, nodes), &q, e)
	               ?: api_service_put(r, job, job->version, &q, &(struct pull_call){ 0 }, &id,
	                                  e);
}

static int post(struct req *r, const struct service *job, struct err *e)
{
	if (!str_ends(r->head.path, STR("/run")))
		return job->id.n ? refresh(r, job, e) : 0;
	if (!job->id.n)
		return err_set(e, EINVAL,
		               "there is no schedule; set one with `triton backup "
		               "schedule DEST --key FILE`");
	return api_command(r, CMD_SERVICE_TRIGGER, by_id_fields, &(struct by_id){ .id = job->id },
	                   NULL, NULL, e);
}

static int describe(struct req *r, struct backup_schedule *out, struct err *e)
{
	struct backup_status status = { 0 };
	auto_view t = { 0 };
	struct service job;

	if (job_find(r, &job, e) || api_view(r, &t, e) ||
	    view_get(&t, &r->arena, STR(KEY_BACKUP), backup_status_fields, &status, e) < 0 ||
	    (job.id.n && service_progress_read(&t, &r->arena, &job, &out->job, e)))
		return -1;
	out->enabled = job.id.n != 0;
	out->dest = pairs_value(&job.spec.labels, LABEL_DEST);
	out->every = str_drop(job.spec.schedule, strlen(EVERY));
	str_to_i64(pairs_value(&job.spec.labels, LABEL_KEEP), &out->keep);
	out->nodes = pairs_value(&job.spec.labels, LABEL_BACKUP_NODES);
	out->last_good = out->enabled ? backup_scheduled_good(&status).started : status.last_good;
	out->former = backup_former_place(&r->arena, &status);
	out->former_good = status.scheduled.former.good.started;
	out->endpoint = status.scheduled.place.endpoint;
	out->versioned = status.scheduled.place.versioned;
	out->verified = status.scheduled.verified;
	out->error = status.error.n ? status.error : out->job.message;
	if (status.scheduled.damage.n)
		out->error = arena_printf(&r->arena, "%.*s; " BACKUP_DAMAGE_REMEDY,
		                          STR_ARG(status.scheduled.damage));
	out->paused = out->enabled && status.inherited;
	if (out->paused)
		out->error = STR(BACKUP_PAUSED);
	return 0;
}

/* The job belongs to the account `operator`, whichever operator asks. */
int admin_backup_schedule(struct req *r, struct err *e)
{
	struct principal own = { .login = STR(OPERATOR_ACCOUNT), .operator_ = true, .local = true };
	struct backup_schedule out = { 0 };
	void *caller = r->principal;
	struct service job;
	bool checks = str_ends(r->head.path, STR("/check")), failed;

	r->principal = &own;
	failed = job_find(r, &job, e) || (str_is(r->head.method, "PUT") && set(r, &job, e)) ||
	         (str_is(r->head.method, "POST") &&
	          (checks ? check(r, &out.matches, e) : post(r, &job, e))) ||
	         (str_is(r->head.method, "DELETE") && job.id.n && job_remove(r, &job, e)) ||
	         describe(r, &out, e);
	if (checks || str_is(r->head.method, "PUT") || str_is(r->head.method, "DELETE"))
		secrets_sweep(r);
	r->principal = caller;
	return failed ? -1 : reply(r, 200, backup_schedule_fields, &out, e);
}

int admin_backup_schedule_images(struct req *r, struct err *e)
{
	struct images_restored out;

	return backup_fetch_images(r, &out, e) ?: reply(r, 200, images_restored_fields, &out, e);
}
