#include "tool/service/service_streams.h"

#include "codec/json_tree.h"
#include "tool/deploy/deploy.h"
#include "tool/docker_command.h"
#include "tool/request.h"

#include <errno.h>
#include <signal.h>
#include <unistd.h>

static struct json *get(struct admin *c, const char *prefix, const char *word, struct err *e)
{
	return admin_do(c, "GET", admin_path(c, prefix, word, ""), e)
	               ? NULL
	               : json_parse(&c->arena, c->answer, e);
}

struct matches {
	struct strs exact;     /* the service that has the name, or those of that stack */
	struct strs short_for; /* those whose file calls them so */
};

static void matches_collect(struct arena *a, const struct json *all, const char *name,
                            struct matches *m)
{
	JSON_EACH (service, all) {
		struct str whole = str_of(json_text(service, "name"));

		if (str_is(whole, name) || (*name && json_is(service, "stack", name)))
			strs_add(a, &m->exact, whole);
		else if (str_eq(whole, arena_printf(a, "%s_%s", json_text(service, "stack"), name)))
			strs_add(a, &m->short_for, whole);
	}
}

/* In a project's folder, a short name means that project and no other. So for a command that
 * `enters` a service, a name from the file does not mean another stack or service of that name
 * either. `all` is NULL for a user who may not list the services. */
static int matches_limit(struct arena *a, const struct json *all, const char *name, bool enters,
                         struct matches *m, struct err *e)
{
	struct deploy d = { .a = a, .findings.a = a };
	bool is_whole = m->exact.n && !m->short_for.n && strchr(name, '_'), is_in_file;
	struct str own;

	if (is_whole || !compose_project_find(&d) ||
	    (strcmp(name, d.project.name) == 0 && (m->exact.n || !all)))
		return 0;
	own = arena_printf(a, "%s_%s", d.project.name, name);
	is_in_file = json_member(json_at(d.project.compose, "services"), name);
	if (strs_has(&m->short_for, own) || (!all && is_in_file)) {
		*m = (struct matches){ 0 };
		strs_add(a, &m->short_for, own);
		return 0;
	}
	if (m->exact.n ? !(enters && is_in_file) : !m->short_for.n && !is_in_file)
		return 0;
	return err_set(e, ENOENT,
	               "%s, the project of this folder, has no service %s in the data center; "
	               "deploy it, or for another project's %s%s",
	               d.project.name, name,
	               m->short_for.n ? "give its whole name: " : "leave the folder",
	               arena_cstr(a, strs_join(a, &m->short_for, ' ')));
}

/* Returns 1, 0 with `e` set if the services cannot be listed, or -1. */
static int matches_find(struct admin *c, const char *name, bool enters, struct matches *m,
                        struct err *e)
{
	const struct json *all = get(c, "/triton/v1/services", "", e);
	struct arena *a = &c->arena;

	matches_collect(a, all, name, m);
	if (matches_limit(a, all, name, enters, m, e))
		return -1;
	if (!m->exact.n && m->short_for.n > 1)
		return err_set(e, EINVAL, "several stacks have a service %s; name one of %s", name,
		               arena_cstr(a, strs_join(a, &m->short_for, ' ')));
	return all != NULL;
}

/* A user who may not list the services can still give a whole name. */
int service_name_expand(struct admin *c, char **name, bool enters, struct err *e)
{
	struct matches m = { 0 };

	if (matches_find(c, *name, enters, &m, e) < 0)
		return -1;
	if (!m.exact.n && m.short_for.n)
		*name = arena_cstr(&c->arena, m.short_for.v[0]);
	return 0;
}

static int services_find(struct admin *c, const char *name, bool enters, struct strs *out,
                         struct err *e)
{
	struct matches m = { 0 };

	if (matches_find(c, name, enters, &m, e) <= 0)
		return -1;
	*out = m.exact.n ? m.exact : m.short_for;
	if (!out->n)
		return err_set(e, ENOENT,
		               "there is no service or stack %s; see `triton service list`", name);
	return docker_command_aim(c, e);
}

