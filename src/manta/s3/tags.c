/* Tags of objects and buckets. */
#include "manta/s3/s3.h"

#include <errno.h>

#define BUCKET_TAGS_MAX 50
#define KEY_CHARS       128
#define VALUE_CHARS     256

static bool fits(struct str text, size_t most)
{
	size_t chars = 0;

	for (size_t i = 0; i < text.n; i++) {
		if ((unsigned char)text.p[i] < ' ')
			return false;
		chars += (text.p[i] & 0xc0) != 0x80;
	}
	return chars <= most;
}

/* Keeps them sorted by key. */
static int tag_add(struct s3 *s, struct pairs *tags, struct pair tag, struct err *e)
{
	size_t most = s->key.n ? OBJECT_TAGS_MAX : BUCKET_TAGS_MAX, at = tags->n;

	s->code = "InvalidTag";
	if (!tag.key.n || !fits(tag.key, KEY_CHARS) || !fits(tag.val, VALUE_CHARS))
		return err_set(e, EINVAL, "a tag's key has 1 to %d characters, its value up to %d",
		               KEY_CHARS, VALUE_CHARS);
	if (pairs_get(tags, tag.key))
		return err_set(e, EINVAL, "tag %.*s is there twice", STR_ARG(tag.key));
	if (tags->n == most)
		return err_set(e, EINVAL, "there are more than %zu tags", most);
	s->code = NULL;
	pairs_add(s->o.a, tags, tag.key, tag.val);
	for (; at && str_cmp(tags->v[at - 1].key, tag.key) > 0; at--)
		tags->v[at] = tags->v[at - 1];
	tags->v[at] = tag;
	return 0;
}

static int tags_parse(struct s3 *s, struct str xml, struct pairs *out, struct err *e)
{
	struct str list, name, one;
	int rc = -1;

	if (xml_next(&xml, "Tagging", &list) > 0 && xml_child(&list, &name, &one) > 0 &&
	    str_is(name, "TagSet")) {
		for (list = one; (rc = xml_child(&list, &name, &one)) > 0;) {
			struct pair tag = { xml_text(s->o.a, one, "Key"),
				            xml_text(s->o.a, one, "Value") };

			if (!str_is(name, "Tag") || !tag.key.p || !tag.val.p)
				break;
			if (tag_add(s, out, tag, e))
				return -1;
		}
	}
	return rc ? s3_malformed(
			    s, "tags are a Tagging with a TagSet, each Tag with a Key and a Value",
			    e)
	          : 0;
}

int s3_tags_of_request(struct s3 *s, struct pairs *out, struct err *e)
{
	struct str xml = s->form ? sigv4_value(&s->form->fields, "tagging") : STR_NONE;
	struct pairs given;

	if (xml.n)
		return tags_parse(s, xml, out, e);
	if (!http_query(s->o.a, req_header(s->r, "x-amz-tagging"), &given))
		return err_set(e, EINVAL, "x-amz-tagging must be encoded as a URL's query");
	for (size_t i = 0; i < given.n; i++)
		if (tag_add(s, out, given.v[i], e))
			return -1;
	return 0;
}

static void put_tags(struct buf *b, const struct pairs *tags)
{
	buf_puts(b, "<TagSet>");
	for (size_t i = 0; i < tags->n; i++) {
		buf_puts(b, "<Tag>");
		xml_put(b, "Key", tags->v[i].key);
		xml_put(b, "Value", tags->v[i].val);
		buf_puts(b, "</Tag>");
	}
	buf_puts(b, "</TagSet>");
}

int s3_tags_get(struct s3 *s, struct err *e)
{
	struct object obj;

	if (s3_object_find(s, &obj, e))
		return -1;
	s3_reply_version(s, &obj);
	put_tags(s->xml, &obj.meta.tags);
	return 0;
}

static int tags_set(struct s3 *s, struct pairs tags, struct err *e)
{
	struct object_change c = { .set_tags = true, .object.meta.tags = tags };
	auto_buf xml = BUF_INIT(SIZE_MAX / 2);

	if (s->key.n)
		return s3_object_update(s, &c, e);
	if (tags.n)
		put_tags(&xml, &tags);
	return s3_setting_put(s, S3_TAGS, buf_as_str(&xml), e) ?: reply_empty(s->r, 204, e);
}

int s3_tags_put(struct s3 *s, struct err *e)
{
	struct pairs tags = { 0 };
	struct str body;

	return s3_body_load(s, &body, e) || tags_parse(s, body, &tags, e) ? -1
	                                                                  : tags_set(s, tags, e);
}

int s3_tags_delete(struct s3 *s, struct err *e)
{
	return tags_set(s, (struct pairs){ 0 }, e);
}
