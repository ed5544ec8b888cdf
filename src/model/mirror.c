#include "model/mirror.h"

#include "model/keys.h"

#include <errno.h>

#define PUBLIC_FIELDS                                                                           \
	FIELD(1, volume_mirror, account, "account", 0),                                         \
		FIELD(2, volume_mirror, volume, "volume", 0),                                   \
		FIELD(3, volume_mirror, id, "id", 0), FIELD(4, volume_mirror, slot, "slot", 0), \
		FIELD(5, volume_mirror, size, "size", 0),                                       \
		FIELD(6, volume_mirror, home, "home", 0),                                       \
		FIELD(7, volume_mirror, standby, "standby", 0),                                 \
		FIELD(8, volume_mirror, generation, "generation", 0),                           \
		FIELD(9, volume_mirror, in_sync, "in_sync", 0),                                 \
		FIELD(10, volume_mirror, formatted, "formatted", 0),                            \
		FIELD(11, volume_mirror, apart, "apart", 0),                                    \
		FIELD(12, volume_mirror, percent, "percent", 0),                                \
		FIELD(13, volume_mirror, home_error, "home_error", 0),                          \
		FIELD(14, volume_mirror, standby_error, "standby_error", 0),                    \
		FIELD(15, volume_mirror, stuck, "stuck", 0),                                    \
		FIELD(16, volume_mirror, tried, "tried", 0),                                    \
		FIELD(18, volume_mirror, promoted, "promoted", 0),                              \
		FIELD(19, volume_mirror, standby_restarted, "standby_restarted", 0)

const struct field mirror_fields[] = {
	PUBLIC_FIELDS,
	FIELD(17, volume_mirror, secret, "secret", FIELD_NO_JSON),
	FIELD_KEEP_UNKNOWN(volume_mirror, unknown),
	FIELD_END,
};

const struct field mirror_public_fields[] = { PUBLIC_FIELDS, FIELD_END };

const struct field mirror_step_fields[] = {
	FIELD(1, mirror_step, volume, "volume", 0),
	FIELD(2, mirror_step, id, "id", 0),
	FIELD(3, mirror_step, generation, "generation", 0),
	FIELD(4, mirror_step, verb, "verb", 0),
	FIELD(5, mirror_step, lease_over, "lease_over", 0),
	FIELD(6, mirror_step, apart, "apart", 0),
	FIELD(7, mirror_step, percent, "percent", 0),
	FIELD(8, mirror_step, error, "error", 0),
	FIELD(9, mirror_step, restarted, "restarted", 0),
	FIELD_END,
};

const struct field mirror_census_fields[] = {
	FIELD(1, mirror_census, volumes, "volumes", 0),
	FIELD(2, mirror_census, degraded, "degraded", 0),
	FIELD_END,
};

struct str mirror_key(struct arena *a, struct str account, struct str volume)
{
	return key_make(a, KEY_MIRROR, account, volume);
}

struct mirror_step mirror_step_of(const struct volume_mirror *m, enum mirror_verb verb)
{
	return (struct mirror_step){
		.volume = m->volume, .id = m->id, .generation = m->generation, .verb = verb
	};
}

bool mirror_is_offered(const struct volume_mirror *m)
{
	return m->in_sync && m->promoted == m->generation;
}

struct str mirror_state(struct arena *a, const struct volume_mirror *m)
{
	if (m->in_sync)
		return STR("in sync");
	return m->apart.ns ? STR("alone")
	                   : arena_printf(a, "catching up %lld%%", (long long)m->percent);
}

bool volume_is_mirrored(const struct pairs *options)
{
	const struct str *copies = pairs_get(options, STR("copies"));

	return copies && str_is(*copies, "2");
}

void mirror_options_split(struct arena *a, struct pairs *options)
{
	struct pairs out = { 0 };

	for (const struct pair *p = options->v; p < options->v + options->n; p++) {
		struct str rest = p->val, word, key, val;

		if ((!str_is(p->key, "copies") && !str_is(p->key, "size")) ||
		    str_find(rest, ',') < 0 || rest.n > 1024) {
			pairs_add(a, &out, p->key, p->val);
			continue;
		}
		str_next(&rest, ',', &word);
		pairs_add(a, &out, p->key, word);
		while (str_next(&rest, ',', &word)) {
			str_cut(word, '=', &key, &val);
			pairs_add(a, &out, key, val);
		}
	}
	*options = out;
}

int mirror_options_check(const struct pairs *options, int64_t size, struct err *e)
{
	const struct str *copies = pairs_get(options, STR("copies"));

	for (const struct pair *p = options->v; p < options->v + options->n; p++)
		if (pairs_get(options, p->key) != &p->val)
			return err_set(e, EINVAL, "the option %.*s is given twice",
			               STR_ARG(str_head(p->key, 40)));
	if (!copies || str_is(*copies, "1"))
		return 0;
	if (!volume_is_mirrored(options))
		return err_set(e, EINVAL, "invalid option copies=%.*s: a volume has 1 or 2 copies",
		               STR_ARG(str_head(*copies, 40)));
	if (pairs_get(options, STR("type")))
		return err_set(e, EINVAL, "copies=2 is for volumes without a type");
	if (pairs_get(options, STR("failover")))
		return err_set(e, EINVAL,
		               "a volume with copies=2 fails over without losing writes; leave out "
		               "failover=snapshot");
	if (size < MIRROR_SIZE_MIN)
		return err_set(e, EINVAL,
		               "copies=2 needs a size of at least 16m, as in -o copies=2,size=20g");
	return 0;
}
