/* The lists "Secrets" and "Configs" of Docker's ContainerSpec. Pure. */
#include "api/service/spec.h"

#include "codec/json.h"
#include "image/change.h"
#include "model/service/secret.h"
#include "os/ns.h"

#include <errno.h>

#define SHOWN(s)   STR_ARG(str_head(s, 100))
#define TARGET_MAX 1024

struct file_json {
	struct str name, uid, gid;
	int64_t mode;
};
static const struct field file_json_fields[] = {
	FIELD(0, file_json, name, "Name", 0),
	FIELD(0, file_json, uid, "UID", 0),
	FIELD(0, file_json, gid, "GID", 0),
	FIELD(0, file_json, mode, "Mode", 0),
	FIELD_END,
};

struct reference {
	struct str id, name;
	struct raw file;
};
static const struct field secret_reference_fields[] = {
	FIELD(0, reference, id, "SecretID", 0),
	FIELD(0, reference, name, "SecretName", 0),
	FIELD(0, reference, file, "File", 0),
	FIELD_END,
};
static const struct field config_reference_fields[] = {
	FIELD(0, reference, id, "ConfigID", 0),
	FIELD(0, reference, name, "ConfigName", 0),
	FIELD(0, reference, file, "File", 0),
	FIELD_END,
};

static int id_decode(struct str text, uint32_t *id, struct err *e)
{
	int64_t n = 0;

	if (text.n && (!str_to_i64(text, &n) || n < 0 || n > NS_ID_MAX))
		return err_set(e, EINVAL, "uid and gid must be numbers from 0 to %d, not \"%.*s\"",
		               NS_ID_MAX, SHOWN(text));
	*id = (uint32_t)n;
	return 0;
}

static int target_decode(struct arena *a, struct str name, struct secret_file *f, struct err *e)
{
	const char *directory = f->is_config || str_starts(name, STR("/")) ? "" : "/run/secrets";
	bool above = false;

	if (name.n && name.n <= TARGET_MAX)
		f->target =
			path_clean(a, arena_printf(a, "%s/%.*s", directory, STR_ARG(name)), &above);
	if (f->target.n && !above)
		return 0;
	return err_set(e, EINVAL, "its target must be the path of a file, in at most %d bytes",
	               TARGET_MAX);
}

static int file_decode(struct arena *a, struct raw text, struct secret_file *f, struct err *e)
{
	struct file_json j = { .mode = 0444 };

	if (!spec_part_is_set(text))
		return err_set(e, ENOTSUP, "only a file is supported as its target");
	if (json_decode(a, text.json, file_json_fields, &j, e) || target_decode(a, j.name, f, e) ||
	    id_decode(j.uid, &f->uid, e) || id_decode(j.gid, &f->gid, e))
		return -1;
	if (j.mode < 0 || j.mode > 0777)
		return err_set(e, EINVAL, "its mode must be between 0000 and 0777");
	f->mode = (uint32_t)j.mode;
	return 0;
}

static bool is_within(struct str path, struct str top)
{
	return str_starts(path, top) && (path.n == top.n || path.p[top.n] == '/');
}

static int target_check(const struct secret_files *others, struct str target, struct err *e)
{
	for (const struct secret_file *o = others->v; o < others->v + others->n; o++)
		if (is_within(target, o->target) || is_within(o->target, target))
			return err_set(e, EINVAL, "its target %.*s conflicts with that of %s %.*s",
			               SHOWN(target), secret_noun(o->is_config), SHOWN(o->name));
	return 0;
}

int secret_files_decode(struct arena *a, struct raw list, bool configs, struct secret_files *out,
                        struct err *e)
{
	LIST_OF(struct reference) given = { 0 };

	if (spec_part_is_set(list) &&
	    json_decode_list(a, list.json,
	                     configs ? config_reference_fields : secret_reference_fields,
	                     sizeof *given.v, &given, e))
		return -1;
	if (out->n + given.n > SECRET_FILES_MAX)
		return err_set(e, EINVAL, "a service has at most %d secrets and configs",
		               SECRET_FILES_MAX);
	for (size_t i = 0; i < given.n; i++) {
		const struct reference *ref = &given.v[i];
		struct secret_file f = { .id = ref->id, .name = ref->name, .is_config = configs };

		if (file_decode(a, ref->file, &f, e) || target_check(out, f.target, e))
			return err_wrap(e, "%s %.*s", secret_noun(configs), SHOWN(f.name));
		ARENA_APPEND(a, out, f);
	}
	return 0;
}
