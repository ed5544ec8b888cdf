/* ACLs of buckets and objects. Only canned ones are stored, and the bucket's account owns every
 * object, whoever wrote it. */
#include "manta/s3/s3.h"

#include <errno.h>

#define GROUPS "http://acs.amazonaws.com/groups/global/"

static const struct canned {
	const char *name, *group;
	bool writes;
} acls[] = {
	{ "public-read", GROUPS "AllUsers", false },
	{ "public-read-write", GROUPS "AllUsers", true },
	{ "authenticated-read", GROUPS "AuthenticatedUsers", false },
	{ 0 }, /* private */
};

static const struct canned *canned_of(struct str name)
{
	const struct canned *acl = acls;

	while (acl->name && !str_is(name, acl->name))
		acl++;
	return acl;
}

static bool includes_caller(struct s3 *s, struct str name)
{
	return canned_of(name)->name &&
	       (who(s->r)->login.n || !str_is(name, "authenticated-read")) &&
	       !s3_is_blocked(s, "IgnorePublicAcls");
}

/* Whoever may list the bucket may also learn that the object is missing. */
static bool object_is_open(struct s3 *s)
{
	struct object obj;
	struct err why;

	if (object_stat_name(s->o, s3_name(s), &obj, &why) == 0)
		return includes_caller(s, obj.meta.acl);
	return why.code == ENOENT && s->route && !s3_is_own(s) && s3_may_list(s);
}

bool s3_acl_grants(struct s3 *s, const char *permission)
{
	struct str wanted = str_of(permission), acl;
	bool creates = s->route && str_is(str_of(s->route->permission), "PutObject");
	struct err ignored;

	if (!s->root.directory)
		return false;
	if (s3_is_among("GetObject GetObjectVersion", wanted))
		return s->by_acl = object_is_open(s);
	if (s3_setting_get(s, S3_ACL, &acl, &ignored) || !includes_caller(s, acl))
		return false;
	return s3_is_among("ListBucket*", wanted) ||
	       (canned_of(acl)->writes &&
	        (s3_is_among("PutObject DeleteObject *MultipartUpload*", wanted) ||
	         (creates && s3_is_among("PutObjectAcl PutObjectTagging", wanted))));
}

int s3_acl_recheck(struct s3 *s, const struct object *obj, struct err *e)
{
	return s->by_acl && !includes_caller(s, obj->meta.acl) ? s3_denied(s, "GetObject", e) : 0;
}

int s3_acl_parse(struct str text, struct str *out, struct err *e)
{
	*out = str_of(canned_of(text)->name);
	if (out->n || !text.n ||
	    s3_is_among("private bucket-owner-read bucket-owner-full-control", text))
		return 0;
	return err_set(e, s3_is_among("aws-exec-read log-delivery-write", text) ? ENOTSUP : EINVAL,
	               "the ACL %.*s is not supported", STR_ARG(text));
}

int s3_acl_prepare(struct s3 *s, struct str acl, struct err *e)
{
	if (!acl.n)
		return 0;
	if (s3_is_blocked(s, "BlockPublicAcls"))
		return err_set(e, EPERM, "the ACL is public, and the bucket has BlockPublicAcls");
	return s3_bucket_share(s, e);
}

/* A list of grants must be that of a canned ACL. */
static int grants_parse(struct s3 *s, struct str list, struct str *out, struct err *e)
{
	struct str grant, group = STR_NONE;
	bool reads = false, writes = false, odd = false;
	struct arena *a = s->o.a;
	int rc;

	while ((rc = xml_next(&list, "Grant", &grant)) > 0) {
		struct str permission = xml_text(a, grant, "Permission");
		struct str uri = xml_text(a, grant, "URI");

		if (!uri.n) {
			odd |= !str_eq(xml_text(a, grant, "ID"), s3_owner_id(s)) ||
			       !str_is(permission, "FULL_CONTROL");
			continue;
		}
		odd |= (group.n && !str_eq(group, uri)) || !s3_is_among("READ WRITE", permission);
		reads |= str_is(permission, "READ");
		writes |= str_is(permission, "WRITE");
		group = uri;
	}
	if (rc)
		return s3_fail(s, "MalformedACLError", EINVAL, "the list of grants is malformed",
		               e);
	*out = STR_NONE;
	for (const struct canned *acl = acls; acl->name; acl++)
		if (reads && writes == acl->writes && str_is(group, acl->group))
			*out = str_of(acl->name);
	if (odd || (group.n && !out->n))
		return err_set(
			e, ENOTSUP,
			"grants other than a canned ACL's are not supported; use a bucket policy");
	return 0;
}

