/* The password of a copy's host names. The data center has only its hash, in a secret whose name
 * nobody can take first, and which goes with the last release that uses it. */
#include "tool/deploy/deploy.h"

#include "base/rand.h"
#include "codec/base64.h"

#include <bearssl_hash.h>

#define COPY_USER       "copy"
#define SECRET_STEM     "_password." /* after the project's name */
#define NAME_DIGITS     6
#define PASSWORD_DIGITS 32 /* too many to guess, so a fast hash will do */
#define PUBLIC          "public"

static const char *secret_in_use(struct deploy *d, struct str stem)
{
	JSON_EACH (spec, stack_last_specs(d->a, &d->dc.stack))
		JSON_EACH (label, json_at(spec, "Labels"))
			if (str_starts(str_of(label->text), stem) &&
			    json_find(d->dc.stack.secrets, "Spec/Name", label->text))
				return label->text;
	return NULL;
}

/* A command with --from describes the whole copy. Any other leaves it as public as it is. */
void copy_password_choose(struct deploy *d)
{
	struct str stem = arena_printf(d->a, "%s" SECRET_STEM, d->project.name);

	if (!d->project.is_copy) {
		if (d->copy.is_public)
			refuse(&d->findings, "--public is for a copy, and %s is none",
			       d->project.name);
		return;
	}
	if (d->copy.is_public || (!d->copy.from && json_has(d->dc.history.inputs, PUBLIC))) {
		json_set(d->a, d->inputs, PUBLIC, json_make(d->a, "true"));
		return;
	}
	d->project.password_secret = secret_in_use(d, stem);
	d->copy.lacks_password = !d->project.password_secret;
	if (d->copy.lacks_password)
		d->project.password_secret = arena_printf(d->a, "%s%.*s", stem.p, NAME_DIGITS,
		                                          rand_hex(d->a, NAME_DIGITS).p)
		                                     .p;
}

bool copy_password_guards(const struct deploy *d, const struct json *spec)
{
	return d->project.password_secret &&
	       json_find(json_at(spec, "Labels"), "", d->project.password_secret);
}

struct source_file copy_password_make(struct deploy *d)
{
	struct str password = arena_str(d->a, rand_hex(d->a, PASSWORD_DIGITS));
	char sum[br_sha1_SIZE];
	br_sha1_context sha1;

	br_sha1_init(&sha1);
	br_sha1_update(&sha1, password.p, password.n);
	br_sha1_out(&sha1, sum);
	d->copy.password = password.p;
	deploy_say(d,
	           "Visitors of %s sign in as " COPY_USER
	           " with the password %s, which is not shown again",
	           d->project.name, password.p);
	return (struct source_file){
		.key = STR("secrets/"),
		.kind = SOURCE_SECRET,
		.shown = "the copy's password",
		.name = d->project.password_secret,
		.bytes = arena_printf(d->a, COPY_USER ":{SHA}%.*s\n",
		                      STR_ARG(base64_encode(d->a, str_make(sum, sizeof sum)))),
	};
}
