/* As whom a service's container is planned (store/gate/gate.h). Every update is planned anew, also
 * one that only scales, and an operator's plan gives a bind mount or a capability another meaning
 * than anybody else's. So it is planned as its author, whoever sends the update. */
#include "api/service/author.h"

#include "api/handler.h"
#include "base/find.h"
#include "codec/crypto/pubkey.h"
#include "codec/rec.h"
#include "model/account/author.h"
#include "model/project/project.h"
#include "model/volume/binds.h"

/* The author counts only where it matters to a running task, as in earlier releases. */
struct str template_digest_of(struct arena *a, const struct container *c)
{
	struct container hashed = *c;

	hashed.author = container_asks_nesting(c) ? author_user_id(c->author) : STR_NONE;
	return str_head(hash_sha256_hex(a, rec_encode_arena(a, container_fields, &hashed)), 32);
}

static const struct mount_point *socket_of(const struct container *c)
{
	return FIND_BY(&c->mounts, type, STR("socket"));
}

static bool binds_from_tree(const struct container *c)
{
	for (size_t i = 0; i < c->mounts.n; i++)
		if (mount_in_tree(&c->mounts.v[i]))
			return true;
	return false;
}

static bool in_operators_account(const struct principal *p)
{
	return p->account && p->account->operator_;
}

/* An older template does not name its author, but may show that it was no operator. */
static struct str author_of_template(const struct principal *sender, const struct container *c)
{
	if (c->author.n)
		return c->author;
	if (socket_of(c))
		return author_of(socket_of(c)->name);
	if (in_operators_account(sender) && !c->nesting && (c->net_admin || binds_from_tree(c)))
		return STR(AUTHOR_UNKNOWN_USER);
	return STR(AUTHOR_ACCOUNT);
}

/* What the sender may read while planning stays as it is. */
static int plan_as(struct req *r, struct str author, template_planner *plan,
                   struct service_request *q, struct container *out, struct err *e)
{
	struct principal *p = (struct principal *)r->principal;
	const bool was_operator = p->operator_;
	int rc;

	if (author_user_id(author).n)
		p->operator_ = false;
	else if (p->user.n)
		p->operator_ = in_operators_account(p);
	q->create.author = author;
	rc = plan(r, q, out, e);
	p->operator_ = was_operator;
	return rc;
}

/* What the image's name has come to mean is not the sender's writing. */
static bool writes_new_code(struct arena *a, const struct service *old,
                            const struct service_request *q)
{
	const struct container_config *is = &q->create.config, *was;
	struct service_request former;
	struct err ignored;

	if (service_decode(a, old->spec.json.json, &former, &ignored))
		return false;
	was = &former.create.config;
	if (!str_eq(service_image_tag(a, was->image), service_image_tag(a, q->image_name)))
		return true;
	return !q->one_off &&
	       (!strs_eq(&was->entrypoint, &is->entrypoint) || !strs_eq(&was->cmd, &is->cmd));
}

/* Plans a copy of the request, and keeps the result only if it is the template that `old` has. */
static bool plans_the_same(struct req *r, const struct service *old, struct str author,
                           template_planner *plan, struct service_request *q, struct container *out)
{
	struct service_request copy = *q;
	struct err ignored;

	if (plan_as(r, author, plan, &copy, out, &ignored) ||
	    !str_eq(template_digest_of(&r->arena, out), template_digest(old->spec.template)))
		return false;
	*q = copy;
	return true;
}

static void takeover_warn(struct arena *a, const struct container *was, const struct container *is,
                          struct strs *warnings)
{
	if (socket_of(was) && socket_of(is))
		strs_add(a, warnings,
		         STR("The API socket had the rights of somebody else, and now has yours"));
	if ((socket_of(was) || binds_from_tree(was)) && FIND_BY(&is->mounts, type, STR("bind")))
		strs_add(a, warnings,
		         STR("A user wrote this service, and it now has your rights as an "
		             "operator: its bind mounts are paths of the node"));
}

/* A user could use another author's rights through a mere variable, and so takes over with any
 * change. The account has every right, and takes over only with new code. */
int service_plan_as_author(struct req *r, const struct service *old, template_planner *plan,
                           struct service_request *q, struct container *out, struct err *e)
{
	struct str sender = author_of(who(r)->user_id), author;
	struct task_template was = { 0 };

	if (q->released && q->released->author.n)
		return plan_as(r, q->released->author, plan, q, out, e);
	if (old && api_get(r, task_template_key(&r->arena, old, old->spec.template),
	                   task_template_fields, &was, e) < 0)
		return -1;
	author = old ? author_of_template(who(r), &was.container) : sender;
	if (str_eq(author, sender) || (!who(r)->user.n && !writes_new_code(&r->arena, old, q)))
		return plan_as(r, author, plan, q, out, e);
	if (who(r)->user.n && !q->one_off &&
	    str_eq(q->create.config.image, was.container.image_id) &&
	    plans_the_same(r, old, author, plan, q, out))
		return 0;
	if (plan_as(r, sender, plan, q, out, e))
		return -1;
	takeover_warn(&r->arena, &was.container, out, &q->create.warnings);
	return 0;
}
