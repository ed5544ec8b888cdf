/* `triton storage set s3`. The key comes from the environment, where `ps` does not show it. */
#include "tool/storage.h"

#include "codec/json.h"
#include "model/bucket.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

static int ca_read(struct admin *c, struct str *out, struct err *e)
{
	static const char *const usual[] = { "/etc/ssl/certs/ca-certificates.crt",
		                             "/etc/pki/tls/certs/ca-bundle.crt",
		                             "/etc/ssl/cert.pem" };
	const char *path = getenv("AWS_CA_BUNDLE");

	for (size_t i = 0; !path && i < sizeof(usual) / sizeof(usual[0]); i++)
		if (access(usual[i], R_OK) == 0)
			path = usual[i];
	if (!path)
		return err_set(e, ENOENT, "this machine has no CA bundle; set AWS_CA_BUNDLE");
	return admin_file(c, path, BUCKET_CA_MAX, out, e);
}

int storage_bucket_set(struct admin *c, struct str url, struct err *e)
{
	auto_buf body = BUF_INIT(SIZE_MAX / 2);
	struct str route = STR("/triton/v1/storage/bucket"), response;
	struct bucket b = {
		.url = url,
		.region = str_of(getenv("AWS_REGION") ?: "us-east-1"),
		.key_id = str_of(getenv("AWS_ACCESS_KEY_ID")),
		.secret = str_of(getenv("AWS_SECRET_ACCESS_KEY")),
	};

	if (str_is(url, "off"))
		return admin_call(c, "DELETE", route, STR_NONE, &response, e);
	if (!b.key_id.n || !b.secret.n)
		return err_set(
			e, EINVAL,
			"put the bucket's key in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY");
	if (str_eq_nocase(str_head(url, 6), STR("https:")) && ca_read(c, &b.ca, e))
		return -1;
	json_encode(&body, bucket_fields, &b);
	return admin_call(c, "PUT", route, buf_as_str(&body), &response, e);
}
