/* Streams one blob to several holders at once. If one of them fails, so does the write. */
#include "api/object/blobs.h"

#include "base/budget.h"
#include "base/rand.h"
#include "codec/rec.h"

#include <errno.h>

/* To the client, a holder is either full or unavailable. */
static int holder_failed(struct str name, struct err *e)
{
	e->code = e->code == ENOSPC || e->code == EDQUOT || e->code == EFBIG ? ENOSPC : EAGAIN;
	if (holder_is_bucket(name))
		return err_wrap(e, "the external store cannot take the object");
	return err_wrap(e, "node %.*s cannot store a copy", STR_ARG(name));
}

static int session_failed(const struct blob_writer *w, const struct blob_session *s, struct err *e)
{
	struct node n = { .name = s->holder };
	auto_view t = { 0 };

	if (!holder_is_bucket(s->holder) && view_begin(w->o.api->view, &t, NULL) == 0)
		view_get(&t, w->o.a, key_make(w->o.a, KEY_NODE, s->holder), node_fields, &n, NULL);
	return holder_failed(n.name.n ? n.name : s->holder, e);
}

int blob_writer_add(struct blob_writer *w, const struct holders *all, const struct strs *have,
                    struct strs *skip, struct str preferred, int64_t size, struct err *e)
{
	struct blob_request q = { .id = w->id,
		                  .length = size > 0 ? size : 0,
		                  .expendable = w->expendable };
	struct blob_session *s = &w->sessions[w->holders.n];
	const struct holder *h;

	while ((h = placement_pick(all, w->group, have, skip, preferred, rand_u64()))) {
		if (blob_request(w->o.api, s, h->id, FRAME_PUT, &q, &w->refusal) == 0) {
			s->busy = true;
			strs_add(w->o.a, &w->holders, h->id);
			return 0;
		}
		blob_session_close(s);
		holder_failed(h->name, &w->refusal);
		strs_add(w->o.a, skip, h->id);
	}
	if (w->refusal.code)
		return err_set(e, w->refusal.code, "%s", w->refusal.msg);
	return err_set(e, EAGAIN,
	               "too few nodes are up and active; try later, or with fewer copies, or "
	               "remove the nodes that are gone for good");
}

int blob_writer_add_bucket(struct blob_writer *w, struct str holder, struct err *e)
{
	struct blob_session *s = &w->sessions[w->holders.n];

	strs_add(w->o.a, &w->holders, holder);
	if (blob_request(w->o.api, s, holder, FRAME_PUT, &(struct blob_request){ .id = w->id }, e))
		return holder_failed(holder, e);
	s->busy = true;
	return 0;
}

char *blob_writer_block(struct blob_writer *w)
{
	return w->sessions[0].frame->payload;
}

static int flush(struct blob_writer *w, struct err *e)
{
	struct str frames = str_make(w->sessions[0].frame, w->unsent);

	w->unsent = 0;
	budget_rest();
	for (struct blob_session *s = w->sessions; s < w->sessions + w->holders.n; s++) {
		if (frames_write(s->fd, frames, e) == 0)
			continue;
		if (e->code != ETIMEDOUT)
			blob_response(s, e); /* it may have said why */
		return session_failed(w, s, e);
	}
	return 0;
}

int blob_writer_send(struct blob_writer *w, size_t n, struct err *e)
{
	frame_seal(w->sessions[0].frame, FRAME_DATA, n, frame_seed(w->id, w->blocks++));
	w->unsent = FRAME_HEAD + n;
	/* A short block is the last, and leaves together with the label. */
	return n + BLOB_LABEL_MAX <= BLOB_BLOCK ? 0 : flush(w, e);
}

int blob_writer_seal(struct blob_writer *w, const struct blob_label *label, struct err *e)
{
	struct str text = rec_encode_arena(w->o.a, blob_label_fields, label);
	struct frame *behind = (struct frame *)((char *)w->sessions[0].frame + w->unsent);

	if (text.n > BLOB_LABEL_MAX - FRAME_HEAD)
		return err_set(e, EINVAL, "the label of blob %.*s is too long", STR_ARG(w->id));
	frame_make(behind, FRAME_LABEL, text, frame_seed(w->id, w->blocks));
	w->unsent += FRAME_HEAD + text.n;
	if (flush(w, e))
		return -1;
	for (struct blob_session *s = w->sessions; s < w->sessions + w->holders.n; s++) {
		if (blob_response(s, e))
			return session_failed(w, s, e);
		s->busy = false;
	}
	return 0;
}

void blob_writer_close(struct blob_writer *w)
{
	for (size_t i = 0; i < w->holders.n; i++)
		blob_session_close(&w->sessions[i]);
}