/* A task that is not ready will do if no other runs, since that is when one wants to look. */
static const struct json *task_choose(const struct json *tasks, const char *state)
{
	const struct json *chosen = NULL;

	JSON_EACH (task, tasks)
		if (json_is(task, "Status/State", state) &&
		    !json_is(task, "DesiredState", "shutdown") &&
		    !json_is(task, "DesiredState", "remove") &&
		    (!chosen || json_int(task, "Slot") < json_int(chosen, "Slot")))
			chosen = task;
	return chosen;
}

int service_exec_in_task(struct admin *c, const struct stream_flags *flags, int words, char **word,
                         struct err *e)
{
	struct strs names = { 0 }, argv = { 0 };
	const struct json *tasks, *task;
	struct arena *a = &c->arena;
	const char *name;

	if (services_find(c, word[0], true, &names, e))
		return -1;
	name = names.n == 1 ? names.v[0].p : word[0];
	if (!strs_has(&names, str_of(name))) /* a main service is often called as its project is */
		name = arena_printf(a, "%s_%s", name, name).p;
	if (!strs_has(&names, str_of(name)))
		return err_set(e, EINVAL, "%s is a stack; name one of %s", word[0],
		               arena_cstr(a, strs_join(a, &names, ' ')));
	tasks = get(c, "/tasks?filters=", json_format(a, "{'service':['%s']}", name).p, e);
	if (!tasks)
		return -1;
	task = task_choose(tasks, "running") ?: task_choose(tasks, "starting");
	if (!task)
		return err_set(
			e, ESRCH,
			"no task of %s runs; `triton service run %s` starts a container like one",
			name, name);
	strs_add(a, &argv, STR("docker"));
	strs_add(a, &argv, STR("exec"));
	if (flags->interactive)
		strs_add(a, &argv, STR("-i"));
	if (flags->tty)
		strs_add(a, &argv, STR("-t"));
	strs_add(a, &argv, STR("--"));
	strs_add(a, &argv, str_of(json_text(task, "Status/ContainerStatus/ContainerID")));
	for (int i = 1; i < words; i++)
		strs_add(a, &argv, str_of(word[i]));
	execvp("docker", (char *const *)subprocess_argv(a, argv));
	return err_sys(e, "this needs the docker command");
}

/* --- logs --- */

static pid_t *readers;
static volatile sig_atomic_t started, ended;

static void readers_signal(int sig)
{
	for (int i = ended; i < started; i++)
		kill(readers[i], sig);
}

static int readers_wait(void)
{
	int worst = 0;

	for (; ended < started; ended++)
		worst = subprocess_wait(readers[ended]) ?: worst;
	return worst;
}

/* Each line has its task's name and is one write, so the lines of several readers can mix. */
int service_show_logs(struct admin *c, const struct stream_flags *flags, const char *name,
                      struct err *e)
{
	struct strs names = { 0 };
	int status = 0;

	if (services_find(c, name, false, &names, e))
		return -1;
	readers = arena_new_n(&c->arena, pid_t, names.n);
	if (flags->follow) {
		signal(SIGINT, readers_signal);
		signal(SIGTERM, readers_signal);
	}
	for (size_t i = 0; i < names.n && !status; i++) {
		const char *const *argv = ARGV("docker", "service", "logs",
		                               flags->follow ? "--follow" : "--follow=false",
		                               "--tail", flags->tail ?: "all", "--since",
		                               flags->since ?: "", "--", names.v[i].p);

		readers[i] = subprocess_start(&(struct subprocess){ .argv = argv }, e);
		if (readers[i] < 0) {
			readers_signal(SIGTERM);
			readers_wait();
			return err_wrap(e, "this needs the docker command");
		}
		started++;
		if (!flags->follow)
			status = readers_wait();
	}
	return status ?: readers_wait();
}
