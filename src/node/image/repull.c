/* After `triton restore` or the removal of a node, one node pulls the lost images that came from a
 * registry again, one at a time and by digest, so that a tag that has moved changes nothing. No
 * password is stored: an image that needs one waits until its owner pulls or runs it. */
#include "node/image/parts.h"

#include "base/backoff.h"
#include "base/log.h"
#include "codec/rec.h"
#include "node/handlers.h"
#include "node/network/outgoing.h"
#include "node/network/remotes.h"
#include "node/report.h"
#include "store/backup/restored.h"
#include "store/view_records.h"

#include <errno.h>
#include <stdlib.h>

#define RETRY_FIRST_MS 2000
#define RETRY_MAX_MS   3600000

struct repull {
	struct loop_timer timer; /* first: its callback casts it */
	struct node_role *n;
	struct arena arena; /* of the current pull */
	struct str key;     /* of its tag; the pass goes on after it */
	struct image_tag tag;
	struct image_op *op;
	int64_t retry_ms;
	bool failed; /* in this pass */
};

static bool is_wanted(struct node_role *n, struct view_txn *t, const struct image_tag *tag)
{
	auto_arena a = ARENA_INIT;

	return str_find(tag->ref, '@') >= 0 &&
	       str_eq(restored_image_node(t, &a, tag->account, tag->image_id), n->id);
}

static void finished(void *ctx, const struct err *e, struct str payload)
{
	struct repull *p = ctx;

	(void)payload;
	if (e)
		log_warn("a restored image could not be pulled again", L("account", p->tag.account),
		         L("image", p->tag.ref), L("why", (const char *)e->msg));
	if (p->op)
		image_op_answer(p->op, e);
	p->op = NULL;
	p->failed |= e != NULL;
	p->n->images_dirty = true;
	loop_after(&p->n->loop, &p->timer, 0);
}

static void pulled(void *ctx, struct image_op *op, const struct image_result *result)
{
	struct repull *p = ctx;
	struct err e = result->err;
	auto_view t = { 0 };

	p->op = op;
	if (!e.code &&
	    (result->puts.n != 1 || !str_eq(result->puts.v[0].image.id, p->tag.image_id)))
		err_set(&e, EBADMSG, "the registry sent another image");
	if (e.code || view_begin(p->n->view, &t, &e))
		finished(p, &e, STR_NONE);
	else if (!is_wanted(p->n, &t, &p->tag)) /* its owner removed or pulled it meanwhile */
		finished(p, NULL, STR_NONE);
	else
		node_command(p->n, p->tag.account, CMD_IMAGE_PUT, image_put_fields,
		             &result->puts.v[0], finished, p);
}

static int pull(struct repull *p, struct view_txn *t, struct err *e)
{
	struct arena *a = &p->arena;
	struct pull_call call = { .account = p->tag.account, .ref = p->tag.ref };
	struct image image = { 0 };
	struct image_job job = {
		.kind = IMAGE_PULL,
		.call = &call,
		.progress = -1,
		.input = -1,
		.owned = &image.layers,
		.is_private_ok = outgoing_allows_private(p->n, p->tag.account),
		.localhost = outgoing_localhost(p->n, a, p->tag.account),
		.done = pulled,
		.ctx = p,
	};

	if (view_get(t, a, key_make(a, KEY_IMAGE, call.account, p->tag.image_id),
	             image_files_fields, &image, e) < 0)
		return -1;
	if (image.os.n && image.architecture.n)
		call.platform = arena_printf(a, "%.*s/%.*s%s%.*s", STR_ARG(image.os),
		                             STR_ARG(image.architecture),
		                             image.variant.n ? "/" : "", STR_ARG(image.variant));
	net_remotes(p->n, t); /* closes the other nodes to pulls; there may have been no scan yet */
	if (!image_host_start(p->n->images, &job, e))
		return -1;
	images_watch_room(p->n);
	return 0;
}

/* Moves on to the next tag to pull. False: the pass is over. */
static bool advance(struct repull *p, struct view_txn *t)
{
	if (view_begin(p->n->view, t, NULL)) {
		p->failed = true;
		return false;
	}
	auto_records all = view_keys_from(t, STR(KEY_IMAGE_TAG "/"), p->key, NULL);

	while (view_keys_next(&all)) {
		struct image_tag tag = { 0 };

		if (str_eq(all.key, p->key) ||
		    rec_decode(&all.a, all.val, image_tag_fields, &tag, NULL) ||
		    !is_wanted(p->n, t, &tag))
			continue;
		arena_release(&p->arena);
		p->key = arena_str(&p->arena, all.key);
		rec_copy(&p->arena, image_tag_fields, &p->tag, &tag);
		return true;
	}
	p->failed |= all.failed;
	return false;
}

static void step(struct loop_timer *timer)
{
	struct repull *p = (struct repull *)timer;
	auto_view t = { 0 };
	struct err e;

	if (advance(p, &t)) {
		if (pull(p, &t, &e))
			finished(p, &e, STR_NONE);
	} else if (p->failed) {
		p->failed = false;
		p->key = STR(KEY_IMAGE_TAG "/");
		loop_after(&p->n->loop, timer, p->retry_ms);
		p->retry_ms = backoff(p->retry_ms, 1, RETRY_MAX_MS);
	} else {
		arena_release(&p->arena);
		free(p);
	}
}

void repull_start(struct node_role *n)
{
	struct repull *p = or_die(malloc(sizeof *p));

	*p = (struct repull){ .timer.fire = step,
		              .n = n,
		              .key = STR(KEY_IMAGE_TAG "/"),
		              .retry_ms = RETRY_FIRST_MS };
	loop_after(&n->loop, &p->timer, 0);
}