static int acl_read(struct s3 *s, struct str *out, struct err *e)
{
	struct str header = req_header(s->r, "x-amz-acl"), body, content, list, owner;

	if (s3_body_load(s, &body, e))
		return -1;
	if (!header.n == !body.n)
		return err_set(e, EBADRQC, "give either x-amz-acl or an AccessControlPolicy");
	if (header.n)
		return s3_acl_parse(header, out, e);
	if (xml_next(&body, "AccessControlPolicy", &content) <= 0 ||
	    xml_next(&(struct str){ content.p, content.n }, "AccessControlList", &list) <= 0)
		return s3_fail(s, "MalformedACLError", EINVAL, "the body has no AccessControlList",
		               e);
	if (xml_next(&content, "Owner", &owner) > 0 &&
	    !str_eq(xml_text(s->o.a, owner, "ID"), s3_owner_id(s)))
		return err_set(e, EPERM, "an ACL cannot change the owner");
	return grants_parse(s, list, out, e);
}

static int bucket_acl_authorize(struct s3 *s, struct str acl, struct err *e)
{
	if (acl.n && s3_authorize_keys(s, "getdirectory", STR(""), e))
		return -1;
	if (!canned_of(acl)->writes)
		return 0;
	return s3_authorize_keys(s, "putobject", STR(""), e)
	               ?: s3_authorize_keys(s, "deleteobject", STR(""), e);
}

int s3_acl_put(struct s3 *s, struct err *e)
{
	struct object_change c = { .set_acl = true };
	struct str *acl = &c.object.meta.acl;

	if (acl_read(s, acl, e))
		return -1;
	if (!s->key.n)
		return bucket_acl_authorize(s, *acl, e) ?: s3_acl_prepare(s, *acl, e) ?: s3_setting_put(s, S3_ACL, *acl, e);
	/* Otherwise a user who may only write could read any object by publishing it. */
	if (acl->n && s3_is_own(s) && who(s->r)->user.n &&
	    s3_authorize(s, "GetObject", "getobject", e))
		return -1;
	if (s3_acl_prepare(s, *acl, e))
		return -1;
	return s3_object_update(s, &c, e);
}

static void put_grant(struct s3 *s, const char *group, const char *permission)
{
	buf_printf(s->xml,
	           "<Grant><Grantee xmlns:xsi=\"http://www.w3.org/2001/XMLSchema-instance\" "
	           "xsi:type=\"%s\">",
	           group ? "Group" : "CanonicalUser");
	if (group)
		xml_put(s->xml, "URI", str_of(group));
	else
		s3_put_account(s);
	buf_printf(s->xml, "</Grantee><Permission>%s</Permission></Grant>", permission);
}

int s3_acl_get(struct s3 *s, struct err *e)
{
	struct object obj = { 0 };
	const struct canned *acl;

	if (s->key.n ? s3_object_find(s, &obj, e) : s3_setting_get(s, S3_ACL, &obj.meta.acl, e))
		return -1;
	acl = canned_of(obj.meta.acl);
	s3_put_owner(s);
	buf_puts(s->xml, "<AccessControlList>");
	put_grant(s, NULL, "FULL_CONTROL");
	if (acl->group)
		put_grant(s, acl->group, "READ");
	if (acl->writes)
		put_grant(s, acl->group, "WRITE");
	buf_puts(s->xml, "</AccessControlList>");
	return 0;
}

/* Clients create the bucket before each upload, with "private". That must not undo an ACL. */
int s3_bucket_put(struct s3 *s, struct err *e)
{
	struct str acl, body, content;

	if (s3_acl_parse(req_header(s->r, "x-amz-acl"), &acl, e) || s3_body_load(s, &body, e))
		return -1;
	if (body.n && (s3_document(s, "CreateBucketConfiguration", &content, e) ||
	               s3_elements_check(s, content, "LocationConstraint", e)))
		return -1;
	if (acl.n &&
	    (s3_authorize(s, "PutBucketAcl", "putbucketacl", e) || bucket_acl_authorize(s, acl, e)))
		return -1;
	if (s3_bucket_create(s, e))
		return -1;
	if (acl.n && (s3_acl_prepare(s, acl, e) || s3_setting_put(s, S3_ACL, acl, e)))
		return err_wrap(e, "the bucket exists, but did not get its ACL");
	return 0;
}
