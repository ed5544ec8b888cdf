/* Which image the name in a service's spec means. A tag that the account last pulled or pushed
 * belongs to its registry, which is asked again. One that it built, loaded or set is its own. */
#include "api/service/services.h"

#include "api/auth/resource.h"
#include "image/reference.h"
#include "model/keys.h"
#include "model/project/deploy.h"
#include "model/project/project.h"
#include "sched/copies.h"

#include <errno.h>

#define SHOWN(s) STR_ARG(str_head(s, 100))

/* What the account knows about a name before any pull. */
struct known {
	struct reference ref;
	struct image_tag tag; /* of the name without its digest */
	bool own;             /* the tag was set here, and not pushed since */
	struct str newest;    /* the id of the latest image that had the name */
	bool unchanged;       /* the request neither changes the name nor forces an update */
	struct image running; /* of the present spec, if that has the same tag */
};

struct str service_image_tag(struct arena *a, struct str name)
{
	struct reference ref;

	if (reference_parse(a, name, &ref, NULL))
		return name;
	reference_default_tag(&ref);
	if (ref.tag.n)
		ref.digest = STR("");
	return reference_familiar(a, &ref);
}

/* A pull or push records the digest together with the tag or after it. */
static int tag_read(struct req *r, struct view_txn *t, struct str name, struct known *k,
                    struct err *e)
{
	struct arena *a = &r->arena;
	struct image_tags digests = { 0 };
	struct str prefix;
	int found;

	if (reference_parse(a, name, &k->ref, NULL))
		return 0;
	found = view_get(t, a,
	                 key_make(a, KEY_IMAGE_TAG, who(r)->login, service_image_tag(a, name)),
	                 image_tag_fields, &k->tag, e);
	if (found <= 0)
		return found;
	prefix = arena_printf(a, KEY_IMAGE_TAG "/%.*s/%.*s@", STR_ARG(who(r)->login),
	                      STR_ARG(reference_familiar_name(a, &k->ref)));
	if (view_list(t, a, prefix, image_tag_fields, sizeof *digests.v, &digests, e))
		return -1;
	k->own = true;
	for (size_t i = 0; i < digests.n; i++)
		if (str_eq(digests.v[i].image_id, k->tag.image_id) &&
		    digests.v[i].when.ns >= k->tag.when.ns)
			k->own = false;
	return 0;
}

static int running_read(struct req *r, struct view_txn *t, const struct service *old,
                        const struct service_request *q, struct known *k, struct err *e)
{
	struct arena *a = &r->arena;
	struct str name = q->create.config.image;
	struct task_template template = { 0 };
	struct service_request was;

	if (service_decode(a, old->spec.json.json, &was, e) ||
	    !str_eq(service_image_tag(a, was.create.config.image), service_image_tag(a, name)))
		return 0;
	if (view_get(t, a, task_template_key(a, old, old->spec.template), task_template_fields,
	             &template, e) < 0)
		return -1;
	if (image_find(r, t, template.container.image_id, &k->running, e))
		return e->code == ENOENT ? 0 : -1;
	k->unchanged = was.force == q->force && str_eq(was.create.config.image, name);
	/* A pull by digest has left the account's tag behind. */
	if (k->tag.ref.n && !k->ref.digest.n && !k->running.made_on.n &&
	    k->running.put.ns > k->tag.when.ns && !str_eq(k->running.id, k->tag.image_id)) {
		k->newest = k->running.id;
		k->own = false;
	}
	return 0;
}

static int id_of(struct req *r, struct str name, struct str *id, struct err *e)
{
	struct image image = { 0 };
	auto_view t = { 0 };

	if (api_view(r, &t, e) || image_find(r, &t, name, &image, e))
		return -1;
	*id = image.id;
	return 0;
}

static int known_read(struct req *r, const struct service *old, const struct service_request *q,
                      struct known *k, struct err *e)
{
	auto_view t = { 0 };

	if (id_of(r, q->create.config.image, &k->newest, e) && e->code != ENOENT)
		return -1;
	if (api_view(r, &t, e) || tag_read(r, &t, q->create.config.image, k, e))
		return -1;
	return old ? running_read(r, &t, old, q, k, e) : 0;
}

static int pull_image(struct req *r, struct str name, struct pull_call *pull, struct str *id,
                      struct err *e)
{
	struct reference ref;
	struct str status;

	if (reference_parse(&r->arena, name, &ref, e) ||
	    resource_authorize(r, "createimage", STR("images"), STR(""), e))
		return -1;
	reference_default_tag(&ref);
	pull->account = who(r)->login;
	pull->ref = reference_familiar(&r->arena, &ref);
	if (image_job(r, OP_PULL, pull, &status, e) == 0)
		return id_of(r, name, id, e);
	if (e->code == EIO || e->code == EACCES)
		e->code = EINVAL;
	return err_wrap(e,
	                "image %.*s %scannot be pulled (a private one needs --with-registry-auth)",
	                SHOWN(name), id->n ? "" : "is not in this account and ");
}

