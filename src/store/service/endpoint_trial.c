#include "store/service/endpoint_trial.h"

#include "store/service/endpoint.h"
#include "store/trial.h"

int service_endpoint_try(struct view_txn *view, int64_t now_ns, const struct service *s,
                         struct err *e)
{
	auto_arena a = ARENA_INIT;
	auto_trial *trial = trial_new(view, now_ns, e);
	struct service_endpoint was = { 0 }, now;
	struct command_env env;

	if (!trial)
		return -1;
	env = trial_env(trial, &a, s->account);
	if (txn_get(env.t, &a, service_endpoint_key(&a, s->account, s->id), service_endpoint_fields,
	            &was, e) < 0)
		return -1;
	now = was;
	now.account = s->account;
	now.name = s->spec.name;
	return service_ports_claim(&env, s, &(struct pairs){ 0 }, &was, &now, e);
}
