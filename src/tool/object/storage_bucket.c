/* `triton storage set s3`. The key comes from the environment, where `ps` does not show it. */
#include "tool/verbs.h"

#include "model/object/bucket.h"
#include "object/s3_url.h"
#include "os/trust_store.h"
#include "tool/object/bucket_env.h"
#include "tool/request.h"

#include <errno.h>
#include <stdlib.h>

static int ca_read(struct admin *c, struct str *out, struct err *e)
{
	const char *path = getenv("AWS_CA_BUNDLE") ?: trust_store_path();

	if (!path)
		return err_set(e, ENOENT, "this machine has no CA bundle; set AWS_CA_BUNDLE");
	return admin_file(c, path, BUCKET_CA_MAX, out, e);
}

int storage_bucket_set(struct admin *c, struct str url, struct err *e)
{
	struct str route = STR("/triton/v1/storage/bucket");
	struct bucket b = {
		.url = s3_url_path_style(&c->arena, url),
		.key_id = str_of(getenv("AWS_ACCESS_KEY_ID")),
		.secret = str_of(getenv("AWS_SECRET_ACCESS_KEY")),
	};

	if (str_is(url, "off"))
		return admin_do(c, "DELETE", route, e);
	if (!b.key_id.n || !b.secret.n)
		return err_set(
			e, EINVAL,
			"put the bucket's key in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY");
	if (bucket_env_check_lasting(e))
		return -1;
	b.region = bucket_env_region(&c->arena, b.url);
	if (str_eq_nocase(str_head(url, 6), STR("https:")) && ca_read(c, &b.ca, e))
		return -1;
	return admin_send(c, "PUT", route, bucket_fields, &b, e);
}
