#include "tool/service_streams.h"

#include "codec/json_tree.h"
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

/* The services that have the name or are of that stack, and those whose file calls them so. */
static int matches_find(struct admin *c, const char *name, struct strs *exact,
                        struct strs *short_for, struct err *e)
{
	const struct json *all = get(c, "/triton/v1/services", "", e);
	struct arena *a = &c->arena;

	JSON_EACH (service, all) {
		struct str whole = str_of(json_text(service, "name"));

		if (str_is(whole, name) || (*name && json_is(service, "stack", name)))
			strs_add(a, exact, whole);
		else if (str_eq(whole, arena_printf(a, "%s_%s", json_text(service, "stack"), name)))
			strs_add(a, short_for, whole);
	}
	if (!exact->n && short_for->n > 1)
		return err_set(e, EINVAL, "several stacks have a service %s; name one of %s", name,
		               arena_cstr(a, strs_join(a, short_for, ' ')));
	return all ? 0 : -1;
}

/* A user who may not list the services can still give a whole name. */
int service_name_expand(struct admin *c, char **name, struct err *e)
{
	struct strs exact = { 0 }, short_for = { 0 };

	if (matches_find(c, *name, &exact, &short_for, e))
		return short_for.n ? -1 : 0;
	if (!exact.n && short_for.n)
		*name = arena_cstr(&c->arena, short_for.v[0]);
	return 0;
}

/* NAME is a service, a stack, or what only one stack calls a service in its file. */
static int services_find(struct admin *c, const char *name, struct strs *out, struct err *e)
{
	struct strs short_for = { 0 };

	if (matches_find(c, name, out, &short_for, e))
		return -1;
	if (!out->n)
		*out = short_for;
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

	if (services_find(c, word[0], &names, e))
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

	if (services_find(c, name, &names, e))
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