/* The nodes that should get the image now. There are none if it has all its copies. */
static int missing_copies(struct req *r, struct str id, struct strs *out, struct err *e)
{
	struct arena *a = &r->arena;
	struct image image = { 0 };
	struct nodes nodes = { 0 };
	struct strs holders = { 0 };
	struct account owner = { 0 };
	auto_view t = { 0 };
	struct str first;

	if (api_view(r, &t, e) || image_find(r, &t, id, &image, e) ||
	    view_nodes(&t, a, &nodes, e) ||
	    view_get(&t, a, key_make(a, KEY_ACCOUNT, who(r)->login), account_fields, &owner, e) < 0)
		return -1;
	for (const struct node *n = nodes.v; n < nodes.v + nodes.n; n++)
		if (copies_counts(n, &owner) &&
		    view_count(&t, key_make(a, KEY_IMAGE_COPY, n->id, who(r)->login, id)))
			strs_add(a, &holders, n->id);
	if (holders.n >= COPIES || nodes.n < COPIES)
		return 0;
	first = holders.n ? holders.v[0] : image.made_on;
	for (const struct node *n = nodes.v; n < nodes.v + nodes.n; n++)
		if (!str_eq(n->id, first) &&
		    copies_keeps(nodes.v, nodes.n, &owner, id, first, n->id))
			strs_add(a, out, n->id);
	return 0;
}

/* Nodes copy a new image by themselves, but only after a while. A deploy stops the tasks of the
 * former image, so losing the one node that has the new image would leave the service down. */
static int image_replicate(struct req *r, struct str id, struct service_request *q, struct err *e)
{
	const struct image_call call = { .account = who(r)->login, .image = id };
	struct strs nodes = { 0 };
	struct err why;

	if (missing_copies(r, id, &nodes, e))
		return -1;
	for (size_t i = 0; i < nodes.n; i++) {
		if (api_on(r, nodes.v[i], OP_IMAGE_HERE, image_call_fields, &call, NULL, NULL, NULL,
		           0, NULL, NULL, NODE_TIMEOUT_MS, &why) == 0)
			continue;
		strs_add(&r->arena, &q->create.warnings,
		         arena_printf(&r->arena,
		                      "The image %.*s has no second copy yet, so its tasks cannot "
		                      "survive the loss of the node that has it",
		                      SHOWN(q->create.config.image)));
		break;
	}
	return 0;
}

int service_mounts_replicate(struct req *r, const struct container *c, struct service_request *q,
                             struct err *e)
{
	for (size_t i = 0; i < c->mounts.n; i++)
		if (c->mounts.v[i].image_id.n && image_replicate(r, c->mounts.v[i].image_id, q, e))
			return -1;
	return 0;
}

/* Whoever may build can move a tag. A second image with these digits would make them ambiguous. */
struct str service_image_reference(struct arena *a, const struct service_request *q)
{
	struct str name = q->create.config.image, project = service_project(&q->spec);
	struct str start = arena_lower(
		a, arena_printf(a, "%.*s-%.*s:" PINNED_TAG, STR_ARG(project),
	                        STR_ARG(pairs_value(&q->spec.labels, LABEL_DEPLOY_SERVICE))));
	struct str digits = str_drop(name, start.n);

	if (q->released)
		return q->released->image_id;
	if (!project.n || !str_starts(name, start) || !str_is_hex(digits, PINNED_DIGITS))
		return name;
	return arena_printf(a, "sha256:%.*s", STR_ARG(digits));
}

int service_image_resolve(struct req *r, const struct service *old, struct service_request *q,
                          bool from_file, struct pull_call *pull, struct str *id, struct err *e)
{
	struct str name = q->create.config.image;
	struct arena *a = &r->arena;
	struct known k = { 0 };
	struct str pinned = service_image_reference(a, q);
	bool may_have_moved;

	if (!str_eq(pinned, name))
		return id_of(r, pinned, id, e) ?: image_replicate(r, *id, q, e);
	if (known_read(r, old, q, &k, e))
		return -1;
	if (k.unchanged && !from_file) {
		*id = k.running.id;
		return 0;
	}
	*id = k.newest;
	may_have_moved = k.tag.ref.n && !k.own && !k.ref.digest.n;
	if ((!id->n || may_have_moved) && pull_image(r, name, pull, id, e)) {
		if (!id->n)
			return -1;
		strs_add(a, &q->create.warnings,
		         arena_printf(a, "The service gets %.19s, which may be out of date: %s",
		                      arena_cstr(a, *id), e->msg));
	}
	if (k.own && !str_eq(k.tag.image_id, *id))
		strs_add(a, &q->create.warnings,
		         arena_printf(a,
		                      "The service gets the registry's %.*s, not the one of this "
		                      "account; for that, push it or pass --resolve-image never or "
		                      "--no-resolve-image",
		                      SHOWN(k.tag.ref)));
	return str_eq(*id, k.running.id) ? 0 : image_replicate(r, *id, q, e);
}
