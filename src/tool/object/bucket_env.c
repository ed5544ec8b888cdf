#include "tool/object/bucket_env.h"

#include "object/s3_url.h"
#include "os/subprocess.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

struct pairs bucket_env_read(struct arena *a)
{
	struct pairs all = { 0 };
	struct str name, value;

	for (char **variable = environ; *variable; variable++)
		if (str_cut(str_of(*variable), '=', &name, &value) && str_starts(name, STR("AWS_")))
			pairs_add(a, &all, name, value);
	return all;
}

struct str bucket_env_region(struct arena *a, struct str url)
{
	struct str choices[] = { str_of(getenv("AWS_REGION")), str_of(getenv("AWS_DEFAULT_REGION")),
		                 s3_url_region(a, url) };

	for (size_t i = 0; i < sizeof(choices) / sizeof(choices[0]); i++)
		if (choices[i].n)
			return choices[i];
	return STR("us-east-1");
}

int bucket_env_check_lasting(struct err *e)
{
	for (const char *const *name = ARGV("AWS_SESSION_TOKEN", "AWS_SECURITY_TOKEN"); *name;
	     name++)
		if (str_of(getenv(*name)).n)
			return err_set(
				e, EINVAL,
				"%s is set, and a temporary key would expire while the data center "
				"depends on it; unset it and use a lasting access key",
				*name);
	return 0;
}
